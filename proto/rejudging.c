#include <proto/rejudging.h>

#include <base/arena_must.h>
#include <base/hash.h>
#include <proto/judged_rows.h>

void rejudging_put_place(struct buf *out, struct rejudging_place p)
{
    buf_put_u64(out, p.person);
    buf_put_zigzag(out, p.ts);
    buf_put_u64(out, p.hash);
}

struct rejudging_place rejudging_take_place(struct reader *r)
{
    struct rejudging_place p = {.person = reader_u64(r)};
    p.ts = reader_zigzag(r);
    p.hash = reader_u64(r);
    return p;
}

void rejudging_put_item(struct buf *out, struct rejudging_place of, name_id event,
                        const struct version *v)
{
    rejudging_put_place(out, of);
    buf_put_u32(out, event);
    version_put(out, v);
}

bool rejudging_next_verdict(struct reader *r, struct rejudging_verdict *out)
{
    if (!r->ok || reader_left(r) == 0)
        return false;
    out->of = rejudging_take_place(r);
    out->digest = reader_u64(r);
    out->former = reader_u64(r);
    out->terms = reader_bytes(r);
    r->ok = r->ok && earning_check(&(struct version){.terms = out->terms});
    return r->ok;
}

static struct record_values take_values(struct reader *r, struct arena *arena)
{
    struct record_values values = {0};
    if (reader_left(r) > 0 &&
        !record_values_take(r, arena_must(arena, *r->p * sizeof *values.items), &values))
        return (struct record_values){0};
    return values;
}

static struct earn_values values_of(const struct version *v, struct arena *arena)
{
    struct reader fields = reader_of(v->fields), r = reader_of(v->lines);
    struct earn_values all = {.fields = take_values(&fields, arena),
                              .rate = v->currency.len > 0 ? v->rate : DECIMAL_ONE};
    (void)reader_u32(&r);
    const uint64_t n = reader_varint(&r);
    all.n_lines = r.ok && n <= EVENT_LINES_MAX ? (size_t)n : 0;
    struct record_values *lines = arena_must(arena, all.n_lines * sizeof *lines);
    for (size_t i = 0; i < all.n_lines; i++)
        lines[i] = take_values(&r, arena);
    all.lines = lines;
    return all;
}

static const struct schema_earn *rule_of(const struct schema_event *e, const struct earning_term *t)
{
    for (size_t i = 0; e && t->awaits && i < e->n_earn; i++) {
        if (e->earn[i].id == t->awaits)
            return &e->earn[i];
    }
    return NULL;
}

/* A term whose rule has gone stays as it is. */
static void judge_terms(const struct schema_event *e, struct bytes terms,
                        const struct earn_values *values, struct buf *out)
{
    struct earning_term t;
    for (struct reader r = reader_of(terms); earning_term_next(&r, &t);) {
        const struct schema_earn *rule = rule_of(e, &t);
        if (!rule)
            earning_term_put(out, &t);
        else if (earn_rule_lacks_row(rule, values))
            earn_rule_put_waiting(out, rule, values, t.counter, t.has_from);
        else if (earn_rule_holds(rule, values))
            earn_rule_put(out, rule, values, t.counter, t.has_from);
    }
}

size_t rejudging_judge(struct reader *items, const struct schema *schema, struct judged_rows *rows,
                       struct buf *out)
{
    struct buf terms = {0};
    size_t n = 0;
    while (items->ok && reader_left(items) > 0) {
        const struct rejudging_place of = rejudging_take_place(items);
        const struct schema_event *e = schema_event_by_id(schema, reader_u32(items));
        struct arena arena = {0};
        struct version v;
        if (!version_take(items, &v))
            break;
        struct earn_values values = values_of(&v, &arena);
        values.rows = rows;
        rows->lacks_column = false;
        buf_reset(&terms);
        judge_terms(e, v.terms, &values, &terms);
        arena_close(&arena);
        if (rows->lacks_column || bytes_equal(buf_bytes(&terms), v.terms))
            continue;
        rejudging_put_place(out, of);
        buf_put_u64(out, v.digest);
        buf_put_u64(out, hash64(v.terms));
        buf_put_bytes(out, buf_bytes(&terms));
        n++;
    }
    buf_free(&terms);
    return n;
}
