#include "paging_internal.h"

#include <base/alloc.h>
#include <base/arena_must.h>
#include <base/hash.h>
#include <base/order.h>
#include <base/text.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define KEYS " IN (:keys)"
enum { SCAN_ROWS = 10000, SCAN_COST = 200 }; /* PostgreSQL's cost of scanning as many rows */

void key_list_add(struct key_list *l, struct bytes key)
{
    l->keys = grow_or_abort(l->keys, l->n, &l->cap, sizeof *l->keys);
    l->keys[l->n++] = arena_must_copy(&l->arena, key);
}

void key_list_unique(struct key_list *l)
{
    size_t kept = 0;
    if (l->n > 1)
        qsort(l->keys, l->n, sizeof *l->keys, order_bytes);
    for (size_t i = 0; i < l->n; i++) {
        if (kept == 0 || !bytes_equal(l->keys[kept - 1], l->keys[i]))
            l->keys[kept++] = l->keys[i];
    }
    l->n = kept;
}

void key_list_reset(struct key_list *l)
{
    l->n = 0;
    arena_reset(&l->arena);
}

void key_list_free(struct key_list *l)
{
    free(l->keys);
    arena_close(&l->arena);
    *l = (struct key_list){0};
}

/* --- the parts of statements --- */

void paging_put_limit(struct paging *p, int rows)
{
    char text[24];
    (void)snprintf(text, sizeof text, " LIMIT %d", rows);
    paging_put(p, text);
}

static bool is_word_byte(uint8_t c)
{
    return ascii_is_digit(c) || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == '_' || c >= 0x80;
}

bool paging_is_in_name(char c)
{
    return is_word_byte((uint8_t)c) || c == '.' || c == '"' || c == '`';
}

/* Quotes a plain name, because a table is often called `order` or `user`. */
void paging_put_table(struct paging *p)
{
    const char *at = p->table;
    struct buf part = {0};
    while (is_word_byte((uint8_t)*at) || *at == '.')
        at++;
    if (*at) {
        paging_put(p, p->table);
        return;
    }
    for (at = p->table; *at; at += *at == '.') {
        size_t len = strcspn(at, ".");
        buf_reset(&part);
        buf_put(&part, at, len);
        buf_put_u8(&part, 0);
        sql_put_name(p->database->kind, (const char *)part.data, &p->statement);
        at += len;
        paging_put(p, *at ? "." : "");
    }
    buf_free(&part);
}

/* Cuts a `;` that only comments follow. The line break ends a comment on the last line. */
void paging_close_subquery(struct paging *p)
{
    struct buf *s = &p->statement;
    const char *cut = NULL;
    *buf_reserve(s, 1) = 0;
    for (const char *at = (const char *)s->data; *at; at = paging_skip(at)) {
        at += cut && *at == '#' ? strcspn(at, "\n") : 0;
        if (*at == ';' && !cut)
            cut = at;
        else if (!strchr("; \t\r\n", *at) && strncmp(at, "--", 2) != 0 && strncmp(at, "/*", 2) != 0)
            cut = NULL;
    }
    s->len = cut ? (size_t)(cut - (const char *)s->data) : s->len;
    while (ascii_is_space(s->data[s->len - 1]) || s->data[s->len - 1] == ';')
        s->len--;
    paging_put(p, "\n) q");
}

const char *paging_skip(const char *at)
{
    const char *end = *at && strchr("'\"`", *at) ? strchr(at + 1, *at)
                      : !strncmp(at, "--", 2)    ? strchr(at, '\n')
                      : !strncmp(at, "/*", 2)    ? strstr(at + 2, "*/")
                                                 : at;
    return !end || !*at ? at + strlen(at) : end + 1 + (end > at && *at == '/');
}

const char *paging_find_name(const char *at, const char *name)
{
    while (*at &&
           (strncasecmp(at, name, strlen(name)) != 0 || is_word_byte((uint8_t)at[strlen(name)])))
        at = paging_skip(at);
    return *at ? at : NULL;
}

/* MySQL sorts an ENUM by its position but compares it as a text, so pages would skip keys. */
static void put_table_column(struct paging *p, size_t i)
{
    enum sql_type type = p->table_shape.n_columns > 0 ? p->table_shape.columns[i].type : SQL_TEXT;
    bool is_enum = type == SQL_ENUM || type == SQL_SET;
    paging_put(p, is_enum ? "CONCAT(" : "");
    sql_put_name(p->database->kind, p->key[i], &p->statement);
    paging_put(p, is_enum ? ")" : "");
}

