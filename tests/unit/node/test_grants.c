/* Rolling levels, cards and grants, from the event to the profile and the index. */
#include "imports_rig.h"

#include <base/iso_time.h>
#include <base/rng.h>
#include <cluster/adjustment.h>
#include <cluster/levels.h>
#include <cluster/rules.h>
#include <prepare/prepare.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define YAML(rules, levels)                                                                        \
    "cluster: grants\n"                                                                            \
    "data: ./data\n"                                                                               \
    "shards: 6\n"                                                                                  \
    "security: none\n"                                                                             \
    "replicas: 1\n"                                                                                \
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"                                         \
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"                                       \
    "timezone: UTC\n"                                                                              \
    "identities: [{name: order, limit: 1000}]\n"                                                   \
    "traits:\n"                                                                                    \
    "  - {name: points, type: counter}\n"                                                          \
    "  - {name: spent, type: counter, ledger: true, expires: {months: 12, at: month_end}}\n"       \
    "  - {name: old_card, type: counter, expires: {months: 12}}\n"                                 \
    "  - {name: score, type: number}\n"                                                            \
    "  - {name: given, type: enum}\n"                                                              \
    "  - {name: until, type: date}\n"                                                              \
    "events:\n"                                                                                    \
    "  order: {key: order_no, history_days: 500, keep_days: 90, metrics: [count],\n"               \
    "    fields: {order_no: text, amount: number},\n"                                              \
    "    lines: {sku: enum, qty: number, amount: number}, earn: [\n"                               \
    "    {counter: spent, of: amount, rate: 1, from: 2020-01-01},\n"                               \
    "    {counter: points, of: amount, rate: 1, from: 2026-11-01},\n"                              \
    "    {grant: {level: silver, days: 30}, of: line.qty, where: \"sku = TRY\", from: "            \
    "2020-01-01}" rules "}\n"                                                                      \
    "levels: {" levels "}\n"
#define CARD_RULES                                                                                 \
    ",\n {counter: points, of: amount, rate: 2, from: 2026-11-01, level: [black]},\n"              \
    " {counter: points, of: amount, rate: 1, from: 2026-11-01, card: [plus]},\n"                   \
    " {grant: {card: plus, months: 12}, of: line.qty, where: \"sku = PLUS\", from: 2020-01-01},\n" \
    " {grant: {card: plus, months: 1}, of: line.qty, where: \"sku = MONTH\", from: 2020-01-01}]"
#define STEPS "by: spent, steps: {silver: 1000, gold: 5000, black: 20000}"
#define ROLLING STEPS ", keep: rolling, cards: [plus, max]"

static int setup_from(void **state, const char *yaml)
{
    int rc = records_setup_from(state, yaml, RULES_NEWEST);
    if (rc == 0)
        go_to_day(*state, date("2027-03-10"));
    return rc;
}

static int setup(void **state)
{
    return setup_from(state, YAML(CARD_RULES, ROLLING));
}

static int setup_rated(void **state)
{
    return setup_from(state, YAML(CARD_RULES ", rated: {from: 2020-01-01}", ROLLING));
}

static int setup_old_keys(void **state)
{
    return setup_from(state, YAML("]", STEPS ", keep: true, given: {level: given, until: until}, "
                                             "paid: {vip: old_card}"));
}

static int setup_plain(void **state)
{
    return setup_from(state, YAML("]", "by: score, steps: {basic: 0, silver: 1000}"));
}

static void buy(struct world *w, unsigned who, const char *day, int amount)
{
    SEND("%u ago=%d | order_no=%u/%s amount=%d", who, today(w) - date(day), who, day, amount);
}

static void buy_card(struct world *w, unsigned who, const char *day, const char *sku, int qty)
{
    SEND("%u ago=%d | order_no=%u/%s amount=99 | sku=%s qty=%d amount=99", who,
         today(w) - date(day), who, day, sku, qty);
}

struct sent {
    unsigned who, also; /* `also`: a second identity */
    const char *level, *card, *until;
    const char *on;   /* NULL: now */
    const char *list; /* its source; NULL: it is no list's row */
    uint32_t days, months, import;
    uint64_t ends, voids;
};

