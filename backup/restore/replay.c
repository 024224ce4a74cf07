#include <restore/replay.h>

#include <base/alloc.h>
#include <base/iso_time.h>
#include <base/ram.h>
#include <cluster/rules.h>
#include <segment/catalogue.h>

#include <inttypes.h>
#include <stdlib.h>

/* All memtables together take at most this share of the memory. */
enum { MEMORY_SHARE = 4, MEMTABLE_MAX = 256 << 20, MEMTABLE_MIN = 1 << 20 };

/* The replay of the shards that begin with one base. */
struct pass {
    struct work *work;
    const struct replay_order *order;
    struct replay *replay;
    struct archive_base base;
    struct archive_round round;
    uint64_t memtable_max;
    size_t n;
    shard_id shards[CLUSTER_SHARDS_MAX]; /* those that need more entries */
    bool is_done[CLUSTER_SHARDS_MAX];
};

struct work_path replay_shard_folder(const struct replay *r, shard_id shard)
{
    return work_path("%s/shard-%u", r->folder.text, shard);
}

static enum error_code checkpoint(struct store *store, uint64_t index, struct error *err)
{
    store_freeze(store, index);
    *store_urgency(store) = true;
    enum error_code rc = store_write_frozen(store, err);
    if (rc == ERR_OK)
        store_release_frozen(store);
    return rc;
}

static enum error_code fold(struct store *store, struct error *err)
{
    enum error_code rc = ERR_OK;
    (void)store_fold_begin(store);
    for (bool is_done = false; rc == ERR_OK && !is_done;)
        rc = store_fold_step(store, STORE_FOLD_STEP_BYTES, &is_done, err);
    store_refresh(store);
    (void)store_retire(store);
    return rc;
}

enum error_code replay_finish(struct replay *r, shard_id shard, uint64_t index, struct error *err)
{
    enum error_code rc = checkpoint(r->offline->shards[shard].store, index, err);
    offline_close(r->offline, shard);
    return rc;
}

/* --- copies --- */

/* The nodes would take the stored zone, but --at is read in that of the file. */
static enum error_code check_zone(const struct cluster_config *c, const struct machine *m,
                                  struct error *err)
{
    const struct schema_version *stored = machine_catalogue(m)->schema;
    if (!stored || strcmp(stored->config->timezone, c->timezone) == 0)
        return ERR_OK;
    return error_set(err, ERR_MISMATCH,
                     "the backup has the timezone %s and %s has %s; a restore keeps it",
                     stored->config->timezone, c->path, c->timezone);
}

/* The archive has authenticated a copy, and the node has checked its rows while making it. */
static enum error_code open_shard(void *ctx, size_t i, struct error *err)
{
    struct pass *p = ctx;
    struct replay *r = p->replay;
    shard_id shard = p->shards[i];
    struct work_path folder = replay_shard_folder(r, shard);
    struct store_options o = {.path = folder.text,
                              .map_bytes = (uint64_t)p->work->config->map_gb << 30,
                              .cluster_id = r->slots.cluster_id,
                              .shard = shard,
                              .is_checked = p->base.id != 0};
    struct store *store = NULL;
    enum error_code rc = work_make_folder(folder.text, err);
    if (rc == ERR_OK && p->base.id)
        rc = archive_get_copy(p->work->archive, &p->base, shard,
                              work_path("%s/data.mdb", folder.text).text, &p->work->done, err);
    if (rc == ERR_OK)
        rc = store_open(&o, &store, err);
    if (rc != ERR_OK)
        return rc;
    r->index[shard] = store_durable_index(store);
    p->is_done[shard] = !p->base.id || r->index[shard] >= p->order->sources[shard].until;
    rc = offline_open(r->offline, shard, store, err);
    return rc == ERR_OK ? check_zone(p->work->config, r->offline->shards[shard].machine, err) : rc;
}

