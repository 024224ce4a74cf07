/* Reads a definition, as far as that needs no schema. */
#include "parse_internal.h"

#include <segment/recommended.h>
#include <automation/template.h>
#include <base/character.h>
#include <base/emit.h>
#include <base/iso_time.h>
#include <cluster/config_node.h>
#include <cluster/schema.h>
#include <segment/period.h>

#include <ctype.h>
#include <stdlib.h>

enum {
    WAIT_DAYS_MAX = 1100,
    WAIT_MINUTES_MAX = 720 * 60,
    TEMPLATE_MAX = 128,
    PARAM_MAX = 1000,
    RATE_MAX = 1000000,
    BRAKE_MAX = 100000000,
    AMOUNT_MAX = 1000000000,
};
static const int64_t BUDGET_MAX = INT64_C(1000000000000);

/* --- texts --- */

/* YAML would refuse or fold these characters in the canonical text. */
static bool is_unwritable(uint32_t code)
{
    return (code >= 0x80 && code < 0xA0) || code == 0x2028 || code == 0x2029 || code == 0xFFFE ||
           code == 0xFFFF;
}

bool automation_is_name(struct bytes name)
{
    if (name.len == 0 || name.len > AUTOMATION_NAME_MAX || !bytes_is_utf8(name))
        return false;
    for (size_t at = 0; at < name.len; at += character_at(name, at).len) {
        uint32_t code = character_at(name, at).code;
        if (code < 0x80 ? !isalnum((int)code) && code != '_'
                        : character_is_control(code) || character_meant(code))
            return false;
    }
    return schema_trimmed(name).len == name.len;
}

const char *automation_read_text(struct config_node n, size_t max)
{
    const char *text = config_text(n, max);
    const struct bytes all = bytes_of_str(text);
    for (size_t at = 0; at < all.len; at += character_at(all, at).len) {
        uint32_t code = character_at(all, at).code;
        if (is_unwritable(code))
            config_fail(
                n,
                CODED(invisible_in_definition, "found the invisible character U+%04X; remove it"),
                code);
    }
    return text;
}

const char *automation_read_optional(struct config_node map, const char *key, size_t max)
{
    struct config_node n = config_get(map, key);
    return config_exists(n) ? automation_read_text(n, max) : NULL;
}

bool automation_read_test(struct bytes text, struct automation_test *out)
{
    char line[2 * sizeof *out] = "";
    if (text.len > 0 && text.len < sizeof line)
        memcpy(line, text.data, text.len);
    return sscanf(line, "ask %40s%*[ ]%40s%*[ ]%16[0-9a-f]", out->name, out->step, out->person) ==
               3 &&
           automation_is_name(bytes_of_str(out->name)) &&
           automation_is_name(bytes_of_str(out->step));
}

static const char *read_title(struct config_node map)
{
    const char *title = automation_read_optional(map, "title", AUTOMATION_TEXT_MAX);
    const struct bytes all = bytes_of_str(title);
    size_t n = 0;
    bool has_control = false;
    for (size_t at = 0; at < all.len; at += character_at(all, at).len, n++)
        has_control |= all.data[at] < ' ' || all.data[at] == 0x7F;
    if (n > AUTOMATION_TITLE_MAX || has_control)
        config_fail(config_get(map, "title"),
                    CODED(bad_title, "expected a title of one line and at most %d characters"),
                    AUTOMATION_TITLE_MAX);
    return title;
}

/* --- times --- */

static const char *read_at(struct config_node map)
{
    const char *text = automation_read_optional(map, "at", NAME_MAX_LEN);
    msec_t ms = 0;
    if (text && strcmp(text, "now") != 0 && (!iso_time_parse(bytes_of_str(text), &ms) || ms <= 0))
        config_fail(config_get(map, "at"),
                    CODED(bad_campaign_start, "expected a start such as 2027-03-08T10:00, or now"));
    return text;
}

int64_t campaign_start_ms(const struct automation *a, int64_t now_ms)
{
    msec_t ms = 0;
    return !a->at ? 0 : iso_time_parse(bytes_of_str(a->at), &ms) ? ms : now_ms;
}