static struct saga_answer send_grant(struct world *w, struct sent s)
{
    char *text = arena_alloc(&w->arena, 64);
    struct buf id = {0};
    assert_non_null(text);
    (void)snprintf(text, 64, "%u %u id=g%u", s.who, s.also ? s.also : s.who, w->next_message++);
    struct event_message e = read_event(w, text);
    e.n_ids = s.also ? 2 : 1;
    e.grant_level = bytes_of_str(s.level);
    e.grant_card = bytes_of_str(s.card);
    e.grant_until = bytes_of_str(s.until);
    e.grant_days = s.days;
    e.grant_months = s.months;
    e.grant_replaces = s.list != NULL;
    e.source = bytes_of_str(s.list ? s.list : "till");
    e.ts = s.on ? (msec_t)date(s.on) * MSEC_PER_DAY + 2000 : 0;
    e.ends_grant = s.ends;
    e.voids_grant = s.voids;
    if (s.ends || s.voids) {
        adjustment_put_id(&id, e.message_id, &(struct adjustment){0});
        e.message_id = arena_copy(&w->arena, buf_bytes(&id));
        buf_free(&id);
    }
    struct prepare_rules rules = {.schema = w->schema, .now_ms = w->now += 5000};
    struct saga_start start = {.kind = SAGA_INGEST, .deadline_ms = 1000};
    struct error err;
    assert_int_equal(prepare_event(&e, &rules, &w->arena, &start.in.ingest, &records_ignored, &err),
                     ERR_OK);
    start.in.ingest.import = s.import;
    return run_saga(w, &start);
}
#define GRANT(...) assert_int_equal(send_grant(w, (struct sent){__VA_ARGS__}).code, ERR_OK)

static const struct profile_view *view_of(struct world *w, unsigned who)
{
    return world_view(w, 0, id_of(w, who));
}

__attribute__((format(printf, 2, 3))) static void add(struct buf *out, const char *fmt, ...)
{
    char text[256];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    buf_put(out, text, strlen(text));
}
#define TEXT(b) (int)(b).len, (b).len ? (const char *)(b).data : ""

static const char *kept(struct world *w, struct buf *b)
{
    buf_put_u8(b, 0);
    const char *text = (const char *)arena_copy(&w->arena, buf_bytes(b)).data;
    buf_free(b);
    return text;
}

static bool is_member(struct world *w, one_id person, const char *text)
{
    struct expr *e;
    struct error err;
    bool is = false;
    assert_int_equal(expr_parse(bytes_of_str(text), w->schema, &w->arena, &e, &err), ERR_OK);
    for (unsigned i = 0; i < WORLD_SHARDS; i++) {
        const struct index_query q = {.expr = e, .today = today(w)};
        one_id first, next;
        size_t n;
        assert_int_equal(
            index_list_members(w->indexes[i], &q, person - 1, 1, &first, &n, &next, &err), ERR_OK);
        is |= n == 1 && first == person;
    }
    return is;
}

/* "LEVEL:UNTIL CARD:UNTIL...". The index must have the same for this person. */
static const char *account(struct world *w, unsigned who)
{
    const struct profile_view *v = view_of(w, who);
    struct bytes level = v->level.len ? v->level : bytes_of_str("none");
    struct buf text = {0}, test = {0};
    add(&text, "%.*s:%.*s", TEXT(level), TEXT(v->level_until));
    add(&test, "level = %.*s and %s%.*s", TEXT(level),
        v->level_until.len ? "level_until = " : "not exists(level_until)", TEXT(v->level_until));
    for (const struct profile_card *c = v->cards; c && c < v->cards + v->n_cards; c++) {
        add(&text, " %.*s:%.*s", TEXT(c->name), TEXT(c->until));
        add(&test, " and card(%.*s) and card_until(%.*s) = %.*s%s", TEXT(c->name), TEXT(c->name),
            TEXT(c->until), c->until.len ? "" : "9999-12-31");
    }
    for (size_t i = 0; w->schema->level_rules && i < w->schema->level_rules->n_cards; i++) {
        const char *name = w->schema->level_rules->cards[i].name;
        bool has = false;
        for (size_t k = 0; k < v->n_cards; k++)
            has |= bytes_equal(v->cards[k].name, bytes_of_str(name));
        if (!has)
            add(&test, " and not card(%s)", name);
    }
    assert_true(is_member(w, v->id, kept(w, &test)));
    return kept(w, &text);
}
#define assert_account(who, text) assert_string_equal(account(w, who), text)

