/* Compiled automations and their records, on real sagas, machines and indexes. */
#include "node/records_rig.h"

#include <automation/automation.h>
#include <base/hash.h>
#include <base/iso_time.h>
#include <base/rng.h>
#include <cluster/rules.h>
#include <segment/measure.h>
#include <segment/value.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define GIFT "{name: gift, add: {points: 100}},"
#define REMIND "{name: remind, wait: 7d, post: sms},"
#define EXTRA "{name: extra, post: sms},"
#define assert_served(person, records) assert_string_equal(serve(person), records)

/* The rig sends by identity, which the built-in event refuses. So `did` stands in for it. */
static const char YAML[] =
    "{cluster: steps, data: ./data, shards: 6, security: none, replicas: 1, timezone: UTC,\n"
    " nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}],\n"
    " routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}],\n"
    " identities: [{name: order, limit: 1000}], consents: {marketing: [sms]},\n"
    " traits: [{name: points, type: counter}, {name: city, type: enum}],\n"
    " events: {order: {keep_days: 400, metrics: [count]},\n"
    "  did: {key: key, keep_days: 3660, metrics: [count, sum(run), sum(points)],\n"
    "   fields: {key: text, automation: enum, campaign: enum, step: enum, outcome: enum, post: "
    "enum,\n"
    "            group: enum, state: enum, run: number, points: number}}}}\n";

static struct world *w;
static struct automation a;

static int setup(void **state)
{
    int rc = records_setup_from(state, YAML, RULES_NEWEST);
    w = *state;
    return rc;
}

static void define(const char *keys, const char *steps)
{
    char text[4096];
    struct error err;
    (void)snprintf(text, sizeof text, "{when: city = here, steps: [%s], %s}", steps, keys);
    if (automation_parse(bytes_of_str("w"), bytes_of_str(text), &w->arena, &a, &err))
        fail_msg("%s", err.msg);
    a.event = "did";
}

static void move(unsigned person, const char *city)
{
    SEND("%u id=m%lld city=%s", person, (long long)w->now, city);
}

/* A watch parses the text a second time, written out in full. */
static struct measure *compiled(enum automation_expr which)
{
    const struct expr_scope scope = {.schema = w->schema};
    struct measure *m = NULL;
    struct buf text = {0};
    struct error err;
    automation_compile(&a, which, &text);
    for (int round = 0; round < 2; round++) {
        if (measure_parse(arena_copy(&w->arena, buf_bytes(&text)), &scope, &w->arena, &m, &err))
            fail_msg("%.*s: %s", (int)text.len, (const char *)text.data, err.msg);
        buf_reset(&text);
        measure_format_full(m, &text);
    }
    buf_free(&text);
    return m;
}

static struct index_cell value(enum automation_expr which, unsigned person)
{
    const one_id id = world_view(w, 0, id_of(w, person))->id;
    const struct index_field field = {.kind = INDEX_FIELD_MEASURE, .measure = compiled(which)};
    const struct expr all = {.kind = EXPR_CONST, .truth = true};
    const struct index_query q = {.expr = &all, .today = today(w), .now = moment_now_of_ms(w->now)};
    struct index_rows rows;
    struct error err;
    if (index_list_rows(w->indexes[shard_of_profile(w, id)], &q, id - 1, 1, &field, 1, &w->arena,
                        &rows, &err))
        fail_msg("%s", err.msg);
    assert_true(rows.n == 1 && rows.members[0] == id);
    return rows.cells[0];
}

static bool find_due(unsigned person, struct automation_due *due)
{
    struct index_cell cell = value(AUTOMATION_DUE, person);
    assert_true(!cell.present || automation_due_of(&a, cell.number, due));
    return cell.present;
}

static const struct automation_record *record(unsigned person, const struct automation_due *due)
{
    static struct automation_record r;
    char fields[512] = "";
    automation_record_of(&a, due, &r);
    for (const struct automation_field *f = r.fields; f < r.fields + r.n_fields; f++) {
        char number[24], *at = fields + strlen(fields);
        (void)snprintf(number, sizeof number, "%lld", (long long)f->number);
        (void)snprintf(at, 64, " %s=%s", f->name, f->text ? f->text : number);
    }
    SEND("%u event=did points=%d |%s", person, automation_acts(due) ? (int)due->step->points : 0,
         fields);
    assert_int_equal(records_ignored, 0);
    return &r;
}