/* The 7 of "7d", if the text has this unit and at most `max`. Otherwise 0. */
static uint32_t quantity_of(const char *text, const char *unit, uint32_t max)
{
    char *end = NULL;
    unsigned long n = strtoul(text, &end, 10);
    return isdigit((unsigned char)*text) && strcmp(end, unit) == 0 && n <= max ? (uint32_t)n : 0;
}

static void read_duration(struct config_node map, const char *key, uint32_t *days,
                          uint32_t *minutes)
{
    struct config_node n = config_get(map, key);
    const char *text = config_text(n, NAME_MAX_LEN);
    *days = quantity_of(text, "d", WAIT_DAYS_MAX);
    *minutes = quantity_of(text, "h", WAIT_MINUTES_MAX / 60) * 60 +
               quantity_of(text, "min", WAIT_MINUTES_MAX);
    if (*text && !*days && !*minutes)
        config_fail(n,
                    CODED(bad_duration,
                          "expected a %s such as 7d, 2h or 30min, from 1min up to %dh or %dd"),
                    key, WAIT_MINUTES_MAX / 60, WAIT_DAYS_MAX);
}

static uint32_t read_days(struct config_node n)
{
    const char *text = config_text(n, NAME_MAX_LEN);
    uint32_t days = quantity_of(text, "d", WAIT_DAYS_MAX);
    if (*text && !days)
        config_fail(n, CODED(bad_step_days, "expected days such as 3d, from 1d up to %dd"),
                    WAIT_DAYS_MAX);
    return days;
}

static const char *read_date(struct config_node map, const char *key)
{
    const char *text = automation_read_optional(map, key, NAME_MAX_LEN);
    int32_t day;
    if (text && (!iso_time_parse_day(bytes_of_str(text), &day) ||
                 strcmp(iso_time_date(day).text, text) != 0))
        config_fail(config_get(map, key),
                    CODED(bad_entry_day, "expected a day of entries such as 2027-03-08"));
    return text;
}

static void read_entry_days(struct config_node n, struct automation *a)
{
    a->starts = read_date(n, "starts");
    a->ends = read_date(n, "ends");
    if (a->starts && (!a->is_from_start || (a->ends && strcmp(a->starts, a->ends) > 0)))
        config_fail(
            config_get(n, "starts"),
            CODED(bad_starts, "'starts' needs 'from: start', and must not be after 'ends'"));
}

static uint32_t read_brake(struct config_node n)
{
    const char *text = config_text(n, NAME_MAX_LEN);
    uint32_t entries = quantity_of(text, "/d", BRAKE_MAX);
    if (*text && !entries)
        config_fail(n,
                    CODED(bad_brake, "expected a brake such as 1000/d, of 1 to %d entries a day"),
                    BRAKE_MAX);
    return entries;
}

static uint32_t read_weekdays(struct config_node n)
{
    uint32_t weekdays = 0;
    bool fits = config_list(n, "day", 1, WEEKDAYS);
    for (size_t i = 0; fits && i < config_count(n); i++)
        weekdays |= 1U << config_choice(config_item(n, i), AUTOMATION_WEEKDAY_WORDS, WEEKDAYS, 0);
    return weekdays;
}

static void read_rate(struct config_node n, struct automation_step *s)
{
    static const char *const UNITS[] = {"/s", "/min", "/h"};
    const char *text = config_text(n, NAME_MAX_LEN);
    for (uint32_t i = 0, seconds = 1; *text && !s->rate && i < 3; i++, seconds *= 60) {
        s->rate = quantity_of(text, UNITS[i], RATE_MAX);
        s->rate_seconds = seconds;
    }
    if (*text && !s->rate)
        config_fail(n,
                    CODED(bad_step_rate,
                          "expected a rate such as 10/s, 100/min or 5000/h, of 1 to %d people"),
                    RATE_MAX);
}

/* Of the "09:30" that the text begins with; more than DAY_MINUTES if it does not. */
static uint32_t minute_of(const char *text)
{
    static const char DIGITS[] = "0123456789";
    if (strspn(text, DIGITS) != 2 || text[2] != ':' || strspn(text + 3, DIGITS) != 2 ||
        text[3] > '5')
        return UINT32_MAX;
    return (uint32_t)(strtoul(text, NULL, 10) * 60 + strtoul(text + 3, NULL, 10));
}

