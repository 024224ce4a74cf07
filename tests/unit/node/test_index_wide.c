/* Events with many values, carried fields or 16 fields in an index: its files, scrubs and refills.
 */
#include "file_internal.h"
#include "index_rig.h"
#include "tempdir.h"

#include <index_probes.h>
#include <base/rng.h>
#include <cluster/rules.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { MEMBERS = 60, LINES = 40, TEXT_MAX = 32, SHOPS = 7, GUIDES = 300 };

static const char YAML[] =
    "cluster: wide\ndata: ./data\nshards: 1\nreplicas: 1\nsecurity: none\ntimezone: UTC\n"
    "nodes: [{id: 1, listen: \"tcp://127.0.0.1:7101\"}]\n"
    "routers: [{id: 1, listen: \"tcp://127.0.0.1:7001\"}]\n"
    "identities: [{name: phone, limit: 3}]\n"
    "events: {order: {key: order_no, keep_days: 90, metrics: [count],\n"
    "                 fields: {order_no: text, shop: enum, guide: enum},\n";
static const char CARRYING[] = "  carry: [shop, guide], lines: {sku: enum, category: enum}}}\n";
static const char NUMBERS[] =
    "  lines: {a: number, b: number, c: number, d: number, e: number, f: number, g: number,\n"
    "          h: number, i: number, j: number, k: number, l: number, m: number, n: number,\n"
    "          o: number, p: number}}}\n";

static struct rig *begin(void **state, const char *more)
{
    char text[1024];
    struct rig *r = *state;
    struct cluster_config *was = r->config;
    (void)snprintf(text, sizeof text, "%s%s", YAML, more);
    if (cluster_config_parse("wide.yml", bytes_of_str(text), &r->config, &r->err))
        fail_msg("%s", r->err.msg);
    r->schema = &r->config->schema;
    rig_renew(r);
    cluster_config_close(was);
    return r;
}

static const struct metric *lines_of(const struct rig *r)
{
    return &r->ix->core.events[1].metric;
}

static void apply(struct rig *r, one_id member, struct index_event *e)
{
    e->second = (int64_t)e->day * 86400 + 60;
    index_apply(r->ix, &(struct index_op){.kind = INDEX_EVENT,
                                          .member = member,
                                          .name = r->schema->events[0].lines,
                                          .event = e});
}

static void checkpoint(struct rig *r, const char *path, bool is_whole)
{
    atomic_bool is_urgent = true;
    index_set_applied(r->ix, index_applied(r->ix) + 1);
    rig_publish(r);
    index_allow_row_files(r->ix, 1);
    index_freeze(r->ix, is_whole);
    assert_int_equal(index_save_frozen(r->ix, path, 1, 0, &is_urgent, &r->err), ERR_OK);
}

static enum error_code reload(struct rig *r, const char *path, uint32_t rules)
{
    rig_renew(r);
    assert_true(index_switch_rules(r->ix, rules));
    return index_load(r->ix, path, 1, 0, 0, &r->err);
}

/* --- values --- */

static struct bytes text_of(char *room, const char *prefix, uint32_t number)
{
    return bytes_of(room, (size_t)snprintf(room, TEXT_MAX, "%s%u", prefix, number));
}

/* They outgrow the one table, and their texts are packed again. */
static void test_packed_values_come_and_go(void **state)
{
    enum { N = 9000 };
    static uint32_t ids[N];
    struct mem mem = {0};
    struct dict d = {0};
    struct rng rng = rng_of_seed(1);
    char room[TEXT_MAX];
    (void)state;
    memset(ids, 0xFF, sizeof ids);
    for (uint32_t round = 1; round <= 9; round++) {
        uint64_t used[N / 64 + 2] = {0};
        uint32_t n = 0;
        for (uint32_t i = 0; i < round * N / 9; i++) {
            const struct bytes text = i ? text_of(room, "v", i) : bytes_of(NULL, 0);
            assert_int_equal(dict_find(&d, text), ids[i]);
            ids[i] = dict_packed_find_or_add(&mem, &d, text);
            assert_true(bytes_equal(dict_text(&d, ids[i]), text));
            if (rng_below(&rng, 10) < (round % 3 ? 1U : 6U))
                ids[i] = DICT_NONE;
            else
                bit_set(used, ids[i] + 1);
            n += ids[i] != DICT_NONE;
        }
        dict_packed_keep(&mem, &d, used);
        assert_int_equal(d.used, n);
        assert_int_equal(d.n, round * N / 9);
        assert_int_equal(dict_packed_bytes(&d), mem.bytes);
    }
    dict_close(&mem, &d);
    assert_int_equal(mem.bytes, 0);
}

