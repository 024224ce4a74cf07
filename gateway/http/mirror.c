#include <http/mirror.h>

#include "shelf.h"

#include <base/alloc.h>
#include <cluster/password.h>
#include <formats/query.h>
#include <metrics/metrics.h>
#include <proto/versions.h>
#include <base/coded.h>

#include <stdlib.h>

enum { KINDS = ONEID_ENTRY_TEMPLATE + 1, ALL_KINDS = (1 << KINDS) - 2 };
enum { EVERY_MS = 1000, RETRY_MS = 200, DENIED_EVERY_MS = 60000, DEADLINE_MS = 5000 };

/* Lives as long as its exchange. It has one of the two callbacks, or both while a write
 * may be tried again. */
struct waiter {
    struct waiter *next;
    struct exchange *x;
    void (*synced)(void *ctx);
    mirror_written_cb written;
    void *ctx;
    uint64_t version;
};

struct mirror {
    const struct gateway *gateway;
    void (*changed)(void *ctx, unsigned kinds);
    void *ctx;
    struct shelf shelves[KINDS];
    struct shelf fresh[KINDS]; /* a new copy, until it is whole */
    char cursor[ONEID_DIRECTORY_CURSOR_SIZE];
    struct gateways_secret secret;
    struct error secret_error; /* ERR_OK: it has the secret */
    struct loop_timer timer;
    struct waiter *served, *waiting; /* by the running fetch; for the next */
    bool is_loaded, is_renewing, is_fetching, is_stale, is_stopped;
    char awaited_upgrade[256]; /* the refusal of the last fetch; empty: it had none of that kind */
    bool has_tried, has_had_entries;
};

/* --- reading the copy --- */

bool mirror_is_loaded(const struct mirror *m)
{
    return m->is_loaded;
}

bool mirror_is_starting(const struct mirror *m)
{
    return !m->has_tried;
}

const char *mirror_awaited_upgrade(const struct mirror *m)
{
    return m->awaited_upgrade[0] ? m->awaited_upgrade : NULL;
}

size_t mirror_count(const struct mirror *m, enum oneid_entry_kind kind)
{
    return shelf_count(&m->shelves[kind]);
}

const struct oneid_directory_entry *mirror_at(const struct mirror *m, enum oneid_entry_kind kind,
                                              size_t i)
{
    return shelf_at(&m->shelves[kind], i);
}

const struct oneid_directory_entry *mirror_find(const struct mirror *m, enum oneid_entry_kind kind,
                                                const char *name)
{
    return shelf_find(&m->shelves[kind], name);
}

const struct gateways_secret *mirror_secret(const struct mirror *m)
{
    return m->secret_error.code == ERR_OK ? &m->secret : NULL;
}

static const struct shelf_item *item_of(const struct oneid_directory_entry *e)
{
    return (const struct shelf_item *)e;
}

const struct account *mirror_account(const struct oneid_directory_entry *e)
{
    return e->kind == ONEID_ENTRY_ACCOUNT && item_of(e)->is_read ? &item_of(e)->account : NULL;
}

const struct cluster_source *mirror_source(const struct oneid_directory_entry *e)
{
    return e->kind == ONEID_ENTRY_SOURCE && item_of(e)->is_read ? &item_of(e)->source : NULL;
}

bool mirror_is_usable(const struct oneid_directory_entry *e)
{
    return !e->suspended && !item_of(e)->is_unusable;
}

/* --- changing it --- */

static void clear(struct shelf shelves[KINDS])
{
    for (size_t kind = 0; kind < KINDS; kind++)
        shelf_clear(&shelves[kind]);
}

static void adopt_fresh(struct mirror *m, bool is_loaded)
{
    clear(m->shelves);
    memcpy(m->shelves, m->fresh, sizeof m->fresh);
    memset(m->fresh, 0, sizeof m->fresh);
    m->is_renewing = false;
    m->is_loaded = is_loaded;
    m->changed(m->ctx, ALL_KINDS);
}

/* Returns the kinds that it has changed. Only a console needs the accounts.
 * @log directory_entry_unusable: An account or source of the directory cannot be read, and is
 * refused. Only the first of a page is named. Action: Copy `gateways.secret`, or upgrade the
 * gateway. Else delete the entry, and add it again with all its restrictions. */
static unsigned apply(struct mirror *m, const struct oneid_entries *page, struct shelf to[KINDS])
{
    unsigned kinds = 0, n_failed = 0;
    for (size_t i = 0; i < page->n_entries; i++) {
        const struct oneid_directory_entry *e = page->entries[i];
        struct error err;
        if ((unsigned)e->kind >= KINDS ||
            (e->kind == ONEID_ENTRY_ACCOUNT && !m->gateway->self->has_console))
            continue;
        kinds |= 1U << e->kind;
        if (shelf_apply(&to[e->kind], e, mirror_secret(m), &err) != ERR_OK && n_failed++ == 0)
            log_event(m->gateway->log, LOG_LEVEL_ERROR, "directory_entry_unusable",
                      "name=%s text=\"%s\"", e->name, err.msg);
    }
    return kinds;
}