static void read_hours(struct config_node n, struct automation_step *s)
{
    const char *text = config_text(n, NAME_MAX_LEN);
    if (strlen(text) == strlen("09:00..21:00") && strncmp(text + 5, "..", 2) == 0) {
        s->opens_minute = minute_of(text);
        s->closes_minute = minute_of(text + 7);
    }
    if (*text && (s->opens_minute == s->closes_minute || s->opens_minute >= DAY_MINUTES ||
                  s->closes_minute > DAY_MINUTES)) {
        config_fail(n, CODED(bad_step_hours,
                             "expected two different times of the day, such as \"09:00..21:00\""));
        config_blame(n, bytes_of_str(text));
    }
}

bool automation_is_open(const struct automation_step *s, uint32_t minute)
{
    if (s->opens_minute < s->closes_minute)
        return minute >= s->opens_minute && minute < s->closes_minute;
    return minute >= s->opens_minute || minute < s->closes_minute;
}

bool automation_is_open_on(const struct automation_step *s, int32_t day)
{
    return !s->weekdays || s->weekdays >> (day - period_first_day(PERIOD_WEEK, day)) & 1;
}

/* --- steps --- */

static bool is_of_tag(const struct automation_change *c)
{
    return c->kind == AUTOMATION_TAG || c->kind == AUTOMATION_UNTAG;
}

static void read_change(struct config_node all, size_t i, enum automation_change_kind kind,
                        struct automation_step *s)
{
    struct config_node n = config_is_list(all) ? config_item(all, i) : config_pair_key(all, i);
    struct automation_change *c = &s->changes[s->n_changes++];
    c->kind = kind;
    c->name = is_of_tag(c) ? automation_read_text(n, TAG_MAX_LEN) : config_name(n);
    if (schema_trimmed(bytes_of_str(c->name)).len != strlen(c->name))
        config_fail(n, CODED(tag_with_spaces, "expected a tag without spaces around it"));
    if (kind == AUTOMATION_ADD)
        c->amount = config_int(config_pair_value(all, i), 1, AMOUNT_MAX, 1);
    if (kind == AUTOMATION_SET)
        c->value = automation_read_text(config_pair_value(all, i), STRING_VALUE_MAX);
    for (const struct automation_change *other = s->changes; other < c; other++) {
        if (is_of_tag(other) == is_of_tag(c) && strcmp(other->name, c->name) == 0)
            config_fail(
                n, CODED(step_changes_twice, "the step changes this name twice, expected it once"));
    }
}

static void read_changes(struct config_node step, struct automation_step *s)
{
    static const char *const WHAT[] = {CODED(word_counter, "counter"), "tag", "tag", "trait",
                                       "trait"};
    size_t total = 0;
    for (unsigned kind = 0; kind <= AUTOMATION_UNSET; kind++)
        total += config_count(config_get(step, AUTOMATION_CHANGE_WORDS[kind]));
    if (total > AUTOMATION_CHANGES_MAX) {
        config_fail(step, CODED(too_many_step_changes, "expected at most %d changes in a step"),
                    AUTOMATION_CHANGES_MAX);
        return;
    }
    s->changes = config_doc_alloc(step.doc, total + 1, sizeof *s->changes);
    for (unsigned kind = 0; s->changes && kind <= AUTOMATION_UNSET; kind++) {
        struct config_node n = config_get(step, AUTOMATION_CHANGE_WORDS[kind]);
        bool fits = automation_takes_value(kind) ? config_free_map(n, WHAT[kind], 0, total)
                                                 : config_list(n, WHAT[kind], 0, total);
        for (size_t i = 0; fits && i < config_count(n); i++)
            read_change(n, i, kind, s);
    }
}

static void read_gifts(struct config_node step, struct automation_step *s)
{
    struct config_node coupon = config_get(step, "coupon"), grant = config_get(step, "grant");
    s->coupon = config_exists(coupon) ? config_name(coupon) : NULL;
    if (config_exists(grant))
        config_read_grant(grant, NULL, &s->grant);
}

static bool is_one_text(const char *measure)
{
    const char *at = measure + (*measure == '"');
    while (*at && *at != '"')
        at += *at == '\\' && at[1] ? 2 : 1;
    return *measure == '"' && strcmp(at, "\"") == 0;
}

