#include <begin/lease.h>

#include <cluster/hold.h>
#include <base/coded.h>

#include <sodium.h>
#include <stdio.h>

enum {
    RENEW_MS = 2000,
    LEASE_MARGIN_MS = 2 * LEASE_TICK_MS, /* the holder stops this long before the lease ends */
    BOOKMARK_DEADLINE_MS = 3000,
    RELEASE_MS = 1000
};

static void set_text(struct buf *b, struct bytes text)
{
    buf_reset(b);
    buf_put(b, text.data, text.len);
    buf_put_u8(b, 0);
}

static const char *text_of(const struct buf *b)
{
    return (const char *)b->data;
}

/* @log webhook_lease_lost: This process has stopped delivering the webhook, as is normal after
 * `oneidctl webhook`. Action: If this is frequent, see whether it or shard 0 is slow. */
static void stand_by(struct webhook_lease *l)
{
    if (l->is_holder && !l->is_stopped)
        log_event(l->log, LOG_LEVEL_WARN, "webhook_lease_lost", "webhook=%s", l->config->name);
    l->is_holder = false;
    l->on_lost(l->ctx);
}

/* @log webhook_bookmark_failed: The webhook's position could not be read or stored. Action: See
 * `reason`. The gateway needs an unrestricted writer's key. */
static void complain(struct webhook_lease *l, enum oneid_code code, const char *text)
{
    if (code != l->complaint && code != ONEID_ERR_CONFLICT && code != ONEID_ERR_CANCELLED)
        log_event(l->log, LOG_LEVEL_WARN, "webhook_bookmark_failed", "webhook=%s reason=\"%s\"",
                  l->config->name, text);
    l->complaint = code;
}

/* After a timeout the write may have counted. If the next one differs, it conflicts, and the
 * standby finds its own token in the bookmark. An equal one succeeds without a new version. Other
 * gateways cannot see that, so the lease counts from the first.
 * @log webhook_lease_taken: This gateway or feed now delivers the webhook. `automations.all` stands
 * for the automations. */
static void on_saved(void *ctx, const struct oneid_result *r)
{
    struct webhook_lease *l = ctx;
    const struct oneid_bookmarks *b = oneid_result_bookmarks(r);
    l->is_asking = false;
    if (l->is_stopped)
        return;
    if (!b || b->n_bookmarks != 1) {
        complain(l, oneid_result_code(r), oneid_result_text(r));
        if (oneid_result_code(r) == ONEID_ERR_CONFLICT)
            stand_by(l);
        return;
    }
    if (!l->is_holder)
        log_event(l->log, LOG_LEVEL_INFO, "webhook_lease_taken", "webhook=%s", l->config->name);
    l->is_holder = true;
    l->complaint = ONEID_OK;
    l->version = b->bookmarks[0]->version;
    l->version_ms -= b->bookmarks[0]->age_ms;
    l->saved = l->saving;
    l->until_ms = l->version_ms + WEBHOOK_LEASE_MS - LEASE_MARGIN_MS;
    l->on_saved(l->ctx);
}

static struct oneid_call *write_state(struct webhook_lease *l, uint64_t holder,
                                      uint32_t deadline_ms)
{
    struct webhook_state s = l->state;
    struct buf value = {0};
    s.holder = holder;
    s.gateway = l->gateway;
    s.cursor = bytes_of_str(text_of(&l->cursor));
    webhook_state_put(&s, &value);
    struct oneid_call *call =
        oneid_bookmark_set(l->client, l->bookmark, (struct oneid_str){text_of(&value), value.len},
                           l->version, deadline_ms);
    buf_free(&value);
    return call;
}

static void save(struct webhook_lease *l)
{
    l->saving = l->changes;
    l->version_ms = clock_mono_ms();
    l->is_asking =
        oneid_then(write_state(l, l->token, BOOKMARK_DEADLINE_MS), on_saved, l) == ONEID_OK;
}

static uint64_t random_number(void)
{
    uint64_t n;
    randombytes_buf(&n, sizeof n);
    return n | 1;
}

static void read_bookmark(struct webhook_lease *l);