/* Records all that is due. Returns "KEY OUTCOME, ...". */
static const char *serve(unsigned person)
{
    static char log[2048];
    log[0] = '\0';
    for (struct automation_due due; find_due(person, &due);) {
        const struct automation_record *r = record(person, &due);
        size_t len = strlen(log);
        assert_true(len < sizeof log - 128);
        (void)snprintf(log + len, 128, "%s%s %s", len ? ", " : "", r->key, r->outcome);
    }
    return log;
}

static void wait_days(int days)
{
    go_to_day(w, today(w) + days);
}

static void test_steps_come_once_and_after_their_wait(void **state)
{
    (void)state;
    define("", GIFT REMIND);
    move(1, "away");
    assert_served(1, "");
    move(1, "here");
    assert_true(value(AUTOMATION_BEGINS, 1).number);
    assert_served(1, "w/gift/ever done");
    move(1, "away");
    wait_days(6);
    assert_served(1, "");
    assert_true(value(AUTOMATION_UNDER_WAY, 1).number);
    assert_true(bytes_equal(value(AUTOMATION_NEXT, 1).text, bytes_of_str("remind")));
    assert_false(value(AUTOMATION_DUE_STEP, 1).present);
    wait_days(1);
    assert_true(bytes_equal(value(AUTOMATION_DUE_STEP, 1).text, bytes_of_str("remind")));
    assert_served(1, "w/remind/ever done");
    wait_days(800);
    move(1, "here");
    assert_served(1, "");
    assert_true(value(AUTOMATION_MATCHES, 1).number && !value(AUTOMATION_BEGINS, 1).number);
}

static void test_an_exit_is_final_for_its_period(void **state)
{
    (void)state;
    define("once: month, exit: city = away", GIFT REMIND);
    move(1, "here");
    assert_served(1, "w/gift/2026-11 done");
    move(1, "away");
    assert_false(value(AUTOMATION_NEXT, 1).present);
    assert_served(1, "w/exit/2026-11 skipped");
    move(1, "here");
    wait_days(20);
    assert_served(1, "");
    assert_true(value(AUTOMATION_ENTERED, 1).number && value(AUTOMATION_EXITED, 1).number);
    wait_days(1);
    assert_served(1, "w/gift/2026-12 done");
}

static void test_a_run_keeps_its_period_and_bars_the_next(void **state)
{
    (void)state;
    define("once: year", GIFT REMIND);
    go_to_day(w, date("2026-12-30"));
    move(1, "here");
    assert_served(1, "w/gift/2026 done");
    wait_days(3);
    assert_served(1, "");
    wait_days(4);
    assert_served(1, "w/remind/2026 done, w/gift/2027 done");
}

static void test_a_first_wait_begins_with_a_mark(void **state)
{
    (void)state;
    define("once: day", "{name: late, wait: 1min, post: sms}");
    w->now += 59000;
    move(1, "here");
    assert_false(value(AUTOMATION_DUE_STEP, 1).present);
    assert_served(1, "w/entry/2026-11-10 skipped");
    w->now += 60000;
    assert_served(1, "");
    w->now += 1000;
    assert_served(1, "w/late/2026-11-10 done");
}

static void test_a_false_if_or_no_consent_skips(void **state)
{
    (void)state;
    define("", GIFT "{name: b, if: points > 100, post: p}, {name: c, if: points = 100, post: p},"
                    "{name: d, if: true or false, consent: marketing.sms, post: p}");
    move(1, "here");
    assert_served(1, "w/gift/ever done, w/b/ever skipped, w/c/ever done, w/d/ever skipped");
}

static void test_the_control_group_is_drawn_only_at_entry(void **state)
{
    bool is_control[41];
    unsigned n = 0;
    (void)state;
    define("control: 50", GIFT REMIND);
    for (unsigned i = 1; i <= 40; i++) {
        move(i, "here");
        n += is_control[i] = strcmp(serve(i), "w/gift/ever control") == 0;
    }
    assert_in_range(n, 10, 30);
    define("", GIFT REMIND);
    wait_days(7);
    for (unsigned i = 1; i <= 40; i++)
        assert_served(i, is_control[i] ? "w/remind/ever control" : "w/remind/ever done");
}