/* "NAME FROM..UNTIL STATE CAUSE, ...", newest first. */
static const char *grants(struct world *w, unsigned who)
{
    const struct profile_view *v = view_of(w, who);
    struct buf text = {0};
    for (const struct profile_grant *g = v->grants; g && g < v->grants + v->n_grants; g++)
        add(&text, "%s%.*s %.*s..%.*s %.*s %.*s", g > v->grants ? ", " : "", TEXT(g->name),
            TEXT(g->from), TEXT(g->until), TEXT(g->state), TEXT(g->cause));
    return kept(w, &text);
}

static uint64_t id_at(struct world *w, unsigned who, size_t place)
{
    const struct profile_view *v = view_of(w, who);
    assert_true(place < v->n_grants);
    return v->grants[place].id;
}

static int64_t n_records(struct world *w, unsigned who)
{
    const struct profile_view *v = view_of(w, who);
    for (size_t i = 0; i < v->n_events; i++) {
        if (bytes_equal(v->events[i].name, bytes_of_str("grant")))
            return v->events[i].count;
    }
    return 0;
}

/* --- keep: rolling --- */

static void test_each_purchase_keeps_the_level_that_it_reaches(void **state)
{
    struct world *w = *state;
    for (unsigned who = 1; who <= 4; who++) {
        buy(w, who, "2026-01-10", 3000);
        buy(w, who, "2026-06-10", 2500);
    }
    buy(w, 2, "2027-03-05", 1200);
    buy(w, 3, "2027-03-05", 5000);
    SEND("4 | order_no=4/2026-06-10 refund=R amount=600");
    buy(w, 5, "2026-01-10", 5000);
    buy(w, 5, "2026-12-10", 1);
    assert_account(1, "gold:2027-06-30");
    assert_account(2, "gold:2027-06-30");
    assert_account(3, "gold:2028-03-31");
    assert_account(4, "silver:2027-06-30");
    assert_account(5, "gold:2027-12-31");
    SEND("5 | order_no=5/2026-12-10 refund=R");
    assert_account(5, "none:");
    go_to_day(w, date("2027-07-01"));
    assert_account(1, "none:");
    assert_account(2, "silver:2028-03-31");
    world_check(w);
}

static void test_a_link_or_a_late_order_lowers_no_level(void **state)
{
    struct world *w = *state;
    for (unsigned who = 1; who <= 2; who++) {
        buy(w, who, "2025-12-10", 3000);
        buy(w, who, "2026-06-10", 2500);
    }
    buy(w, 3, "2025-12-20", 2000);
    SEND("1 3 id=link");
    buy(w, 2, "2025-12-20", 2000);
    assert_account(1, "gold:2027-06-30");
    assert_account(2, "gold:2027-06-30");
}

enum { MONTHS = 40 };

static uint32_t rank_on(const struct schema *s, const int64_t *spent, int month)
{
    struct level_lot lots[MONTHS];
    struct level_basis basis = {.by.lots = lots};
    struct level_course course;
    for (int i = 0; i <= month && i < MONTHS; i++) {
        int32_t day = clock_month_start(date("2025-01-01"), i);
        lots[basis.by.n_lots++] =
            (struct level_lot){schema_last_day(&s->level_by->expires, day), spent[i]};
    }
    levels_course(s, &basis, clock_month_start(date("2025-01-01"), month), &course);
    return course.terms[0].rank;
}

