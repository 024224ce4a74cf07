#include "query.h"

#include "candidates.h"
#include "reports.h"
#include "table_search.h"

#include <base/birthday.h>
#include <cluster/rules.h>
#include <segment/row_names.h>
#include <segment/value.h>
#include <segment/within.h>
#include <proto/rows.h>
#include <segment_index/channels.h>
#include <state/tables.h>

enum { LIST_MAX = 100000, ROWS_BYTES_MAX = 8 << 20 };

static enum error_code nomem(struct query_run *r)
{
    return error_set(&r->err, ERR_NOMEM, "no memory left for the answer");
}

static bool is_stored(void *run, const struct schema_table *table, struct bytes name)
{
    const struct query_run *r = run;
    return index_knows_key(r->state->index, &r->query, table, name);
}

/* By the node's newest rows, as in a search for names: the shard's own may be seconds old. */
enum error_code query_check_names(struct query_run *r, const struct expr *e,
                                  const struct measure *m)
{
    static const struct command SEARCH = {.type = COMMAND_TABLE_SEARCH};
    const struct lookup *tables = NULL;
    struct error unheard;
    if (!r->schema->has_copied_tables || !r->catalogue || r->catalogue->rules < RULES_ONE_MODEL ||
        (!m && (!e || !row_names_matter(e))) ||
        state_tables_of_query(r->state, &SEARCH, &tables, &unheard) != ERR_OK)
        return ERR_OK;
    const enum error_code rc =
        row_names_check(e, m, (struct row_names){tables, is_stored, r}, &r->err);
    lookup_release(tables);
    return rc;
}

static enum error_code parse(struct query_run *r, struct bytes text, const struct expr **out)
{
    struct expr *e = NULL;
    enum error_code rc = expr_parse_in(text, &r->scope, r->arena, &e, &r->err);
    *out = e;
    return rc == ERR_OK ? query_check_names(r, e, NULL) : rc;
}

static struct count_row *rows_new(struct query_run *r, size_t n)
{
    return arena_zalloc(r->arena, (n ? n : 1) * sizeof(struct count_row));
}

/* --- each kind --- */

static enum error_code run_count(struct query_run *r, struct reply *out)
{
    struct index_count count;
    enum error_code rc = index_count_members(r->state->index, &r->query, &count, &r->err);
    if (rc != ERR_OK)
        return rc;
    out->counts = rows_new(r, 1);
    if (!out->counts)
        return nomem(r);
    out->counts[0].members = count.members;
    out->n_counts = 1;
    out->population = count.population;
    return ERR_OK;
}

static const char *strategy_of(const struct index_explain_row *row)
{
    static const char *const OPERATORS[] = {
        [INDEX_AND] = "all of", [INDEX_OR] = "any of", [INDEX_NOT] = "not"};
    static const char *const STRATEGIES[] = {[INDEX_BY_NONE] = "constant",
                                             [INDEX_BY_SET] = "set",
                                             [INDEX_BY_COLUMN] = "column",
                                             [INDEX_BY_EVENTS] = "events added up",
                                             [INDEX_BY_WINDOW] = "rolling window"};
    return row->operator== INDEX_TERM ? STRATEGIES[row->strategy] : OPERATORS[row->operator];
}

static enum error_code run_explain(struct query_run *r, struct reply *out)
{
    struct index_count count;
    struct index_explain_row *rows = NULL;
    size_t n = 0;
    enum error_code rc =
        index_count_explain(r->state->index, &r->query, &count, r->arena, &rows, &n, &r->err);
    if (rc != ERR_OK)
        return rc;
    out->counts = rows_new(r, 1);
    out->explain = arena_zalloc(r->arena, (n + 1) * sizeof *out->explain);
    if (!out->counts || !out->explain)
        return nomem(r);
    for (size_t i = 0; i < n; i++)
        out->explain[i] = (struct explain_row){.term = rows[i].text,
                                               .depth = rows[i].depth,
                                               .strategy = bytes_of_str(strategy_of(&rows[i])),
                                               .estimate = rows[i].estimate,
                                               .chunks = rows[i].chunks,
                                               .skipped = rows[i].skipped,
                                               .nanos = rows[i].nanoseconds,
                                               .emptied = rows[i].emptied,
                                               .decided = rows[i].decided,
                                               .probed = rows[i].probed};
    out->n_explain = n;
    out->counts[0].members = count.members;
    out->n_counts = 1;
    out->population = count.population;
    return ERR_OK;
}