static void test_a_merge_keeps_one_gift(void **state)
{
    (void)state;
    define("", GIFT REMIND);
    const struct automation_due dues[] = {{.step = a.steps},
                                          {.step = a.steps, .is_control = true},
                                          {.step = a.steps, .is_skipped = true},
                                          {.kind = AUTOMATION_BEFORE}};
    for (unsigned i = 0, person = 1; i < 8; i++, person += 2) {
        (void)record(person, &dues[i % 2 ? 0 : i / 2]);
        (void)record(person + 1, &dues[i % 2 ? i / 2 : 0]);
        SEND("%u %u id=link city=here", person, person + 1);
        assert_served(person, "");
        wait_days(7);
        assert_served(person, dues[i / 2].step ? "w/remind/ever done" : "");
        assert_int_equal(balance(w, person), 100);
    }
}

static void test_a_repeated_record_does_not_move_the_wait(void **state)
{
    (void)state;
    define("", GIFT REMIND);
    for (int i = 0; i < 7; i++, wait_days(1))
        (void)record(1, &(struct automation_due){.step = a.steps});
    assert_served(1, "w/remind/ever done");
    assert_int_equal(balance(w, 1), 100);
}

static void test_a_new_step_reaches_only_those_before_it(void **state)
{
    (void)state;
    define("", GIFT);
    move(1, "here");
    assert_served(1, "w/gift/ever done");
    define("", GIFT REMIND);
    move(2, "here");
    assert_served(2, "w/gift/ever done");
    define("", "{name: early, post: sms}," GIFT REMIND EXTRA);
    wait_days(7);
    assert_served(1, "");
    assert_served(2, "w/remind/ever done, w/extra/ever done");
}

static void test_removing_the_rest_ends_a_run(void **state)
{
    struct automation_due due;
    (void)state;
    define("", GIFT REMIND);
    move(1, "here");
    const int64_t stale = value(AUTOMATION_DUE, 1).number;
    assert_served(1, "w/gift/ever done");
    define("", GIFT);
    assert_false(automation_due_of(&a, stale, &due));
    assert_served(1, "w/end/ever skipped");
    define("", GIFT EXTRA);
    assert_served(1, "");
}

static void test_the_most_steps_fit_one_expression(void **state)
{
    char steps[AUTOMATION_STEPS_MAX * 128] = "";
    (void)state;
    for (int i = 1; i <= AUTOMATION_STEPS_MAX; i++)
        (void)snprintf(steps + strlen(steps), 128,
                       "{name: s%d, wait: %dh, if: 'days(did, %dd) > 0', post: p},", i, i % 12 + 1,
                       i % 12 + 2);
    define("once: year, exit: city = away", steps);
    move(1, "here");
    for (int i = 0; i < AUTOMATION_STEPS_MAX; i++, wait_days(1))
        assert_string_not_equal(serve(1), "");
    assert_served(1, "w/s32/2026 done");
}

static void test_a_rest_counts_from_the_last_record_and_from_a_mark(void **state)
{
    (void)state;
    define("once: day, rest: 10d", GIFT);
    move(1, "here");
    (void)record(1, &(struct automation_due){.kind = AUTOMATION_BEFORE, .run = 20261110});
    for (int i = 0; i < 2; i++) {
        wait_days(9);
        assert_false(value(AUTOMATION_BEGINS, 1).number);
        wait_days(1);
        assert_served(1, i ? "w/gift/2026-11-30 done" : "w/gift/2026-11-20 done");
    }
}

static void test_a_step_is_skipped_once_it_is_too_late(void **state)
{
    (void)state;
    define("", GIFT "{name: remind, wait: 2d, skip_after: 3d, post: sms}");
    for (unsigned person = 1; person <= 2; person++) {
        move(person, "here");
        assert_served(person, "w/gift/ever done");
    }
    wait_days(4);
    assert_false(value(AUTOMATION_LATE_STEP, 1).present);
    assert_served(1, "w/remind/ever done");
    wait_days(1);
    assert_true(value(AUTOMATION_LATE_STEP, 2).present);
    assert_served(2, "w/remind/ever skipped");
}

static void test_a_campaign_keeps_its_people_until_its_message_is_too_late(void **state)
{
    char ends[48];
    struct automation_due due = {0};
    (void)state;
    (void)snprintf(ends, sizeof ends, "ends: %s", iso_time_date(today(w)).text);
    define(ends, "{name: send, skip_after: 2d, post: sms}");
    move(1, "here");
    assert_true(find_due(1, &due));
    assert_string_equal(record(1, &due)->key, "w/entry/ever");
    wait_days(1);
    move(2, "here");
    assert_false(find_due(2, &due));
    assert_true(find_due(1, &due) && automation_acts(&due));
    wait_days(1);
    assert_true(find_due(1, &due) && due.is_skipped);
    assert_string_equal(due.reason, "too_late");
}

