/* Reports over events, from the request to the table, beside a plain list of the orders. */
#include "proto/grant_rig.h"
#include "report_rig.h"

#include <base/iso_time.h>

#include <stdlib.h>

#define ORDERS(...) ((struct question){.of = "order", __VA_ARGS__})

enum { ORDERS_MAX = 4000, TEXT_MAX = 64, DAYS = 100, PEOPLE = 150, ANONYMOUS = 5 };

static const char YAML[] =
    "cluster: sales\ndata: ./data\nshards: 3\nreplicas: 1\nsecurity: none\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "timezone: UTC\n"
    "identities: [{name: member, limit: 1}]\n"
    "traits: [{name: city, type: enum}, {name: points, type: counter}, {name: joined, type: "
    "date}]\n"
    "events:\n"
    "  order: {key: order_no, history_days: 400, keep_days: 400, metrics: [count, sum(amount)],\n"
    "          fields: {order_no: text, amount: number, shop: enum, guide: enum},\n"
    "          lines: {sku: enum, amount: number}}\n"
    "  view: {fields: {category: enum, stay: number}, metrics: [count, sum(stay)], keep_days: "
    "90}\n";

struct order {
    const struct member *member;
    int day, shop, guide, amount; /* the last three may be NONE */
};

static struct order orders[ORDERS_MAX];
static size_t n_orders;

static int setup(void **state)
{
    (void)world_setup(state);
    struct world *w = *state;
    for (int i = 0; i < SHARDS; i++) {
        struct rig *r = w->shards[i];
        struct cluster_config *old = r->config;
        if (cluster_config_parse("sales.yml", B(YAML), &r->config, &err) != ERR_OK)
            fail_msg("%s", err.msg);
        r->schema = &r->config->schema;
        rig_renew(r);
        cluster_config_close(old);
    }
    n_orders = 0;
    return 0;
}

static struct rig *rig_of(struct world *w, const struct member *m)
{
    return w->shards[world_shard_of(m)];
}

static struct member *add_member(struct world *w, shard_id shard, int city, int64_t points)
{
    world_add(w, shard, (struct member){.city = city, .nickname = NONE, .points = points});
    return &w->members[w->n_members - 1];
}

/* Shops and guides are named like cities. */
static void book(struct world *w, struct order o, int32_t count)
{
    struct rig *r = rig_of(w, o.member);
    const struct schema_event *event = schema_event_by_name(r->schema, B("order"));
    struct index_event e = {.day = o.day, .count = count, .second = (int64_t)o.day * 86400 + 60};
    char texts[EVENT_FIELDS_MAX][TEXT_MAX];
    for (size_t i = 0; i < event->n_fields; i++) {
        const char initial = event->fields[i].name[0];
        const int value = initial == 'a' ? o.amount : initial == 's' ? o.shop : o.guide;
        if (value == NONE)
            continue;
        (void)snprintf(texts[i], TEXT_MAX, "c%d", value);
        e.fields[i].present = true;
        if (initial == 'a')
            e.fields[i].sum = (int64_t)value * count * DECIMAL_ONE;
        else
            e.fields[i].text = B(texts[i]);
    }
    index_apply(r->ix,
                &(struct index_op){
                    .kind = INDEX_EVENT, .member = o.member->id, .name = event->id, .event = &e});
}

static void expect_error(struct world *w, struct question q, enum error_code code, const char *part)
{
    char text[sizeof err.msg];
    const struct response *a = world_ask(w, q.of ? REQUEST_EVENT_REPORT : REQUEST_REPORT, q);
    (void)snprintf(text, sizeof text, "%.*s", (int)a->text.len,
                   a->text.len ? (const char *)a->text.data : "");
    if (a->code != code || !strstr(text, part))
        fail_msg("expected '%s', got %d '%s'", part, a->code, text);
}

/* --- the model --- */

/* NONE for some, and 110 years ago for others. */
static int joined_of(const struct member *m)
{
    return m->points % 7 == 0 ? NONE : m->points % 7 == 1 ? -20000 : RIG_TODAY - (int)m->points;
}

static const char *const KEYS[] = {
    "order.shop",
    "order.guide",
    "week_of(order.day)",
    "city",
    "order.day - joined",
    "joined >= order.day",
    "coalesce(order.shop, city, order.guide)",
    ("(case order.shop = c1 and points > 50: c0, not order.day > 30d "
     "ago or order.guide in (c1, c2): c1, city = c0: c0)"),
    "ranges((today - order.day) / 3, 10.5)",
    "floor((today - order.day) * points / 1000)",
    "order.shop != (city)",
    "ranges(points, 30)",
    "order.day between joined and joined + 30d",
    "7"};