static void add_line(struct rig *r, one_id member, uint32_t sku, uint32_t guide, int32_t count)
{
    char texts[4][TEXT_MAX];
    struct index_event e = {.day = RIG_TODAY - (int32_t)(sku % 3), .count = count};
    e.fields[0].text = text_of(texts[0], "6901234", 100000 + sku);
    e.fields[1].text = text_of(texts[1], "c", sku % 5);
    e.fields[2].text = text_of(texts[2], "s", guide % SHOPS);
    e.fields[3].text = text_of(texts[3], "g", guide);
    for (size_t i = 0; i < 4; i++)
        e.fields[i].present = true;
    apply(r, member, &e);
}

static void test_a_barcode_takes_60_bytes_with_its_combination(void **state)
{
    struct rig *r = begin(state, CARRYING);
    rig_add(r, 1);
    for (uint32_t n = 1; n <= 60000; n++) {
        add_line(r, 1, n, n % GUIDES, 1);
        if (n >= 20000 && n % 500 == 0)
            assert_in_range(dict_packed_bytes(&lines_of(r)->values[0]) +
                                combos_bytes(&lines_of(r)->combos[METRIC_OWN]),
                            13 * n, 60 * n);
    }
}

/* --- carried fields --- */

static uint32_t guide_of(one_id member, uint32_t line)
{
    return (uint32_t)(member * 5 + line / 8) % GUIDES;
}

/* Each member has the same SKUs. A line that differs only in its guide comes and goes. */
static void fill_member(void *rig, one_id member)
{
    for (uint32_t line = 0; line < LINES; line++) {
        add_line(rig, member, line, guide_of(member + 1, line), 1);
        add_line(rig, member, line, guide_of(member, line), 1);
        add_line(rig, member, line, guide_of(member + 1, line), -1);
    }
}

static void fill(struct rig *r, one_id from, one_id to)
{
    for (one_id member = from; member <= to; member++) {
        rig_add(r, member);
        fill_member(r, member);
    }
    rig_publish(r);
}

static void check_counts(struct rig *r)
{
    static const char *const TEXTS[] = {
        "count(order.line where category = c1 and shop = s2, 30d) >= 2",
        "count(order.line where guide != g7 and sku = \"6901234100016\", 30d) = 0",
        "top(order.line.guide, 30d) = g10", "distinct(order.line.shop, 30d) = 5"};
    uint64_t expected[] = {0, 1, 1, MEMBERS};
    for (one_id member = 1; member <= MEMBERS; member++) {
        int n = 0;
        for (uint32_t line = 1; line < LINES; line += 5)
            n += guide_of(member, line) % SHOPS == 2;
        expected[0] += n >= 2;
    }
    for (size_t i = 0; i < sizeof TEXTS / sizeof *TEXTS; i++)
        assert_int_equal(rig_count(r, TEXTS[i]), expected[i]);
}

static void test_the_switch_refills_lines_with_carried_fields(void **state)
{
    struct rig *r = begin(state, CARRYING);
    char *folder = tempdir_make();
    const char *path = tempdir_path(folder, "index");
    assert_true(index_switch_rules(r->ix, RULES_TABLES - 1));
    assert_false(index_is_refilling(r->ix));
    fill(r, 1, MEMBERS);
    check_counts(r);
    assert_int_equal(lines_of(r)->combos[METRIC_OWN].n, MEMBERS * LINES);
    checkpoint(r, path, true);
    const uint64_t digest = index_digest(r->ix);
    assert_int_equal(reload(r, path, RULES_TABLES), ERR_MISMATCH);
    assert_int_equal(reload(r, path, RULES_TABLES - 1), ERR_OK);
    assert_true(index_switch_rules(r->ix, RULES_TABLES));
    assert_int_equal(rig_count(r, "count(order, 30d) = 0"), MEMBERS);
    while (index_is_refilling(r->ix))
        assert_true(index_refill(r->ix, 16, fill_member, r));
    rig_publish(r);
    assert_int_equal(index_digest(r->ix), digest);
    assert_int_equal(lines_of(r)->combos[METRIC_OWN].n, LINES);
    assert_int_equal(lines_of(r)->combos[METRIC_CARRIED].n, GUIDES);
    check_counts(r);
    tempdir_remove(folder);
}

