/* Finds the columns of declared consents in a list of people. A false yes sends messages that are
 * not allowed, and a false no is hard to lift. So every word of a name must be known. */
#include "csv_cell.h"
#include "csv_guess.h"
#include "csv_internal.h"

#include <base/coded.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum {
    FILLER = 1 << 0,
    AGREES = 1 << 1, /* to anything, such as the terms */
    MARKETING = 1 << 2,
    PROFILING = 1 << 3,
    WITHDRAWS = 1 << 4,
    TIME = 1 << 5,
    UPDATED = 1 << 6, /* the time is that of the last answer, also of a no */
    CHANNEL = 1 << 7,
    STATUS = 1 << 8,
};

static const struct word {
    unsigned ideas;
    const char *spellings;
} WORDS[] = {
    {FILLER, "and|or|和|及|is|has|to|of|for|customer|member|buyer|是否|已|会员|客户|用户|信息|消息|"
             "推送|标记|"},
    {STATUS, "status|state|状态|"},
    {AGREES, "consent|accept|accepts|allow|allows|permission|同意|授权|允许|接受|接收|许可|"},
    {AGREES | MARKETING, "optin|optedin|subscribed|subscription|newsletter|订阅|"},
    {MARKETING, "marketing|promotions|营销|推广|促销|"},
    {PROFILING, "profiling|personalization|personalisation|画像|个性化|个性化推荐|"},
    {WITHDRAWS,
     "unsub|unsubscribe|unsubscribed|optout|optedout|suppression|suppressions|suppressed|donot|"
     "donotcontact|dnc|退订|取消订阅|拒收|拒绝接收|拒绝营销|不接收|免打扰|勿扰|撤回同意|撤回授权|"},
    {WITHDRAWS | TIME, "cleantime|"},
    {TIME, "time|date|at|on|时间|日期|"},
    {TIME | UPDATED, "timestamp|updated|lastupdated|更新时间|变更时间|"},
};

/* Each row has the names of one channel, in schemas and in heads. */
static const char *const CHANNELS[] = {
    "email|emails|edm|邮件|电子邮件|邮箱|", "sms|text|短信|", "wechat|weixin|微信|", "whatsapp|",
    "call|calls|phone|电话|外呼|",          "push|app推送|"};
enum { EMAIL = 0, PUSH = COUNT(CHANNELS) - 1, NO_CHANNEL = COUNT(CHANNELS) };

struct reading {
    unsigned ideas; /* 0: a word is not known */
    size_t channel; /* in CHANNELS */
};

/* Carries the ideas at the beginning of the text past each spelling that begins it. */
static void pass_word(const char *text, struct word w, unsigned *ideas)
{
    for (const char *end; (end = strchr(w.spellings, '|')); w.spellings = end + 1) {
        size_t len = (size_t)(end - w.spellings);
        if (strncmp(text, w.spellings, len) == 0 && !ideas[len])
            ideas[len] = ideas[0] | w.ideas;
    }
}

/* 0: known words do not make up the text. */
static unsigned ideas_of(const char *text)
{
    unsigned ideas[COLUMN_NAME_MAX + 1] = {FILLER}; /* of the text up to each place */
    size_t len = strlen(text);
    for (size_t at = 0; at < len; at++) {
        for (size_t i = 0; ideas[at] && i < COUNT(WORDS); i++)
            pass_word(text + at, WORDS[i], ideas + at);
        for (size_t i = 0; ideas[at] && i < COUNT(CHANNELS); i++)
            pass_word(text + at, (struct word){CHANNEL, CHANNELS[i]}, ideas + at);
    }
    return ideas[len];
}

static bool has_contact(const struct guess *g, bool is_email)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->column.ns &&
            p->column.ns->normalize == (is_email ? NORMALIZE_EMAIL : NORMALIZE_PHONE))
            return true;
    }
    return false;
}

/* Mail services and web shops do not name the channel. */
static bool implies_email(const struct guess *g, const struct proposal *p)
{
    return has_contact(g, true) && !csv_cell_mentions(p->name.text, "contact|dnc|扰|") &&
           (!has_contact(g, false) ||
            csv_cell_is_among(bytes_of_str(p->name.text),
                              "status|acceptsmarketing|optintime|unsubtime|cleantime|"));
}

static struct reading read_name(const struct guess *g, const struct proposal *p)
{
    struct reading r = {ideas_of(p->name.text), NO_CHANNEL};
    size_t n_channels = 0;
    for (size_t i = 0; i < NO_CHANNEL; i++) {
        if (csv_cell_mentions(p->name.text, CHANNELS[i]) ||
            guess_head_mentions(g->head->cells[guess_place(g, p)], CHANNELS[i])) {
            r.channel = i;
            n_channels++;
        }
    }
    if (n_channels > 1) /* only a no may cover more than it names */
        return (struct reading){r.ideas & WITHDRAWS ? r.ideas & ~(unsigned)CHANNEL : 0, NO_CHANNEL};
    if (n_channels == 0 && strstr(p->name.text, "newsletter"))
        r.channel = EMAIL;
    else if (n_channels == 0 && strstr(p->name.text, "推送"))
        r.channel = PUSH;
    r.ideas |= r.ideas && r.channel != NO_CHANNEL ? CHANNEL : 0;
    if ((r.ideas & STATUS) && guess_any(g, p, guess_is_subscription))
        r.ideas |= MARKETING;
    if (r.channel == NO_CHANNEL && implies_email(g, p))
        r.channel = EMAIL;
    return r;
}

