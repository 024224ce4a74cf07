/* Joins with look-up tables, against a plain model. Orders, members and rows change at random.
 *
 * Two indexes take the same log. The first keeps aggregates and answers the queries. The second
 * drops its unused values and restarts. Their journals must be the same. */
#include "watch_rig.h"

#include <lookup/draft.h>
#include <retail_yaml.h>
#include <segment_index/report.h>

enum { MEMBERS = 14, KEYS = 12, BRANDS = 3, ORDERS = 90, ENTRIES = 300, DAYS = 6, NONE = -1 };

static const char TABLES[] = "tables:\n"
                             "  goods:\n"
                             "    for: [order.category, city]\n"
                             "    columns: {brand: enum, price: number, since: date}\n";

struct row {
    bool exists;
    int brand, price; /* also the days of `since` after 2020-01-01, and the name */
};

struct order {
    int member, key, day, amount; /* member 0: there is none */
};

struct version {
    struct row rows[KEYS];
    const struct lookup *tables;
};

struct world {
    struct rig *rigs[2];
    struct rng rng;
    char *dir;
    int today;
    int homes[MEMBERS + 1];
    struct order orders[ORDERS];
    struct version now, before;
    uint64_t n_by_table;
};

static struct bytes text_of(char letter, int number)
{
    static char texts[3][KEYS][4];
    char *text = texts[letter == 'k' ? 0 : letter == 'b' ? 1 : 2][number];
    (void)snprintf(text, sizeof texts[0][0], "%c%u", letter, (unsigned)number % 100);
    return bytes_of_str(text);
}

static int below(struct world *w, int n)
{
    return (int)rng_below(&w->rng, (uint64_t)n);
}

/* --- the model --- */

static struct row row_of(const struct version *v, int key)
{
    return key != NONE && v->rows[key].exists ? v->rows[key] : (struct row){false, NONE, NONE};
}

static bool is_described(struct row row)
{
    return row.exists && (row.brand != NONE || row.price != NONE);
}

static bool is_listed(const struct version *v, struct row row)
{
    bool has_described = false;
    for (int key = 0; key < KEYS; key++)
        has_described |= is_described(v->rows[key]);
    return has_described ? is_described(row) : row.exists;
}

/* What a member's orders of the window come to. */
struct sums {
    int counts[BRANDS], amounts[BRANDS], prices[ORDERS], n_prices, rowless, top, top_key, like;
    struct row home;
};

static int by_number(const void *a, const void *b)
{
    return *(const int *)a - *(const int *)b;
}

static struct sums sums_of(const struct world *w, const struct version *v, int member)
{
    struct sums s = {.top = NONE, .top_key = NONE, .home = row_of(v, w->homes[member])};
    int by_key[KEYS] = {0};
    for (const struct order *o = w->orders; o < w->orders + ORDERS; o++) {
        const struct row row = row_of(v, o->key);
        if (o->member != member || o->day <= w->today - DAYS || o->key == NONE)
            continue;
        by_key[o->key]++;
        s.rowless += !is_listed(v, row);
        s.like += o->key == 1 || o->key >= 10;
        if (row.price != NONE)
            s.prices[s.n_prices++] = row.price;
        if (row.brand != NONE) {
            s.counts[row.brand]++;
            s.amounts[row.brand] += o->amount;
        }
    }
    qsort(s.prices, (size_t)s.n_prices, sizeof *s.prices, by_number);
    for (int b = 0; b < BRANDS; b++)
        s.top = s.counts[b] && (s.top == NONE || s.amounts[b] > s.amounts[s.top]) ? b : s.top;
    for (int k = 0; k < KEYS; k++) {
        if (by_key[k] && (s.top_key == NONE || by_key[k] > by_key[s.top_key] ||
                          (by_key[k] == by_key[s.top_key] &&
                           bytes_compare(text_of('k', k), text_of('k', s.top_key)) < 0)))
            s.top_key = k;
    }
    return s;
}

