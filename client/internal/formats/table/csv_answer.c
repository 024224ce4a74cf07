/* The words in columns of consents, opt-outs and calendars. */
#include "csv_cell.h"
#include "csv_internal.h"

enum { ANSWER_MAX = 32 }; /* bytes */

/* Words have no spaces, hyphens or underscores here. */
#define GIVEN                                                                                             \
    "subscribed|optin|optedin|granted|given|agreed|accepted|consented|confirmed|订阅|已订阅|同意|" \
    "已同意|授权|已授权|允许|接受|接收|愿意|"
#define WITHDRAWN                                                                                                         \
    "unsubscribed|unsubscribe|optout|optedout|cleaned|suppressed|denied|declined|refused|revoked|"                        \
    "withdrawn|redacted|stop|退订|已退订|取消订阅|已取消|拒绝|已拒绝|拒收|撤回|已撤回|不同意|" \
    "不允许|不接受|不接收|不愿意|"
/* Many lists have no other word for a withdrawal. */
#define NOT_GIVEN "notsubscribed|未订阅|未授权|未同意|"
#define NEVER_ASKED "neversubscribed|nonsubscribed|transactional|pending|待确认|未询问|"

struct words {
    const char *yes, *no, *none;
};

static const struct words OF_CONSENT = {CSV_YES GIVEN "on|开启|",
                                        CSV_NO WITHDRAWN NOT_GIVEN "off|关闭|", NEVER_ASKED};
static const struct words OF_OPTOUT = {
    CSV_YES WITHDRAWN "on|开启|", CSV_NO "subscribed|active|off|已订阅|未退订|正常|关闭|未开启|",
    "[]|{}|"};
static const struct words OF_CALENDAR = {
    "lunar|chinese|农历|阴历|旧历|農曆|陰曆|农历生日|阴历生日|",
    "solar|gregorian|公历|阳历|新历|西历|國曆|公曆|陽曆|公历生日|阳历生日|", ""};

enum csv_answer csv_answer_of(enum column_role role, struct bytes text)
{
    const struct words *w = role == COLUMN_CONSENT  ? &OF_CONSENT
                            : role == COLUMN_OPTOUT ? &OF_OPTOUT
                                                    : &OF_CALENDAR;
    uint8_t folded[ANSWER_MAX];
    size_t n = 0;
    if (text.len == 0)
        return CSV_ANSWER_NONE;
    if (text.len > ANSWER_MAX)
        return CSV_ANSWER_UNKNOWN;
    for (size_t i = 0; i < text.len; i++) {
        if (i == 0 || !strchr(" -_", text.data[i])) /* -1 keeps its sign */
            folded[n++] = text.data[i];
    }
    struct bytes word = bytes_of(folded, n);
    if (csv_cell_is_among(word, w->yes))
        return CSV_ANSWER_YES;
    if (csv_cell_is_among(word, w->no))
        return CSV_ANSWER_NO;
    return csv_cell_is_among(word, w->none) || csv_cell_is_no_value(text) ? CSV_ANSWER_NONE
                                                                          : CSV_ANSWER_UNKNOWN;
}