static const char *copy_name(struct config_doc *doc, struct bytes name)
{
    char *copy = config_doc_alloc(doc, name.len + 1, 1);
    return copy ? memcpy(copy, name.data, name.len) : NULL;
}

static void read_recommended(struct config_node n, struct automation_param *p)
{
    struct recommended r;
    struct error err;
    if (recommended_parse(bytes_of_str(p->measure), &r, &err) != ERR_OK || r.column.len == 0) {
        config_fail(n, CODED(param_recommended_form, "expected one column of the first product, as "
                                                     "in recommended(for_you).name"));
        return;
    }
    p->list = copy_name(n.doc, r.list);
    p->column = copy_name(n.doc, r.column);
}

void automation_finish_param(struct config_node n, struct automation_param *p)
{
    if (recommended_is_meant(bytes_of_str(p->measure))) {
        read_recommended(n, p);
        return;
    }
    /* The language would read a quoted text alone as a trait's name. */
    p->is_fixed = is_one_text(p->measure);
    const size_t size = strlen(p->measure) + sizeof "(case true: )";
    char *field = config_doc_alloc(n.doc, size, 1);
    if (field)
        (void)snprintf(field, size, "(%s%s)", p->is_fixed ? "case true: " : "", p->measure);
    p->field = field;
}

static void read_param(struct config_node all, size_t i, struct automation_param *p)
{
    p->name = automation_read_text(config_pair_key(all, i), NAME_MAX_LEN);
    p->measure = automation_read_text(config_pair_value(all, i), PARAM_MAX);
    if (!automation_is_name(bytes_of_str(p->name)))
        config_fail(config_pair_key(all, i),
                    CODED_AROUND(bad_param_name, (1), "expected a parameter's name of %s"),
                    NAME_RULE);
    automation_finish_param(config_pair_value(all, i), p);
}

static void read_message(struct config_node step, const struct automation *a,
                         struct automation_step *s)
{
    struct config_node n = config_get(step, "params"), send = config_get(step, "send");
    if (config_exists(send)) {
        if (s->post || config_exists(n) || config_exists(config_get(step, "template")))
            config_fail(send,
                        CODED(send_with_post,
                              "'send' replaces 'post', 'template' and 'params'; remove those"));
        s->send = template_read_send(send, s);
        s->is_message = true;
        return;
    }
    s->template = automation_read_optional(step, "template", TEMPLATE_MAX);
    if (config_free_map(n, "parameter", 0, AUTOMATION_PARAMS_MAX))
        s->params = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *s->params);
    for (; s->params && s->n_params < config_count(n); s->n_params++)
        read_param(n, s->n_params, &s->params[s->n_params]);
    s->is_message = s->template || s->n_params > 0 || (s->post && a->ends);
    if (s->is_message && !s->post)
        config_fail(step, CODED(message_needs_post, "'template' and 'params' need a 'post'"));
}

static void read_step_name(struct config_node n, const struct automation *a,
                           struct automation_step *s)
{
    s->name = automation_read_text(n, AUTOMATION_TEXT_MAX);
    if (!*s->name)
        return;
    if (!automation_is_name(bytes_of_str(s->name)))
        config_fail(n, CODED_AROUND(bad_step_name, (1), "expected a step's name of %s"), NAME_RULE);
    for (size_t mark = AUTOMATION_ENTRY; mark <= AUTOMATION_BEFORE; mark++) {
        if (strcmp(s->name, AUTOMATION_MARK_WORDS[mark]) == 0)
            config_fail(
                n, CODED(step_name_reserved, "the name '%s' is reserved; give the step another"),
                s->name);
    }
    for (const struct automation_step *other = a->steps; other < s; other++) {
        if (strcmp(other->name, s->name) == 0)
            config_fail(n,
                        CODED(step_name_twice, "two steps are called '%s'; give each its own name"),
                        s->name);
    }
}