static enum error_code open_shards(struct pass *p, struct error *err)
{
    uint64_t bytes = 0;
    for (size_t i = 0; p->base.id && i < p->n; i++)
        bytes += p->base.copies[p->shards[i]].bytes;
    work_begin_step(p->work, "fetching the copies", bytes);
    return work_for_each(p->work, p->n, open_shard, p, err);
}

/* --- logs --- */

static enum error_code compare(const struct pass *p, shard_id shard, const struct archive_point *at,
                               struct error *err)
{
    if (at->index != p->replay->index[shard] || at->digest == 0 ||
        at->digest == machine_digest(p->replay->offline->shards[shard].machine))
        return ERR_OK;
    return error_set(err, ERR_MISMATCH,
                     "shard %u: the replay of its log differs from the cluster's state at entry "
                     "%" PRIu64 ", of %s; restore an earlier time, and report this",
                     shard, at->index, iso_time_stamp(at->clock_ms, ISO_SECONDS).text);
}

static enum error_code replay_part(void *ctx, size_t i, struct error *err)
{
    struct pass *p = ctx;
    const struct replay_order *order = p->order;
    shard_id shard = p->shards[i];
    const struct archive_part *part = &p->round.parts[shard];
    struct store *store = p->replay->offline->shards[shard].store;
    uint64_t *index = &p->replay->index[shard];
    enum error_code rc = ERR_OK;
    struct reader r = reader_of(part->entries);
    while (rc == ERR_OK && !p->is_done[shard] && reader_left(&r) > 0) {
        struct bytes entry = reader_bytes(&r);
        if (!r.ok)
            return error_set(err, ERR_CORRUPT, "shard %u: an archived entry is cut off", shard);
        if (order->at_ms && offline_is_past(entry, order->at_ms)) {
            p->is_done[shard] = true;
            break;
        }
        rc = offline_apply(p->replay->offline, shard, entry, err);
        p->is_done[shard] = ++*index == order->sources[shard].until;
        if (rc == ERR_OK)
            rc = compare(p, shard, &part->last, err);
        if (rc == ERR_OK && order->later)
            rc = compare(p, shard, &order->later->copies[shard].at, err);
    }
    p->work->done += part->entries.len;
    if (rc != ERR_OK || store_active_bytes(store) < p->memtable_max)
        return rc;
    rc = checkpoint(store, *index, err);
    return rc == ERR_OK && store_wants_fold(store) ? fold(store, err) : rc;
}

static bool needs_entries(struct pass *p)
{
    size_t n = 0;
    for (size_t i = 0; i < p->n; i++) {
        if (!p->is_done[p->shards[i]])
            p->shards[n++] = p->shards[i];
    }
    p->n = n;
    return n > 0;
}

static enum error_code check_end(const struct pass *p, struct error *err)
{
    for (size_t i = 0; i < p->n; i++) {
        shard_id shard = p->shards[i];
        if (p->order->at_ms || p->order->sources[shard].until != REPLAY_TO_THE_END)
            return error_set(err, ERR_CORRUPT,
                             "the archive is incomplete: the log of shard %u ends at entry %" PRIu64
                             "; see 'oneid-backup verify'",
                             shard, p->replay->index[shard]);
    }
    return ERR_OK;
}

static enum error_code replay_logs(struct pass *p, struct error *err)
{
    struct archive_log *log;
    enum error_code rc = archive_log_open(p->work->archive, &p->base, &log, err);
    if (rc != ERR_OK)
        return rc;
    work_begin_step(p->work, "replaying the logs", 0);
    while (rc == ERR_OK && needs_entries(p)) {
        rc = archive_log_next(log, &p->round, err);
        if (rc == ERR_NOT_FOUND) {
            rc = check_end(p, err);
            break;
        }
        if (rc == ERR_OK)
            rc = work_for_each(p->work, p->n, replay_part, p, err);
    }
    archive_log_close(log);
    return rc;
}

