#include "table_requests.h"

#include "asks.h"
#include "kind_sync.h"

#include <base/alloc.h>
#include <base/coded.h>
#include <permit/permit.h>
#include <prepare/table_cells.h>
#include <proto/table_rows.h>
#include <segment/joined.h>
#include <segment/report.h>

#include <stdlib.h>

enum { CATALOGUE_MS = 20, EMPTY_PAGES_MAX = 64, PARSE_ARENA_MAX = 16 << 20 };
/* Shard 0 searches a small table itself, and so finds a row as soon as it is written. A larger one
 * is searched in the copy of its node, and the rows are then read by their keys. Such a page has at
 * most FOUND_MAX rows, which fit into one read. */
enum { SCANNED_ROWS_MAX = 20000, FOUND_MAX = 100 };

struct table_request {
    struct gathers *g;
    struct task *task;
    struct asks asks;
    struct arena arena;
    struct buf name, change; /* of the request */
    struct buf content;      /* of the command */
    bool has_new_schema;     /* it has asked shard 0 for a newer one */
    bool is_by_field;        /* it reads only names, which need no right to the table */
    Oneid__V1__TableQuery *query;
    unsigned n_empty_pages;
    const Oneid__V1__TablePage *found; /* by a search of the copy */
};

static void go_on(void *owner, struct task *t)
{
    const struct gathers *g = owner;
    struct table_request *r = t->state;
    if (g->turn->now < t->deadline_ms)
        tasks_wake_at(g->tasks, t, min_i64(asks_flush(&r->asks), t->deadline_ms));
    else
        tasks_fail(g->tasks, t, ERR_TIMEOUT,
                   CODED(tables_timed_out,
                         "shard 0, which has the tables' rows, has not answered in time"));
}

static void ask(struct table_request *r, struct command c, const ProtobufCMessage *content)
{
    buf_reset(&r->content);
    if (content)
        generated_pack(content, &r->content);
    c.name = buf_bytes(&r->name);
    c.content = buf_bytes(&r->content);
    asks_add(&r->asks, 0, c, 0);
    go_on(r->g, r->task);
}

static void ask_copy(struct table_request *r)
{
    if (r->query->limit == 0 || r->query->limit > FOUND_MAX)
        r->query->limit = FOUND_MAX;
    ask(r, (struct command){.type = COMMAND_TABLE_SEARCH}, &r->query->base);
}

static void ask_for_schema(struct table_request *r, msec_t delay_ms)
{
    const struct command c = {.type = COMMAND_SEGMENTS,
                              .catalogue = schemas_version(r->g->schemas)};
    r->has_new_schema = true;
    asks_add(&r->asks, 0, c, delay_ms);
    go_on(r->g, r->task);
}

static void fail(struct table_request *r, const struct error *err)
{
    tasks_fail(r->g->tasks, r->task, err->code == ERR_MALFORMED ? ERR_INVALID : err->code,
               err->msg);
}

static void answer(struct table_request *r, const ProtobufCMessage *rows)
{
    buf_reset(&r->content);
    generated_pack(rows, &r->content);
    tasks_end(r->g->tasks, r->task, &(struct response){.rows = buf_bytes(&r->content)});
}

/* The schema and the grant may change between the steps. */
static struct table_access access_of(struct table_request *r)
{
    return (struct table_access){
        .schema = schemas_current(r->g->schemas),
        .grant = r->is_by_field ? NULL : gate_grant(r->g->tasks->gate, r->task->caller),
        .arena = &r->arena,
        .now_ms = turn_cluster_ms(r->g->turn)};
}

/* --- requests --- */

static void ask_rows(struct table_request *r, const struct schema_table *t)
{
    if (r->query->cursor.len > TABLE_SEARCH_CURSOR_HEAD && r->query->search[0] && t->is_copied)
        ask_copy(r);
    else
        ask(r, (struct command){.type = COMMAND_TABLE_READ}, &r->query->base);
}

/* These two end the step, unless they fail. */
static enum error_code start_write(struct table_request *r, const struct table_access *a,
                                   struct error *err)
{
    Oneid__V1__TableWrite *w = generated_unpack(&oneid__v1__table_write__descriptor,
                                                buf_bytes(&r->change), &r->arena, err);
    if (!w || prepare_table_write(a, w, err) != ERR_OK)
        return err->code;
    if (w->trial) { /* it changes nothing, so it gets no line in the audit log */
        free(r->task->subject);
        r->task->subject = NULL;
    }
    ask(r,
        (struct command){.type = COMMAND_TABLE_WRITE,
                         .other = turn_random(r->g->turn) | 1ULL << 63},
        &w->base);
    return ERR_OK;
}