static void on_begun(void *ctx)
{
    struct webhook_lease *l = ctx;
    l->is_asking = false;
    l->has_tried_begin = true;
    if (!l->is_stopped)
        read_bookmark(l);
}

/* Each gateway tries to begin, so the death of the holder delays nothing. */
static void on_read(void *ctx, const struct oneid_result *r)
{
    struct webhook_lease *l = ctx;
    const struct oneid_bookmarks *all = oneid_result_bookmarks(r);
    l->is_asking = false;
    if (!all || l->is_stopped) {
        complain(l, all ? ONEID_ERR_CANCELLED : oneid_result_code(r), oneid_result_text(r));
        return;
    }
    const struct oneid_bookmark *b = all->n_bookmarks ? all->bookmarks[0] : NULL;
    struct webhook_state s;
    if (b && hold_of(bytes_of(b->value.data, b->value.len)) != HOLD_NONE) {
        complain(l, ONEID_ERR_INVALID,
                 CODED(webhook_held_after_restore,
                       "it is held after a restore: oneidctl resume --release"));
        return;
    }
    if (!begin_read_state(l->config, b, random_number(), &s)) {
        complain(l, ONEID_ERR_INVALID,
                 CODED(webhook_bookmark_form,
                       "its bookmark has another form: oneidctl webhook restart"));
        return;
    }
    if (begin_is_replaced(l->config, &s))
        return;
    if (!webhook_has_begun(&s) && !l->has_tried_begin) {
        l->is_asking = true;
        l->begin = (struct begin){
            .client = l->client, .list = l->config, .n = 1, .done = on_begun, .ctx = l};
        begin_then(&l->begin);
        return;
    }
    l->has_tried_begin = false;
    msec_t now = clock_mono_ms();
    if (l->version != (b ? b->version : 0))
        l->version_ms = now;
    l->version = b ? b->version : 0;
    if (s.holder && s.holder != l->token && now - l->version_ms < WEBHOOK_LEASE_MS)
        return;
    set_text(&l->cursor, s.cursor);
    l->state = s;
    l->state.cursor = (struct bytes){0};
    save(l);
}

static void read_bookmark(struct webhook_lease *l)
{
    l->is_asking = oneid_then(oneid_bookmarks(l->client, l->bookmark, BOOKMARK_DEADLINE_MS),
                              on_read, l) == ONEID_OK;
}

void webhook_lease_init(struct webhook_lease *l)
{
    l->token = random_number();
    webhook_bookmark_name(l->config->name, l->bookmark);
}

void webhook_lease_tick(struct webhook_lease *l)
{
    if (l->is_holder && clock_mono_ms() >= l->until_ms)
        stand_by(l);
    if (!l->is_holder && !l->is_asking)
        read_bookmark(l);
    (void)webhook_lease_save(l);
}

bool webhook_lease_save(struct webhook_lease *l)
{
    if (!l->is_holder)
        return false;
    bool is_saved = l->saved == l->changes;
    if (!l->is_asking && (!is_saved || clock_mono_ms() - l->version_ms >= RENEW_MS))
        save(l);
    return is_saved;
}

const char *webhook_lease_cursor(const struct webhook_lease *l)
{
    return text_of(&l->cursor);
}

void webhook_lease_set_cursor(struct webhook_lease *l, const char *cursor)
{
    if (strcmp(webhook_lease_cursor(l), cursor) != 0) {
        set_text(&l->cursor, bytes_of_str(cursor));
        l->changes++;
    }
}

bool webhook_lease_set_trouble(struct webhook_lease *l, enum webhook_trouble trouble,
                               const char *reason)
{
    struct webhook_state *s = &l->state;
    (void)snprintf(s->reason, sizeof s->reason, "%s", reason);
    if (s->trouble == trouble)
        return false; /* the next renewal stores the reason */
    s->trouble = trouble;
    s->trouble_ms = clock_wall_ms();
    l->changes++;
    return true;
}

struct oneid_call *webhook_lease_stop(struct webhook_lease *l)
{
    struct oneid_call *release = l->is_holder ? write_state(l, 0, RELEASE_MS) : NULL;
    l->is_stopped = true;
    stand_by(l);
    return release;
}

void webhook_lease_close(struct webhook_lease *l)
{
    buf_free(&l->cursor);
}