/* NULL: the schema has no purpose with such a name. */
static const struct schema_consent *find_purpose(const struct schema *s, unsigned idea)
{
    for (const struct schema_consent *c = s->consents; c < s->consents + s->n_consents; c++) {
        if (!c->purpose && (ideas_of(c->name) & idea))
            return c;
    }
    return NULL;
}

/* NULL: none is declared. A column about one channel never stands for the whole purpose. */
static const char *find_consent(const struct schema *s, struct reading r)
{
    const struct schema_consent *purpose =
        find_purpose(s, r.ideas & PROFILING ? PROFILING : MARKETING);
    if (!purpose)
        return NULL;
    for (size_t i = 1; r.channel != NO_CHANNEL && i <= purpose->n_channels; i++) {
        if (csv_cell_is_among(bytes_of_str(purpose[i].name + strlen(purpose->name) + 1),
                              CHANNELS[r.channel]))
            return purpose[i].name;
    }
    return r.ideas & CHANNEL ? NULL : purpose->name;
}

static bool is_answer(struct bytes cell)
{
    return csv_answer_of(COLUMN_CONSENT, cell) != CSV_ANSWER_UNKNOWN;
}

static bool is_address(struct bytes cell)
{
    return cell.len > 0 && memchr(cell.data, '@', cell.len);
}

static bool speaks_of_consent(struct reading r)
{
    return (r.ideas & (MARKETING | PROFILING)) || ((r.ideas & AGREES) && (r.ideas & CHANNEL));
}

/* Under a clear name, a few unknown words are answers too: the first pass asks about them. */
static bool has_answers(const struct guess *g, const struct proposal *p, struct reading r)
{
    struct bytes words[WORDS_MAX];
    return guess_fit(g, guess_place(g, p), is_answer) != FIT_BADLY ||
           ((r.ideas & (AGREES | STATUS)) && guess_words(g, p, words) > 0 &&
            !guess_any(g, p, guess_is_time));
}

static void take_answers(struct guess *g, struct proposal *p)
{
    const struct schema_consent *own =
        schema_consent_by_name(g->schema, g->head->cells[guess_place(g, p)]);
    struct reading r = own ? (struct reading){AGREES | MARKETING, NO_CHANNEL} : read_name(g, p);
    const char *name = own ? own->name : find_consent(g->schema, r);
    if (!name || !r.ideas || guess_any(g, p, is_address))
        return;
    if (r.ideas & WITHDRAWS) {
        p->column = (struct column){.role = COLUMN_OPTOUT, .target = name};
        p->note = CODED(column_withdraws, "anything but an empty cell or a no withdraws");
    } else if (speaks_of_consent(r) && !(r.ideas & TIME) && has_answers(g, p, r)) {
        p->column = (struct column){.role = COLUMN_CONSENT, .target = name};
        p->note = CODED(no_holds_until_yes, "a no holds until a later, dated yes");
    }
}

/* The time of an opt-in may stay in the row of somebody who has left since. */
static bool would_date_a_no(struct guess *g, const struct proposal *word,
                            const struct proposal *time)
{
    const struct proposal *out = guess_with_role(g, COLUMN_OPTOUT, word->column.target);
    for (size_t r = 0; r < g->n_rows; r++) {
        const struct bytes *row = g->rows[r];
        if (csv_answer_of(COLUMN_CONSENT, row[guess_place(g, word)]) == CSV_ANSWER_NO &&
            row[guess_place(g, time)].len > 0 && !(out && row[guess_place(g, out)].len > 0))
            return true;
    }
    return false;
}

/* NULL: there are several, or none. */
static const char *only_consent(const struct guess *g)
{
    const char *name = NULL;
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->column.role == COLUMN_CONSENT && name)
            return NULL;
        name = p->column.role == COLUMN_CONSENT ? p->column.target : name;
    }
    return name;
}

static void take_time(struct guess *g, struct proposal *p)
{
    struct reading r = read_name(g, p);
    if (!(r.ideas & TIME) || !(r.ideas & AGREES) || (r.ideas & WITHDRAWS) ||
        guess_fit(g, guess_place(g, p), guess_is_time) == FIT_BADLY)
        return;
    const char *name = r.ideas & (CHANNEL | PROFILING) ? NULL : only_consent(g);
    name = name ? name : find_consent(g->schema, r);
    const struct proposal *word = name ? guess_with_role(g, COLUMN_CONSENT, name) : NULL;
    if (!word)
        p->note = CODED(time_is_no_consent,
                        "a time alone is no yes; write consent_at NAME beside a consent NAME");
    else if (!(r.ideas & UPDATED) && would_date_a_no(g, word, p))
        p->note =
            CODED(maybe_consent_time, "write consent_at NAME if it is also the time of each no");
    else
        p->column = (struct column){.role = COLUMN_CONSENT_AT, .target = name};
}

/* In an export of oneid, `false` is also the value of those who were never asked. */
void guess_consents(struct guess *g)
{
    if (g->schema->n_consents == 0 || g->is_export)
        return;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (proposal_is_free(p))
            take_answers(g, p);
    }
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (proposal_is_free(p))
            take_time(g, p);
    }
}