static void put_number(char *out, const char *prefix, bool has_value, int number)
{
    (void)snprintf(out, TEXT_MAX, has_value ? "%s%d" : "-", prefix, number);
}

static void put_name(char *out, int number)
{
    put_number(out, "c", number != NONE, number);
}

/* The order's label under each of KEYS. */
static void label(const struct order *o, char (*out)[TEXT_MAX])
{
    const int city = o->member->city, points = (int)o->member->points;
    const int joined = joined_of(o->member), ago = RIG_TODAY - o->day;
    put_name(*out++, o->shop);
    put_name(*out++, o->guide);
    (void)snprintf(*out++, TEXT_MAX, "%s", iso_time_date(o->day - (o->day + 3) % 7).text);
    put_name(*out++, city);
    put_number(*out++, "", joined != NONE, o->day - joined);
    put_number(*out++, "", true, joined >= o->day);
    put_name(*out++, o->shop != NONE ? o->shop : city != NONE ? city : o->guide);
    put_name(*out++, o->shop == 1 && points > 50                   ? 0
                     : ago >= 30 || o->guide == 1 || o->guide == 2 ? 1
                     : city == 0                                   ? 0
                                                                   : NONE);
    (void)snprintf(*out++, TEXT_MAX, "%s10.5", ago < 32 ? "<" : ">=");
    put_number(*out++, "", true, ago * points / 1000);
    put_number(*out++, "", true, o->shop != NONE && city != NONE && o->shop != city);
    put_number(*out++, points < 30 ? "<" : ">=", true, 30);
    put_number(*out++, "", true, o->day >= joined && o->day <= joined + 30);
    put_number(*out, "", true, 7);
}

enum { N_KEYS = sizeof KEYS / sizeof *KEYS, ROW_MAX = 200 };

struct row {
    char text[ROW_MAX];
    int amount;
    size_t member;
};

static int compare_rows(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    int order = strcmp(x->text, y->text);
    return order ? order : x->amount - y->amount;
}

static void append(char *to, size_t size, const char *text)
{
    (void)snprintf(to + strlen(to), size - strlen(to), "%s%s", *to ? "," : "", text);
}

static const char FEW[] = "count, sum(order.amount)";
static const char ALL[] = "count, sum(order.amount), people, min(order.amount), "
                          "median(order.amount), percentile(order.amount, 90), max(order.amount)";

/* Appends the figures of one group's sorted rows to the first, and returns its people. */
static int sum_up(struct row *rows, int n, bool has_all)
{
    static const int percents[] = {0, 50, 90, 100};
    bool seen[PEOPLE] = {0};
    int figures[7] = {n}, lacking = 0;
    for (int i = 0; i < n; i++) {
        lacking += rows[i].amount == NONE;
        figures[1] += rows[i].amount == NONE ? 0 : rows[i].amount;
        figures[2] += !seen[rows[i].member];
        seen[rows[i].member] = true;
    }
    for (int i = 0; i < 4; i++) {
        int rank = (percents[i] * (n - lacking) + 99) / 100;
        figures[3 + i] = lacking == n ? NONE : rows[lacking + (rank ? rank - 1 : 0)].amount;
    }
    for (int i = 0; i < (has_all ? 7 : 2); i++) {
        char text[TEXT_MAX];
        put_number(text, "", figures[i] != NONE, figures[i]);
        append(rows->text, ROW_MAX, text);
    }
    return figures[2];
}

static size_t model_rows(struct world *w, struct question q, const size_t *picked, size_t n_keys,
                         struct row *out)
{
    size_t n = 0;
    for (const struct order *o = orders; o < orders + n_orders; o++) {
        char labels[N_KEYS][TEXT_MAX];
        if ((q.expr && o->member->points < 40) || (q.where && (o->shop <= 0 || o->amount < 500)) ||
            (q.during && (o->day <= RIG_TODAY - 60 || o->day > RIG_TODAY - 10)))
            continue;
        label(o, labels);
        out[n] = (struct row){.amount = o->amount, .member = (size_t)(o->member - w->members)};
        for (size_t k = 0; k < n_keys; k++)
            append(out[n].text, ROW_MAX, labels[picked[k]]);
        n++;
    }
    qsort(out, n, sizeof *out, compare_rows);
    return n;
}

static int below(struct world *w, int n)
{
    return (int)rng_below(&w->rng, (uint64_t)n);
}

