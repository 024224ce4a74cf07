#include "changed.h"

#include "paging_internal.h"

#include <base/iso_time.h>
#include <base/order.h>
#include <cluster/zone.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define SINCE ":since"
enum { DATE_LEN = 10, TIME_LEN = 23 }; /* of "2026-03-01 09:30:00.000" */
enum { SINCE_NUMBER = -1 };            /* puts the number 0 in the place of a time */
enum { STEP_MOST_S = 7200 };           /* by which summer time moves a clock */

/* A local time that summer time skips or repeats names no single instant. MySQL then warns, and
 * PostgreSQL takes the later one. */
static msec_t before_clock_change(const char *name, msec_t local_ms)
{
    struct arena arena = {0};
    const struct zone *z = zone_open(name, &arena);
    const int64_t at_s = local_ms / 1000;
    const int32_t offset_s = z ? zone_offset_s(z, at_s) : 0;
    const int32_t step_s = z ? abs(zone_offset_s(z, at_s + STEP_MOST_S) - offset_s) : 0;
    if (step_s > 0 && zone_offset_s(z, at_s + step_s) != offset_s)
        local_ms -= step_s * INT64_C(1000);
    arena_close(&arena);
    return local_ms;
}

/* Without a zone, PostgreSQL's `extract(epoch ...)` would take the time for one in UTC. */
void paging_put_changed(struct paging *p, msec_t since_ms)
{
    struct iso_text since =
        iso_time_stamp(before_clock_change(p->zone, since_ms), ISO_MILLISECONDS);
    const char *type = p->database->kind == DATABASE_POSTGRESQL ? "TIMESTAMPTZ '" : "TIMESTAMP '";
    const char *rest = p->changed;
    since.text[DATE_LEN] = ' ';
    paging_put(p, " FROM (");
    for (const char *at; (at = paging_find_name(rest, SINCE)); rest = at + strlen(SINCE)) {
        buf_put(&p->statement, rest, (size_t)(at - rest));
        paging_put(p, since_ms == SINCE_NUMBER ? "0" : type);
        buf_put(&p->statement, since.text, since_ms == SINCE_NUMBER ? 0 : TIME_LEN);
        paging_put(p, since_ms == SINCE_NUMBER ? "" : "'");
    }
    paging_put(p, rest);
    paging_close_subquery(p);
}

/* Leaves out the offset that follows PostgreSQL's timestamptz. */
msec_t changed_time_of(struct bytes cell)
{
    char text[48] = "0000-00-00 00:00:00";
    size_t len = 0;
    msec_t ms;
    while (len < cell.len && len < sizeof text - 2 &&
           (len <= DATE_LEN || (cell.data[len] != '+' && cell.data[len] != '-')))
        len++;
    if (len < DATE_LEN)
        return 0;
    memcpy(text, cell.data, len);
    len = len == DATE_LEN ? strlen(text) : len;
    text[len] = 'Z';
    return iso_time_parse(bytes_of(text, len + 1), &ms) ? ms : 0;
}

enum error_code changed_clock(struct paging *p, msec_t *now_ms, struct error *err)
{
    struct sql_answer a = {0};
    paging_put(p, "SELECT LOCALTIMESTAMP(3)");
    enum error_code rc = paging_run(p, "changed", &a, err);
    *now_ms = a.n_rows > 0 ? changed_time_of(sql_cell(&a, 0, 0)) : 0;
    sql_answer_free(&a);
    return rc;
}

bool changed_has_since(const struct paging *p)
{
    return p->changed && paging_find_name(p->changed, SINCE);
}

static bool has_changed_shape(const struct paging *p, const struct sql_answer *a)
{
    if (!changed_has_since(p))
        return a->n_columns >= p->n_key;
    return a->n_columns == p->n_key + 1 &&
           (a->columns[p->n_key].type == SQL_DATETIME || a->columns[p->n_key].type == SQL_DATE);
}

enum error_code changed_run(struct paging *p, msec_t since_ms, struct sql_answer *answer,
                            struct error *err)
{
    paging_put(p, "SELECT *");
    paging_put_changed(p, since_ms);
    paging_put_limit(p, PAGING_CHANGED_MAX + 1);
    if (paging_run(p, "changed", answer, err) != ERR_OK)
        return err->code;
    if (!has_changed_shape(p, answer))
        return error_set(
            err, ERR_SYNTAX,
            CODED(sql_changed_columns,
                  "`changed` must select the key's columns, and with :since then one date "
                  "and time; for Unix times, select FROM_UNIXTIME(t) or to_timestamp(t), and "
                  "compare t with UNIX_TIMESTAMP(:since) or extract(epoch from :since)::bigint"));
    if (answer->n_rows > PAGING_CHANGED_MAX)
        return error_set(err, ERR_TOO_LARGE, "`changed` has over %d rows", PAGING_CHANGED_MAX);
    return ERR_OK;
}

