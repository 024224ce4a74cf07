/* A comparison covers the queries whose orders the report's condition selects. The first query with
 * that event and condition leads it, and remembers its last result. */
#include "figure.h"
#include "totals_internal.h"

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/coded.h>
#include <base/hash.h>
#include <base/text.h>
#include <cluster/feeds.h>
#include <health/feed_sql.h>
#include <oneid/report.h>
#include <proto/generated.h>

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#define VERDICT(name) ONEID__V1__FEED_MONTH__VERDICT__##name
enum {
    REPORT_MS = 60000,
    TOLERANCE = DECIMAL_ONE / 200, /* half a cent, for the rounding of shares */
    STRIKES = 3,                   /* so many differences in a row count, however they change */
    SLOW_MS = 1000,  /* after a comparison that takes longer, the next one waits ... */
    SLOW_FACTOR = 10 /* ... so many times as long */
};

/* How a query is compared. Equal plans have equal bytes. */
struct plan {
    char event[NAME_MAX_LEN + 1]; /* "": it has neither orders nor refunds */
    uint32_t keep_days;
    uint64_t terms[EVENT_FIELDS_MAX]; /* hashes of the parts of its condition */
    size_t n_terms;
    bool may_refund, has_lines, has_walk_ins, has_time, is_counted, is_summed, has_qty;
};

struct month_memory {
    struct totals_sum before;     /* oneid's, when the passes began */
    struct totals_sum difference; /* in the last comparison */
    unsigned strikes;
    bool differs;
};

struct query {
    struct plan plan;
    struct buf where; /* with a NUL */
    struct piles figures;
    uint64_t n_kept; /* among them */
    bool has_begun, is_whole, keeps_lines, has_orders;
    uint64_t ended; /* the number of the pass that has made it whole */
    bool must_repeat;
    bool is_fresh; /* a pass has ended since the last comparison of its event */
    /* Of a leader: */
    uint64_t compared; /* the number of the last pass before its last comparison */
    msec_t compared_ms;
    bool has_before, has_failed;
    bool waits, has_lost;  /* its last comparison had rows that waited; a row is gone since */
    msec_t rests_until_ms; /* monotonic */
    struct month_memory *months;
};

struct sql_totals {
    struct oneid_client *client;
    struct totals_pulse pulse;
    struct query queries[FEED_QUERIES_MAX];
    uint64_t n_passes;
    struct buf item;
    struct arena arena; /* of the last result */
};

struct sql_totals *sql_totals_open(struct oneid_client *client)
{
    struct sql_totals *t = zalloc_or_abort(sizeof *t);
    t->client = client;
    return t;
}

static void forget(struct query *q)
{
    piles_close(&q->figures);
    buf_free(&q->where);
    free(q->months);
    *q = (struct query){0};
}

void sql_totals_close(struct sql_totals *t)
{
    if (!t)
        return;
    for (size_t i = 0; i < FEED_QUERIES_MAX; i++)
        forget(&t->queries[i]);
    buf_free(&t->item);
    arena_close(&t->arena);
    free(t);
}

void sql_totals_set_pulse(struct sql_totals *t, void (*pulse)(void *ctx), void *ctx)
{
    t->pulse = (struct totals_pulse){pulse, ctx, 0};
}

/* --- plans --- */

static void put_quoted(struct buf *out, const char *text)
{
    buf_put_u8(out, '"');
    for (; *text; text++) {
        if (*text == '"' || *text == '\\')
            buf_put_u8(out, '\\');
        buf_put_u8(out, (uint8_t)*text);
    }
    buf_put_u8(out, '"');
}

static void add_term(struct plan *p, struct buf *where, const struct column *c)
{
    text_put(where, where->len > 0 ? " and " : "");
    size_t start = where->len;
    put_quoted(where, c->target);
    text_put(where, " = ");
    put_quoted(where, c->constant);
    p->terms[p->n_terms++] = hash64(text_after(buf_bytes(where), start));
}