static void test_orders_without_tickets_share_one_further_run(void **state)
{
    (void)state;
    define("once: order", GIFT REMIND);
    move(1, "here");
    assert_false(value(AUTOMATION_BEGINS, 1).number);
    for (int day = 0; day < 20; day++, wait_days(1)) {
        if (day < 3)
            SEND("1 id=o%d event=order |", day);
        (void)serve(1);
        assert_int_equal(balance(w, 1), day < 7 ? 100 : 200);
    }
}

static void test_the_mark_of_an_order_begins_no_rest(void **state)
{
    struct automation_due due = {0};
    (void)state;
    define("once: order, rest: 10d", GIFT);
    for (int ago = 3; ago > 0; ago--) {
        SEND("1 id=o%d ago=%d city=here event=order |", ago, ago);
        assert_true(find_due(1, &due));
        assert_int_equal(due.run, value(AUTOMATION_RUN, 1).number);
        (void)record(1, &(struct automation_due){.kind = AUTOMATION_BEFORE, .run = due.run});
    }
    wait_days(11);
    assert_served(1, "");
}

/* --- trees --- */

#define HERE_OR_NOT                                                                                \
    "{name: b, wait: 1d, branch: city = here, then: [{name: yes, add: {points: 1}}, {name: y2, "   \
    "wait: "                                                                                       \
    "2d, post: p}], else: [{name: no, add: {points: 10}}, {name: n2, wait: 2d, post: p}]},"

static void test_a_choice_is_made_once(void **state)
{
    (void)state;
    define("", HERE_OR_NOT EXTRA);
    move(1, "here");
    assert_served(1, "w/entry/ever skipped");
    move(1, "away");
    wait_days(1);
    assert_true(bytes_equal(value(AUTOMATION_DUE_STEP, 1).text, bytes_of_str("b")));
    assert_served(1, "w/b.else/ever skipped, w/no/ever done");
    move(1, "here");
    wait_days(2);
    assert_served(1, "w/n2/ever done, w/extra/ever done");
    assert_int_equal(balance(w, 1), 10);
}

static void test_after_a_merge_the_later_branch_continues_and_both_gifts_stay(void **state)
{
    (void)state;
    define("", HERE_OR_NOT);
    for (unsigned person = 1; person <= 4; person++) {
        move(person, "here");
        assert_served(person, "w/entry/ever skipped");
        move(person, person == 1 || person == 4 ? "here" : "away");
    }
    wait_days(1);
    for (unsigned person = 1; person <= 4; person++)
        assert_string_not_equal(serve(person), "");
    wait_days(2);
    for (unsigned person = 1; person <= 4; person += 2) {
        SEND("%u %u id=link city=here", person, person + 1);
        assert_served(person, "w/n2/ever done");
        assert_int_equal(balance(w, person), 11);
    }
}

static void test_new_shares_move_nobody_who_has_drawn(void **state)
{
    static const char FORM[] =
        "{name: a_name_that_has_all_of_its_forty_bytes__, variants: {A: {share: %d, steps: [{name: "
        "a, "
        "wait: 1d, post: p}]}, B: {share: %d, steps: [{name: b, wait: 1d, post: p}]}}}";
    char steps[256];
    (void)state;
    for (unsigned person = 1; person <= 2; person++) {
        (void)snprintf(steps, sizeof steps, FORM, person == 1 ? 100 : 0, person == 1 ? 0 : 100);
        define("", steps);
        a.name = "and_so_has_the_name_of_this_automation__";
        move(person, "here");
        assert_string_not_equal(serve(person), "");
    }
    wait_days(1);
    assert_non_null(strstr(serve(1), "/a/ever done"));
    assert_non_null(strstr(serve(2), "/b/ever done"));
}

/* The model knows a tree as nested lists, and a person's place as a stack of lists. */
enum { NODES_MAX = 64, PEOPLE = 5, TREES = 12, DAYS = 8, CONTROL = 30 };
static const char *const CITIES[] = {"here", "away", "gone"};

struct node {
    unsigned wait, city; /* `city`: of its `if` or its branch; 2: it has no `if` */
    unsigned n_lists;    /* 0: a plain step */
    bool is_branch;
    unsigned shares[AUTOMATION_VARIANTS_MAX];
    struct node *lists[AUTOMATION_VARIANTS_MAX], *sibling;
};

struct model {
    struct rng rng;
    struct node nodes[NODES_MAX], *top;
    unsigned n_nodes, room;
    bool is_campaign;
    char name[8], text[8192];
};