static void put_table_columns(struct paging *p, const char *between)
{
    for (size_t i = 0; i < p->n_key; i++) {
        paging_put(p, i > 0 ? between : "");
        put_table_column(p, i);
    }
}

/* Selects a page of the keys that first exceed `after` in their column `n`, from 1. 0: any keys. */
static void put_keys(struct paging *p, struct bytes after, size_t n)
{
    struct reader r = reader_of(after);
    paging_put(p, "(SELECT DISTINCT ");
    put_table_columns(p, ", ");
    paging_put(p, " FROM ");
    paging_put_table(p);
    for (size_t i = 0; i < p->n_key; i++) {
        paging_put(p, i > 0 ? " AND " : " WHERE ");
        put_table_column(p, i);
        paging_put(p, i >= n ? " IS NOT NULL" : i + 1 < n ? " = " : " > ");
        if (i < n)
            sql_put_value(p->database->kind, p->table_shape.columns[i].type, reader_bytes(&r),
                          &p->statement);
    }
    paging_put(p, " ORDER BY ");
    put_table_columns(p, ", ");
    paging_put_limit(p, PAGING_KEYS);
    paging_put(p, ")");
}

/* Writes `(a IN (1, 2))`, or `(a = 1 AND b = 2 OR ...)`, because MySQL 5.7 uses no index for
 * `(a, b) IN (...)`. Commas part the `names`. Without them, it takes those of the answer. */
static void put_among(struct paging *p, struct bytes names, const struct bytes *keys, size_t n)
{
    bool is_list = p->n_key == 1;
    for (size_t k = 0; k < n; k++) {
        struct reader r = reader_of(keys[k]), name = reader_of(names);
        for (size_t i = 0; i < p->n_key; i++) {
            const struct sql_column *column = &p->shape.columns[p->key_columns[i]];
            paging_put(p, i > 0 ? " AND " : k == 0 ? "(" : is_list ? ", " : " OR ");
            if (k == 0 || !is_list) {
                if (!names.data)
                    sql_put_name(p->database->kind, column->name, &p->statement);
                for (uint8_t c; (c = reader_u8(&name)) && c != ',';)
                    buf_put_u8(&p->statement, c);
                paging_put(p, is_list ? " IN (" : " = ");
            }
            sql_put_value(p->database->kind, column->type, reader_bytes(&r), &p->statement);
        }
    }
    paging_put(p, n == 0 ? "TRUE" : is_list ? "))" : ")");
}

/* Each `a IN (:keys)` or `(a, b) IN (:keys)` gets the first `n_inner` keys, and is true without
 * any. The condition around the query gets the first `n`. */
static void put_query(struct paging *p, const struct bytes *keys, size_t n_inner, size_t n)
{
    const char *rest = p->narrowed.len > 0 ? (const char *)p->narrowed.data : p->query;
    paging_put(p, "SELECT * FROM (");
    for (const char *at, *from; (from = at = paging_find_name(rest, KEYS));) {
        const bool is_row = at > rest && at[-1] == ')';
        while (from > rest && (is_row ? *from != '(' : paging_is_in_name(from[-1])))
            from--;
        buf_put(&p->statement, rest, (size_t)(from - rest));
        put_among(p, bytes_of(from + is_row, (size_t)(at - from) - (is_row ? 2 : 0)), keys,
                  n_inner);
        rest = at + strlen(KEYS);
    }
    paging_put(p, rest);
    paging_close_subquery(p);
    paging_put(p, " WHERE ");
    put_among(p, (struct bytes){0}, keys, n);
}

/* --- statements --- */

enum error_code paging_run(struct paging *p, const char *what, struct sql_answer *answer,
                           struct error *err)
{
    struct paging_database *d = p->database;
    enum error_code rc = sql_connect(d->connection, err);
    d->is_up = rc == ERR_OK;
    answer->n_rows = 0;
    if (d->is_up) {
        rc = sql_query(d->connection, p->zone, buf_bytes(&p->statement), answer, err);
        d->is_up = rc != ERR_UNAVAILABLE && rc != ERR_CANCELLED;
        d->rested_us = max_i64(d->rested_us + answer->took_us, clock_mono_us()) + answer->took_us;
    }
    buf_reset(&p->statement);
    return rc == ERR_SYNTAX || paging_may_halve(rc) ? error_wrap(err, "`%s`", what) : rc;
}