static uint32_t rank_by_rule(const int64_t *spent, int month)
{
    uint32_t best = 0;
    for (int bought = month < 12 ? 0 : month - 12; bought <= month && bought < MONTHS; bought++) {
        int64_t sum = 0;
        for (int i = bought < 11 ? 0 : bought - 11; i <= bought && spent[bought] > 0; i++)
            sum += spent[i];
        uint32_t rank = sum >= 20000 ? 3 : sum >= 5000 ? 2 : sum >= 1000;
        best = rank > best ? rank : best;
    }
    return best;
}

static void test_more_spend_never_lowers_a_rolling_level(void **state)
{
    const struct schema *s = ((struct world *)*state)->schema;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct rng r = rng_of_seed(seed);
        int64_t spent[MONTHS] = {0};
        uint32_t before[MONTHS + 14] = {0};
        for (int order = 0; order < 12; order++) {
            spent[rng_below(&r, MONTHS)] += (int64_t)rng_below(&r, seed % 2 ? 3000 : 9000);
            for (int month = 0; month < MONTHS + 14; month++) {
                uint32_t rank = rank_on(s, spent, month);
                assert_int_equal(rank, rank_by_rule(spent, month));
                assert_true(rank >= before[month]);
                before[month] = rank;
            }
        }
    }
}

/* --- cards --- */

static void test_a_trial_lasts_its_own_days(void **state)
{
    struct world *w = *state;
    buy_card(w, 1, "2026-02-03", "PLUS", 1);
    assert_account(1, "none:");
    assert_int_equal(count(w, "not card(plus) and card_until(plus) = 2027-02-03"), 1);
    for (unsigned who = 1; who <= 2; who++) {
        GRANT(who, .card = "plus", .days = 7);
        assert_account(who, "none: plus:2027-03-17");
    }
    GRANT(2, .card = "plus", .days = 7);
    assert_account(2, "none: plus:2027-03-24");
    assert_string_equal(grants(w, 2), "plus 2027-03-18..2027-03-24 waiting event, "
                                      "plus 2027-03-10..2027-03-17 valid event");
    pass_days(w, 7);
    assert_int_equal(count(w, "card(plus)"), 2);
    pass_days(w, 1);
    assert_int_equal(count(w, "card(plus)"), 1);
    assert_int_equal(count(w, "card(max)"), 0);
    world_check(w);
}

static void test_lengths_add_up_from_the_start_of_a_run(void **state)
{
    struct world *w = *state;
    buy_card(w, 1, "2026-03-31", "MONTH", 12);
    assert_account(1, "none: plus:2027-03-31");
    for (int i = 12; i-- > 0;) /* newest first, each before the last has ended */
        buy_card(w, 2, iso_time_date(date("2026-03-31") + 20 * i).text, "MONTH", 1);
    assert_account(2, "silver:2027-11-30 plus:2027-03-31");
    buy_card(w, 3, "2026-01-31", "MONTH", 12);
    assert_int_equal(count(w, "card_until(plus) = 2027-01-31"), 1);
    buy_card(w, 3, "2027-02-10", "MONTH", 1); /* after a gap */
    assert_account(3, "none: plus:2027-03-10");
    GRANT(4, .card = "plus", .until = "2027-05-31", .on = "2027-01-01");
    GRANT(4, .card = "plus", .until = "2027-04-30", .on = "2027-01-02");
    buy_card(w, 4, "2027-02-10", "PLUS", 1);
    GRANT(4, .card = "max");
    GRANT(4, .card = "max", .days = 1);
    assert_account(4, "none: plus:2028-05-31 max:");
    buy_card(w, 5, "2027-02-10", "PLUS", 1000000000);
    assert_account(5, "none: plus:");
    world_check(w);
}

static void test_a_card_never_lowers_a_level_or_a_rate(void **state)
{
    struct world *w = *state;
    buy(w, 1, "2026-10-01", 25000);
    for (unsigned who = 1; who <= 2; who++) {
        buy_card(w, who, "2026-10-02", "PLUS", 1);
        buy(w, who, "2027-03-09", 100);
    }
    assert_account(1, "black:2028-03-31 plus:2027-10-02");
    assert_int_equal(balance(w, 1), 300);
    assert_int_equal(balance(w, 2), 200);
    buy_card(w, 3, "2027-03-05", "PLUS", 1);
    buy(w, 3, "2027-03-01", 100);
    assert_int_equal(balance(w, 3), 199); /* neither order came after the card */
}

