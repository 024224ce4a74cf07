/* Counts and listings (segments.h), and the ping, which is a count. */
#include "query.h"

#include "client.h"
#include "code.h"

#include <proto/rows.h>

enum { PING_DEADLINE_MS = 1000 };

/* --- counts --- */

static enum error_code read_totals(struct oneid_result *out, const struct response *r,
                                   struct arena *scratch)
{
    (void)scratch;
    out->query.totals = (struct oneid_totals){.count = r->count,
                                              .population = r->population,
                                              .in_flight_merges = r->in_flight,
                                              .catalogue = r->catalogue};
    return ERR_OK;
}

static const struct result_type TOTALS = {PART_TOTALS, read_totals};

struct oneid_call *oneid_count(struct oneid_client *c, const char *expr, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_COUNT, .expr = bytes_of_str(expr)},
                     .type = &TOTALS};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_totals *oneid_result_totals(const struct oneid_result *r)
{
    return result_has(r, PART_TOTALS) ? &r->query.totals : NULL;
}

static struct oneid_result *on_ping(struct oneid_call *call, struct oneid_result *r)
{
    (void)call;
    if (r->code != ONEID_OK || !r->is_partial)
        return r;
    return result_fail(
        r, ONEID_ERR_UNAVAILABLE,
        "a router answers, but not every shard's leader does; see `oneidctl status`");
}

struct oneid_call *oneid_ping(struct oneid_client *c, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_PING}, .then = on_ping};
    return client_start(c, NULL, &s, deadline_ms ? deadline_ms : PING_DEADLINE_MS);
}

/* --- plans --- */

static const struct oneid_term *const *terms_of(struct builder *b, const struct explain_row *from,
                                                size_t n)
{
    struct oneid_term *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (struct oneid_term){.term = builder_str(b, from[i].term),
                                    .strategy = builder_str(b, from[i].strategy),
                                    .depth = from[i].depth,
                                    .estimate = from[i].estimate,
                                    .chunks = from[i].chunks,
                                    .skipped = from[i].skipped,
                                    .emptied = from[i].emptied,
                                    .decided = from[i].decided,
                                    .probed = from[i].probed,
                                    .ns = from[i].nanos};
    return POINTERS_TO(b, to, n);
}

static const struct oneid_shard_plan *const *plans_of(struct builder *b, const struct response *r)
{
    struct oneid_shard_plan *to = builder_array(b, r->n_explain, sizeof *to);
    for (size_t i = 0; to && i < r->n_explain; i++) {
        const struct explain_shard *s = &r->explain[i];
        to[i] = (struct oneid_shard_plan){.shard = s->shard,
                                          .ns = s->nanos,
                                          .count = s->count,
                                          .in_flight_merges = s->in_flight,
                                          .terms = terms_of(b, s->rows, s->n_rows),
                                          .n_terms = s->n_rows};
    }
    return POINTERS_TO(b, to, r->n_explain);
}

static enum error_code read_plan(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    out->query.plan = (struct oneid_plan){plans_of(&out->memory, r), r->n_explain, r->nanos};
    return read_totals(out, r, scratch);
}

static const struct result_type PLAN = {PART_TOTALS | PART_PLAN, read_plan};

struct oneid_call *oneid_explain(struct oneid_client *c, const char *expr, uint32_t deadline_ms)
{
    struct step s = {
        .request = {.type = REQUEST_COUNT, .expr = bytes_of_str(expr), .explain = true},
        .type = &PLAN};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_plan *oneid_result_plan(const struct oneid_result *r)
{
    return result_has(r, PART_PLAN) ? &r->query.plan : NULL;
}

/* --- groups and overlaps --- */

static const struct oneid_group *const *groups_of(struct builder *b, const struct response *r)
{
    struct oneid_group *to = builder_array(b, r->n_groups, sizeof *to);
    for (size_t i = 0; to && i < r->n_groups; i++)
        to[i] = (struct oneid_group){.value = builder_str(b, r->groups[i].value),
                                     .none = r->groups[i].none,
                                     .members = r->groups[i].members,
                                     .value2 = builder_str(b, r->groups[i].value2),
                                     .none2 = r->groups[i].none2,
                                     .code = code_of_error(r->groups[i].error)};
    return POINTERS_TO(b, to, r->n_groups);
}

static enum error_code read_groups(struct oneid_result *out, const struct response *r,
                                   struct arena *scratch)
{
    out->query.groups = (struct oneid_groups){groups_of(&out->memory, r), r->n_groups};
    return read_totals(out, r, scratch);
}

static const struct result_type GROUPS = {PART_TOTALS | PART_GROUPS, read_groups};

struct oneid_call *oneid_breakdown(struct oneid_client *c, const char *expr, const char *by,
                                   const char *by2, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_BREAKDOWN,
                                 .expr = bytes_of_str(expr),
                                 .by = bytes_of_str(by),
                                 .by2 = bytes_of_str(by2)},
                     .type = &GROUPS};
    return client_start(c, NULL, &s, deadline_ms);
}