/* --- the whole --- */

static enum error_code get_base(struct work *w, uint32_t generation, msec_t id,
                                struct archive_base *out, struct error *err)
{
    enum error_code rc = archive_get_base(w->archive, generation, id, out, err);
    if (rc == ERR_OK && out->n_shards != w->config->n_shards)
        return error_set(err, ERR_MISMATCH,
                         "the backup has %zu shards and %s has %u; a restore keeps their number",
                         out->n_shards, w->config->path, w->config->n_shards);
    return rc == ERR_OK ? rules_check(out->rules, "the backup", err) : rc;
}

static enum error_code run_pass(struct work *w, const struct replay_order *order, msec_t base,
                                struct replay *r, struct error *err)
{
    struct pass *p = zalloc_or_abort(sizeof *p);
    uint64_t share = ram_usable_bytes("") / MEMORY_SHARE / r->slots.n_shards;
    p->work = w;
    p->order = order;
    p->replay = r;
    p->memtable_max = share > MEMTABLE_MAX ? MEMTABLE_MAX : share + MEMTABLE_MIN;
    for (shard_id i = 0; i < r->slots.n_shards; i++) {
        if (order->sources[i].is_wanted && order->sources[i].base == base)
            p->shards[p->n++] = i;
    }
    enum error_code rc = base ? get_base(w, order->generation, base, &p->base, err) : ERR_OK;
    if (rc == ERR_OK)
        rc = open_shards(p, err);
    if (rc == ERR_OK && needs_entries(p))
        rc = replay_logs(p, err);
    archive_base_free(&p->base);
    free(p);
    return rc;
}

enum error_code replay_run(struct work *w, const struct replay_order *order, struct replay **out,
                           struct error *err)
{
    struct replay *r = zalloc_or_abort(sizeof *r);
    enum error_code rc = ERR_OK;
    r->folder = work_path("%s/%s", w->folder.text, order->name);
    cluster_map_init(&r->slots, w->config);
    r->offline = offline_new(&r->slots);
    for (shard_id i = 0; i < r->slots.n_shards && rc == ERR_OK; i++) {
        if (order->sources[i].is_wanted && !r->offline->shards[i].machine)
            rc = run_pass(w, order, order->sources[i].base, r, err);
    }
    *out = rc == ERR_OK ? r : NULL;
    if (rc != ERR_OK)
        replay_free(r);
    return rc;
}

void replay_free(struct replay *r)
{
    if (!r)
        return;
    offline_free(r->offline);
    work_remove(r->folder.text);
    free(r);
}

static enum error_code read_ends(struct work *w, const struct archive_base *base, uint64_t *ends,
                                 struct error *err)
{
    struct archive_log *log;
    struct archive_round round;
    enum error_code rc = archive_log_open(w->archive, base, &log, err);
    if (rc != ERR_OK)
        return rc;
    work_begin_step(w, "reading the logs", 0);
    while (rc == ERR_OK && (rc = archive_log_next(log, &round, err)) == ERR_OK) {
        for (size_t i = 0; i < base->n_shards; i++) {
            w->done += round.parts[i].entries.len;
            if (ends[i] > 0 && round.parts[i].entries.len > 0)
                ends[i] = round.parts[i].last.index;
        }
        rc = work_go_on(w, err);
    }
    archive_log_close(log);
    return rc == ERR_NOT_FOUND ? ERR_OK : rc;
}

enum error_code replay_find_ends(struct work *w, uint32_t generation, msec_t base, uint64_t *ends,
                                 struct error *err)
{
    struct archive_base b = {0};
    enum error_code rc = get_base(w, generation, base, &b, err);
    for (size_t i = 0; rc == ERR_OK && i < b.n_shards; i++)
        ends[i] = b.copies[i].at.index;
    if (rc == ERR_OK)
        rc = read_ends(w, &b, ends, err);
    archive_base_free(&b);
    return rc;
}
