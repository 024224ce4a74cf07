#include "contact.h"

#include <base/hash.h>
#include <cluster/generation.h>
#include <health/health.h>
#include <oneid/admin.h>
#include <oneid/v1/feeds.pb-c.h>
#include <proto/bookmark.h>
#include <proto/generated.h>

#include <inttypes.h>
#include <stdio.h>

#define REWIND_PREFIX "rewind:"
enum { ARENA_LIMIT = 4 << 20 };

struct bookmark_name {
    char text[FEED_NAME_MAX + 16];
};

static struct bookmark_name name_of(const struct contact *c, const char *prefix)
{
    struct bookmark_name name;
    (void)snprintf(name.text, sizeof name.text, "%s%s", prefix, c->process->name);
    return name;
}

static const struct oneid_bookmark *bookmark_of(const struct oneid_result *r)
{
    const struct oneid_bookmarks *all = oneid_result_bookmarks(r);
    return all && all->n_bookmarks > 0 ? all->bookmarks[0] : NULL;
}

/* Takes `value`. */
static struct oneid_call *store(const struct contact *c, const char *prefix, struct buf value,
                                uint32_t replaces)
{
    struct oneid_call *call =
        oneid_bookmark_set(c->process->client, name_of(c, prefix).text,
                           (struct oneid_str){(const char *)value.data, value.len}, replaces, 0);
    buf_free(&value);
    return call;
}

static void fail(struct contact *c, enum oneid_code code, const char *why)
{
    (void)error_set(&c->trouble, ERR_UNAVAILABLE, "the cluster: %s",
                    why[0] ? why : oneid_code_text(code));
    c->is_busy = c->is_good = false;
}

static bool has_failed(struct contact *c, const struct oneid_result *r)
{
    if (oneid_result_code(r) != ONEID_OK)
        fail(c, oneid_result_code(r), oneid_result_text(r));
    return !c->is_busy;
}

static void ask(struct contact *c, struct oneid_call *call, oneid_cb next)
{
    enum oneid_code code = oneid_then(call, next, c);
    if (code != ONEID_OK)
        fail(c, code, oneid_error_text());
}

static void on_ping(void *ctx, const struct oneid_result *r)
{
    struct contact *c = ctx;
    c->is_good = !has_failed(c, r);
    c->is_busy = false;
}

static void ping(struct contact *c)
{
    ask(c, oneid_ping(c->process->client, c->process->config->deadline_ms), on_ping);
}

/* A report only informs, so its failure stops nothing. */
static void on_reported(void *ctx, const struct oneid_result *r)
{
    struct contact *c = ctx;
    c->has_reported = oneid_result_code(r) == ONEID_OK;
    if (c->has_reported)
        c->stored = c->sent;
    ping(c);
}

/* @log feed_warning: The feed has a new warning. Action: See `remedy`. */
static void summarize(struct contact *c, struct bytes state)
{
    const struct oneid_bookmark b = {.value = {(const char *)state.data, state.len}};
    struct feed_summary sum = feed_state_sum(&b, c->generation);
    for (enum feed_warning kind = 0; kind < FEED_WARNINGS; kind++) {
        const struct warning_words *words = warning_of_feeds(kind);
        if (sum.warns[kind] && !c->summary.warns[kind])
            log_event(c->process->log, LOG_LEVEL_WARN, "feed_warning",
                      "kind=%s detail=\"%s\" remedy=\"%s\"", words->name, sum.details[kind],
                      words->remedy);
    }
    c->summary = sum;
}

static void on_state(void *ctx, const struct oneid_result *r)
{
    struct contact *c = ctx;
    const struct oneid_bookmark *b = bookmark_of(r);
    struct feed_report report = {.now_ms = clock_wall_ms(), .generation = c->generation};
    struct buf value = {0};
    if (has_failed(c, r))
        return;
    c->has_run = feed_state_sum(b, c->generation).rows > 0;
    c->report(c->ctx, &report);
    c->sent = report;
    report.rows -= c->stored.rows;
    report.refused -= c->stored.refused;
    feed_state_merge(b, &report, &value);
    if (report.intake)
        summarize(c, buf_bytes(&value));
    ask(c, store(c, FEED_BOOKMARK_PREFIX, value, b ? b->version : 0), on_reported);
}