static const char *const CONDITIONS[] = {
    "count(order where category.brand = b0, 6d) >= 1",
    "sum(order.amount where category.brand != b0, 6d) > 3",
    "count(order where category.price >= 4, 6d) * 2 >= 4",
    "count(order where not exists(category.key), 6d) >= 1",
    "count(order where category like \"k1*\", 6d) >= 1",
    "top(order.category.brand by amount, 6d) = b1",
    "distinct(order.category.brand, 6d) >= 2",
    "max(order.category.price, 6d) > 5",
    "min(order.category.since, 6d) < 2020-01-03",
    "median(order.category.price, 6d) <= 3",
    "city.brand in (b0, b2)",
    "city.brand != b0",
    "city.price * 2 > 7",
    "exists(city) and not exists(city.key)",
    "top(order.category, 6d).brand = (city.brand)",
    "coalesce(city, \"k11\").price >= 4",
};
enum { N_CONDITIONS = sizeof CONDITIONS / sizeof *CONDITIONS };

static bool holds(const struct world *w, const struct version *v, size_t condition, int member)
{
    const struct sums s = sums_of(w, v, member);
    const int n = s.n_prices, home = w->homes[member];
    const bool all[N_CONDITIONS] = {
        s.counts[0] > 0,
        s.amounts[1] + s.amounts[2] > 3,
        n >= 2 && s.prices[n - 2] >= 4,
        s.rowless > 0,
        s.like > 0,
        s.top == 1,
        (s.counts[0] > 0) + (s.counts[1] > 0) + (s.counts[2] > 0) >= 2,
        n > 0 && s.prices[n - 1] > 5,
        n > 0 && s.prices[0]<2, n> 0 && s.prices[(n - 1) / 2] <= 3,
        s.home.brand == 0 || s.home.brand == 2,
        s.home.brand > 0,
        s.home.price >= 4,
        home != NONE && !is_listed(v, s.home),
        s.home.brand != NONE && s.home.brand == row_of(v, s.top_key).brand,
        row_of(v, home == NONE ? 11 : home).price >= 4,
    };
    return all[condition];
}

/* --- changes --- */

static void send(const struct world *w, const struct order *o, int count)
{
    for (size_t i = 0; o->member && i < 2; i++)
        rig_order(w->rigs[i], (one_id)o->member, o->day, count,
                  (int64_t)o->amount * count * DECIMAL_ONE,
                  o->key == NONE ? NULL : (const char *)text_of('k', o->key).data, NULL);
}

/* The keys in use drift, so that unused ones leave the dictionaries and their numbers are reused.
 */
static int some_key(struct world *w)
{
    return below(w, 10) == 0 ? NONE : (w->today / 2 + below(w, 5)) % KEYS;
}

static void change_member(struct world *w)
{
    const int member = 1 + below(w, MEMBERS), kind = below(w, 10), key = some_key(w);
    struct order *o = &w->orders[below(w, ORDERS)];
    if (kind == 0) {
        for (o = w->orders; o < w->orders + ORDERS; o++)
            o->member = o->member == member ? 0 : o->member;
        w->homes[member] = NONE;
        rig_add(w->rigs[0], (one_id)member);
        rig_add(w->rigs[1], (one_id)member);
    } else if (kind < 3 && key != NONE) {
        w->homes[member] = key;
        for (size_t i = 0; i < 2; i++)
            rig_value(w->rigs[i], (one_id)member, "city", (const char *)text_of('k', key).data,
                      true);
    } else {
        send(w, o, -1);
        *o = (struct order){member, key, w->today - below(w, 3), 1 + below(w, 4)};
        send(w, o, 1);
    }
}

static void put_row(struct lookup_draft *d, const struct schema_table *t, int key, struct row row)
{
    struct lookup_put values[4];
    size_t n = 0;
    if (row.brand != NONE)
        values[n++] = (struct lookup_put){t->columns[1].id, CELL_ENUM, text_of('b', row.brand), 0};
    if (row.price != NONE) {
        values[n++] = (struct lookup_put){t->columns[0].id, CELL_TEXT, text_of('n', row.price), 0};
        values[n++] = (struct lookup_put){.column = t->columns[2].id,
                                          .type = CELL_NUMBER,
                                          .number = (int64_t)row.price * DECIMAL_ONE};
        values[n++] = (struct lookup_put){.column = t->columns[3].id,
                                          .type = CELL_DATE,
                                          .number = clock_day_of_date(2020, 1, 1) + row.price};
    }
    if (row.exists)
        lookup_draft_put(d, t->id, text_of('k', key), values, n);
    else
        lookup_draft_remove(d, t->id, text_of('k', key));
}