static void read_action(struct config_node n, const struct automation *a, struct automation_step *s)
{
    static const struct config_key KEYS[] = {
        {"name", true},     {"wait", false},       {"if", false},       {"hours", false},
        {"consent", false}, {"rate", false},       {"post", false},     {"add", false},
        {"tag", false},     {"untag", false},      {"set", false},      {"unset", false},
        {"days", false},    {"skip_after", false}, {"last_day", false}, {"template", false},
        {"params", false},  {"coupon", false},     {"grant", false},    {"send", false},
        {"service", false}};
    config_map(n, KEYS, sizeof KEYS / sizeof *KEYS);
    struct config_node post = config_get(n, "post");
    s->skip_days = read_days(config_get(n, "skip_after"));
    s->valid_days = read_days(config_get(n, "last_day"));
    s->weekdays = read_weekdays(config_get(n, "days"));
    read_hours(config_get(n, "hours"), s);
    read_rate(config_get(n, "rate"), s);
    s->condition = automation_read_optional(n, "if", AUTOMATION_TEXT_MAX);
    s->consent = automation_read_optional(n, "consent", NAME_MAX_LEN);
    s->post = config_exists(post) ? config_name(post) : NULL;
    s->is_service = config_bool(config_get(n, "service"), false);
    if (s->is_service && !s->post)
        config_fail(config_get(n, "service"),
                    CODED(service_needs_post,
                          "'service' needs a 'post'; for a 'send', put it into the template"));
    read_changes(n, s);
    read_gifts(n, s);
    read_message(n, a, s);
    if (!config_doc_ok(n.doc))
        return;
    if (s->skip_days && s == a->steps && !automation_marks_entry(a))
        config_fail(config_get(n, "skip_after"),
                    CODED(first_step_never_late,
                          "a first step without a wait is never late, because 'when' must still "
                          "hold; remove skip_after, or add a wait"));
    if ((s->post || s->send) && (s->n_changes > 0 || automation_has_gift(s)))
        config_fail(n,
                    CODED(step_posts_and_changes,
                          "step '%s' both posts and changes the person; make it two steps"),
                    s->name);
    if (!s->post && !s->send && s->n_changes == 0 && !automation_has_gift(s))
        config_fail(n,
                    CODED(step_empty,
                          "step '%s' does nothing; expected post, add, tag, untag, set or unset"),
                    s->name);
}

void automation_read_step(struct config_node n, const struct automation *a,
                          struct automation_step *s)
{
    read_step_name(config_get(n, "name"), a, s);
    read_duration(n, "wait", &s->wait_days, &s->wait_minutes);
    if (!s->fork)
        read_action(n, a, s);
}

/* --- points --- */

/* Makes it the automation's counter. Returns the most that one step adds to it. */
static int64_t choose_counter(struct automation *a, const char *counter)
{
    int64_t most = 0;
    for (struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        for (size_t i = 0; i < s->n_changes; i++) {
            if (s->changes[i].kind == AUTOMATION_ADD && strcmp(s->changes[i].name, counter) == 0)
                s->points = s->changes[i].amount;
        }
        most = s->points > most ? s->points : most;
    }
    a->counter = most ? counter : NULL;
    return most;
}

/* The same for coupons or grants, unless a counter has that name. */
static int64_t choose_gifts(struct automation *a, const char *name)
{
    const bool of_coupons = strcmp(name, AUTOMATION_COUPONS) == 0;
    if (!of_coupons && strcmp(name, AUTOMATION_GRANTS) != 0)
        return 0;
    for (struct automation_step *s = a->steps; s < a->steps + a->n_steps; s++) {
        s->points = of_coupons ? s->coupon != NULL : s->grant.kind != 0;
        a->counter = s->points ? name : a->counter;
    }
    return a->counter != NULL;
}

static void read_budget(struct config_node n, struct automation *a)
{
    if (!config_free_map(n, "counter", 1, 1)) {
        (void)choose_counter(a, "points");
        for (size_t i = 0; !a->counter && i < a->n_steps; i++) {
            if (a->steps[i].n_changes > 0)
                (void)choose_counter(a, a->steps[i].changes[0].name);
        }
        if (!a->counter && choose_gifts(a, AUTOMATION_COUPONS) == 0)
            (void)choose_gifts(a, AUTOMATION_GRANTS);
        return;
    }
    const char *counter = config_name(config_pair_key(n, 0));
    a->budget = config_int(config_pair_value(n, 0), 1, BUDGET_MAX, 1);
    if (choose_counter(a, counter) == 0 && choose_gifts(a, counter) == 0 && config_doc_ok(n.doc))
        config_fail(n,
                    CODED(budget_unused,
                          "no step adds to '%s'; name a counter of 'add', or remove the budget"),
                    counter);
}