static void make_plan(const struct column_map *map, const char *compare_where, struct plan *p,
                      struct buf *where)
{
    const struct schema_event *event = sql_figure_event(map);
    const struct schema_field *amount = column_map_amount(map);
    memset(p, 0, sizeof *p);
    if (!event)
        return;
    (void)snprintf(p->event, sizeof p->event, "%s", event->name);
    p->keep_days = event->keep_days;
    p->is_counted = event->counted;
    p->is_summed = amount && amount->summed;
    p->has_walk_ins = map->walk_ins != NULL;
    if (compare_where && compare_where[0]) {
        text_put(where, compare_where);
        p->terms[p->n_terms++] = hash64(buf_bytes(where));
    }
    const bool takes_constants = p->n_terms == 0;
    for (const struct column *c = map->columns; c < map->columns + map->n_columns; c++) {
        const struct schema_field *f = c->role == COLUMN_FIELD && c->constant
                                           ? schema_field_by_name(event, bytes_of_str(c->target))
                                           : NULL;
        if (takes_constants && f && f->type == FIELD_ENUM && p->n_terms < EVENT_FIELDS_MAX)
            add_term(p, where, c);
        p->has_time |= c->role == COLUMN_TIME;
        p->has_lines |= c->role == COLUMN_LINE;
        p->has_walk_ins |= c->role == COLUMN_ID && c->ns->is_walk_in;
        p->may_refund |= c->role == COLUMN_REFUND || c->role == COLUMN_REFUND_OF ||
                         column_marks_exchanges(c) ||
                         (c->role == COLUMN_VOID && column_reads(c, READING_REFUND));
    }
    /* A line without a column of pieces has one. */
    p->has_qty = p->has_lines && schema_field_by_name(schema_event_by_id(map->schema, event->lines),
                                                      bytes_of_str("qty"));
    buf_put_u8(where, 0);
}

void sql_totals_declare(struct sql_totals *t, size_t query, const struct column_map *map,
                        const char *compare_where)
{
    assert(query < FEED_QUERIES_MAX);
    struct query *q = &t->queries[query];
    struct plan plan;
    struct buf where = {0};
    make_plan(map, compare_where, &plan, &where);
    /* NOLINTNEXTLINE(*-memory-comparison,cert-exp42-c,cert-flp37-c): the padding is zero */
    if (memcmp(&plan, &q->plan, sizeof plan) == 0) {
        buf_free(&where);
        return;
    }
    forget(q);
    memcpy(&q->plan, &plan, sizeof plan);
    q->where = where;
    q->months = zalloc_or_abort(TOTALS_MONTHS * sizeof *q->months);
}

static bool has_same_event(const struct query *a, const struct query *b)
{
    return a->plan.event[0] && strcmp(a->plan.event, b->plan.event) == 0;
}

/* Does the report of `a` include the orders of `b`? */
static bool covers(const struct query *a, const struct query *b)
{
    size_t n = 0;
    for (size_t i = 0; i < a->plan.n_terms; i++) {
        for (size_t k = 0; k < b->plan.n_terms; k++)
            n += a->plan.terms[i] == b->plan.terms[k];
    }
    return has_same_event(a, b) && n == a->plan.n_terms;
}

static struct query *leader_of(struct sql_totals *t, struct query *q)
{
    struct query *first = t->queries;
    while (first < q && !(covers(first, q) && covers(q, first)))
        first++;
    return first;
}

static bool is_of_orders(const struct query *q)
{
    return !q->plan.may_refund || q->has_orders;
}

/* --- oneid's side --- */

