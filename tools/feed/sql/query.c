/* Reads a query's file, and binds it to the columns of its answer. */
#include "query.h"

#include <base/alloc.h>
#include <base/file.h>
#include <base/hash.h>
#include <cluster/tables.h>
#include <importer/table.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

enum error_code query_file_open(struct query_file *q, const char *path, struct error *err)
{
    struct buf text = {0};
    *q = (struct query_file){.path = path};
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int sys = fd < 0 ? errno : file_read_rest(fd, TABLE_MAP_MAX, &text);
    if (fd >= 0)
        (void)close(fd);
    q->text = sys ? bytes_of(NULL, 0) : arena_copy(&q->arena, buf_bytes(&text));
    buf_free(&text);
    if (sys)
        return error_set_sys(err, ERR_IO, sys, "cannot read the query's file %s", path);
    q->hash = hash64(q->text);
    return column_query_parse(path, q->text, &q->arena, &q->keys, err);
}

static void unbind(struct query_file *q)
{
    csv_events_close(q->events);
    column_map_close(&q->map);
    schema_version_drop(q->schema);
    q->events = NULL;
    q->schema = NULL;
}

void query_file_close(struct query_file *q)
{
    unbind(q);
    tally_close(&q->birthdays.counts);
    arena_close(&q->arena);
    *q = (struct query_file){0};
}

uint64_t query_hash_head(const struct sql_answer *a)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < a->n_columns; i++)
        hash = hash64_seed(bytes_of_str(a->columns[i].name), hash + a->columns[i].type);
    return hash;
}

static size_t count_columns(const struct sql_answer *a, const char *name, size_t *place)
{
    size_t n = 0;
    for (size_t i = 0; i < a->n_columns; i++) {
        if (strcasecmp(a->columns[i].name, name) == 0) {
            *place = i;
            n++;
        }
    }
    return n;
}

static enum error_code check_head(struct query_file *q, const struct sql_answer *a,
                                  struct error *err)
{
    for (size_t i = 0; i < a->n_columns; i++) {
        if (count_columns(a, a->columns[i].name, &(size_t){0}) > 1)
            return error_set(err, ERR_CONFIG,
                             CODED(query_alias_twice,
                                   "the query has the column '%.60s' twice; rename one, and give "
                                   "it its role under 'columns'"),
                             a->columns[i].name);
    }
    for (size_t k = 0; k < q->keys.n_key; k++) {
        if (count_columns(a, q->keys.key[k], &q->key_columns[k]) == 0)
            return error_set(err, ERR_CONFIG,
                             CODED(query_lacks_key, "the query lacks the column '%.60s' of 'key'; "
                                                    "select it once more, without an alias"),
                             q->keys.key[k]);
    }
    return ERR_OK;
}

static bool is_exact_number(const struct column_map *m, const struct column *c)
{
    const struct schema_field *f = column_number_field(m, c);
    return column_role_is_money(c->role) || (f && f->is_money) ||
           (c->trait && c->trait->merge == MERGE_SUM);
}

static enum error_code open_events(struct query_file *q, const struct sql_answer *a,
                                   struct error *err)
{
    struct bytes *names = arena_alloc(&q->map.arena, a->n_columns * sizeof *names);
    for (size_t i = 0; names && i < a->n_columns; i++)
        names[i] = arena_copy(&q->map.arena, bytes_of_str(a->columns[i].name));
    if (!names)
        return error_set(err, ERR_NOMEM, COMPLAINT_NO_MEMORY);
    for (size_t i = 0; i < a->n_columns; i++) {
        const struct column *c = csv_column_of(&q->map, names[i]);
        if (c && a->columns[i].type == SQL_FLOAT && is_exact_number(&q->map, c))
            return error_set(err, ERR_CONFIG,
                             CODED(query_float_money,
                                   "the column '%.60s' is a FLOAT, which loses digits; select "
                                   "CAST(... AS DECIMAL(18,2))"),
                             c->name);
        if (c && a->columns[i].type == SQL_INTEGER && column_is_unscaled_money(&q->map, c))
            return error_set(err, ERR_CONFIG,
                             CODED(query_whole_money,
                                   "the column '%.60s' has money as integers, which may be cents; "
                                   "select it with / 100.0, or with * 1.0 for whole units"),
                             c->name);
    }
    if (column_map_risks_whole_refunds(&q->map))
        return error_set(err, ERR_CONFIG, CSV_WHOLE_REFUNDS);
    return csv_events_open(&q->map, &(struct csv_row){.cells = names, .n_cells = a->n_columns},
                           &q->events, err);
}

/* It changes with all that decides which messages a row gives. The statements do not. */
static uint64_t hash_map(const struct column_map *m)
{
    const uint8_t options[] = {m->keeps_spend, m->keeps_lines, m->leaves_out_negative,
                               m->awaits_end};
    uint64_t hash = hash64_seed(bytes_of(options, sizeof options), column_map_hash(m));
    hash = hash64_seed(bytes_of_str(m->event  ? m->event->name
                                    : m->into ? m->into->name
                                              : ""),
                       hash);
    hash = hash64_seed(bytes_of_str(m->walk_ins ? m->walk_ins->name : ""), hash);
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        hash += c->is_closed;
        for (size_t i = 0; i < c->n_values; i++)
            hash += hash64_seed(c->values[i].cell, c->values[i].reading);
    }
    return hash64_seed(bytes_of_str(m->currency), hash);
}