/* --- the definition --- */

static void read_campaign(struct config_node n, struct automation *a)
{
    static const struct config_key KEYS[] = {
        {"title", false},   {"audience", true}, {"at", false},   {"exit", false},
        {"control", false}, {"budget", false},  {"steps", true}, {"form", false}};
    config_map(n, KEYS, sizeof KEYS / sizeof *KEYS);
    a->when = automation_read_optional(n, "audience", AUTOMATION_TEXT_MAX);
    a->at = read_at(n);
    a->form = a->at ? NULL : automation_read_optional(n, "form", AUTOMATION_TEXT_MAX);
    a->is_from_start = true;
}

static void read_automation(struct config_node n, struct automation *a)
{
    static const struct config_key KEYS[] = {
        {"when", true},     {"once", false},   {"from", false}, {"exit", false},
        {"control", false}, {"budget", false}, {"rest", false}, {"brake", false},
        {"steps", true},    {"starts", false}, {"ends", false}, {"take_back", false},
        {"title", false}};
    static const char *const FROM[] = {"now", "start"};
    config_map(n, KEYS, sizeof KEYS / sizeof *KEYS);
    a->when = automation_read_optional(n, "when", AUTOMATION_TEXT_MAX);
    a->once = (enum automation_once)config_choice(config_get(n, "once"), AUTOMATION_ONCE_WORDS,
                                                  AUTOMATION_ORDER + 1, AUTOMATION_EVER);
    read_duration(n, "rest", &a->rest_days, &a->rest_minutes);
    a->take_back_days = read_days(config_get(n, "take_back"));
    a->brake = read_brake(config_get(n, "brake"));
    a->is_from_start = config_choice(config_get(n, "from"), FROM, 2, 0) == 1;
    read_entry_days(n, a);
}

static int64_t minutes_of_wait(const struct automation_step *s, const void *ctx)
{
    (void)ctx;
    return (int64_t)s->wait_days * DAY_MINUTES + s->wait_minutes;
}

static void read_definition(struct config_node n, void *ctx)
{
    struct automation *a = ctx;
    (a->is_campaign ? read_campaign : read_automation)(n, a);
    a->title = read_title(n);
    a->exit = automation_read_optional(n, "exit", AUTOMATION_TEXT_MAX);
    a->control = (uint32_t)config_int(config_get(n, "control"), 0, 99, 0);
    struct config_node steps = config_get(n, "steps");
    a->is_unfinished = a->form && config_is_list(steps) && config_count(steps) == 0;
    if (a->is_unfinished && (a->steps = config_doc_alloc(n.doc, 1, sizeof *a->steps)))
        a->steps[a->n_steps++].name = "unfinished";
    if (a->is_unfinished || !automation_read_tree(steps, a))
        return;
    read_budget(config_get(n, "budget"), a);
    if (a->is_campaign &&
        automation_most(a, minutes_of_wait, NULL) > (int64_t)CAMPAIGN_WAIT_DAYS_MAX * DAY_MINUTES)
        config_fail(steps,
                    CODED(campaign_too_long, "a person would wait for more than %d days in all; "
                                             "shorten the waits, or make it an automation"),
                    CAMPAIGN_WAIT_DAYS_MAX);
}

/* The number of the escape \uXXXX at `at`; 0: there is none. */
static unsigned long escape_at(struct bytes text, size_t at)
{
    char digits[5] = {0};
    if (at + 6 <= text.len && memcmp(text.data + at, "\\u", 2) == 0)
        memcpy(digits, text.data + at + 2, 4);
    return strtoul(digits, NULL, 16);
}