static enum error_code find_key_column(struct paging *p, size_t i, struct error *err)
{
    size_t *at = &p->key_columns[i];
    for (*at = 0; *at < p->shape.n_columns; ++*at) {
        if (strcasecmp(p->shape.columns[*at].name, p->key[i]) == 0)
            break;
    }
    if (*at == p->shape.n_columns)
        return error_set(
            err, ERR_SYNTAX,
            CODED(sql_key_not_selected,
                  "the query's answer lacks the key's column '%s'; select it under that name"),
            p->key[i]);
    if (p->table_shape.columns[i].type == SQL_FLOAT)
        return error_set(
            err, ERR_SYNTAX,
            CODED(sql_key_is_float,
                  "the key's column '%s' is a FLOAT, which is not exact; take the primary key"),
            p->key[i]);
    return ERR_OK;
}

void paging_init(struct paging *p, struct paging_database *database,
                 const struct column_query *keys, const char *zone)
{
    *p = (struct paging){.database = database,
                         .query = keys->query,
                         .table = keys->table,
                         .changed = keys->changed,
                         .n_key = keys->n_key,
                         .zone = keys->timezone ? keys->timezone : zone};
    memcpy(p->key, keys->key, sizeof p->key);
}

enum error_code paging_describe(struct paging *p, struct error *err)
{
    assert(p->n_key > 0 && p->n_key <= PAGING_KEY_COLUMNS_MAX);
    buf_reset(&p->narrowed);
    put_query(p, NULL, 0, 0);
    paging_put_limit(p, 0);
    enum error_code rc = paging_run(p, "query", &p->shape, err);
    if (rc != ERR_OK)
        return rc;
    p->table_shape.n_columns = 0;
    paging_put(p, "SELECT ");
    put_table_columns(p, ", ");
    paging_put(p, " FROM ");
    paging_put_table(p);
    paging_put_limit(p, 0);
    rc = paging_run(p, "table", &p->table_shape, err);
    for (size_t i = 0; rc == ERR_OK && i < p->n_key; i++)
        rc = find_key_column(p, i, err);
    if (rc != ERR_OK || paging_find_name(p->query, KEYS))
        return rc;
    struct sql_answer a = {0};
    paging_narrow(p);
    put_query(p, &(struct bytes){0}, 1, 1); /* a key of NULLs */
    paging_put_limit(p, 0);
    if ((rc = paging_run(p, "query", &a, err)) == ERR_SYNTAX) /* the SELECT was misread */
        buf_reset(&p->narrowed);
    sql_answer_free(&a);
    return rc == ERR_SYNTAX ? ERR_OK : rc;
}

bool paging_key_of(const struct paging *p, const struct sql_answer *a, size_t row, struct buf *key)
{
    buf_reset(key);
    for (size_t i = 0; i < p->n_key; i++) {
        if (!sql_cell(a, row, i).data)
            return false;
        buf_put_bytes(key, sql_cell(a, row, i));
    }
    return true;
}

/* Reads a line of EXPLAIN. MariaDB's has one column less before `rows`. */
static bool is_scan(const struct sql_answer *a, size_t row, char table[64])
{
    const char *const line = (const char *)sql_cell(a, row, 0).data;
    double cost = 0, rows = 0;
    if (a->n_columns == 1)
        return strstr(line, " on ") && strstr(line, "(cost=") &&
               /* NOLINTNEXTLINE(cert-err34-c): an estimate that overflows is large too */
               sscanf(strstr(line, " on "), " on %63s%*[^=]=%*[0-9].%*[0-9]..%lf rows=%lf", table,
                      &cost, &rows) == 3 &&
               (rows >= SCAN_ROWS || (strstr(line, "Seq Scan") && cost >= SCAN_COST));
    struct bytes name = sql_cell(a, row, 2), n = sql_cell(a, row, 8 + (a->n_columns > 10));
    return name.data && n.data && sscanf((const char *)name.data, "%63[^<]", table) == 1 &&
           strtod((const char *)n.data, NULL) >= SCAN_ROWS;
}

/* Runs the EXPLAIN that has been written, and adds its last scan to `scan`. */
static void tell_scan(struct paging *p, struct sql_answer *a, const char *who, const char *what)
{
    const size_t len = strlen(p->scan);
    char table[64];
    (void)paging_run(p, "query", a, &(struct error){0});
    for (size_t row = 0; row < a->n_rows; row++) {
        if (is_scan(a, row, table))
            (void)snprintf(p->scan + len, sizeof p->scan - len, "%s%s scans all of '%s'; index %s",
                           len > 0 ? "; " : "", who, table, what);
    }
}