static void take_page(struct mirror *m, const struct oneid_entries *page)
{
    if (page->from_start) {
        clear(m->fresh);
        m->is_renewing = true;
    }
    unsigned kinds = apply(m, page, m->is_renewing ? m->fresh : m->shelves);
    m->has_had_entries |= kinds != 0;
    (void)snprintf(m->cursor, sizeof m->cursor, "%s", page->cursor);
    if (m->is_renewing && !page->more)
        adopt_fresh(m, true);
    else if (!m->is_renewing && kinds)
        m->changed(m->ctx, kinds);
}

/* The cluster has no directory for this key. Revocations would no longer arrive, so an
 * earlier copy goes; its senders get 503 and keep their events. */
static void take_absence(struct mirror *m)
{
    m->cursor[0] = '\0';
    clear(m->fresh);
    if (m->is_loaded == m->has_had_entries)
        adopt_fresh(m, !m->has_had_entries);
}

/* Passwords are opened as their entries arrive, so another secret needs a new copy. A failed read
 * keeps the old secret: the file may be in the middle of being copied.
 * @log reload_failed: The cluster file, the list of sources or accounts, `gateways.secret` or a
 * file of token secrets is broken. The old list stays, **with the keys or accounts that you
 * deleted**. Action: Correct the file. */
static void read_secret(struct mirror *m)
{
    struct gateways_secret found;
    struct error err;
    if (gateways_secret_read(m->gateway->config, &found, &err) != ERR_OK) {
        if (err.code != ERR_NOT_FOUND && strcmp(err.msg, m->secret_error.msg) != 0)
            log_event(m->gateway->log, LOG_LEVEL_ERROR, "reload_failed", "text=\"%s\"", err.msg);
        err.code = m->secret_error.code;
        m->secret_error = err;
        return;
    }
    if (memcmp(&found, &m->secret, sizeof found) != 0)
        m->cursor[0] = '\0';
    m->secret = found;
    m->secret_error = (struct error){0};
}

/* --- fetching --- */

static void release(struct waiter **list, enum oneid_code code, const char *text)
{
    struct waiter *next = *list;
    *list = NULL;
    while (next) {
        const struct waiter w = *next;
        next = w.next;
        if (w.written)
            w.written(w.ctx, w.version);
        else if (code == ONEID_OK)
            w.synced(w.ctx);
        else
            exchange_fail_call(w.x, code, text);
    }
}

/* @log directory_reached: Accounts and sources can be fetched again.
 * @log directory_unreachable: Accounts and sources cannot be fetched, so no revocation arrives.
 * Action: Check shard 0. */
static void end_fetch(struct mirror *m, enum oneid_code code, const char *text)
{
    bool is_absent = code == ONEID_ERR_DENIED;
    if (is_absent)
        take_absence(m);
    bool is_current = code == ONEID_OK || (is_absent && m->is_loaded);
    if (is_current == m->is_stale)
        log_event(m->gateway->log, is_current ? LOG_LEVEL_INFO : LOG_LEVEL_WARN,
                  is_current ? "directory_reached" : "directory_unreachable", "text=\"%s\"", text);
    m->is_stale = !is_current;
    (void)snprintf(m->awaited_upgrade, sizeof m->awaited_upgrade, "%s",
                   exchange_awaits_upgrade(code, text) ? text : "");
    m->has_tried = true;
    m->is_fetching = false;
    msec_t pause = is_absent && is_current   ? DENIED_EVERY_MS
                   : is_current || is_absent ? EVERY_MS
                                             : RETRY_MS;
    loop_timer_start(m->gateway->loop, &m->timer, m->waiting ? 0 : pause);
    release(&m->served, is_current ? ONEID_OK : code, text);
}

static void on_page(void *ctx, const struct oneid_result *r);

static void ask_page(struct mirror *m)
{
    enum oneid_code code =
        oneid_then(oneid_directory_changes(m->gateway->client, m->cursor, DEADLINE_MS), on_page, m);
    if (code != ONEID_OK)
        end_fetch(m, code, oneid_error_text());
}

static void on_page(void *ctx, const struct oneid_result *r)
{
    struct mirror *m = ctx;
    const struct oneid_entries *page = oneid_result_entries(r);
    if (m->is_stopped)
        return;
    if (page)
        take_page(m, page);
    if (page && page->more)
        ask_page(m);
    else
        end_fetch(m, oneid_result_code(r), oneid_result_text(r));
}

static void begin_fetch(void *ctx)
{
    struct mirror *m = ctx;
    m->is_fetching = true;
    m->served = m->waiting;
    m->waiting = NULL;
    read_secret(m);
    ask_page(m);
}

/* --- for handlers --- */

const struct gateways_secret *mirror_need_secret(struct exchange *x)
{
    const struct mirror *m = exchange_gateway(x)->mirror;
    if (!mirror_secret(m))
        exchange_fail(
            x, 409, "no_secret",
            CODED_AROUND(gateway_needs_secret, (1), "this gateway needs keys/gateways.secret: %s"),
            m->secret_error.msg);
    return mirror_secret(m);
}