static void test_a_card_ends_with_its_line_or_its_payment(void **state)
{
    struct world *w = *state;
    for (unsigned who = 1; who <= 4; who++)
        SEND("%u | order_no=A amount=299 | sku=PLUS qty=1 amount=99 | sku=G qty=1 amount=200", who);
    SEND("1 | order_no=A refund=R amount=250");
    SEND("2 | order_no=A refund=R | sku=G qty=1 amount=200");
    SEND("3 | order_no=A refund=R | sku=PLUS qty=1 amount=99");
    assert_account(1, "none:");
    assert_account(2, "none: plus:2028-03-10");
    assert_string_equal(grants(w, 3), "");
    assert_int_equal(count(w, "card(plus)"), 2);
    world_check(w);
}

static void test_a_card_outlives_its_order(void **state)
{
    struct world *w = *state;
    buy_card(w, 1, "2027-03-01", "PLUS", 3);
    GRANT(1, .level = "gold");
    pass_days(w, 520);
    assert_int_equal(send_event(w, "1 | order_no=1/2027-03-01 refund=R").code, ERR_TOO_OLD);
    assert_account(1, "gold: plus:2030-03-01");
    GRANT(1, .ends = id_at(w, 1, 1));
    GRANT(1, .voids = id_at(w, 1, 0));
    assert_account(1, "none:");
    world_check(w);
}

/* --- a desk --- */

static void test_a_desk_ends_or_voids_a_named_grant(void **state)
{
    struct world *w = *state;
    for (unsigned who = 1; who <= 3; who++) {
        buy_card(w, who, "2026-05-14", "PLUS", 1);
        buy_card(w, who, "2027-03-05", "PLUS", 1);
        assert_account(who, "none: plus:2028-05-14");
    }
    GRANT(1, .ends = id_at(w, 1, 0));
    assert_account(1, "none: plus:2027-05-14");
    GRANT(2, .ends = id_at(w, 2, 1));
    assert_string_equal(grants(w, 2), "plus 2027-03-10..2028-03-09 valid order, "
                                      "plus 2026-05-14..2027-03-09 ended order");
    GRANT(3, .voids = id_at(w, 3, 1));
    assert_account(3, "none: plus:2028-03-05");
    const struct sent refused[] = {
        {1, .ends = id_at(w, 1, 0)}, {3, .voids = id_at(w, 3, 1)}, {1, .voids = id_at(w, 2, 0)}};
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_int_equal(send_grant(w, refused[i]).code, ERR_CONFLICT);
    world_check(w);
    world_replay(w);
}

static void test_an_end_keeps_the_past_and_a_void_rates_it_again(void **state)
{
    struct world *w = *state;
    for (unsigned who = 1; who <= 2; who++) {
        buy(w, who, "2027-03-05", 100);
        GRANT(who, .level = "black", .on = "2027-03-01");
        assert_int_equal(balance(w, who), 300);
    }
    GRANT(1, .ends = id_at(w, 1, 0));
    GRANT(2, .voids = id_at(w, 2, 0));
    w->now += 5000;
    for (unsigned who = 1; who <= 2; who++) {
        buy(w, who, "2027-03-04", 10);
        SEND("%u | order_no=now amount=1", who);
    }
    assert_int_equal(balance(w, 1), 331);
    assert_int_equal(balance(w, 2), 111);
    world_check(w);
}

/* --- levels --- */

static void test_the_highest_grant_counts_and_a_lower_one_returns(void **state)
{
    struct world *w = *state;
    GRANT(1, .level = "gold", .until = "2029-12-31");
    GRANT(2, .level = "gold", .days = 7);
    for (unsigned who = 1; who <= 3; who++)
        GRANT(who, .level = "silver", .days = 30);
    SEND("4 | order_no=A amount=1 | sku=TRY qty=1 amount=1");
    assert_account(1, "gold:2029-12-31");
    assert_account(2, "gold:2027-03-17");
    assert_account(3, "silver:2027-04-09");
    assert_account(4, "silver:2027-04-09");
    assert_int_equal(count(w, "expiring(level, 8d) = 1"), 1);
    pass_days(w, 8);
    assert_account(2, "silver:2027-04-09");
    world_check(w);
}