static enum error_code check_limit(struct query_run *r)
{
    if (r->command->limit > 0 && r->command->limit <= LIST_MAX)
        return ERR_OK;
    return error_set(&r->err, ERR_INVALID, "limit: expected 1 to %d", LIST_MAX);
}

static enum error_code run_hold(struct query_run *r, struct reply *out)
{
    out->counts = rows_new(r, 1);
    if (!out->counts)
        return nomem(r);
    out->n_counts = 1;
    if (r->command->expr.len == 0)
        return index_keep_listing(r->state->index, r->command->other, &r->err);
    enum error_code rc = parse(r, r->command->expr, &r->query.expr);
    if (rc != ERR_OK)
        return rc;
    index_end_listing(r->state->index, r->command->cursor);
    return index_begin_listing(r->state->index, &r->query, &out->counts[0].members, &r->err);
}

static enum error_code run_list(struct query_run *r, struct reply *out)
{
    size_t limit = r->command->limit;
    enum error_code rc = check_limit(r);
    if (rc != ERR_OK)
        return rc;
    out->members = arena_alloc(r->arena, limit * sizeof *out->members);
    if (!out->members)
        return nomem(r);
    return index_list_members(r->state->index, &r->query, r->command->cursor, limit, out->members,
                              &out->n_members, &out->cursor, &r->err);
}

/* --- rows --- */

static enum error_code find_measure(struct query_run *r, struct bytes text, struct index_field *out)
{
    struct measure *measure = NULL;
    enum error_code rc = measure_parse(text, &r->scope, r->arena, &measure, &r->err);
    *out = (struct index_field){.kind = INDEX_FIELD_MEASURE, .measure = measure};
    return rc == ERR_OK ? query_check_names(r, NULL, measure) : rc;
}

enum error_code query_find_field(struct query_run *r, struct bytes name, struct index_field *out)
{
    static const struct {
        const char *name;
        enum index_field_kind kind;
    } OTHERS[] = {{"tags", INDEX_FIELD_TAGS}, {"channels", INDEX_FIELD_CHANNELS}};
    const struct schema_trait *trait = schema_trait_by_name(r->schema, name);
    *out = (struct index_field){.kind = INDEX_FIELD_TRAIT, .trait = trait};
    if (trait)
        return ERR_OK;
    for (size_t i = 0; i < sizeof OTHERS / sizeof *OTHERS; i++) {
        out->kind = OTHERS[i].kind;
        if (bytes_equal(name, bytes_of_str(OTHERS[i].name)))
            return ERR_OK;
    }
    out->kind = INDEX_FIELD_LEVEL;
    if (bytes_equal(name, bytes_of_str("level")) && r->schema->level_by)
        return ERR_OK;
    return find_measure(r, name, out);
}

static void put_date(struct buf *out, int64_t day)
{
    rows_put_text(out, bytes_of_str(birthday_text((int32_t)day).text));
}

static void put_trait(struct buf *out, enum trait_type type, const struct index_cell *c)
{
    switch (type) {
    case TRAIT_ENUM:
    case TRAIT_STRING:
        rows_put_text(out, c->text);
        break;
    case TRAIT_DATE:
        put_date(out, c->number);
        break;
    case TRAIT_NUMBER:
        rows_put_decimal(out, c->number);
        break;
    case TRAIT_COUNTER:
        rows_put_integer(out, c->number);
        break;
    case TRAIT_SET:
        rows_put_list(out, c->list, c->n_list);
        break;
    }
}

static void put_measure(struct buf *out, const struct measure *m, const struct index_cell *c)
{
    const enum measure_type type = m->type;
    struct iso_text date;
    if (type == AS_TEXT)
        rows_put_text(out, c->text);
    else if (type == AS_DATE && value_date_text(m, c->number, &date))
        rows_put_text(out, bytes_of_str(date.text));
    else if (type == AS_DATE)
        rows_put_none(out);
    else if (type == AS_DECIMAL)
        rows_put_decimal(out, c->number);
    else
        rows_put_integer(out, c->number);
}