enum error_code changed_last_time(struct paging *p, msec_t since_ms, msec_t *last_ms,
                                  struct error *err)
{
    char order[40];
    (void)snprintf(order, sizeof order, " ORDER BY %zu DESC", p->n_key + 1);
    struct sql_answer a = {0};
    paging_put(p, "SELECT *");
    paging_put_changed(p, since_ms);
    paging_put(p, order);
    paging_put_limit(p, 1);
    enum error_code rc = paging_run(p, "changed", &a, err);
    *last_ms =
        a.n_rows > 0 && a.n_columns > p->n_key ? changed_time_of(sql_cell(&a, 0, p->n_key)) : 0;
    sql_answer_free(&a);
    return rc;
}

/* MySQL would sort the whole table for the keys of an ENUM. */
bool changed_may_rise(const struct paging *p)
{
    const enum sql_type type = p->table_shape.columns[0].type;
    return p->n_key == 1 && type != SQL_ENUM && type != SQL_SET;
}

static void put_key_column(struct paging *p, const char *before, const char *after)
{
    paging_put(p, before);
    sql_put_name(p->database->kind, p->key[0], &p->statement);
    paging_put(p, after);
}

enum error_code changed_newest_keys(struct paging *p, struct buf *least, struct key_list *keys,
                                    struct error *err)
{
    struct sql_answer a = {0};
    struct reader r = reader_of(buf_bytes(least));
    assert(changed_may_rise(p));
    put_key_column(p, "SELECT DISTINCT ", " FROM ");
    paging_put_table(p);
    put_key_column(p, " WHERE ", least->len > 0 ? " < " : " IS NOT NULL");
    if (least->len > 0)
        sql_put_value(p->database->kind, p->table_shape.columns[0].type, reader_bytes(&r),
                      &p->statement);
    put_key_column(p, " ORDER BY ", " DESC");
    paging_put_limit(p, PAGING_KEYS);
    enum error_code rc = paging_run(p, "table", &a, err);
    key_list_reset(keys);
    for (size_t row = 0; row < a.n_rows && paging_key_of(p, &a, row, least); row++)
        key_list_add(keys, buf_bytes(least));
    sql_answer_free(&a);
    return rc;
}

/* True: `changed` has run. `time_ms` is that of any one of its rows, or 0 without rows. */
static bool probe_changed(struct paging *p, msec_t since_ms, msec_t *time_ms)
{
    struct sql_answer a = {0};
    struct error ignored;
    paging_put(p, "SELECT *");
    paging_put_changed(p, since_ms);
    paging_put_limit(p, 1);
    enum error_code rc = paging_run(p, "changed", &a, &ignored);
    bool has_run = rc == ERR_INVALID || (rc == ERR_OK && has_changed_shape(p, &a));
    *time_ms = has_run && a.n_rows > 0 ? max_i64(changed_time_of(sql_cell(&a, 0, p->n_key)), 1) : 0;
    sql_answer_free(&a);
    return has_run;
}

/* Beside a number, MySQL takes a time for 20260301093000, which no Unix time reaches, and
 * MariaDB warns. The first probe spares a busy table the others, which may read all of it. */
enum error_code changed_check_since(struct paging *p, struct error *err)
{
    msec_t time_ms, early_ms = (msec_t)2 * MSEC_PER_DAY;
    if (p->database->kind != DATABASE_MYSQL || !changed_has_since(p) ||
        !probe_changed(p, clock_wall_ms() - MSEC_PER_DAY, &time_ms) || time_ms > 0 ||
        !probe_changed(p, early_ms, &time_ms) || time_ms > 0 ||
        !probe_changed(p, SINCE_NUMBER, &time_ms) || time_ms < early_ms)
        return ERR_OK;
    return error_set(err, ERR_SYNTAX,
                     CODED(sql_changed_finds_nothing,
                           "`changed` cannot find a change, because it compares a number with "
                           ":since, which is a date and time; write UNIX_TIMESTAMP(:since)"));
}