static enum error_code take_report(const struct oneid_result *r, const struct totals_side *days,
                                   bool is_of_lines, struct totals_sum *out, struct error *err)
{
    const struct oneid_table *table = oneid_result_table(r);
    const enum oneid_code code = oneid_result_code(r);
    if (!table || oneid_result_is_partial(r))
        return error_set(err,
                         code == ONEID_ERR_INVALID || code == ONEID_ERR_SYNTAX ||
                                 code == ONEID_ERR_DENIED
                             ? ERR_INVALID
                             : ERR_UNAVAILABLE,
                         CODED_AROUND(totals_report_fails, (1),
                                      "oneid's report has failed; if it names a column, correct "
                                      "`compare_where`: %s"),
                         table ? oneid_code_text(ONEID_ERR_UNAVAILABLE) : oneid_result_text(r));
    for (size_t i = 0; i < table->n_rows; i++) {
        const struct oneid_value *v = table->rows[i]->values;
        decimal_t amount = 0;
        int32_t day;
        if (v[0].type != ONEID_TEXT || clock_parse_date(v[0].text.data, &day) != 0 ||
            day < days->first_day || day > days->last_day)
            continue;
        if (table->n_columns > 2 && v[2].type != ONEID_NULL)
            (void)decimal_parse(bytes_of(v[2].text.data, v[2].text.len), &amount);
        struct totals_sum *sum = &out[totals_place_of(day)];
        sum->orders += is_of_lines ? 0 : v[1].integer;
        sum->lines += is_of_lines ? v[1].integer : 0;
        *(is_of_lines ? &sum->pieces : &sum->amount) += amount;
    }
    for (size_t i = 0; i < TOTALS_MONTHS; i++)
        out[i].has_lines = is_of_lines;
    return ERR_OK;
}

static enum error_code ask_report(struct sql_totals *t, const struct query *leader,
                                  const struct totals_side *days, bool is_of_lines,
                                  struct totals_sum *out, struct error *err)
{
    const struct plan *p = &leader->plan;
    char of[NAME_MAX_LEN + 8], by[NAME_MAX_LEN + 16], measures[NAME_MAX_LEN + 32] = "count";
    struct oneid_report_query query = {.size = sizeof query,
                                       .of = of,
                                       .by = by,
                                       .measures = measures,
                                       .where = p->n_terms ? (char *)leader->where.data : NULL};
    bool has_qty = false;
    for (const struct query *q = t->queries; q < t->queries + FEED_QUERIES_MAX; q++) {
        query.walk_ins |= covers(leader, q) && q->plan.has_walk_ins;
        has_qty |= covers(leader, q) && q->plan.has_qty;
    }
    (void)snprintf(of, sizeof of, "%s%s", p->event, is_of_lines ? LINE_SUFFIX : "");
    (void)snprintf(by, sizeof by, "%s.day", of);
    if (is_of_lines ? has_qty : p->is_summed)
        (void)snprintf(measures, sizeof measures, "count, sum(%s.%s)", of,
                       is_of_lines ? "qty" : "amount");
    const char *who = query.walk_ins ? "true" : "not false"; /* only "true" includes walk-ins */
    struct oneid_result *r = oneid_wait(oneid_report(t->client, who, &query, REPORT_MS));
    enum error_code rc = take_report(r, days, is_of_lines, out, err);
    oneid_result_free(r);
    return rc;
}

/* Fills TOTALS_MONTHS sums. ERR_INVALID: it would fail again. ERR_UNAVAILABLE. Lines are left out
 * if they do not carry the fields of the condition. */
static enum error_code ask_oneid(struct sql_totals *t, const struct query *leader,
                                 const struct totals_side *days, struct totals_sum *out,
                                 struct error *err)
{
    memset(out, 0, TOTALS_MONTHS * sizeof *out);
    enum error_code rc = ask_report(t, leader, days, false, out, err);
    if (rc == ERR_OK && leader->plan.has_lines &&
        ask_report(t, leader, days, true, out, NULL) == ERR_UNAVAILABLE)
        rc = error_set(err, ERR_UNAVAILABLE, "%s", oneid_code_text(ONEID_ERR_UNAVAILABLE));
    return rc;
}

/* The oldest day is left out, because it may leave `keep_days` before the report is made. */
static struct totals_side *open_side(const struct query *q, msec_t now_ms)
{
    struct totals_side *side = zalloc_or_abort(sizeof *side);
    side->last_day = clock_day_of_ms(now_ms);
    side->first_day = side->last_day - (int32_t)q->plan.keep_days + 2;
    return side;
}

/* --- passes --- */

static void note_before(struct sql_totals *t, struct query *leader)
{
    struct totals_side *days = open_side(leader, clock_wall_ms());
    struct totals_sum sums[TOTALS_MONTHS];
    leader->has_before = ask_oneid(t, leader, days, sums, NULL) == ERR_OK;
    for (size_t i = 0; i < TOTALS_MONTHS; i++)
        leader->months[i].before = sums[i];
    free(days);
}

