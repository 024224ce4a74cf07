#include "errand.h"

#include <base/coded.h>
#include <base/alloc.h>
#include <formats/multipart.h>
#include <http/mirror.h>
#include <importer/feeder.h>
#include <importer/reconcile.h>
#include <oneid/automations.h>
#include <proto/grant.h>

#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum { WORKBOOK_MAX = 128 << 20, TALLY_MAX = 128 << 20, AUTOMATIONS_DEADLINE_MS = 5000 };

/* --- steps --- */

static void *run_step(void *errand)
{
    struct errand *a = errand;
    a->step(a);
    (void)eventfd_write(a->done_fd, 1);
    return NULL;
}

static void join(struct errand *a)
{
    eventfd_t n;
    (void)pthread_join(a->thread, NULL);
    (void)eventfd_read(a->done_fd, &n);
    a->is_working = false;
}

static void on_step_done(void *errand, int fd, unsigned events)
{
    struct errand *a = errand;
    (void)fd;
    (void)events;
    join(a);
    a->then(a);
}

bool errand_work(struct errand *a, void (*step)(struct errand *a), void (*then)(struct errand *a))
{
    a->step = step;
    a->then = then;
    int sys = pthread_create(&a->thread, NULL, run_step, a);
    a->is_working = sys == 0;
    if (sys != 0)
        (void)error_set_sys(&a->err, ERR_NOMEM, sys, "a thread for the file");
    return sys == 0;
}

/* --- the form and its file; on a thread --- */

static enum error_code take_text(const char *name, struct bytes value, char *to, size_t size,
                                 struct error *err)
{
    if (value.len == 0)
        return ERR_OK;
    if (value.len >= size || memchr(value.data, 0, value.len))
        return error_set(err, ERR_INVALID, "%s: expected a short text", name);
    memcpy(to, value.data, value.len);
    return ERR_OK;
}

/* An empty value leaves `*to` alone. */
static enum error_code take_flag(const char *name, struct bytes value, bool *to, struct error *err)
{
    if (value.len == 0)
        return ERR_OK;
    *to = bytes_equal(value, bytes_of_str("true"));
    if (!*to && !bytes_equal(value, bytes_of_str("false")))
        return error_set(err, ERR_INVALID, "%s: expected true or false", name);
    return ERR_OK;
}

static enum error_code read_form(struct errand *a, struct error *err)
{
    struct bytes sheet = {0}, encoding = {0}, correct = {0}, undo = {0}, as_of = {0};
    struct bytes backfill = {0}, expect = {0}, replace = {0};
    const struct multipart_field fields[] = {
        {"file", &a->file, &a->file_name}, {"mapping", &a->mapping, NULL}, {"sheet", &sheet, NULL},
        {"encoding", &encoding, NULL},     {"correct", &correct, NULL},    {"undo", &undo, NULL},
        {"backfill", &backfill, NULL},     {"expect", &expect, NULL},      {"as_of", &as_of, NULL}};
    const struct multipart_field of_table[] = {
        fields[0], fields[1], fields[2], fields[3], {"replace", &replace, NULL}};
    a->keeps_undo = true;
    if (multipart_read(
            a->type, a->body, a->into ? of_table : fields,
            a->into ? sizeof of_table / sizeof *of_table : sizeof fields / sizeof *fields, err) ||
        take_flag("replace", replace, &a->replaces, err) ||
        take_text("sheet", sheet, a->sheet, sizeof a->sheet, err) ||
        take_text("encoding", encoding, a->encoding, sizeof a->encoding, err) ||
        take_text("as_of", as_of, a->as_of, sizeof a->as_of, err) ||
        take_flag("correct", correct, &a->corrects, err) ||
        take_flag("backfill", backfill, &a->is_backfill, err) ||
        take_flag("undo", undo, &a->keeps_undo, err))
        return ERR_INVALID;
    if (expect.len > 0 && expected_parse(expect, &a->expected, err) != ERR_OK)
        return error_wrap(err, "expect");
    a->states_backfill = backfill.len > 0;
    if (a->mapping.len >= TABLE_MAP_MAX)
        return error_set(err, ERR_TOO_LARGE, "mapping: expected less than 1 MiB");
    return a->file.data ? ERR_OK : error_set(err, ERR_INVALID, "file: missing");
}