/* Some versions are made anew, which gives the rows and values other numbers. */
static void change_rows(struct world *w, uint64_t entry)
{
    const struct schema_table *t = w->rigs[0]->schema->tables;
    const bool is_anew = below(w, 8) == 0;
    struct lookup_draft *d = lookup_draft_open(is_anew ? NULL : w->now.tables);
    const int key = below(w, KEYS);
    lookup_release(w->before.tables);
    w->before = w->now;
    w->now.rows[key] = (struct row){below(w, 5) > 0, below(w, BRANDS + 1) - 1, below(w, 9) - 1};
    for (int i = 0; i < (is_anew ? KEYS : 1); i++)
        put_row(d, t, (key + i) % KEYS, w->now.rows[(key + i) % KEYS]);
    w->now.tables = lookup_draft_seal(d, entry);
    for (size_t i = 0; i < 2; i++)
        index_set_tables(w->rigs[i]->ix, w->now.tables);
}

static void checkpoint(const struct world *w)
{
    const atomic_bool is_urgent = true;
    struct rig *r = w->rigs[1];
    index_freeze(r->ix, false);
    assert_int_equal(
        index_save_frozen(r->ix, tempdir_path(w->dir, "index"), 1, 0, &is_urgent, &r->err), ERR_OK);
}

static void restart(const struct world *w)
{
    struct rig *r = w->rigs[1];
    checkpoint(w);
    rig_renew(r);
    index_set_tables(r->ix, w->now.tables);
    rig_publish(r);
    assert_int_equal(index_load(r->ix, tempdir_path(w->dir, "index"), 1, 0, 0, &r->err), ERR_OK);
}

static void scrub(struct rig *r)
{
    for (uint32_t cursor = 0; index_scrub(r->ix, &cursor, true) != INDEX_SCRUB_DONE;)
        continue;
    rig_publish(r);
}

/* --- checks --- */

static const struct expr *saved(void *ctx, struct bytes name)
{
    (void)name;
    return ctx;
}

static struct index_query query_of(const struct world *w, const struct version *v, const char *text)
{
    return (struct index_query){.expr = rig_parse(w->rigs[0], text),
                                .today = w->today,
                                .tables = v == &w->now ? NULL : v->tables};
}

/* As a saved segment, a condition is remembered. */
static void check_condition(struct world *w, const struct version *v, size_t i)
{
    struct rig *r = w->rigs[below(w, 4) == 0];
    struct index_query q = query_of(w, v, "segment(s)");
    struct expr *e = NULL;
    one_id members[MEMBERS], next;
    size_t n = 0, at = 0;
    assert_int_equal(expr_parse(bytes_of_str(CONDITIONS[i]), r->schema, &r->arena, &e, &r->err), 0);
    q.segment = saved;
    q.segment_ctx = e;
    assert_int_equal(index_list_members(r->ix, &q, 0, MEMBERS, members, &n, &next, &r->err), 0);
    for (int m = 1; m <= MEMBERS; m++) {
        const bool is_listed = at < n && members[at] == (one_id)m;
        at += is_listed;
        if (is_listed != holds(w, v, i, m))
            fail_msg("%s: member %d", CONDITIONS[i], m);
    }
}

static void check_export(struct world *w, const struct version *v)
{
    struct rig *r = w->rigs[0];
    const struct index_query q = query_of(w, v, "true");
    struct measure *name = NULL;
    struct index_rows rows;
    assert_int_equal(measure_parse(bytes_of_str("city.name"),
                                   &(struct expr_scope){.schema = r->schema}, &r->arena, &name,
                                   &r->err),
                     ERR_OK);
    const struct index_field field = {.kind = INDEX_FIELD_MEASURE, .measure = name};
    assert_int_equal(index_list_rows(r->ix, &q, 0, MEMBERS, &field, 1, &r->arena, &rows, &r->err),
                     0);
    assert_int_equal(rows.n, MEMBERS);
    for (int m = 1; m <= MEMBERS; m++) {
        const int price = row_of(v, w->homes[m]).price;
        assert_int_equal(rows.cells[m - 1].present, price != NONE);
        assert_true(price == NONE || bytes_equal(rows.cells[m - 1].text, text_of('n', price)));
    }
}