void sql_totals_begin(struct sql_totals *t, size_t query)
{
    struct query *q = &t->queries[query];
    if (!q->plan.event[0])
        return;
    piles_close(&q->figures);
    q->n_kept = 0;
    q->has_begun = true;
    q->is_whole = q->keeps_lines = false;
    for (struct query *other = t->queries; other < t->queries + FEED_QUERIES_MAX; other++) {
        q->keeps_lines |=
            has_same_event(q, other) && other->plan.may_refund && other->plan.has_lines;
        if (t->client && covers(other, q) && !other->has_before && leader_of(t, other) == other)
            note_before(t, other);
    }
}

void sql_totals_put(struct sql_totals *t, size_t query, uint64_t key_hash,
                    const Oneid__V1__FeedFigure *f, enum sql_standing standing)
{
    struct query *q = &t->queries[query];
    if (!q->has_begun)
        return;
    buf_reset(&t->item);
    buf_put_u8(&t->item, (uint8_t)standing);
    if (f) {
        Oneid__V1__FeedFigure own = *f;
        sql_figure_count_lines(&own);
        own.sale = f->sale;
        own.n_lines = q->keeps_lines ? own.n_lines : 0;
        own.buyer |= 1; /* so that no figure is empty */
        generated_pack(&own.base, &t->item);
        q->has_orders |= f->kind == ONEID__V1__FEED_FIGURE__KIND__ORDER;
    }
    q->n_kept += standing == SQL_STANDING_KEPT;
    piles_put(&q->figures, key_hash, buf_bytes(&t->item));
    for (size_t i = 0; standing == SQL_STANDING_GONE && i < FEED_QUERIES_MAX; i++)
        t->queries[i].has_lost |= t->queries[i].waits && has_same_event(q, &t->queries[i]);
}

void sql_totals_expect_loss(struct sql_totals *t, size_t query)
{
    for (struct query *q = t->queries; q < t->queries + FEED_QUERIES_MAX; q++)
        q->waits |= q->compared > 0 && has_same_event(&t->queries[query], q);
}

void sql_totals_put_unread(struct sql_totals *t, size_t query, uint64_t key_hash)
{
    const Oneid__V1__FeedFigure f = {GENERATED(feed_figure),
                                     .kind = ONEID__V1__FEED_FIGURE__KIND__UNREAD};
    sql_totals_put(t, query, key_hash, &f, SQL_STANDING_READ);
}

void sql_totals_end(struct sql_totals *t, size_t query)
{
    struct query *q = &t->queries[query];
    if (!q->has_begun || q->is_whole)
        return;
    q->is_whole = q->is_fresh = true;
    q->must_repeat = false;
    q->ended = ++t->n_passes;
}

bool sql_totals_lacks(const struct sql_totals *t, size_t query)
{
    const struct query *q = &t->queries[query];
    return q->plan.event[0] && (!q->is_whole || q->must_repeat);
}

uint64_t sql_totals_awaited(const struct sql_totals *t, size_t query)
{
    uint64_t passing = 0;
    bool has_orders = false;
    for (size_t i = 0; i < FEED_QUERIES_MAX; i++) {
        const struct query *q = &t->queries[i];
        if (!has_same_event(&t->queries[query], q))
            continue;
        if (!q->is_fresh)
            return 0;
        has_orders |= is_of_orders(q);
        passing |= (uint64_t)(!q->is_whole && i != query) << i;
    }
    return has_orders ? passing : 0;
}

bool sql_totals_has_orders(const struct sql_totals *t, size_t query)
{
    return t->queries[query].plan.event[0] && is_of_orders(&t->queries[query]);
}

/* --- comparisons --- */

enum occasion {
    OCCASION_QUIET,  /* new passes, and nothing but the feed could explain a difference */
    OCCASION_BUSY,   /* new passes, but refunds or oneid's earlier figures are not as new */
    OCCASION_SETTLED /* no new passes: rows that waited are gone */
};