static void enqueue(struct waiter *w)
{
    struct mirror *m = exchange_gateway(w->x)->mirror;
    w->next = m->waiting;
    m->waiting = w;
    if (m->is_stopped)
        release(&m->waiting, ONEID_ERR_CANCELLED, NULL);
    else if (!m->is_fetching)
        loop_timer_start(m->gateway->loop, &m->timer, 0);
}

void mirror_sync(struct exchange *x, void (*done)(void *ctx), void *ctx)
{
    struct waiter *w = exchange_alloc(x, sizeof *w);
    *w = (struct waiter){.x = x, .synced = done, .ctx = ctx};
    enqueue(w);
}

static void on_written(void *ctx, const struct oneid_result *r)
{
    struct waiter *w = ctx;
    const struct oneid_entries *page = oneid_result_entries(r);
    if (oneid_result_code(r) == ONEID_ERR_CONFLICT && w->synced) {
        w->written = NULL;
    } else if (oneid_result_code(r) != ONEID_OK) {
        exchange_fail_call(w->x, oneid_result_code(r), oneid_result_text(r));
        return;
    }
    w->version = page && page->n_entries ? page->entries[0]->version : 0;
    enqueue(w);
}

static void await_write(struct oneid_call *call, struct waiter w)
{
    enum oneid_code code =
        oneid_then(call, on_written, memcpy(exchange_alloc(w.x, sizeof w), &w, sizeof w));
    if (code != ONEID_OK)
        exchange_fail_call(w.x, code, oneid_error_text());
}

void mirror_await(struct exchange *x, struct oneid_call *call, mirror_written_cb done, void *ctx)
{
    await_write(call, (struct waiter){.x = x, .written = done, .ctx = ctx});
}

/* Programs decide by the codes of templates and webhooks. */
static const char *conflict_of(enum oneid_entry_kind kind, const struct error *err)
{
    if (kind == ONEID_ENTRY_TEMPLATE)
        return CODED(template_changed, "the template exists, has changed or is gone: read "
                                       "it again, and send its version");
    if (kind == ONEID_ENTRY_WEBHOOK)
        return CODED(webhook_changed, "the webhook exists, has changed or is gone: read the "
                                      "list again, and send its version");
    return err->msg;
}

/* The caller may have lost its right while the handler waited. */
void mirror_update(struct exchange *x, const struct oneid_entry_change *change,
                   mirror_written_cb done, void (*again)(void *ctx), void *ctx)
{
    const char *version = exchange_query(x, "version");
    struct query q = {.allowed = "version"};
    struct error err;
    if (exchange_route(x)->needs & ~exchange_source(x)->rights)
        exchange_fail(x, 403, "forbidden",
                      CODED(right_revoked, "the right for this path has been revoked"));
    else if (version && query_take_text(&q, "version", version, &err) != ERR_OK)
        exchange_fail_input(x, &err);
    else if (version_compare(q.version, change->replaces, &err) != ERR_OK)
        exchange_fail(x, 409, "conflict", "%s", conflict_of(change->kind, &err));
    else
        await_write(oneid_directory_set(exchange_client(x), change, 0),
                    (struct waiter){.x = x, .synced = again, .written = done, .ctx = ctx});
}

void mirror_write(struct exchange *x, const struct oneid_entry_change *change,
                  mirror_written_cb done, void *ctx)
{
    mirror_update(x, change, done, NULL, ctx);
}

/* --- the process --- */

struct mirror *mirror_open(const struct gateway *g, void (*changed)(void *ctx, unsigned kinds),
                           void *ctx)
{
    struct mirror *m = alloc_or_abort(sizeof *m);
    *m = (struct mirror){.gateway = g,
                         .changed = changed,
                         .ctx = ctx,
                         .secret_error = {.code = ERR_NOT_FOUND},
                         .timer = {.fire = begin_fetch, .ctx = m}};
    read_secret(m);
    loop_timer_start(g->loop, &m->timer, 0);
    return m;
}

void mirror_metrics(const struct mirror *m, struct buf *out)
{
    static const char STALE[] = "oneid_gateway_directory_stale",
                      UNUSABLE[] = "oneid_gateway_directory_unusable";
    metrics_family(out, STALE, METRIC_GAUGE, "1: the last fetch of the directory has failed.");
    metrics_value(out, STALE, "", m->is_stale);
    metrics_family(out, UNUSABLE, METRIC_GAUGE, "Accounts and sources that it cannot read.");
    metrics_value(out, UNUSABLE, "",
                  m->shelves[ONEID_ENTRY_ACCOUNT].n_unusable +
                      m->shelves[ONEID_ENTRY_SOURCE].n_unusable);
}

void mirror_stop(struct mirror *m)
{
    if (!m)
        return;
    m->is_stopped = true;
    loop_timer_stop(m->gateway->loop, &m->timer);
    release(&m->served, ONEID_ERR_CANCELLED, NULL);
    release(&m->waiting, ONEID_ERR_CANCELLED, NULL);
}

void mirror_close(struct mirror *m)
{
    if (!m)
        return;
    clear(m->shelves);
    clear(m->fresh);
    password_wipe(&m->secret, sizeof m->secret);
    free(m);
}