static enum error_code bind_map(struct query_file *q, const struct sql_answer *a, struct error *err)
{
    const char **aliases = (const char **)alloc_or_abort((a->n_columns + 1) * sizeof *aliases);
    for (size_t i = 0; i < a->n_columns; i++)
        aliases[i] = a->columns[i].name;
    enum error_code rc = column_map_parse_query(q->path, q->text, schema_version_schema(q->schema),
                                                aliases, a->n_columns, &q->map, err);
    free((void *)aliases);
    if (rc != ERR_OK)
        return rc;
    if (!q->map.notation.decimal)
        q->map.notation.decimal = '.';
    return open_events(q, a, err) == ERR_OK ? ERR_OK : error_wrap(err, "%s", q->path);
}

enum error_code query_file_bind(struct query_file *q, struct schema_version *schema,
                                const struct sql_answer *answer, struct error *err)
{
    schema = schema_version_keep(schema); /* first: it may be the query's own */
    unbind(q);
    q->schema = schema;
    if (check_head(q, answer, err) != ERR_OK ? error_wrap(err, "%s", q->path)
                                             : bind_map(q, answer, err)) {
        unbind(q);
        return err->code;
    }
    const struct column_map *m = &q->map;
    q->keeps_deleted = m->into ? !m->deletes : m->keeps_deleted;
    q->has_lines = false;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++)
        q->has_lines |= c->role == COLUMN_LINE || c->is_per_line;
    size_t joins = 0;
    for (const char *at = q->keys.query; *at; at++)
        joins += strncasecmp(at, "join", 4) == 0 && strchr(" \t\r\n(`\"", at[4]);
    q->has_one_join = joins == 1;
    q->map_hash = hash_map(m);
    q->head_hash = query_hash_head(answer);
    return ERR_OK;
}

/* Closing withdraws all consents. So a deleted address or wallet must close nobody. */
void query_file_rank(struct query_file *q, bool *has_members)
{
    const struct column_map *m = &q->map;
    bool has_closed = false, has_points = false, describes = false;
    bool is_ledger = m->event || m->into || column_map_find(m, COLUMN_EVENT);
    size_t n_ids = 0;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        has_closed |= c->is_closed;
        has_points |= c->is_total;
        is_ledger |= (c->role == COLUMN_ADD && !c->is_total) || c->role == COLUMN_SPEND;
        describes |= c->role == COLUMN_TRAIT || column_role_is_of_consent(c->role);
        n_ids += c->role == COLUMN_ID;
    }
    bool is_wallet = has_points && !describes && n_ids == 1;
    q->closes_deleted = has_closed || (!*has_members && !is_ledger && !is_wallet);
    q->is_of_members = has_closed || !is_ledger;
    *has_members |= q->closes_deleted;
}

bool query_file_has_refunds(const struct query_file *q)
{
    return column_map_find(&q->map, COLUMN_REFUND) || column_map_find(&q->map, COLUMN_REFUND_OF);
}

/* A counter that `a` follows with `total`, and that `b` changes in another way; else NULL. */
static const char *find_doubled(const struct column_map *a, const struct column_map *b)
{
    for (const struct column *c = a->columns; c < a->columns + a->n_columns; c++) {
        for (size_t i = 0; c->is_total && i < b->n_columns; i++) {
            const struct column *other = &b->columns[i];
            if (other->trait && other->trait->id == c->trait->id && !other->is_total)
                return c->target;
        }
    }
    return NULL;
}

enum error_code query_file_check_pair(const struct query_file *a, const struct query_file *b,
                                      struct error *err)
{
    if (!a->schema || !b->schema)
        return ERR_OK;
    const char *counter = find_doubled(&a->map, &b->map);
    if (counter || (counter = find_doubled(&b->map, &a->map)))
        return error_set(err, ERR_CONFIG,
                         CODED(query_total_and_ledger,
                               "one query has 'total %s' and another changes that counter too, so "
                               "points would count twice; drop one of the two columns, or give it "
                               "another counter"),
                         counter);
    const struct query_file *kept = a->keeps_deleted ? a : b, *other = kept == a ? b : a;
    if (!a->map.event || !b->map.event || strcmp(a->map.event->name, b->map.event->name) != 0 ||
        !kept->keeps_deleted || query_file_has_refunds(kept) || other->keeps_deleted ||
        !query_file_has_refunds(other))
        return ERR_OK;
    return error_set(err, ERR_CONFIG,
                     CODED(query_refunds_not_kept,
                           "archived orders would stay, but lose their refunds; add "
                           "'keep_deleted: true' to %s too"),
                     other->path);
}