static bool is_same(struct totals_sum a, struct totals_sum b)
{
    return a.orders == b.orders && a.lines == b.lines && a.pieces == b.pieces &&
           a.amount - b.amount < TOLERANCE && b.amount - a.amount < TOLERANCE;
}

/* Lines that oneid may count otherwise are compared only if they agree. */
static bool compares_lines(const struct totals_month *m, struct totals_sum oneid)
{
    return oneid.has_lines &&
           (!m->has_vague_lines || (oneid.lines == m->lines && oneid.pieces == m->pieces));
}

static Oneid__V1__FeedMonth__Verdict judge(const struct totals_month *m, struct totals_sum oneid,
                                           enum occasion occasion, struct month_memory *memory)
{
    const struct totals_sum difference = {
        .orders = oneid.orders - m->database.orders + m->erased.orders - m->kept.orders,
        .amount = oneid.amount - m->database.amount + m->erased.amount - m->kept.amount,
        .lines = compares_lines(m, oneid) ? oneid.lines - m->lines : 0,
        .pieces = compares_lines(m, oneid) ? oneid.pieces - m->pieces : 0};
    const bool is_equal = is_same(difference, (struct totals_sum){0});
    if (is_equal ||
        (m->is_inexact && !difference.orders && !difference.lines && !difference.pieces)) {
        memory->strikes = 0;
        memory->differs = false;
        return is_equal && !m->waits ? VERDICT(EQUAL) : VERDICT(UNSETTLED);
    }
    /* Without a new pass, an erase since the last one would look like a difference. */
    if (occasion != OCCASION_SETTLED) {
        const bool repeats = memory->strikes > 0 && is_same(difference, memory->difference);
        memory->difference = difference;
        memory->strikes++;
        memory->differs = repeats || memory->strikes >= STRIKES ||
                          (occasion == OCCASION_QUIET && is_same(oneid, memory->before));
    }
    return memory->differs ? VERDICT(DIFFERS) : VERDICT(UNSETTLED);
}

static Oneid__V1__FeedSum *pack_sum(struct totals_sum sum, struct arena *arena)
{
    if (sum.orders == 0 && sum.amount == 0)
        return NULL;
    Oneid__V1__FeedSum *out = arena_must(arena, sizeof *out);
    *out = (Oneid__V1__FeedSum){GENERATED(feed_sum), .orders = sum.orders,
                                .amount = wide_bounded(sum.amount)};
    return out;
}

/* `oneid` NULL: there is only the database's side. True: a new difference must repeat. */
static bool list_months(struct sql_totals *t, struct query *leader, struct totals_side *side,
                        const struct totals_sum *oneid, enum occasion occasion,
                        struct sql_comparison *result)
{
    Oneid__V1__FeedTotals *out = result->totals;
    bool must_repeat = false;
    leader->waits = false;
    out->months = (Oneid__V1__FeedMonth **)arena_must(&t->arena, TOTALS_MONTHS * sizeof(void *));
    for (int32_t day = side->last_day; day >= side->first_day;
         day = clock_month_start(day, 0) - 1) {
        const size_t at = totals_place_of(day);
        struct totals_month *own = &side->months[at];
        if (!leader->plan.is_summed)
            own->database.amount = own->erased.amount = own->kept.amount = 0;
        Oneid__V1__FeedMonth m = {GENERATED(feed_month),
                                  .month = sql_figure_month(&(Oneid__V1__FeedFigure){.day = day}),
                                  .database = pack_sum(own->database, &t->arena),
                                  .oneid = oneid ? pack_sum(oneid[at], &t->arena) : NULL,
                                  .erased = pack_sum(own->erased, &t->arena),
                                  .kept = pack_sum(own->kept, &t->arena)};
        if (oneid)
            m.verdict = judge(own, oneid[at], occasion, &leader->months[at]);
        if (oneid && compares_lines(own, oneid[at])) {
            m.more_lines = wide_bounded(oneid[at].lines - own->lines);
            m.more_pieces = wide_bounded(oneid[at].pieces - own->pieces);
            out->lines = wide_bounded(out->lines + own->lines);
            out->pieces = wide_bounded(out->pieces + own->pieces);
        }
        leader->waits |= own->waits;
        if (!m.database && !m.oneid && !m.kept && !m.erased)
            continue;
        out->n_lineless += oneid && leader->plan.has_lines && !compares_lines(own, oneid[at]);
        must_repeat |= m.verdict == VERDICT(UNSETTLED) && leader->months[at].strikes == 1;
        /* No later pass would settle it, and it may hide a fault. */
        if (oneid && m.verdict == VERDICT(UNSETTLED) && own->is_inexact && !own->waits &&
            leader->months[at].strikes == 0 && result->failure.code == ERR_OK)
            (void)error_set(&result->failure, ERR_INVALID,
                            CODED(totals_inexact,
                                  "the amounts of %s disagree, which an earlier rate of foreign "
                                  "money or a refund without an amount may explain; select all "
                                  "amounts in the schema's currency"),
                            feed_sql_month(m.month).text);
        out->n_equal += m.verdict == VERDICT(EQUAL);
        out->n_differing += m.verdict == VERDICT(DIFFERS);
        out->n_unsettled += m.verdict == VERDICT(UNSETTLED);
        out->months[out->n_months] = arena_must(&t->arena, sizeof m);
        *out->months[out->n_months++] = m;
    }
    return must_repeat && occasion != OCCASION_SETTLED;
}