static void check_random_report(struct world *w)
{
    static struct row model[ORDERS_MAX], got[ORDERS_MAX];
    char by[1024] = "";
    size_t picked[4], n_keys = (size_t)below(w, 5), n_groups = 0, n_small = 0;
    for (size_t k = 0; k < n_keys; k++)
        append(by, sizeof by, KEYS[picked[k] = (size_t)below(w, N_KEYS)]);
    struct question q = ORDERS(.by = by, .measures = below(w, 3) ? FEW : ALL);
    q.expr = below(w, 3) ? NULL : "points >= 40";
    q.during = below(w, 3) ? NULL : "60d..10d";
    q.where = below(w, 3) ? NULL : "shop != c0 and amount >= 500";
    const Oneid__V1__ReportTable *t = world_report(w, q);
    for (size_t i = 0; i < t->groups; i++) {
        got[i].text[0] = '\0';
        for (size_t k = 0; k < t->n_columns; k++)
            append(got[i].text, ROW_MAX, world_cell(w, t, i, k));
    }
    qsort(got, t->groups, sizeof *got, compare_rows);
    for (size_t from = 0, to = 0, n = model_rows(w, q, picked, n_keys, model); from < n;
         from = to) {
        while (to < n && strcmp(model[to].text, model[from].text) == 0)
            to++;
        n_small += sum_up(&model[from], (int)(to - from), q.measures == ALL) < ANONYMOUS;
        if (strcmp(model[from].text, got[n_groups++].text) != 0)
            fail_msg("by %s: expected %s, got %s", by, model[from].text, got[n_groups - 1].text);
    }
    assert_int_equal(t->groups, n_groups);
    assert_int_equal(w->answer->n_rows, n_small);
}

static void check_limit(struct world *w)
{
    struct question q = ORDERS(.by = "order.guide");
    char all[1024];
    (void)snprintf(all, sizeof all, "%s", world_text(w, q));
    q.limit = 1 + (uint32_t)below(w, 30);
    assert_int_equal(world_report(w, q)->columns[0]->n_cells, q.limit);
    const char *first = world_text(w, q);
    assert_memory_equal(first, all, strlen(first));
}

static void change_orders(struct world *w, int n_members, int n_added, int n_voided)
{
    for (int i = 0; i < n_added; i++) {
        struct order *o = &orders[n_orders++];
        o->member = &w->members[below(w, n_members)];
        o->day = RIG_TODAY - below(w, DAYS);
        o->shop = below(w, 5) - 1;
        o->guide = below(w, 90) - 1;
        o->amount = below(w, 10) ? below(w, 2000) : NONE;
        book(w, *o, 1);
    }
    for (int i = 0; i < n_voided; i++) {
        struct order *o = &orders[below(w, (int)n_orders)];
        book(w, *o, -1);
        *o = orders[--n_orders];
    }
}

static void merge(struct world *w, const struct member *from, const struct member *into)
{
    for (struct order *o = orders; o < orders + n_orders; o++) {
        if (o->member != from)
            continue;
        o->member = into;
        book(w, *o, 1);
    }
    rig_remove(rig_of(w, from), from->id);
}

static void test_random_reports_equal_the_model(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < PEOPLE; i++) {
        const struct member *m = add_member(w, (shard_id)(i % SHARDS), below(w, 4) - 1, i);
        if (joined_of(m) != NONE)
            rig_number(rig_of(w, m), m->id, "joined", joined_of(m), true);
    }
    for (int round = 0, n = PEOPLE; round < 8; round++, n--) {
        change_orders(w, n, 200, 20 * round);
        for (int i = 0; i < 20; i++)
            check_random_report(w);
        check_limit(w);
        merge(w, &w->members[n - 1], &w->members[below(w, n - 1)]);
    }
}

/* --- single cases --- */

static void add_two_buyers(struct world *w)
{
    const struct member *a = add_member(w, 0, 1, 0), *b = add_member(w, 1, 1, 0);
    (void)add_member(w, 2, 1, 0);
    book(w, (struct order){a, RIG_TODAY, 1, NONE, 1300}, 1);
    book(w, (struct order){a, RIG_TODAY, 2, NONE, 300}, 1);
    book(w, (struct order){b, RIG_TODAY, 2, NONE, 275}, 2);
}

static bool has_note(const struct world *w, const char *part)
{
    bool has = false;
    for (size_t i = 0; i < w->answer->n_notes; i++) {
        char text[512];
        (void)snprintf(text, sizeof text, "%.*s", (int)w->answer->notes[i].len,
                       w->answer->notes[i].data);
        has |= strstr(text, part) != NULL;
    }
    return has;
}