/* JSON may escape an emoji as two surrogates, which libyaml refuses. */
static void join_surrogates(struct bytes text, struct buf *out)
{
    for (size_t at = 0, len; at < text.len; at += len) {
        unsigned long high = escape_at(text, at) - 0xD800, low = escape_at(text, at + 6) - 0xDC00;
        char joined[24];
        if (high < 0x400 && low < 0x400) {
            (void)snprintf(joined, sizeof joined, "\\U%08lX", 0x10000 + (high << 10 | low));
            buf_put(out, joined, strlen(joined));
            len = 12;
        } else {
            len = text.data[at] == '\\' && at + 1 < text.len ? 2 : 1;
            buf_put(out, text.data + at, len);
        }
    }
}

/* A warning is an error here: "tag: [a，b]" would give everybody a wrong tag. */
enum error_code automation_read_document(const char *name, struct bytes text, struct arena *arena,
                                         void (*read)(struct config_node root, void *ctx),
                                         void *ctx, struct error *err)
{
    struct config_doc *doc = NULL;
    struct buf yaml = {0};
    if (text.len > 0 && text.data[0] == '{')
        join_surrogates(text, &yaml);
    enum error_code rc =
        config_doc_open(name, yaml.len ? buf_bytes(&yaml) : text, arena, &doc, err);
    if (!rc) {
        read(config_doc_root(doc), ctx);
        rc = config_doc_result(doc, err);
    }
    if (!rc && config_doc_warning(doc))
        rc = error_set(err, ERR_INVALID, "%s", config_doc_warning(doc));
    config_doc_close(doc);
    buf_free(&yaml);
    if (rc == ERR_CONFIG && err)
        err->code = ERR_INVALID;
    return rc == ERR_CONFIG ? ERR_INVALID : rc;
}

static enum error_code check_size(struct bytes text, struct error *err)
{
    if (text.len <= AUTOMATION_TEXT_MAX)
        return ERR_OK;
    return error_set(
        err, ERR_TOO_LARGE,
        CODED(definition_too_long,
              "the definition has more than %d bytes; save long conditions as segments"),
        AUTOMATION_TEXT_MAX);
}

static enum error_code write_text(struct automation *a, struct arena *arena, struct error *err)
{
    struct buf text = {0};
    struct emit e;
    emit_init_buf(&e, &text);
    automation_emit(&e, NULL, a);
    text.data[text.len - 1] = '\0'; /* for the newline */
    a->text = bytes_of(arena_copy(arena, buf_bytes(&text)).data, text.len - 1);
    buf_free(&text);
    return a->text.data ? check_size(a->text, err) : error_set(err, ERR_NOMEM, "out of memory");
}

static enum error_code parse(struct bytes name, struct bytes text, struct arena *arena,
                             struct automation *out, struct error *err)
{
    if (!automation_is_name(name))
        return error_set(
            err, ERR_INVALID,
            out->is_campaign
                ? CODED_AROUND(bad_campaign_name, (1), "expected a campaign's name of %s")
                : CODED_AROUND(bad_automation_name, (1), "expected an automation's name of %s"),
            NAME_RULE);
    if (check_size(text, err))
        return ERR_TOO_LARGE;
    char *copy = arena_zalloc(arena, name.len + 1);
    if (!copy)
        return error_set(err, ERR_NOMEM, "out of memory");
    out->name = memcpy(copy, name.data, name.len);
    enum error_code rc =
        automation_read_document(out->name, text, arena, read_definition, out, err);
    return rc ? rc : write_text(out, arena, err);
}

enum error_code automation_parse(struct bytes name, struct bytes text, struct arena *arena,
                                 struct automation *out, struct error *err)
{
    *out = (struct automation){.event = STEP_EVENT, .field = "automation"};
    return parse(name, text, arena, out, err);
}

enum error_code campaign_parse(struct bytes name, struct bytes text, struct arena *arena,
                               struct automation *out, struct error *err)
{
    *out =
        (struct automation){.event = CAMPAIGN_STEP_EVENT, .field = "campaign", .is_campaign = true};
    return parse(name, text, arena, out, err);
}

enum error_code automation_rewrite(struct automation *a, struct arena *arena, struct error *err)
{
    struct automation was = *a;
    enum error_code rc = write_text(&was, arena, err);
    *a = (struct automation){.event = was.event,
                             .field = was.field,
                             .is_campaign = was.is_campaign,
                             .first_day = was.first_day};
    return rc ? rc : parse(bytes_of_str(was.name), was.text, arena, a, err);
}