static enum error_code start_read(struct table_request *r, const struct table_access *a,
                                  struct error *err)
{
    r->query = generated_unpack(&oneid__v1__table_query__descriptor, buf_bytes(&r->change),
                                &r->arena, err);
    if (!r->query || prepare_table_query(a, r->query, err) != ERR_OK)
        return err->code;
    ask_rows(r, a->table);
    return ERR_OK;
}

/* `a->table` stays NULL if the field's values are no keys of a table. */
static enum error_code find_table_of(struct table_request *r, struct table_access *a,
                                     struct bytes field, struct error *err)
{
    struct permit_view view = {.grant = a->grant, .catalogue = r->g->schemas->catalogue};
    const struct expr_scope scope = permit_scope(&view, a->schema);
    struct report_key key = {0};
    struct arena scratch;
    arena_init(&scratch, PARSE_ARENA_MAX);
    enum error_code rc =
        permit_parsed(&view, report_parse_key(field, &scope, &scratch, &key, err), err);
    if (rc == ERR_OK && (a->table = report_key_table(&key)) != NULL)
        rc = key.measure ? permit_measure(&view, key.measure, err)
                         : permit_column(a->grant, a->schema, field, err);
    arena_close(&scratch);
    if (rc == ERR_OK)
        return ERR_OK;
    err->code = rc == ERR_DENIED ? rc : ERR_SYNTAX;
    return error_wrap(err, "field");
}

/* A read without a table asks for the names of a field's values. */
static enum error_code start_names(struct table_request *r, struct table_access *a,
                                   struct error *err)
{
    char *name = "name";
    Oneid__V1__TableQuery *q = r->query = generated_unpack(&oneid__v1__table_query__descriptor,
                                                           buf_bytes(&r->change), &r->arena, err);
    if (q && !q->field[0])
        return error_set(err, ERR_INVALID, "missing name of a table");
    if (!q || find_table_of(r, a, bytes_of_str(q->field), err) != ERR_OK)
        return err->code;
    if (!a->table || grant_masks_column(a->grant, &a->table->columns[TABLE_NAME_COLUMN])) {
        answer(r, &(Oneid__V1__TablePage){GENERATED(table_page)}.base);
        return ERR_OK;
    }
    a->grant = NULL;
    q->field = "";
    q->columns = &name; /* prepare_table_query replaces the array */
    q->n_columns = 1;
    if (prepare_table_query(a, q, err) != ERR_OK)
        return err->code;
    r->is_by_field = true;
    buf_put(&r->name, a->table->name, strlen(a->table->name));
    ask_rows(r, a->table);
    return ERR_OK;
}

static enum error_code start_with_table(struct table_request *r, struct error *err)
{
    struct table_access a = access_of(r);
    if (r->name.len == 0 && r->task->type == REQUEST_TABLE_READ)
        return start_names(r, &a, err);
    if (prepare_table(&a, buf_bytes(&r->name), err) != ERR_OK)
        return err->code;
    return r->task->type == REQUEST_TABLE_WRITE ? start_write(r, &a, err) : start_read(r, &a, err);
}

/* A request that this router's schema refuses may fit one that was applied a moment ago. */
static void start(struct table_request *r)
{
    struct error err;
    if (r->task->type != REQUEST_TABLES && start_with_table(r, &err) == ERR_OK)
        return;
    if (!r->has_new_schema)
        ask_for_schema(r, 0);
    else if (r->task->type != REQUEST_TABLES)
        fail(r, &err);
    else
        ask(r, (struct command){.type = COMMAND_TABLES}, NULL);
}

/* --- replies --- */