void query_put_cell(struct buf *out, const struct index_field *f, const struct index_cell *c)
{
    bool is_list = f->kind == INDEX_FIELD_TAGS || f->kind == INDEX_FIELD_CHANNELS;
    if (is_list)
        rows_put_list(out, c->list, c->present ? c->n_list : 0);
    else if (!c->present)
        rows_put_none(out);
    else if (f->kind == INDEX_FIELD_MEASURE)
        put_measure(out, f->measure, c);
    else if (f->kind == INDEX_FIELD_LEVEL)
        rows_put_text(out, c->text);
    else
        put_trait(out, f->trait->type, c);
}

/* Packs as many rows as fit into one message; the page ends there. */
static enum error_code pack_rows(struct query_run *r, const struct index_field *fields, size_t n,
                                 const struct index_rows *rows, struct reply *out)
{
    struct buf packed = {0};
    size_t done = 0;
    for (; done < rows->n && packed.len < ROWS_BYTES_MAX; done++) {
        rows_put_member(&packed, rows->members[done]);
        for (size_t k = 0; k < n; k++)
            query_put_cell(&packed, &fields[k], &rows->cells[done * n + k]);
    }
    out->rows = arena_copy(r->arena, buf_bytes(&packed));
    out->n_rows = (uint32_t)done;
    out->cursor = done < rows->n ? rows->members[done - 1] : rows->next;
    bool ok = out->rows.data || packed.len == 0;
    buf_free(&packed);
    return ok ? ERR_OK : nomem(r);
}

static enum error_code run_rows(struct query_run *r, struct reply *out)
{
    const struct command *c = r->command;
    struct index_field fields[COMMAND_FIELDS_MAX];
    struct index_rows rows;
    enum error_code rc = check_limit(r);
    for (size_t i = 0; i < c->n_fields && rc == ERR_OK; i++)
        rc = query_find_field(r, c->fields[i], &fields[i]);
    if (rc == ERR_OK)
        rc = index_list_rows(r->state->index, &r->query, c->cursor, c->limit, fields, c->n_fields,
                             r->arena, &rows, &r->err);
    return rc == ERR_OK ? pack_rows(r, fields, c->n_fields, &rows, out) : rc;
}

/* All saved segments, in the order of the catalogue. */
static enum error_code run_refresh(struct query_run *r, struct reply *out)
{
    size_t n = r->catalogue->n;
    struct index_query *queries = arena_alloc(r->arena, (n + 1) * sizeof *queries);
    struct index_answer *answers = arena_zalloc(r->arena, (n + 1) * sizeof *answers);
    size_t *place = arena_alloc(r->arena, (n + 1) * sizeof *place);
    size_t usable = 0;
    out->counts = rows_new(r, n);
    if (!queries || !answers || !place || !out->counts)
        return nomem(r);
    out->n_counts = n;
    for (size_t i = 0; i < n; i++) {
        const struct catalogue_entry *e = &r->catalogue->entries[i];
        out->counts[i].value = segment_name(e->segment);
        out->counts[i].error = e->code;
        if (e->code != ERR_OK)
            continue;
        place[usable] = i;
        queries[usable] = r->query;
        queries[usable++].expr = segment_expr(e->segment);
    }
    if (usable == 0)
        return ERR_OK;
    enum error_code rc = index_count_many(r->state->index, queries, usable, answers, &r->err);
    for (size_t i = 0; i < usable && rc == ERR_OK; i++) {
        if (answers[i].err.code == ERR_BUSY) { /* the router repeats only a whole request */
            r->err = answers[i].err;
            return ERR_BUSY;
        }
        out->counts[place[i]].members = answers[i].count.members;
        out->counts[place[i]].error = answers[i].err.code;
        if (answers[i].err.code == ERR_OK)
            out->population = answers[i].count.population;
    }
    return rc;
}

static enum error_code run_overlap(struct query_run *r, struct reply *out)
{
    struct index_query queries[INDEX_OVERLAP_MAX];
    struct index_count all;
    size_t n = r->command->n_exprs;
    if (n > INDEX_OVERLAP_MAX)
        return error_set(&r->err, ERR_TOO_LARGE, "at most %d segments can overlap",
                         INDEX_OVERLAP_MAX);
    for (size_t i = 0; i < n; i++) {
        queries[i] = r->query;
        enum error_code rc = parse(r, r->command->exprs[i], &queries[i].expr);
        if (rc != ERR_OK)
            return rc;
    }
    out->n_combos = (size_t)1 << n;
    out->combos = arena_zalloc(r->arena, out->n_combos * sizeof *out->combos);
    if (!out->combos)
        return nomem(r);
    enum error_code rc = index_overlap(r->state->index, queries, n, out->combos, &all, &r->err);
    out->population = all.population;
    return rc;
}