struct report_case {
    const char *of, *by, *measures;
    bool is_by_home, is_by_price, counts_rowless;
};

static const struct report_case REPORTS[] = {
    {"order", "order.category.brand", "sum(order.amount), people", false, false, true},
    {"order", "order.category.brand", "sum(order.amount)", false, false, true},
    {"order", "ranges(order.category.price, 3, 6)", "sum(order.amount), people", false, true, true},
    {"order",
     "case order.category.price < 3: b0, order.category.price < 6: b1, order.category.price >= 6: "
     "b2",
     "sum(order.amount), people", false, true, false},
    {"order", "city.brand", "sum(order.amount), people", true, false, true},
    {"", "city.brand", "count", true, false, true},
    {"", "ranges(city.price, 3, 6)", "count", true, true, true},
    {"", "order.category.brand(6d)", "count", false, false, true},
};

/* The last group is that of no value. */
struct expected {
    uint32_t members[BRANDS + 1], rowless; /* bits */
    int64_t amounts[BRANDS + 1];
};

static void expect(struct expected *x, const struct report_case *c, const struct version *v,
                   const struct order *o)
{
    const struct row row = row_of(v, o->key);
    const int value = c->is_by_price && row.price != NONE ? row.price / 3
                      : c->is_by_price                    ? NONE
                                                          : row.brand;
    x->members[value == NONE ? BRANDS : value] |= 1U << o->member;
    x->amounts[value == NONE ? BRANDS : value] += (int64_t)o->amount * DECIMAL_ONE;
    x->rowless |= c->counts_rowless && o->key != NONE && !is_described(row) ? 1U << o->key : 0;
}

static struct expected expected_of(const struct world *w, const struct version *v,
                                   const struct report_case *c)
{
    struct expected x = {0};
    for (int m = 1; !*c->of && m <= MEMBERS; m++)
        expect(&x, c, v, &(struct order){.member = m, .key = c->is_by_home ? w->homes[m] : NONE});
    for (size_t i = 0; (*c->of || !c->is_by_home) && i < ORDERS; i++) {
        struct order o = w->orders[i];
        o.key = c->is_by_home ? w->homes[o.member] : o.key;
        if (o.member && o.day > w->today - DAYS)
            expect(&x, c, v, &o);
    }
    for (int b = 0; !*c->of && b < BRANDS; b++)
        x.members[BRANDS] &= ~x.members[b];
    return x;
}

static void check_report(struct world *w, const struct version *v, const struct report_case *c)
{
    struct rig *r = w->rigs[0];
    const struct index_query q = query_of(w, v, "true");
    const struct report_events events = {.of = bytes_of_str(c->of),
                                         .during = bytes_of_str(*c->of ? "6d" : "")};
    struct report report;
    struct report_share share;
    uint64_t population, members[BRANDS + 1] = {0};
    int64_t amounts[BRANDS + 1] = {0};
    if (report_parse_of(&events, bytes_of_str(c->by), bytes_of_str(c->measures),
                        &(struct expr_scope){.schema = r->schema}, &r->arena, &report, &r->err) ||
        (*c->of ? index_report_events : index_report)(r->ix, &q, &report,
                                                      &(struct report_round){.wants_totals = true},
                                                      &r->arena, &share, &population, &r->err)) {
        fail_msg("%s: %s", c->by, r->err.msg);
        return;
    }
    for (size_t g = 0; g < share.n_groups; g++) {
        const struct report_label *l = &share.labels[g];
        const int64_t at = l->is_absent ? BRANDS : l->text.len ? l->text.data[1] - '0' : l->number;
        members[at] += share.totals[g * report.n_totals].members;
        amounts[at] += *c->of ? (int64_t)share.totals[g * report.n_totals + 1].sum : 0;
    }
    const struct expected x = expected_of(w, v, c);
    for (int b = 0; b <= BRANDS; b++) {
        if (!*c->of || report.shows_people)
            assert_int_equal(members[b], __builtin_popcount(x.members[b]));
        assert_int_equal(amounts[b], *c->of ? x.amounts[b] : 0);
    }
    assert_int_equal(share.n_rowless, __builtin_popcount(x.rowless));
}