struct walker {
    const struct node *stack[AUTOMATION_DEPTH_MAX + 1]; /* the rest of each open list */
    unsigned depth, city;
    int32_t last_day;
    bool has_entered, is_control;
};

#define ADD(text, ...) (void)snprintf((text) + strlen(text), 128, __VA_ARGS__)

static unsigned below(struct model *m, unsigned n)
{
    return (unsigned)rng_below(&m->rng, n);
}

static struct node *draw_list(struct model *m, unsigned depth, unsigned length);

static void draw_fork(struct model *m, struct node *n, unsigned depth)
{
    const unsigned filled = below(m, n->n_lists);
    ADD(m->text, n->is_branch ? "branch: city = %s, " : "variants: {", CITIES[n->city % 2]);
    m->room -= n->n_lists + 1; /* with one step for the list that must have it */
    for (unsigned i = 0, left = 100; i < n->n_lists; left -= n->shares[i++]) {
        n->shares[i] = i + 1 < n->n_lists ? below(m, left + 1) : left;
        if (n->is_branch)
            ADD(m->text, i ? "else: " : "then: ");
        else
            ADD(m->text, "%c: {share: %u, steps: ", 'A' + i, n->shares[i]);
        m->room += i == filled;
        n->lists[i] = draw_list(m, depth + 1, below(m, 3) + (i == filled));
        ADD(m->text, n->is_branch ? ", " : "}, ");
    }
    ADD(m->text, n->is_branch ? "" : "}");
}

static struct node *draw_list(struct model *m, unsigned depth, unsigned length)
{
    struct node *first = NULL, **last = &first;
    ADD(m->text, "[");
    for (; length > 0 && m->room > 0; length--) {
        struct node *n = *last = &m->nodes[m->n_nodes++];
        *n = (struct node){.wait = below(m, 3) == 0, .city = below(m, 3), .is_branch = below(m, 2)};
        last = &n->sibling;
        ADD(m->text, "{name: s%td, %s", n - m->nodes, n->wait ? "wait: 1d, " : "");
        if (depth < AUTOMATION_DEPTH_MAX && m->room > AUTOMATION_VARIANTS_MAX && below(m, 2)) {
            n->n_lists = n->is_branch ? 2 : 2 + below(m, AUTOMATION_VARIANTS_MAX - 1);
            draw_fork(m, n, depth);
        } else {
            m->room--;
            ADD(m->text, n->city < 2 ? "post: p, template: t, if: city = %s" : "post: p",
                CITIES[n->city]);
        }
        ADD(m->text, "}, ");
    }
    ADD(m->text, "]");
    return first;
}

static void draw_definition(struct model *m, unsigned seed)
{
    struct error err;
    *m = (struct model){
        .rng = rng_of_seed(seed), .room = AUTOMATION_STEPS_MAX, .is_campaign = seed % 2};
    (void)snprintf(m->name, sizeof m->name, "t%u", seed);
    ADD(m->text,
        "{%s: true, exit: city = gone, control: %d, steps: ", m->is_campaign ? "audience" : "when",
        CONTROL);
    m->top = draw_list(m, 0, 1 + below(m, 4));
    ADD(m->text, "}");
    if ((m->is_campaign ? campaign_parse : automation_parse)(
            bytes_of_str(m->name), bytes_of_str(m->text), &w->arena, &a, &err))
        fail_msg("%s: %s", m->text, err.msg);
    a.event = "did";
    a.first_day = m->is_campaign ? today(w) : 0;
}

static unsigned bucket_of(const char *salt, unsigned person)
{
    return value_bucket(hash64(bytes_of_str(salt)), world_view(w, 0, id_of(w, person))->id);
}

static unsigned choose(const struct model *m, const struct node *n, const struct walker *p,
                       unsigned person)
{
    char salt[160] = "";
    unsigned i = 0;
    if (n->is_branch)
        return p->city != n->city % 2;
    ADD(salt, "automation/%s/s%td", m->name, n - m->nodes);
    for (unsigned bucket = bucket_of(salt, person); bucket >= n->shares[i]; i++)
        bucket -= n->shares[i];
    return i;
}

/* NULL: the run is over. */
static const struct node *next_node(struct walker *p)
{
    while (p->depth > 0 && !p->stack[p->depth])
        p->depth--;
    return p->stack[p->depth];
}