static void test_grants_work_beside_the_keys_of_earlier_schemas(void **state)
{
    struct world *w = *state;
    buy(w, 1, "2026-06-10", 1000);
    GRANT(1, .level = "gold", .days = 7);
    SEND("2 id=card old_card=1");
    GRANT(2, .level = "black", .months = 24);
    GRANT(3, .level = "vip", .days = 1);
    assert_account(1, "gold:2027-03-17");
    assert_account(2, "vip:2028-03-10");
    assert_account(3, "vip:2027-03-11");
    pass_days(w, 8);
    assert_account(1, "silver:2027-06-30");
    go_to_day(w, date("2028-03-11"));
    assert_account(2, "black:2029-03-10");
    world_check(w);
}

static void test_plain_levels_take_grants_and_keep_their_results(void **state)
{
    struct world *w = *state;
    SEND("1 id=nothing");
    GRANT(2, .level = "silver", .days = 1);
    assert_account(1, "none:");
    assert_account(2, "silver:2027-03-11");
    pass_days(w, 2);
    assert_int_equal(count(w, "level = none"), 2);
    world_check(w);
}

static void test_a_person_has_at_most_2000_grants(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 2000; i++)
        GRANT(1, .level = "silver", .days = 1, .on = "2027-01-01");
    assert_int_equal(view_of(w, 1)->n_grants, 20);
    assert_int_equal(send_grant(w, (struct sent){1, .level = "gold"}).code, ERR_TOO_LARGE);
    GRANT(1, .voids = id_at(w, 1, 0));
    buy_card(w, 1, "2027-03-10", "PLUS", 1);
    assert_account(1, "none: plus:2028-03-10");
}

/* --- lists --- */

static void test_a_list_ends_only_its_own_grant(void **state)
{
    struct world *w = *state;
    GRANT(1, .list = "crm");
    assert_int_equal(n_records(w, 1), 0);
    for (int i = 0; i < 3; i++)
        GRANT(1, .level = "black", .until = "2029-01-01", .list = "crm");
    assert_int_equal(n_records(w, 1), 1);
    GRANT(1, .level = "silver", .days = 30, .list = "pos");
    GRANT(1, 2, .level = "gold", .list = "crm");
    assert_account(1, "gold:");
    GRANT(1, .level = "black", .list = "crm", .on = "2027-01-01"); /* an old file */
    assert_account(1, "gold:");
    for (int i = 0; i < 2; i++)
        GRANT(1, .level = "none", .list = "crm");
    assert_account(1, "silver:2027-04-09");
    assert_int_equal(n_records(w, 1), 5);
    GRANT(1, .level = "gold", .list = "crm");
    GRANT(1, .ends = id_at(w, 1, 0));
    GRANT(1, .level = "gold", .list = "crm");
    assert_account(1, "silver:2027-04-09");
    const char *const levels[] = {"gold", "silver", "black", "gold"};
    for (size_t i = 0; i < 4; i++)
        GRANT(3, .level = levels[i], .list = "crm", .on = "2027-03-01");
    assert_account(3, "gold:");
    world_check(w);
}

static void test_the_rows_of_merged_members_do_not_end_each_other(void **state)
{
    struct world *w = *state;
    GRANT(1, .level = "gold", .list = "crm");
    GRANT(2, .level = "silver", .list = "crm");
    SEND("1 2 id=link");
    GRANT(1, .level = "gold", .list = "crm");
    GRANT(2, .level = "silver", .list = "crm");
    assert_account(2, "gold:");
    assert_int_equal(n_records(w, 2), 2);
    GRANT(1, .level = "none", .list = "crm");
    assert_account(1, "silver:");
}

/* --- operations --- */