/* `cause` is that of all transitions of the entry, or NONE if they may differ. */
static void check_watches(struct world *w, uint64_t entry, int cause)
{
    for (size_t i = 0; i <= N_CONDITIONS; i++) {
        const struct core *core = &w->rigs[0]->ix->core;
        const struct watch *a = core->watches.slots[i], *b = w->rigs[1]->ix->core.watches.slots[i];
        assert_true(watch_is_parsed(a) && !watch_has_failed(a));
        assert_int_equal(a->journal.n, b->journal.n);
        for (uint32_t k = 0; k < a->journal.n; k++) {
            const struct journal_transition *e = journal_at(&a->journal, k);
            assert_memory_equal(e, journal_at(&b->journal, k), sizeof *e);
            assert_true(e->log_index < entry || cause == NONE || (int)journal_why(e) == cause);
            w->n_by_table += e->log_index == entry && journal_why(e) == INDEX_CAUSE_TABLE;
        }
        for (int m = 1; i < N_CONDITIONS && m <= MEMBERS; m++) {
            uint32_t ordinal = 0;
            assert_true(ids_find(&core->ids, (one_id)m, &ordinal));
            if (watch_has(a, ordinal) != holds(w, &w->now, i, m))
                fail_msg("the watch of %s: member %d", CONDITIONS[i], m);
        }
    }
}

static void check_queries(struct world *w)
{
    const struct version *v = w->before.tables && below(w, 3) == 0 ? &w->before : &w->now;
    for (size_t i = 0; i < N_CONDITIONS; i++)
        check_condition(w, v, i);
    check_export(w, v);
    check_report(w, v, &REPORTS[below(w, sizeof REPORTS / sizeof *REPORTS)]);
    arena_reset(&w->rigs[0]->arena);
    arena_reset(&w->rigs[1]->arena);
}

/* --- runs --- */

static void begin(struct rig *r)
{
    struct index_watch watches[N_CONDITIONS + 1];
    struct buf fields = {0};
    const char name[] = {(char)INDEX_WATCH_FIELDS_MARK, 'f', '\0'};
    rig_renew(r);
    index_set_today(r->ix, RIG_TODAY);
    for (one_id m = 1; m <= MEMBERS; m++)
        rig_add(r, m);
    for (size_t i = 0; i < N_CONDITIONS; i++)
        watches[i] = (struct index_watch){bytes_of_str(CONDITIONS[i]), bytes_of_str(CONDITIONS[i])};
    buf_put_bytes(&fields, bytes_of_str("top(order.category.brand, 6d)"));
    buf_put_bytes(&fields, bytes_of_str("city.name"));
    watches[N_CONDITIONS] = (struct index_watch){bytes_of_str(name), buf_bytes(&fields)};
    index_set_watches(r->ix, watches, N_CONDITIONS + 1);
    buf_free(&fields);
}

static void keep_all(struct rig *r)
{
    struct index_definition all[N_CONDITIONS];
    for (size_t i = 0; i < N_CONDITIONS; i++)
        all[i] = (struct index_definition){.expr = rig_parse(r, CONDITIONS[i])};
    index_keep(r->ix, all, N_CONDITIONS);
}

/* A query that is running meanwhile defers the first index's changes. */
static void take_entry(struct world *w, uint64_t entry)
{
    const int kind = below(w, 20);
    const bool has_rows = kind < 8, has_members = kind >= 6, is_deferred = below(w, 4) == 0;
    if (is_deferred)
        assert_int_equal(gate_read(&w->rigs[0]->ix->gate, 0, NULL), ERR_OK);
    for (int n = has_members ? 3 : 0; n > 0; n--)
        change_member(w);
    if (has_rows)
        change_rows(w, entry);
    if (has_members)
        change_member(w);
    w->today += kind == 7 || kind == 8;
    for (size_t i = 0; i < 2; i++) {
        index_set_today(w->rigs[i]->ix, w->today);
        index_end_entry(w->rigs[i]->ix, entry, (msec_t)entry);
    }
    if (is_deferred)
        gate_read_end(&w->rigs[0]->ix->gate);
    rig_publish(w->rigs[0]);
    rig_publish(w->rigs[1]);
    const int upkeep = below(w, 16);
    if (upkeep == 0)
        restart(w);
    else if (upkeep < 3)
        checkpoint(w);
    else if (upkeep < 7)
        scrub(w->rigs[upkeep > 3]);
    check_watches(w, entry, !has_members ? INDEX_CAUSE_TABLE : has_rows ? NONE : INDEX_CAUSE_NONE);
}