static bool takes_part(const struct query *leader, const struct query *q)
{
    return covers(leader, q) || (has_same_event(leader, q) && q->plan.may_refund);
}

/* Returns the queries that it is about; 0: it is not due. Each query of orders needs a new pass,
 * which has told of the latest erases. */
static uint64_t find_due(struct sql_totals *t, struct query *leader, enum occasion *occasion)
{
    uint64_t queries = 0;
    bool has_new_orders = true, is_all_new = leader->has_before;
    for (size_t i = 0; i < FEED_QUERIES_MAX; i++) {
        struct query *q = &t->queries[i];
        const bool counts = covers(leader, q) && is_of_orders(q),
                   is_new = q->ended > leader->compared;
        if (has_same_event(leader, q) && sql_totals_lacks(t, i))
            return 0;
        has_new_orders &= !counts || is_new;
        is_all_new &= !takes_part(leader, q) || is_new;
        queries |= (uint64_t)(counts && leader_of(t, q) == leader) << i;
    }
    *occasion = !has_new_orders ? OCCASION_SETTLED : is_all_new ? OCCASION_QUIET : OCCASION_BUSY;
    if (!has_new_orders)
        return leader->has_lost ? queries : 0;
    return clock_mono_ms() >= leader->rests_until_ms ? queries : 0;
}

static enum error_code add_up(struct sql_totals *t, const struct query *leader,
                              struct totals_side *side, struct error *err)
{
    struct totals_source sources[FEED_QUERIES_MAX];
    size_t n = 0;
    if (!leader->plan.is_counted)
        return error_set(
            err, ERR_INVALID,
            CODED(totals_need_count, "the schema gives '%s' no metric `count`; add it"),
            leader->plan.event);
    for (const struct query *q = t->queries; q < t->queries + FEED_QUERIES_MAX; q++) {
        if (covers(leader, q) && is_of_orders(q) && !q->plan.has_time)
            return error_set(
                err, ERR_INVALID,
                CODED(totals_need_time, "the orders have no month; give a column the role `time`"));
        if (has_same_event(leader, q))
            sources[n++] = (struct totals_source){&q->figures, q->n_kept, q->plan.may_refund,
                                                  covers(leader, q)};
    }
    return totals_add_up(sources, n, &t->pulse, side, err);
}

static ProtobufCBinaryData pack_key(const struct sql_shown_key *key, struct arena *arena)
{
    return binary_of_bytes(arena_copy(arena, bytes_of_str(key->text)));
}