static enum error_code read_piece(void *errand, struct bytes *piece, struct error *err)
{
    struct errand *a = errand;
    size_t len = a->unread.len < UNPACK_PIECE_MAX ? a->unread.len : UNPACK_PIECE_MAX;
    *piece = bytes_of(a->unread.data, len);
    a->unread = bytes_of(a->unread.data + len, a->unread.len - len);
    if (a->text_max && a->table.taken > a->text_max)
        return error_set(
            err, ERR_TOO_LARGE,
            CODED(file_unpacks_too_large,
                  "the file unpacks to more than 4 GiB; split it, or use oneidctl import"));
    return a->is_cancelled ? error_set(err, ERR_CANCELLED, "cancelled") : ERR_OK;
}

/* It frees the earlier input first, so that a workbook is never held twice. */
static enum error_code open_input(struct errand *a, struct error *err)
{
    struct unpack_plan plan = {.read = read_piece,
                               .ctx = a,
                               .encoding = a->encoding[0] ? a->encoding : NULL,
                               .sheet = a->sheet[0] ? a->sheet : NULL,
                               .sheets = &a->sheets,
                               .workbook_max = WORKBOOK_MAX,
                               .is_cancelled = &a->is_cancelled};
    unpack_close(a->unpack);
    a->unpack = NULL;
    a->unread = a->file;
    buf_reset(&a->sheets);
    return unpack_open(&plan, &a->unpack, err);
}

enum error_code errand_reopen(struct errand *a)
{
    table_close(&a->table);
    a->table.tally.memory_max = a->letter_case.seen.memory_max = TALLY_MAX;
    a->table.past = &a->past.found;
    if (grant_may_see(a->grant, DATUM_LEVEL, bytes_of_str(""))) /* a guess tells of their labels */
        a->table.labels = buf_bytes(&a->labels);
    a->table.expected = a->expected;
    a->table.sorts = a->sorts;
    a->table.is_restricted = a->grant != NULL;
    a->table.as_of = a->as_of[0] ? a->as_of : NULL;
    a->table.into = schema_table_by_name(schema_version_schema(a->version), bytes_of_str(a->into));
    if (a->into && !a->table.into)
        return error_set(&a->err, ERR_NOT_FOUND,
                         CODED(mapping_unknown_table,
                               "the schema has no such table; declare it under 'tables'"));
    enum error_code rc = open_input(a, &a->err);
    if (rc == ERR_OK)
        rc = table_open(&a->table, a->unpack, a->encoding[0] != '\0', a->version, &a->err);
    return a->err.code = rc;
}

static void prepare(struct errand *a)
{
    const struct oneid_schema *live = oneid_result_schema(a->schema);
    enum error_code rc = read_form(a, &a->err);
    if (rc == ERR_OK)
        rc = schema_version_open(live->version, bytes_of_str(live->text), &a->version, &a->err);
    if (rc == ERR_OK) /* for the guess; the built-in event itself is no target of a mapping */
        a->version->config->schema.needs_coupons = strstr(live->built_in_events, "coupon") != NULL;
    a->err.code = rc == ERR_OK ? errand_reopen(a) : rc;
    a->kind->prepare(a);
}

/* --- the mapping; on a thread --- */

/* The routers judge each event. A column that they would always deny stops the import before a row
 * has come in without its balance or its tag. */
static bool may_write(const struct grant *g, const struct column *c)
{
    if (c->ns)
        return grant_may_write_ids(g, c->ns);
    if (c->cell) /* names that are not written lose no order */
        return c->role == COLUMN_NAME_OF || grant_writes_column(g, c->cell);
    if (c->trait)
        return grant_may_write(g, DATUM_TRAIT, bytes_of_str(c->target));
    if (column_role_is_of_consent(c->role))
        return grant_may_write(g, DATUM_CONSENT, bytes_of_str(c->target));
    return c->role != COLUMN_TAG || grant_may_write(g, DATUM_TAG, bytes_of_str(c->target));
}