/* Appends today's records to `log`, each after a comma. */
static void walk(const struct model *m, struct walker *p, unsigned person, char *log)
{
    for (const struct node *n; (n = next_node(p)); p->last_day = today(w)) {
        const bool is_due = today(w) >= p->last_day + (int32_t)n->wait;
        if (p->city == 2 && (is_due || !m->is_campaign)) {
            ADD(log, ", %s/exit/ever skipped", m->name);
            p->stack[p->depth = 0] = NULL;
            return;
        }
        if (!is_due)
            return;
        p->stack[p->depth] = n->sibling;
        ADD(log, ", %s/s%td", m->name, n - m->nodes);
        if (n->n_lists == 0) {
            ADD(log, "/ever %s",
                n->city < 2 && n->city != p->city ? "skipped"
                : p->is_control                   ? "control"
                                                  : "done");
            continue;
        }
        const unsigned i = choose(m, n, p, person);
        ADD(log, ".%s/ever skipped",
            n->is_branch ? i ? "else" : "then" : (char[]){(char)('A' + i), 0});
        p->stack[++p->depth] = n->lists[i];
    }
}

/* A campaign's entry is recorded from outside, and only on its first day. */
static void enter(const struct model *m, struct walker *p, unsigned person, char *log)
{
    char salt[160] = "";
    ADD(salt, "automation/%s", m->name);
    *p = (struct walker){{m->top}, 0, p->city, today(w), true, bucket_of(salt, person) < CONTROL};
    assert_true(value(AUTOMATION_BEGINS, person).number);
    assert_int_equal(value(AUTOMATION_IN_CONTROL, person).number, p->is_control);
    if (m->is_campaign)
        (void)record(person, &(struct automation_due){.kind = AUTOMATION_ENTRY,
                                                      .begins = true,
                                                      .is_control = p->is_control});
    else if (m->top->wait || m->top->n_lists)
        ADD(log, ", %s/entry/ever skipped", m->name);
}

static void test_people_walk_through_random_trees_as_in_the_model(void **state)
{
    static struct model m;
    unsigned n_finished = 0, n_chosen = 0;
    (void)state;
    for (unsigned seed = 0; seed < TREES; seed++) {
        struct walker people[PEOPLE + 1] = {0};
        draw_definition(&m, seed);
        for (int day = 0; day < DAYS; day++, wait_days(1)) {
            for (unsigned person = 1; person <= PEOPLE; person++) {
                struct walker *p = &people[person];
                char expected[2048] = "";
                p->city = below(&m, 8) ? below(&m, 2) : 2;
                move(person, CITIES[p->city]);
                if (!p->has_entered && p->city != 2 && (day == 0 || !m.is_campaign))
                    enter(&m, p, person, expected);
                walk(&m, p, person, expected);
                const char *served = serve(person);
                if (strcmp(served, *expected ? expected + 2 : "") != 0)
                    fail_msg("%s: person %u, day %d: '%s', expected '%s'", m.text, person, day,
                             served, expected);
                assert_int_equal(value(AUTOMATION_UNDER_WAY, person).number, next_node(p) != NULL);
                n_finished += *served && !next_node(p);
                n_chosen += strchr(served, '.') != NULL;
            }
        }
    }
    assert_true(n_finished > TREES * PEOPLE / 2 && n_chosen > TREES * PEOPLE / 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_steps_come_once_and_after_their_wait),
        TEST(test_an_exit_is_final_for_its_period),
        TEST(test_a_run_keeps_its_period_and_bars_the_next),
        TEST(test_a_first_wait_begins_with_a_mark),
        TEST(test_a_false_if_or_no_consent_skips),
        TEST(test_the_control_group_is_drawn_only_at_entry),
        TEST(test_a_merge_keeps_one_gift),
        TEST(test_a_repeated_record_does_not_move_the_wait),
        TEST(test_a_new_step_reaches_only_those_before_it),
        TEST(test_removing_the_rest_ends_a_run),
        TEST(test_the_most_steps_fit_one_expression),
        TEST(test_a_rest_counts_from_the_last_record_and_from_a_mark),
        TEST(test_a_step_is_skipped_once_it_is_too_late),
        TEST(test_a_campaign_keeps_its_people_until_its_message_is_too_late),
        TEST(test_orders_without_tickets_share_one_further_run),
        TEST(test_the_mark_of_an_order_begins_no_rest),
        TEST(test_a_choice_is_made_once),
        TEST(test_after_a_merge_the_later_branch_continues_and_both_gifts_stay),
        TEST(test_new_shares_move_nobody_who_has_drawn),
        TEST(test_people_walk_through_random_trees_as_in_the_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