/* For two keys, or the changes of tomorrow, the planner scans only where it has no index. */
static void find_scans(struct paging *p, const struct key_list *keys, struct sql_answer *a)
{
    p->scan[0] = '\0';
    paging_put(p, "EXPLAIN ");
    put_query(p, keys->keys, min_u64(keys->n, 2), min_u64(keys->n, 2));
    tell_scan(p, a, "each page",
              "the columns of the key and the joins, and write `COLUMN IN (:keys)` into each "
              "subquery or part of a UNION that reads it");
    if (!p->changed)
        return;
    paging_put(p, "EXPLAIN SELECT *");
    paging_put_changed(p, clock_wall_ms() + MSEC_PER_DAY);
    tell_scan(p, a, "each run of `changed`", "the columns of its condition");
}

/* Each key of the pass has the same chance of each place. True: the sample is to be checked, which
 * is before the first row is sent, and after the last of several pages. */
static bool take_sample(struct paging *p, bool is_first, const struct key_list *keys)
{
    enum { SAMPLE_KEYS = 3 * PAGING_KEYS };
    struct key_list *s = &p->sample;
    if (is_first) {
        key_list_reset(s);
        p->n_offered = 0;
        p->n_passes++;
    }
    for (size_t i = 0, n = paging_find_name(p->query, KEYS) ? keys->n : 0; i < n; i++) {
        const uint64_t at = hash64_seed(keys->keys[i], p->n_passes) % ++p->n_offered;
        if (at >= SAMPLE_KEYS)
            continue;
        key_list_add(s, keys->keys[i]);
        const struct bytes key = s->keys[s->n - 1];
        s->keys[s->n - 1] = s->keys[at];
        s->keys[at] = key;
        s->n -= s->n > SAMPLE_KEYS;
    }
    return is_first ? s->n > 0 : keys->n == 0 && s->n > PAGING_KEYS;
}

/* A row must not depend on which other keys `:keys` has: none, the rest of the sample, or all. The
 * last run repeats the first, because the shop may have changed a row meanwhile. */
static enum error_code check_keys(struct paging *p, struct sql_answer *a, struct error *err)
{
    const size_t n = (p->sample.n + 2) / 3, inner[] = {n, p->sample.n, 0, n};
    uint64_t sums[4] = {0};
    bool differs = false;
    for (size_t i = 0; i < 3u + differs; i += 1u + (i == 1 && differs)) {
        put_query(p, p->sample.keys, inner[i], n);
        if (paging_run(p, "query", a, &(struct error){0}) != ERR_OK)
            break;
        for (size_t cell = 0; cell < a->n_rows * a->n_columns; cell++)
            sums[i] += hash64_seed(sql_cell(a, 0, cell), cell % a->n_columns);
        differs |= sums[i] != sums[0];
        if (i == 3 ? sums[3] == sums[0] : i == 2 && !differs)
            p->is_misplaced = differs;
    }
    if (!p->is_misplaced)
        return ERR_OK;
    return error_set(err, ERR_SYNTAX,
                     CODED(sql_keys_misplaced, "`:keys` changes the query's rows; compare it only "
                                               "with columns that hold the row's own key"));
}

/* No page has a row whose key is not in `table`. A search that fails stops only a UNION, whose
 * other part is often an archive. */
static enum error_code check_strays(struct paging *p, struct sql_answer *a, struct error *err)
{
    const enum paging_strays strays = paging_judge_strays(p);
    if (strays == STRAYS_NONE)
        return ERR_OK;
    put_query(p, NULL, 0, 0);
    paging_put(p, " AND NOT EXISTS (SELECT 1 FROM ");
    paging_put_table(p);
    for (size_t i = 0; i < p->n_key; i++) {
        paging_put(p, i > 0 ? " AND " : " WHERE ");
        sql_put_name(p->database->kind, p->key[i], &p->statement);
        paging_put(p, " = q.");
        sql_put_name(p->database->kind, p->shape.columns[p->key_columns[i]].name, &p->statement);
    }
    paging_put(p, ") LIMIT 1");
    enum error_code rc = paging_run(p, "query", a, err);
    if (a->n_rows == 0 && rc != ERR_SYNTAX && !paging_may_halve(rc))
        return rc;
    if (rc != ERR_OK && strays != STRAYS_LIKELY)
        return ERR_OK;
    return error_set(
        err, ERR_SYNTAX,
        CODED(sql_strays, "no pass reads rows whose key is not in `table`, and the query has some, "
                          "or its search for them fails or exceeds `timeout`; take a view of all "
                          "rows as `table` and begin FROM with it, or write a second query"));
}