static enum error_code check_rights(const struct grant *g, const struct column_map *m,
                                    struct error *err)
{
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (!may_write(g, c))
            return error_set(err, ERR_DENIED,
                             CODED(column_not_writable, "you may not write '%s'; skip its column"),
                             c->cell ? c->cell->name : c->target);
        if (g && c->role == COLUMN_SPEND)
            return error_set(err, ERR_DENIED,
                             CODED(spend_column_restricted,
                                   "'spend' needs a source or an account without "
                                   "restrictions; skip the column '%s'"),
                             c->name);
        if (g && c->role == COLUMN_COUPONS)
            return error_set(err, ERR_DENIED,
                             CODED(coupons_column_restricted,
                                   "'coupons' needs a source or an account without "
                                   "restrictions; skip the column '%s'"),
                             c->name);
    }
    if (m->walk_ins && !grant_may_write_ids(g, m->walk_ins))
        return error_set(
            err, ERR_DENIED,
            CODED(walk_ins_not_writable,
                  "you may not write the identity '%s'; remove walk_ins from the mapping"),
            m->walk_ins->name);
    if (m->event && !grant_may_write(g, DATUM_EVENT, bytes_of_str(m->event->name)))
        return error_set(err, ERR_DENIED,
                         CODED(import_event_not_writable, "you may not write the event '%s'"),
                         m->event->name);
    return grant_check(g, m->schema, err);
}

enum error_code errand_take_map(struct errand *a, struct bytes text, bool for_preview)
{
    enum error_code rc = table_take_map(&a->table, "mapping", text, for_preview, &a->err);
    if (rc == ERR_OK)
        rc = table_begin(&a->table, a->corrects, &a->err);
    if (rc == ERR_OK)
        rc = check_rights(a->grant, &a->table.map, &a->err);
    return a->err.code = rc;
}

/* --- the first pass; on a thread --- */

enum error_code errand_pass(struct errand *a)
{
    a->table.labels = buf_bytes(&a->labels);
    a->text_max = ERRAND_TEXT_MAX;
    a->err.code = reconcile_pass(&a->table, &a->err);
    a->text_max = 0;
    return a->err.code;
}

bool errand_turns_to_sort(struct errand *a)
{
    return !a->sorts && (a->sorts = reconcile_wishes_sort(a->table.reconcile));
}

enum error_code errand_reread(struct errand *a)
{
    enum error_code rc = open_input(a, &a->err);
    if (rc == ERR_OK)
        rc = reconcile_reread(&a->table, a->unpack, a->encoding[0] != '\0', &a->err);
    return a->err.code = rc;
}

/* --- beginning and ending --- */

void errand_close(struct errand *a)
{
    struct errand **at = a->list;
    while (*at != a)
        at = &(*at)->next;
    *at = a->next;
    if (a->kind->close)
        a->kind->close(a);
    past_close(&a->past);
    letter_case_close(&a->letter_case);
    lookup_readers_close(&a->readers);
    lookup_load_close(&a->load);
    if (a->done_fd >= 0) {
        loop_unwatch(exchange_gateway(a->x)->loop, a->done_fd);
        (void)close(a->done_fd);
    }
    table_close(&a->table);
    unpack_close(a->unpack);
    schema_version_drop(a->version);
    buf_free(&a->sheets);
    buf_free(&a->labels);
    buf_free(&a->known);
    oneid_result_free(a->schema);
    oneid_result_free(a->automations);
    grant_drop(a->grant);
}

void errand_fail(struct errand *a)
{
    errand_close(a);
    if (a->err.code == ERR_TOO_LARGE)
        exchange_fail(a->x, 413, "too_large", "%s", a->err.msg);
    else if (a->err.code == ERR_DENIED)
        exchange_fail(a->x, 403, "forbidden", "%s", a->err.msg);
    else if (a->err.code == ERR_NOT_FOUND && a->into)
        exchange_fail(a->x, 404, "not_found", "%s", a->err.msg);
    else if (a->err.code == ERR_NOMEM)
        exchange_fail(a->x, 503, "overloaded", "%s", a->err.msg);
    else
        exchange_fail(a->x, 400, "invalid", "%s", a->err.msg);
}

void errand_abandon(struct errand *a)
{
    errand_close(a);
    exchange_abort(a->x);
}

static void on_prepared(struct errand *a)
{
    (a->is_cancelled ? errand_abandon : a->kind->begin)(a);
}