static void test_a_buyer_counts_in_each_shop_with_its_amount(void **state)
{
    struct world *w = *state;
    assert_string_equal(world_text(w, ORDERS(.measures = ALL)), "0,0,0,-,-,-,-");
    add_two_buyers(w);
    assert_string_equal(
        world_text(
            w, ORDERS(.by = "order.shop",
                      .measures = "sum(order.amount), count(order) / people, avg(order.amount)")),
        "c1,1300,1,1300;c2,850,1.5,283.333333");
    assert_int_equal(w->answer->count, 3);
    assert_true(has_note(w, "last 400 days"));
    (void)world_report(
        w, (struct question){.of = "order.line", .during = "this_week", .by = "order.day"});
    assert_int_equal(w->answer->n_notes, 0);
    (void)world_report(w, (struct question){.by = "order.shop"});
    assert_true(has_note(w, "--of order"));
}

/* Over 256 combinations, which come again on each day. */
static void test_known_combinations_add_up_alike(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 1500; i++) {
        const struct member *m = add_member(w, 0, NONE, i);
        for (int day = 0; day < 4; day++)
            book(w, (struct order){m, RIG_TODAY - day, i % 2, i % 300, i}, day ? 2 : -1);
    }
    struct question q = ORDERS(.by = "order.day < yesterday, order.shop", .measures = FEW);
    assert_string_equal(world_text(w, q),
                        "0,c0,750,561750;0,c1,750,562500;1,c0,3000,2247000;1,c1,3000,2250000");
    q.during = "4d..1d"; /* nobody has a correction then */
    assert_string_equal(world_text(w, q),
                        "0,c0,1500,1123500;0,c1,1500,1125000;1,c0,3000,2247000;1,c1,3000,2250000");
    q.expr = "points < 1000";
    assert_string_equal(world_text(w, q),
                        "0,c0,1000,499000;0,c1,1000,500000;1,c0,2000,998000;1,c1,2000,1000000");
}

static void test_sums_are_exact_beyond_64_bits(void **state)
{
    struct world *w = *state;
    const struct member *m = add_member(w, 0, NONE, 0);
    for (int day = 0; day < 4; day++)
        book(w, (struct order){m, RIG_TODAY - day, 1, NONE, day ? 2000000000 : 1}, 4000);
    assert_string_equal(world_text(w, ORDERS(.by = "order.shop", .measures = FEW)),
                        "c1,16000,24000000004000");
}

/* Each of these rows takes 131,080 entries: one member fills a batch, and one needs more. */
static void test_people_are_exact_across_batches(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 3; i++) {
        const struct member *m = add_member(w, 0, NONE, 0);
        for (int day = 0; day < 5 + 2 * i; day++) {
            rig_view(w->shards[0], m->id, RIG_TODAY - day, INT32_MAX, "a");
            rig_view(w->shards[0], m->id, RIG_TODAY - day, (i != 1) - INT32_MAX, "a");
        }
    }
    assert_string_equal(
        world_text(
            w, (struct question){.of = "view", .by = "view.category", .measures = "count, people"}),
        "a,14,2");
}

/* Two chunks, and more classes and pairs than the tables hold. */
static void test_many_members_and_too_many_groups(void **state)
{
    struct world *w = *state;
    for (int i = 0; i < 70000; i++) {
        const struct member *m = add_member(w, 0, NONE, i);
        for (int k = 0; k < 3; k++)
            rig_view(w->shards[0], m->id, RIG_TODAY - (i + k) % 80, 1, NULL);
    }
    struct question q = {.of = "view",
                         .by = "floor(points + (today - view.day) / 100) >= 1000",
                         .measures = "count, people"};
    assert_string_equal(world_text(w, q), "0,3000,1000;1,207000,69000");
    q.by = "points, view.day";
    expect_error(w, q, ERR_TOO_LARGE, "by: more than 100000 groups; narrow --during");
}