/* An idle primary sends no commits, so an old one is a lag only with log that is not replayed, or
 * without a connection. A server that lacks these functions is not judged. */
static enum error_code check_replica(struct paging *p, struct sql_answer *a, struct error *err)
{
    if (p->database->kind != DATABASE_POSTGRESQL)
        return ERR_OK;
    paging_put(p, "SELECT 1 FROM (SELECT pg_last_wal_receive_lsn() - pg_last_wal_replay_lsn() AS "
                  "gap, COALESCE(pg_last_xact_replay_timestamp(), pg_postmaster_start_time()) < "
                  "now() - INTERVAL '5 minutes' AS is_old) r WHERE CASE "
                  "WHEN NOT pg_is_in_recovery() OR gap IS NULL THEN FALSE "
                  "WHEN gap > 0 THEN is_old OR pg_is_wal_replay_paused() "
                  "ELSE is_old AND NOT EXISTS (SELECT 1 FROM pg_stat_wal_receiver) END");
    if (paging_run(p, "table", a, err) != ERR_OK || a->n_rows == 0)
        return p->database->is_up ? ERR_OK : err->code;
    return error_set(err, ERR_CONFLICT,
                     CODED(sql_replica_behind,
                           "the database is a replica that is paused, cut off or over 5 minutes "
                           "behind; repair the replication, or read the primary"));
}

enum error_code paging_next_keys(struct paging *p, struct buf *last, struct key_list *keys,
                                 struct error *err)
{
    struct sql_answer a = {0};
    const bool is_first = last->len == 0;
    key_list_reset(keys);
    if ((p->is_misplaced && check_keys(p, &a, err)) || /* the same sample decides again */
        (is_first && (check_replica(p, &a, err) || check_strays(p, &a, err)))) {
        sql_answer_free(&a);
        return err->code;
    }
    /* For `(a, b) > (1, 2)`, also if it is written with OR, MySQL may read from the index's start.
     */
    for (size_t n = is_first ? 1 : p->n_key; n > 0; n--) {
        put_keys(p, buf_bytes(last), is_first ? 0 : n);
        paging_put(p, n > 1 ? " UNION ALL " : "");
    }
    if (!is_first && p->n_key > 1) {
        buf_put(&p->statement, " ORDER BY 1, 2, 3, 4", strlen(" ORDER BY") + 3 * p->n_key - 1);
        paging_put_limit(p, PAGING_KEYS);
    }
    enum error_code rc = paging_run(p, "table", &a, err);
    for (size_t row = 0; rc == ERR_OK && row < a.n_rows; row++) {
        if (paging_key_of(p, &a, row, last))
            key_list_add(keys, buf_bytes(last));
        else
            rc =
                error_set(err, ERR_SYNTAX,
                          CODED(sql_key_zero_date,
                                "`table` has a zero date in a key's column; take the primary key"));
    }
    if (rc == ERR_OK && is_first && keys->n > 0)
        find_scans(p, keys, &a);
    if (rc == ERR_OK && take_sample(p, is_first, keys) && (rc = check_keys(p, &a, err))) {
        last->len = is_first ? 0 : last->len;
        key_list_reset(keys);
    }
    sql_answer_free(&a);
    return rc;
}

enum error_code paging_find_null(struct paging *p, bool *has_null, struct error *err)
{
    struct sql_answer a = {0};
    paging_put(p, "SELECT 1 FROM ");
    paging_put_table(p);
    paging_put(p, " WHERE ");
    put_table_columns(p, " IS NULL OR ");
    paging_put(p, " IS NULL");
    paging_put_limit(p, 1);
    enum error_code rc = paging_run(p, "table", &a, err);
    *has_null = a.n_rows > 0;
    sql_answer_free(&a);
    return rc;
}

enum error_code paging_read(struct paging *p, const struct bytes *keys, size_t n,
                            struct sql_answer *answer, struct error *err)
{
    assert(n > 0);
    if (p->is_misplaced && check_keys(p, answer, err))
        return err->code;
    put_query(p, keys, n, n);
    return paging_run(p, "query", answer, err);
}

bool paging_may_halve(enum error_code code)
{
    return code == ERR_TIMEOUT || code == ERR_TOO_LARGE || code == ERR_INVALID;
}

void paging_close(struct paging *p)
{
    sql_answer_free(&p->shape);
    sql_answer_free(&p->table_shape);
    buf_free(&p->statement);
    buf_free(&p->narrowed);
    key_list_free(&p->sample);
}