static void test_joins_equal_those_of_a_plain_model(void **state)
{
    const char *seeds = getenv("ONEID_SIM_SEEDS"); /* NOLINT(concurrency-mt-unsafe) */
    struct rig *r = *state, other = {.schema = r->schema};
    for (uint64_t seed = 0; seed < (seeds ? strtoull(seeds, NULL, 10) : 2); seed++) {
        struct world w = {.rigs = {r, &other},
                          .rng = rng_of_seed(seed),
                          .dir = tempdir_make(),
                          .today = RIG_TODAY};
        for (int m = 0; m <= MEMBERS; m++)
            w.homes[m] = NONE;
        begin(r);
        begin(&other);
        keep_all(r);
        end(r, 1);
        end(&other, 1);
        for (uint64_t entry = 2; entry <= ENTRIES; entry++) {
            take_entry(&w, entry);
            if (below(&w, 3) == 0)
                check_queries(&w);
        }
        assert_true(w.n_by_table > 20);
        lookup_release(w.now.tables);
        lookup_release(w.before.tables);
        tempdir_remove(w.dir);
    }
    index_free(other.ix);
    arena_close(&other.arena);
}

static const struct lookup *with_brand(const struct rig *r, const struct lookup *base, int key,
                                       int brand)
{
    struct lookup_draft *d = lookup_draft_open(base);
    put_row(d, r->schema->tables, key, (struct row){true, brand, NONE});
    const struct lookup *v = lookup_draft_seal(d, lookup_version(base) + 1);
    lookup_release(base);
    index_set_tables(r->ix, v);
    return v;
}

static void test_a_row_of_an_unknown_key_costs_no_comparison(void **state)
{
    struct rig *r = *state;
    const struct dict *keys =
        core_event(&r->ix->core, schema_event_by_name(r->schema, bytes_of_str("order"))->id)
            ->metric.values;
    const struct lookup *v = with_brand(r, NULL, 0, 0);
    struct index_watch_place place = from_all();
    index_set_today(r->ix, RIG_TODAY);
    rig_keep(r->ix, rig_parse(r, CONDITIONS[0]));
    watch(r, "w", CONDITIONS[0]);
    for (one_id m = 1; m <= 2; m++) {
        rig_add(r, m);
        rig_order(r, m, RIG_TODAY, 1, 0, m == 1 ? "k0" : "k1", NULL);
    }
    end(r, 1);
    assert_string_equal(events_after(r, "w", &place), "+1");

    const uint64_t rows_read = r->ix->core.watches.rows_read;
    v = with_brand(r, v, 5, 0);
    end(r, 2);
    assert_int_equal(rig_count(r, CONDITIONS[0]), 1);
    assert_int_equal(r->ix->core.watches.rows_read, rows_read);
    assert_int_equal(keys->places->at[0], DICT_PLACE_FIRST);
    assert_int_equal(keys->places->at[1], DICT_PLACE_NONE);

    v = with_brand(r, v, 1, 0);
    end(r, 3);
    assert_string_equal(events_after(r, "w", &place), "+2");
    lookup_release(v);
}

static int setup(void **state)
{
    char text[sizeof RETAIL_YAML + sizeof TABLES];
    struct rig *r = *state = calloc(1, sizeof *r);
    (void)snprintf(text, sizeof text, "%s%s", RETAIL_YAML, TABLES);
    if (!r || cluster_config_parse("retail.yml", bytes_of_str(text), &r->config, &r->err))
        return -1;
    r->schema = &r->config->schema;
    rig_renew(r);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_joins_equal_those_of_a_plain_model, setup,
                                        rig_teardown),
        cmocka_unit_test_setup_teardown(test_a_row_of_an_unknown_key_costs_no_comparison, setup,
                                        rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