static void test_carried_fields_outlive_files_and_leave_with_a_scrub(void **state)
{
    struct rig *r = begin(state, CARRYING);
    char *folder = tempdir_make();
    const char *path = tempdir_path(folder, "index");
    const struct bytes rare = bytes_of_str("g4711");
    uint32_t cursor = 0;
    rig_add(r, 1000);
    add_line(r, 1000, 1, 4711, 1);
    fill(r, 1, MEMBERS - 2);
    checkpoint(r, path, true);
    fill(r, MEMBERS - 1, MEMBERS);
    checkpoint(r, path, false);
    const uint64_t digest = index_digest(r->ix);
    assert_int_equal(reload(r, path, RULES_TABLES), ERR_OK);
    assert_int_equal(index_digest(r->ix), digest);
    assert_int_not_equal(dict_find(&lines_of(r)->values[3], rare), DICT_NONE);
    index_apply(r->ix, &(struct index_op){.kind = INDEX_ERASE, .member = 1000});
    while (index_scrub(r->ix, &cursor, true) != INDEX_SCRUB_DONE)
        ;
    assert_int_equal(dict_find(&lines_of(r)->values[3], rare), DICT_NONE);
    checkpoint(r, path, true);
    assert_int_equal(reload(r, path, RULES_TABLES), ERR_OK);
    check_counts(r);
    tempdir_remove(folder);
}

static void test_kept_aggregates_tell_carried_fields_apart(void **state)
{
    const char *text = "count(order.line where category = c1 and guide = g1, 30d) = 2";
    struct rig *r = begin(state, CARRYING);
    rig_add(r, 1);
    add_line(r, 1, 1, 0, 1);
    rig_keep(r->ix, rig_parse(r, text));
    rig_publish(r);
    assert_int_equal(rig_count(r, text), 0);
    for (uint32_t i = 0; i < 6; i++)
        add_line(r, 1, 1, i % 3, 1);
    rig_publish(r);
    assert_int_equal(rig_count(r, text), 1);
}

/* --- 16 numbers --- */

/* Member m lacks the m-th number. Each other has its place, from 1, and a millionth. */
static void add_numbers(struct rig *r, one_id member)
{
    struct index_event e = {.day = RIG_TODAY - 1, .count = 1};
    rig_add(r, member);
    for (size_t i = 0; i < EVENT_FIELDS_MAX; i++) {
        const struct schema_event *lines = &r->schema->events[1];
        e.fields[i].present = i + 1 != member;
        e.fields[i].sum = (int64_t)(i + 1) * DECIMAL_ONE + 1;
        index_apply(r->ix, &(struct index_op){.kind = INDEX_TOTAL,
                                              .member = member,
                                              .name = lines->id,
                                              .field = lines->fields[i].id,
                                              .number = e.fields[i].present * e.fields[i].sum});
    }
    apply(r, member, &e);
}

static void test_each_of_16_numbers_is_kept_or_lacking(void **state)
{
    struct rig *r = begin(state, NUMBERS);
    char *folder = tempdir_make(), text[256];
    const char *path = tempdir_path(folder, "index");
    assert_int_equal(r->schema->least_rules, RULES_TABLES);
    for (one_id member = 1; member <= 17; member++) {
        add_numbers(r, member);
        if (member >= 15)
            checkpoint(r, path, member == 15);
    }
    const uint64_t digest = index_digest(r->ix);
    assert_int_equal(reload(r, path, RULES_TABLES), ERR_OK);
    assert_int_equal(index_digest(r->ix), digest);
    for (int i = 0; i < EVENT_FIELDS_MAX; i++) {
        const int name = 'a' + i;
        (void)snprintf(text, sizeof text,
                       "sum(order.line.%c, 7d) = %d.000001 and sum(order.line.%c, ever) > %d", name,
                       i + 1, name, i + 1);
        assert_int_equal(rig_count(r, text), 16);
        (void)snprintf(text, sizeof text, "count(order.line where %c < 99, 7d) = 1", name);
        assert_int_equal(rig_count(r, text), 16);
    }
    tempdir_remove(folder);
}

/* Release 0.5 has stored the digests of identities as family 14. */
static void test_further_sums_leave_the_families_of_columns_in_place(void **state)
{
    (void)state;
    assert_int_equal(COLUMN_IDS, 14);
    assert_int_equal(file_event_family(5 + 7), 13);
    assert_int_equal(file_event_family(5 + 8), 15);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, rig_setup, rig_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_packed_values_come_and_go),
        TEST(test_a_barcode_takes_60_bytes_with_its_combination),
        TEST(test_the_switch_refills_lines_with_carried_fields),
        TEST(test_carried_fields_outlive_files_and_leave_with_a_scrub),
        TEST(test_kept_aggregates_tell_carried_fields_apart),
        TEST(test_each_of_16_numbers_is_kept_or_lacking),
        TEST(test_further_sums_leave_the_families_of_columns_in_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