static Oneid__V1__FeedTotals *describe(struct sql_totals *t, const struct query *leader,
                                       const struct totals_side *side)
{
    Oneid__V1__FeedTotals *out = arena_must(&t->arena, sizeof *out);
    *out = (Oneid__V1__FeedTotals){
        GENERATED(feed_totals),
        .event = binary_of_bytes(bytes_of_str(leader->plan.event)),
        .where = binary_of_bytes(bytes_of_str((const char *)leader->where.data)),
        .compared_ms = (uint64_t)leader->compared_ms,
        .left_out = pack_sum(side->left_out, &t->arena),
        .outside = pack_sum(side->outside, &t->arena),
        .unmatched = pack_sum(side->unmatched, &t->arena),
        .large_refunds = pack_sum(side->large_refunds, &t->arena),
        .unread = side->unread,
        .twins = side->twins,
        .twin_keys = arena_must(&t->arena, 2 * sizeof *out->twin_keys),
        .unmatched_key = pack_key(&side->unmatched_key, &t->arena)};
    for (; side->twins > 0 && out->n_twin_keys < 2; out->n_twin_keys++)
        out->twin_keys[out->n_twin_keys] = pack_key(&side->twin_keys[out->n_twin_keys], &t->arena);
    return out;
}

static void compare(struct sql_totals *t, struct query *leader, enum occasion occasion,
                    msec_t now_ms, struct sql_comparison *out)
{
    struct totals_side *side = open_side(leader, now_ms);
    struct totals_sum oneid[TOTALS_MONTHS];
    bool must_repeat;
    if (occasion != OCCASION_SETTLED)
        leader->compared_ms = now_ms;
    /* The report comes first, so that no erase falls into the time of adding up. */
    enum error_code rc = t->client && leader->plan.is_counted
                             ? ask_oneid(t, leader, side, oneid, &out->failure)
                             : ERR_OK;
    if (rc == ERR_OK)
        rc = add_up(t, leader, side, &out->failure);
    if (rc == ERR_OK) {
        out->totals = describe(t, leader, side);
        must_repeat = list_months(t, leader, side, t->client ? oneid : NULL, occasion, out);
    } else {
        must_repeat = t->client && rc != ERR_INVALID && !leader->has_failed;
    }
    for (struct query *q = t->queries; q < t->queries + FEED_QUERIES_MAX; q++) {
        q->must_repeat |= must_repeat && takes_part(leader, q);
        q->is_fresh &= occasion == OCCASION_SETTLED || !has_same_event(leader, q);
    }
    leader->has_failed = rc != ERR_OK;
    leader->has_lost = false;
    if (occasion != OCCASION_SETTLED) {
        leader->has_before = false;
        leader->compared = t->n_passes;
    }
    free(side);
}

bool sql_totals_compare(struct sql_totals *t, msec_t now_ms, struct sql_comparison *out)
{
    arena_reset(&t->arena);
    for (struct query *q = t->queries; q < t->queries + FEED_QUERIES_MAX; q++) {
        enum occasion occasion;
        *out = (struct sql_comparison){0};
        if (!q->plan.event[0] || leader_of(t, q) != q ||
            (out->queries = find_due(t, q, &occasion)) == 0)
            continue;
        const msec_t began_ms = clock_thread_us() / 1000;
        compare(t, q, occasion, now_ms, out);
        const msec_t took_ms = clock_thread_us() / 1000 - began_ms;
        q->rests_until_ms = took_ms > SLOW_MS ? clock_mono_ms() + SLOW_FACTOR * took_ms : 0;
        return true;
    }
    return false;
}

void sql_totals_show(FILE *out, const Oneid__V1__FeedTotals *totals)
{
    struct buf text = {0};
    (void)fprintf(out, "  month    %10s  %16s\n", "orders", "amount");
    for (size_t i = 0; i < totals->n_months; i++) {
        const Oneid__V1__FeedMonth *m = totals->months[i];
        (void)fprintf(out, "  %s  %10" PRId64 "  %16s\n", feed_sql_month(m->month).text,
                      m->database ? m->database->orders : 0,
                      feed_sql_money(m->database ? m->database->amount : 0).text);
    }
    feed_sql_tell_rest(totals, &text);
    buf_put_u8(&text, 0);
    (void)fputs((const char *)text.data, out);
    buf_free(&text);
}