struct oneid_call *oneid_refresh(struct oneid_client *c, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_REFRESH}, .type = &GROUPS};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_groups *oneid_result_groups(const struct oneid_result *r)
{
    return result_has(r, PART_GROUPS) ? &r->query.groups : NULL;
}

static enum error_code read_combos(struct oneid_result *out, const struct response *r,
                                   struct arena *scratch)
{
    out->query.combos = (struct oneid_combos){
        builder_copy(&out->memory, r->combos, r->n_combos, sizeof *r->combos), r->n_combos};
    return read_totals(out, r, scratch);
}

static const struct result_type COMBOS = {PART_TOTALS | PART_COMBOS, read_combos};

/* Drops surplus elements. The tag is the number of expressions. */
static struct oneid_result *on_overlap(struct oneid_call *call, struct oneid_result *r)
{
    size_t n = (size_t)1 << call->tag;
    if (r->code == ONEID_OK && r->query.combos.n_combos > n)
        r->query.combos.n_combos = n;
    return r;
}

struct oneid_call *oneid_overlap(struct oneid_client *c, const char *const *exprs, size_t n,
                                 uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_OVERLAP,
                                 .exprs = input_texts(&in, "exprs", exprs, n),
                                 .n_exprs = n},
                     .type = &COMBOS,
                     .then = on_overlap,
                     .tag = n};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_combos *oneid_result_combos(const struct oneid_result *r)
{
    return result_has(r, PART_COMBOS) ? &r->query.combos : NULL;
}

/* --- listings --- */

static enum error_code read_members(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    out->query.members = (struct oneid_members){
        builder_copy(&out->memory, r->members, r->n_members, sizeof *r->members), r->n_members};
    return read_totals(out, r, scratch);
}

const struct result_type MEMBERS_RESULT = {PART_TOTALS | PART_MEMBERS, read_members};

struct oneid_call *oneid_list(struct oneid_client *c, const char *expr, const char *cursor,
                              uint32_t limit, uint32_t deadline_ms)
{
    struct step s = {.request = {.type = REQUEST_LIST,
                                 .expr = bytes_of_str(expr),
                                 .cursor = bytes_of_str(cursor),
                                 .limit = limit},
                     .type = &MEMBERS_RESULT};
    return client_start(c, NULL, &s, deadline_ms);
}

const struct oneid_members *oneid_result_members(const struct oneid_result *r)
{
    return result_has(r, PART_MEMBERS) ? &r->query.members : NULL;
}

/* False: not rows of these fields, or no memory (b->failed). */
static bool fill_row(struct builder *b, struct reader *r, const char *const *names, size_t n,
                     struct arena *scratch, struct oneid_row *row)
{
    struct oneid_value *values = builder_array(b, n, sizeof *values);
    row->one_id = reader_u64(r);
    row->values = values;
    for (size_t i = 0; names && values && i < n; i++) {
        struct named_value v = {.type = VALUE_NULL};
        if (!rows_take_value(r, scratch, &v)) {
            b->failed |= r->ok;
            return false;
        }
        values[i] = builder_value(b, names[i], &v);
    }
    return r->ok && !b->failed;
}

static enum error_code read_rows(struct oneid_result *out, const struct response *r,
                                 struct arena *scratch)
{
    struct builder *b = &out->memory;
    struct reader packed = reader_of(r->rows);
    if (r->n_rows > r->rows.len)
        return ERR_MALFORMED;
    const char **names = builder_texts(b, r->fields, r->n_fields);
    struct oneid_row *rows = builder_array(b, r->n_rows, sizeof *rows);
    for (size_t i = 0; rows && i < r->n_rows; i++) {
        if (!fill_row(b, &packed, names, r->n_fields, scratch, &rows[i]))
            return ERR_MALFORMED;
    }
    out->query.rows = (struct oneid_rows){POINTERS_TO(b, rows, r->n_rows), r->n_rows, r->n_fields};
    return read_totals(out, r, scratch);
}

const struct result_type ROWS_RESULT = {PART_TOTALS | PART_ROWS, read_rows};

struct oneid_call *oneid_export(struct oneid_client *c, const char *expr, const char *const *fields,
                                size_t n_fields, const char *cursor, uint32_t limit,
                                uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_EXPORT,
                                 .expr = bytes_of_str(expr),
                                 .cursor = bytes_of_str(cursor),
                                 .fields = input_texts(&in, "fields", fields, n_fields),
                                 .n_fields = n_fields,
                                 .limit = limit},
                     .type = &ROWS_RESULT};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_rows *oneid_result_rows(const struct oneid_result *r)
{
    return result_has(r, PART_ROWS) ? &r->query.rows : NULL;
}