static void start_preparing(struct errand *a)
{
    if (a->is_cancelled)
        errand_abandon(a);
    else if (!errand_work(a, prepare, on_prepared))
        errand_fail(a);
}

static void on_automations(void *errand, const struct oneid_result *r)
{
    struct errand *a = errand;
    a->automations = oneid_result_copy(r);
    a->shows_automations = errand_may_read(a) && !grant_hides(a->grant);
    start_preparing(a);
}

enum error_code errand_check_news(struct errand *a)
{
    const struct oneid_automations *all =
        a->automations ? oneid_result_automations(a->automations) : NULL;
    if (a->states_backfill || !a->automations || (all && all->n_automations == 0))
        return ERR_OK;
    return error_set(
        &a->err, ERR_INVALID,
        CODED(import_history_or_news,
              "these rows can start automations; send backfill=true for old members or "
              "old orders, or backfill=false for new ones"));
}

/* Without an answer there may be some, so the key is there without names. */
void errand_emit_automations(const struct errand *a, struct emit *e)
{
    const struct oneid_automations *all =
        a->automations ? oneid_result_automations(a->automations) : NULL;
    if (!a->automations || (all && all->n_automations == 0))
        return;
    emit_array(e, "automations");
    for (size_t i = 0; all && a->shows_automations && i < all->n_automations; i++)
        emit_string(e, NULL, all->automations[i]->name);
    emit_end(e);
}

static void on_schema(void *errand, const struct oneid_result *r)
{
    struct errand *a = errand;
    if (!oneid_result_schema(r)) {
        errand_close(a);
        exchange_fail_call(a->x, oneid_result_code(r), oneid_result_text(r));
        return;
    }
    a->schema = oneid_result_copy(r);
    if (a->into || !oneid_result_schema(r)->step_event[0] ||
        oneid_then(oneid_automations(exchange_gateway(a->x)->client, NULL, AUTOMATIONS_DEADLINE_MS),
                   on_automations, a) != ONEID_OK)
        start_preparing(a);
}

static void on_gone(void *errand)
{
    struct errand *a = errand;
    if (a->outlasts_client)
        return;
    a->is_cancelled = true;
    if (a->kind->on_gone)
        a->kind->on_gone(a);
}

void errand_start(struct errand *a, struct exchange *x, const struct errand_kind *kind)
{
    const struct gateway *g = exchange_gateway(x);
    a->x = x;
    a->kind = kind;
    a->list = (struct errand **)exchange_module(x, &IMPORTS_MODULE);
    a->next = *a->list;
    *a->list = a;
    a->body = exchange_body(x);
    a->into = exchange_param(x, "table");
    a->type = exchange_header(x, "Content-Type");
    a->grant = grant_keep(exchange_limits(x)->grant);
    const struct oneid_directory_entry *e = mirror_find(g->mirror, ONEID_ENTRY_LABELS, "labels");
    if (e)
        buf_put(&a->labels, e->value.data, e->value.len);
    a->done_fd = eventfd(0, EFD_CLOEXEC);
    if (exchange_query_name(x, 0))
        (void)error_set(&a->err, ERR_INVALID,
                        "expected all parameters in the form, none in the URL");
    else if (a->done_fd < 0 || !loop_watch(g->loop, a->done_fd, LOOP_READ, on_step_done, a))
        (void)error_set_sys(&a->err, ERR_NOMEM, errno, "a descriptor for the file");
    else if (oneid_then(oneid_schema_get(g->client, 0), on_schema, a) != ONEID_OK)
        (void)error_set(&a->err, ERR_NOMEM, "%s", oneid_error_text());
    if (a->err.code == ERR_OK)
        exchange_on_gone(x, on_gone, a);
    else
        errand_fail(a);
}

/* --- the module; its state is the list of errands --- */

static enum error_code start(const struct gateway *g, void **state, struct error *err)
{
    (void)g;
    (void)err;
    *state = zalloc_or_abort(sizeof(struct errand *));
    return ERR_OK;
}

static void close_all(void *state)
{
    struct errand **list = (struct errand **)state;
    while (*list) {
        (*list)->is_cancelled = true;
        if ((*list)->is_working)
            join(*list);
        errand_abandon(*list);
    }
    free(state);
}

const struct module IMPORTS_MODULE = {.start = start, .close = close_all};