static void take_rewind(struct contact *c, const struct oneid_bookmark *b)
{
    struct arena arena;
    struct error err;
    arena_init(&arena, ARENA_LIMIT);
    const Oneid__V1__FeedRewind *w =
        b ? generated_unpack(&oneid__v1__feed_rewind__descriptor,
                             bytes_of(b->value.data, b->value.len), &arena, &err)
          : NULL;
    bool counts = w && w->generation == c->generation && w->n_from == w->n_to &&
                  w->n_to <= OFFSETS_PARTITIONS_MAX &&
                  bytes_equal(bytes_of_binary(w->topic), bytes_of_str(c->process->feed->topic));
    c->rewind_version = b ? b->version : 0;
    c->history =
        (struct offsets_history){.generation = c->generation, .rewind = counts ? w->id : 0};
    for (c->n_moves = 0; counts && c->n_moves < w->n_to; c->n_moves++)
        c->moves[c->n_moves] = (struct offsets_move){w->from[c->n_moves], w->to[c->n_moves]};
    arena_close(&arena);
}

static void on_rewind(void *ctx, const struct oneid_result *r)
{
    struct contact *c = ctx;
    if (has_failed(c, r))
        return;
    take_rewind(c, bookmark_of(r));
    if (c->report)
        ask(c, oneid_bookmarks(c->process->client, name_of(c, FEED_BOOKMARK_PREFIX).text, 0),
            on_state);
    else
        ping(c);
}

static void on_notes(void *ctx, const struct oneid_result *r)
{
    struct contact *c = ctx;
    const struct oneid_bookmark *b = bookmark_of(r);
    if (has_failed(c, r))
        return;
    c->notes_hash = b ? hash64(bytes_of(b->value.data, b->value.len)) : 0;
    ask(c, oneid_bookmarks(c->process->client, name_of(c, REWIND_PREFIX).text, 0), on_rewind);
}

static void on_schema(void *ctx, const struct oneid_result *r)
{
    struct contact *c = ctx;
    struct schema_version *fresh;
    struct error err;
    if (has_failed(c, r))
        return;
    const struct oneid_schema *live = oneid_result_schema(r);
    struct bytes text = bytes_of_str(live->text);
    if (!c->schema || hash64(text) != c->schema_hash) {
        if (schema_version_open(live->version, text, &fresh, &err) != ERR_OK) {
            fail(c, ONEID_ERR_INTERNAL, err.msg);
            return;
        }
        schema_version_drop(c->schema);
        c->schema = fresh;
        c->schema_hash = hash64(text);
    }
    ask(c, oneid_bookmarks(c->process->client, FEED_NOTES_BOOKMARK, 0), on_notes);
}

static void on_map(void *ctx, const struct oneid_result *r)
{
    struct contact *c = ctx;
    if (has_failed(c, r))
        return;
    c->generation = generation_of_epoch(oneid_result_map(r)->epoch);
    if (generation_is_rehearsal(c->generation))
        fail(c, ONEID_ERR_CONFLICT, "it is a rehearsal, which leaves Kafka alone");
    else
        ask(c, oneid_schema_get(c->process->client, 0), on_schema);
}

void contact_begin(struct contact *c)
{
    c->is_busy = true;
    c->has_reported = false;
    ask(c, oneid_nodes(c->process->client, false, 0), on_map);
}

void contact_close(struct contact *c)
{
    schema_version_drop(c->schema);
}

enum error_code contact_store_rewind(const struct contact *c, const struct offsets_move *moves,
                                     size_t n, struct error *err)
{
    int64_t from[OFFSETS_PARTITIONS_MAX], to[OFFSETS_PARTITIONS_MAX];
    struct buf value = {0};
    for (size_t i = 0; i < n; i++) {
        from[i] = moves[i].from;
        to[i] = moves[i].to;
    }
    const Oneid__V1__FeedRewind w = {GENERATED(feed_rewind),
                                     .id = (uint64_t)clock_wall_us(),
                                     .generation = c->generation,
                                     .topic =
                                         binary_of_bytes(bytes_of_str(c->process->feed->topic)),
                                     .n_from = n,
                                     .from = from,
                                     .n_to = n,
                                     .to = to};
    generated_pack(&w.base, &value);
    struct oneid_result *r = oneid_wait(store(c, REWIND_PREFIX, value, c->rewind_version));
    enum error_code rc = ERR_OK;
    if (oneid_result_code(r) != ONEID_OK)
        rc = error_set(err, ERR_UNAVAILABLE, "the rewind may not be stored: %s; run it again",
                       oneid_result_text(r));
    oneid_result_free(r);
    return rc;
}