static void test_refusals_say_what_to_do(void **state)
{
    static const struct {
        struct question q;
        const char *part;
    } cases[] = {
        {{.during = "30d"}, "of: during and where"},
        {{.of = "order", .during = "ever"}, "write 400d"},
        {{.of = "order", .during = "2001-01-01"}, "during: column 1: event 'order' is kept only"},
        {{.of = "order", .during = "first(order)..today"}, "one window for all members"},
        {{.of = "order", .where = "day >= 2026-11-01"}, "choose days with --during"},
        {{.of = "order", .where = "order.shop = a"}, "where: column 1: expected a field's name"},
        {{.of = "order", .by = "tags"}, "tag(vip)"},
        {{.of = "order", .by = "order.amount"}, "--where"},
        {{.of = "order", .by = "order.shop(30d)"}, "--during"},
        {{.of = "order", .by = "order.line.sku"}, "the report is of 'order'"},
        {{.of = "order", .by = "order.day at 3d ago"}, "'at'"},
        {{.of = "order", .by = "count(view, first(view)..order.day)"}, "by: column"},
        {{.of = "order.line", .by = "order.shop"}, "declare it under lines:"},
        {{.of = "order.line", .by = "order.line.shop"}, "declare it under lines:"},
        {{.of = "order.line", .where = "shop = a"}, "declare it under lines:"},
        {{.of = "order.refund", .by = "order.shop"}, "report the orders"},
        {{.of = "order", .measures = "points"}, "expected count, people"},
        {{.of = "order", .measures = "sum(points)"}, "expected count, people"},
        {{.of = "order", .measures = "count at 3d ago"}, "expected count, people"},
        {{.of = "order", .measures = "distinct(order.shop)"}, "expected count, people"},
        {{.of = "order", .measures = "count(view)"}, "the report is of 'order'"},
        {{.of = "view", .measures = "median(view.stay)"}, "history_days"},
        {{.of = "view", .where = "stay > 1"}, "history_days"},
        {{.measures = "median(order.amount)"}, "add --of order"},
    };
    struct world *w = *state;
    char by[2048] = "least(order.day";
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect_error(w, cases[i].q, ERR_INVALID, cases[i].part);
    expect_error(w, ORDERS(.measures = "sum(order.amount, 30d)"), ERR_SYNTAX, "--during");
    expect_error(w, (struct question){.by = "order.line.day"}, ERR_UNKNOWN_NAME, "--of order.line");
    expect_error(w, (struct question){.by = "month_of(order.day)"}, ERR_UNKNOWN_NAME, "--of order");
    expect_error(w, (struct question){.measures = "people"}, ERR_UNKNOWN_NAME, "needs --of");
    expect_error(w, ORDERS(.by = "shop"), ERR_UNKNOWN_NAME, "did you mean order.shop?");
    for (int i = 0; i < 40; i++)
        (void)snprintf(by + strlen(by), sizeof by - strlen(by), ", joined + %d", i);
    append(by, sizeof by, "today)");
    expect_error(w, ORDERS(.by = by), ERR_TOO_LARGE, "more than 32 parts");
}

static void test_a_key_must_see_the_event_and_the_measures(void **state)
{
    struct world *w = *state;
    add_two_buyers(w);
    w->grant = grant_of("fields=city");
    expect_error(w, ORDERS(.by = "city", .measures = "people"), ERR_DENIED, "of: ");
    w->grant = grant_of("fields=event:order");
    expect_error(w, ORDERS(.by = "coalesce(order.shop, city)"), ERR_DENIED, "by: ");
    assert_string_equal(world_text(w, ORDERS(.by = "order.shop")), "c2,3;c1,1");
}

static void test_heads_spell_out_sums_of_ratios(void **state)
{
    static const char *const heads[][2] = {
        {"aov", "sum(aov)"},
        {"distinct(order.shop)", "sum(distinct(order.shop))"},
        {"days(order, 7d) / count + median(points)",
         "sum(days(order, 7d)) / count + percentile(points, 50)"},
        {"sum(aov)", ""},
        {"avg(aov)", ""},
        {"avg(order.amount)", ""},
        {"half", ""},
        {"aov > 1", ""},
        {"last(order)", ""}};
    struct world *w = *state;
    add_two_buyers(w);
    world_define(w, 0, "aov", "sum(order.amount) / count(order)");
    world_define(w, 0, "half", "sum(order.amount) / 2 + points");
    for (size_t i = 0; i < sizeof heads / sizeof *heads; i++) {
        const struct question q = {.measures = heads[i][0], .sort = heads[i][1]};
        const Oneid__V1__ReportColumn *c = world_report(w, q)->columns[0];
        assert_true(bytes_equal(bytes_of(c->name.data, c->name.len), B(heads[i][0])));
        assert_true(bytes_equal(bytes_of(c->head.data, c->head.len), B(heads[i][1])));
        assert_int_equal(has_note(w, "column 1 adds up"), c->head.len > 0);
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_random_reports_equal_the_model),
        TEST(test_a_buyer_counts_in_each_shop_with_its_amount),
        TEST(test_known_combinations_add_up_alike),
        TEST(test_sums_are_exact_beyond_64_bits),
        TEST(test_people_are_exact_across_batches),
        TEST(test_many_members_and_too_many_groups),
        TEST(test_refusals_say_what_to_do),
        TEST(test_a_key_must_see_the_event_and_the_measures),
        TEST(test_heads_spell_out_sums_of_ratios),
    };
    return cmocka_run_group_tests(tests, grant_rig_open, grant_rig_close);
}