/* These two end the step, unless they fail. */
static enum error_code take_page(struct table_request *r, struct bytes rows, struct error *err)
{
    struct table_access a = access_of(r);
    Oneid__V1__TablePage *page =
        generated_unpack(&oneid__v1__table_page__descriptor, rows, &r->arena, err);
    if (!page || prepare_table(&a, buf_bytes(&r->name), err) != ERR_OK)
        return err->code;
    if (r->found) {
        page->next = r->found->next;
    } else if (r->query->search[0] && r->query->cursor.len == 0 && page->next.len > 0 &&
               page->total > SCANNED_ROWS_MAX && a.table->is_copied) {
        ask_copy(r);
        return ERR_OK;
    } else if (page->n_rows == 0 && page->next.len > 0 && ++r->n_empty_pages < EMPTY_PAGES_MAX) {
        r->query->cursor = page->next;
        ask(r, (struct command){.type = COMMAND_TABLE_READ}, &r->query->base);
        return ERR_OK;
    }
    prepare_table_page(&a, page);
    answer(r, &page->base);
    return ERR_OK;
}

static enum error_code take_found(struct table_request *r, struct bytes rows, struct error *err)
{
    char *keys[FOUND_MAX];
    r->found = generated_unpack(&oneid__v1__table_page__descriptor, rows, &r->arena, err);
    if (!r->found)
        return err->code;
    Oneid__V1__TableQuery read = {GENERATED(table_query), .keys = keys,
                                  .n_keys = min_u64(r->found->n_rows, FOUND_MAX),
                                  .columns = r->query->columns, .n_columns = r->query->n_columns};
    for (size_t i = 0; i < read.n_keys; i++)
        keys[i] = r->found->rows[i]->key;
    if (read.n_keys == 0)
        answer(r, &r->found->base);
    else
        ask(r, (struct command){.type = COMMAND_TABLE_READ}, &read.base);
    return ERR_OK;
}

static enum error_code take_sizes(struct table_request *r, struct bytes rows, struct error *err)
{
    const struct table_access a = access_of(r);
    Oneid__V1__TableSizes *sizes =
        generated_unpack(&oneid__v1__table_sizes__descriptor, rows, &r->arena, err);
    if (!sizes)
        return err->code;
    prepare_table_sizes(&a, sizes);
    answer(r, &sizes->base);
    return ERR_OK;
}

static void take_reply(struct table_request *r, enum command_type asked, const struct reply *reply)
{
    struct gathers *g = r->g;
    struct error err;
    if (reply->status == REPLY_ERROR) {
        (void)error_set(&err, reply->error, "%.*s", (int)reply->text.len,
                        reply->text.len ? (const char *)reply->text.data : "");
        fail(r, &err);
    } else if (asked == COMMAND_SEGMENTS && reply->catalogue > schemas_version(g->schemas)) {
        catalogue_sync_note(g->kind_sync->catalogue_sync, 0, reply->catalogue);
        ask_for_schema(r, CATALOGUE_MS);
    } else if (asked == COMMAND_SEGMENTS) {
        start(r);
    } else if (reply->status != REPLY_OK) {
        tasks_fail(g->tasks, r->task, ERR_INTERNAL, NULL);
    } else if (asked == COMMAND_TABLE_WRITE) {
        tasks_end(g->tasks, r->task, &(struct response){.rows = reply->rows});
    } else if ((asked == COMMAND_TABLES         ? take_sizes
                : asked == COMMAND_TABLE_SEARCH ? take_found
                                                : take_page)(r, reply->rows, &err) != ERR_OK) {
        fail(r, &err);
    }
}

/* --- the task --- */

static void on_start(void *owner, struct task *t, const struct request *q)
{
    struct gathers *g = owner;
    struct table_request *r = t->state = alloc_or_abort(sizeof *r);
    *r = (struct table_request){
        .g = g, .task = t, .asks = {.turn = g->turn, .shards = g->shards, .task = t}};
    buf_put(&r->name, q->name.data, q->name.len);
    buf_put(&r->change, q->change.data, q->change.len);
    asks_reset(&r->asks, 1);
    start(r);
}

static void on_reply(void *owner, struct task *t, shard_id shard, uint32_t call,
                     const struct reply *reply)
{
    struct table_request *r = t->state;
    enum command_type asked = r->asks.all[0].command.type;
    if (asks_take(&r->asks, shard, call, reply))
        take_reply(r, asked, reply);
    else
        go_on(owner, t);
}

static void on_free(void *state)
{
    struct table_request *r = state;
    if (!r)
        return;
    asks_close(&r->asks);
    arena_close(&r->arena);
    buf_free(&r->name);
    buf_free(&r->change);
    buf_free(&r->content);
    free(r);
}

const struct task_kind TABLE_REQUESTS_KIND = {
    .start = on_start, .reply = on_reply, .tick = go_on, .free = on_free};