static enum error_code run_channels(struct query_run *r, struct reply *out)
{
    struct reader wanted = reader_of(r->command->content);
    size_t n = reader_left(&wanted) / sizeof(uint64_t);
    uint64_t *hashes = arena_alloc(r->arena, (n + 1) * sizeof *hashes);
    struct bytes *names = arena_zalloc(r->arena, (n + 1) * sizeof *names);
    out->counts = rows_new(r, n);
    if (!hashes || !names || !out->counts)
        return nomem(r);
    for (size_t i = 0; i < n; i++)
        hashes[i] = reader_u64(&wanted);
    enum error_code rc =
        index_name_channels(r->state->index, &r->query, hashes, n, r->arena, names, &r->err);
    for (size_t i = 0; i < n; i++) {
        if (names[i].len > 0)
            out->counts[out->n_counts++].value = names[i];
    }
    return rc;
}

static enum error_code on_count(struct query_run *r, struct reply *out)
{
    return r->command->explain ? run_explain(r, out) : run_count(r, out);
}

static enum error_code (*const HANDLERS[COMMAND_TYPE_END])(struct query_run *, struct reply *) = {
    COMMAND_HANDLERS(QUERY)};

/* An explanation has figures of all members. */
static enum error_code take_scope(struct query_run *r, struct reply *out)
{
    if (r->command->explain)
        return error_set(&r->err, ERR_DENIED, "a count with a scope cannot be explained");
    out->within = within_digest(r->command->within);
    return within_parse(r->command->within, r->schema, r->arena, &r->query.within, &r->err);
}

/* A query needs exactly the schema that it was checked against. If it names saved segments, it also
 * needs exactly that catalogue version. */
bool query_is_other_version(const struct query_run *r, struct reply *out)
{
    const struct schema_version *schema = r->catalogue->schema;
    if (r->command->type == COMMAND_TABLE_SEARCH) /* it depends on no definition */
        return false;
    if (r->command->version == (schema ? schema->number : 0) &&
        (r->command->catalogue == 0 || r->command->catalogue == r->catalogue->version))
        return false;
    *out = (struct reply){.status = REPLY_STALE, .catalogue = r->catalogue->version};
    return true;
}

void query_begin(struct query_run *r, struct reply *out)
{
    const struct command *c = r->command;
    r->query = (struct index_query){
        .schema = r->catalogue->schema ? r->schema : NULL,
        .today = c->today,
        .now = c->now,
        .deadline_mono_ms = c->deadline_ms ? r->received_ms + c->deadline_ms : 0,
        .cancelled = r->cancelled,
        .segment = catalogue_expr,
        .segment_ctx = r->catalogue,
        .crossings = &out->crossings,
    };
    /* A name means a computed trait only if the router has checked it as one. */
    r->scope = catalogue_scope(c->catalogue ? r->catalogue : NULL, r->schema);
    r->scope.reads_lines = catalogue_reads_lines(r->catalogue);
    out->status = REPLY_OK;
    out->in_flight = atomic_load_explicit(&r->state->merging, memory_order_acquire);
}

enum error_code query_run(struct query_run *r, struct reply *out)
{
    const struct command *c = r->command;
    if (!command_is_query(c->type))
        return error_set(&r->err, ERR_MALFORMED, "not a query");
    r->query.listing = command_is(c->type, COMMAND_IS_LISTING) ? c->other : 0;
    enum error_code rc =
        command_is(c->type, COMMAND_IS_PARSED) ? parse(r, c->expr, &r->query.expr) : ERR_OK;
    if (rc == ERR_OK && c->within.len > 0)
        rc = take_scope(r, out);
    if (rc == ERR_OK)
        rc = state_tables_of_query(r->state, c, &r->query.tables, &r->err);
    if (rc == ERR_OK)
        rc = HANDLERS[c->type](r, out);
    lookup_release(r->query.tables);
    if (rc == ERR_OK && r->query.listing && c->type != COMMAND_HOLD && out->cursor == 0)
        index_finish_listing(r->state->index, r->query.listing);
    return rc;
}