static void test_an_undo_takes_only_its_own_rows(void **state)
{
    struct world *w = *state;
    const char *const levels[] = {"black", "gold", "silver", "silver"};
    uint32_t imports[4];
    SEND("1 id=known");
    for (size_t i = 0; i < 4; i++)
        GRANT(1, .level = levels[i], .list = "crm", .import = imports[i] = import_begin(w, 7));
    const struct {
        size_t import;
        const char *left;
    } steps[] = {{1, "silver:"}, {2, "silver:"}, {3, "black:"}, {0, "none:"}};
    for (size_t i = 0; i < 4; i++) {
        import_undo(w, imports[steps[i].import]);
        assert_account(1, steps[i].left);
    }
}

static void test_an_undo_leaves_the_grants_of_others(void **state)
{
    struct world *w = *state;
    uint32_t import = import_begin(w, 7);
    GRANT(1, .level = "gold", .import = import);
    GRANT(1, .card = "plus", .days = 7);
    SEND("2 id=known");
    GRANT(3, .level = "gold", .import = import);
    GRANT(3, 2, .level = "silver", .import = import);
    GRANT(2, .ends = id_at(w, 2, 1));
    import_undo(w, import);
    assert_account(1, "none: plus:2027-03-17");
    assert_string_equal(grants(w, 2), "");
}

/* Some pairs share a shard. */
static void test_grants_and_their_ends_follow_their_identity(void **state)
{
    struct world *w = *state;
    for (unsigned a = 1; a < 40; a += 2) {
        unsigned b = a + 1;
        buy_card(w, a, "2026-05-14", "PLUS", 1);
        buy_card(w, b, "2027-03-05", "PLUS", 1);
        GRANT(a, .level = "silver", .months = 24);
        GRANT(b, .level = "gold", .days = 7);
        SEND("%u %u id=link", a & 2 ? a : b, a & 2 ? b : a);
        assert_account(a, "gold:2027-03-17 plus:2028-05-14");
        GRANT(a, .ends = id_at(w, a, 0));
        assert_account(b, "silver:2029-03-10 plus:2028-05-14");
        unlink_people(w, a & 4 ? a : b, a & 4 ? b : a);
        assert_account(a, "silver:2029-03-10 plus:2027-05-14");
        assert_account(b, "none: plus:2028-03-05");
    }
    world_check(w);
    world_replay(w);
    assert_int_equal(change_person(w, COMMAND_ERASE, "a1").code, ERR_OK);
    assert_int_equal(count(w, "card(plus)"), 39);
    world_check(w);
}

#define TEST(name, setup) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_each_purchase_keeps_the_level_that_it_reaches, setup),
        TEST(test_a_link_or_a_late_order_lowers_no_level, setup),
        TEST(test_more_spend_never_lowers_a_rolling_level, setup),
        TEST(test_a_trial_lasts_its_own_days, setup),
        TEST(test_lengths_add_up_from_the_start_of_a_run, setup),
        TEST(test_a_card_never_lowers_a_level_or_a_rate, setup),
        TEST(test_a_card_never_lowers_a_level_or_a_rate, setup_rated),
        TEST(test_a_card_ends_with_its_line_or_its_payment, setup),
        TEST(test_a_card_outlives_its_order, setup),
        TEST(test_a_desk_ends_or_voids_a_named_grant, setup),
        TEST(test_an_end_keeps_the_past_and_a_void_rates_it_again, setup_rated),
        TEST(test_the_highest_grant_counts_and_a_lower_one_returns, setup),
        TEST(test_grants_work_beside_the_keys_of_earlier_schemas, setup_old_keys),
        TEST(test_plain_levels_take_grants_and_keep_their_results, setup_plain),
        TEST(test_a_person_has_at_most_2000_grants, setup),
        TEST(test_a_list_ends_only_its_own_grant, setup),
        TEST(test_the_rows_of_merged_members_do_not_end_each_other, setup),
        TEST(test_an_undo_takes_only_its_own_rows, setup),
        TEST(test_an_undo_leaves_the_grants_of_others, setup),
        TEST(test_grants_and_their_ends_follow_their_identity, setup),
        TEST(test_grants_and_their_ends_follow_their_identity, setup_rated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
