#include "pass.h"

#include <base/iso_time.h>
#include <base/ram.h>
#include <cluster/split.h>
#include <offline/forks.h>
#include <restore/layout.h>
#include <segment/catalogue.h>

#include <inttypes.h>
#include <stdlib.h>

/* All memtables together take at most this share of the memory. */
enum { MEMORY_SHARE = 4, MEMTABLE_MAX = 256 << 20, MEMTABLE_MIN = 1 << 20 };

static const struct map_origin *origin_of(const struct pass *p, size_t shard)
{
    return &p->replay->slots.shards[shard].origin;
}

static bool is_open(const struct pass *p, size_t shard)
{
    return p->offline->shards[shard].machine != NULL;
}

/* --- files --- */

static struct work_path folder_of(const struct pass *p, shard_id shard)
{
    if (p->of[shard].is_wanted)
        return replay_shard_folder(p->replay, shard);
    return work_path("%s/ancestor-%u-%" PRId64, p->replay->folder.text, shard, p->base.id);
}

static struct work_path file_of(const struct pass *p, shard_id shard)
{
    return work_path("%s/data.mdb", folder_of(p, shard).text);
}

enum error_code pass_checkpoint(struct store *store, uint64_t index, struct error *err)
{
    store_freeze(store, index);
    *store_urgency(store) = true;
    enum error_code rc = store_write_frozen(store, err);
    if (rc == ERR_OK)
        store_release_frozen(store);
    return rc;
}

static enum error_code save(struct store *store, struct error *err)
{
    return pass_checkpoint(store, store_durable_index(store) + 1, err);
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

enum error_code pass_spill(struct store *store, struct error *err)
{
    enum error_code rc = save(store, err);
    return rc == ERR_OK && store_wants_fold(store) ? fold(store, err) : rc;
}

/* The folder has a copy of shard `source`, or nothing. The archive has authenticated a copy, and
 * the node has checked its rows while making it. A child's log may lie beyond the start of the
 * next generation, and a store's index cannot go back, so its copy gets the index 1. */
static enum error_code open_store(const struct pass *p, shard_id shard, shard_id source,
                                  struct store **out, struct error *err)
{
    struct work_path folder = folder_of(p, shard);
    struct store_options o = replay_store_options(p->work, p->replay, shard, folder.text);
    uint64_t had;
    o.is_checked = p->base.id != 0;
    enum error_code rc = ERR_OK;
    if (p->base.id && origin_of(p, shard)->split)
        rc = store_restamp_copy(&o, file_of(p, shard).text, source, 1, &had, err);
    return rc == ERR_OK ? store_open(&o, out, err) : rc;
}

static enum error_code copy_store(const struct pass *p, shard_id shard, shard_id source,
                                  struct store **out, struct error *err)
{
    struct store *from = p->offline->shards[source].store;
    uint64_t index;
    enum error_code rc = work_make_folder(folder_of(p, shard).text, err);
    if (rc == ERR_OK)
        rc = save(from, err);
    if (rc == ERR_OK)
        rc = store_copy_to(from, file_of(p, shard).text, &index, err);
    return rc == ERR_OK ? open_store(p, shard, source, out, err) : rc;
}

/* --- which shards, and how far --- */

static bool is_derived(const struct pass *p, size_t shard)
{
    return p->base.id && !base_has_copy(&p->base, shard) && origin_of(p, shard)->split;
}

static bool is_unborn_child(const struct pass *p, size_t child, shard_id parent)
{
    return p->of[child].is_needed && is_derived(p, child) &&
           origin_of(p, child)->parent == parent && !is_open(p, child);
}

/* The last entry of `shard` that `heir` needs. Indexes of different logs say nothing of each other,
 * so the log of an ancestor is needed to its end until the child is born. */
static uint64_t until_for(const struct pass *p, shard_id shard, shard_id heir)
{
    const struct replay_source *source = &p->order->sources[heir];
    shard_id child = heir;
    uint32_t steps = 0;
    for (; heir > shard && is_derived(p, heir); steps++) {
        child = heir;
        heir = origin_of(p, heir)->parent;
    }
    if (heir != shard || steps < source->steps_up || (steps > 0 && is_open(p, child)))
        return 0;
    return steps == source->steps_up ? source->until : REPLAY_TO_THE_END;
}

static void set_until(struct pass *p, shard_id shard)
{
    struct pass_shard *s = &p->of[shard];
    s->until = 0;
    for (shard_id i = shard; i < (shard_id)p->offline->n_shards; i++) {
        uint64_t until = p->of[i].is_wanted ? until_for(p, shard, i) : 0;
        s->until = until > s->until ? until : s->until;
    }
}

static void choose_shards(struct pass *p)
{
    for (shard_id i = (shard_id)p->offline->n_shards; i-- > 0;) {
        struct pass_shard *s = &p->of[i];
        s->is_wanted = p->order->sources[i].is_wanted && p->order->sources[i].base == p->base.id;
        s->state_of = i;
        s->is_needed = s->is_needed || s->is_wanted;
        set_until(p, i);
        if (s->is_needed && is_derived(p, i))
            p->of[origin_of(p, i)->parent].is_needed = true;
        else if (s->is_needed)
            p->shards[p->n++] = i;
    }
}

static bool needs_entries(const struct pass *p, size_t shard)
{
    return is_open(p, shard) && !p->of[shard].is_past && p->of[shard].index < p->of[shard].until;
}

/* Lists the shards that need entries and have not had the round. False: there are none. */
static bool list_hungry(struct pass *p)
{
    p->n = 0;
    for (shard_id i = 0; i < (shard_id)p->offline->n_shards; i++) {
        if (needs_entries(p, i) && !p->of[i].has_round)
            p->shards[p->n++] = i;
    }
    return p->n > 0;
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

static enum error_code open_shard(void *ctx, size_t i, struct error *err)
{
    struct pass *p = ctx;
    shard_id shard = p->shards[i];
    struct store *store = NULL;
    enum error_code rc = work_make_folder(folder_of(p, shard).text, err);
    if (rc == ERR_OK && p->base.id)
        rc = archive_get_copy(p->work->archive, &p->base, shard, file_of(p, shard).text,
                              &p->work->done, err);
    if (rc == ERR_OK)
        rc = open_store(p, shard, shard, &store, err);
    if (rc != ERR_OK)
        return rc;
    p->of[shard].index = p->base.id ? p->base.copies[shard].at.index : 0;
    shard_id *state_of = &p->of[shard].state_of;
    while (!p->base.id && origin_of(p, *state_of)->split)
        *state_of = origin_of(p, *state_of)->parent;
    rc = offline_open_as(p->offline, shard, *state_of, store, err);
    return rc == ERR_OK ? check_zone(p->work->config, p->offline->shards[shard].machine, err) : rc;
}

static enum error_code open_shards(struct pass *p, struct error *err)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < p->n; i++)
        bytes += base_has_copy(&p->base, p->shards[i]) ? p->base.copies[p->shards[i]].bytes : 0;
    work_begin_step(p->work, "fetching the copies", bytes);
    return work_for_each(p->work, p->n, open_shard, p, err);
}

/* --- logs --- */

/* Before the parent applies the entry. A salvage has no log of such a child. */
static enum error_code bear_child(struct pass *p, shard_id parent, struct bytes entry,
                                  struct error *err)
{
    uint64_t split = offline_find_fork(p->offline, parent, entry);
    struct store *store;
    for (shard_id i = parent + 1; split != 0 && i < p->offline->n_shards; i++) {
        if (origin_of(p, i)->split != split || !is_unborn_child(p, i, parent))
            continue;
        bool has_log = i < p->reach.n_shards && p->reach.forks[i].split != 0;
        p->of[i].index = has_log ? p->reach.forks[i].index : split_first_index(split);
        enum error_code rc = copy_store(p, i, parent, &store, err);
        if (rc == ERR_OK)
            rc = offline_open_child(p->offline, i, store, p->of[parent].index + 1, entry, err);
        set_until(p, parent);
        return rc;
    }
    return ERR_OK;
}

static enum error_code compare(const struct pass *p, shard_id shard, const struct archive_point *at,
                               struct error *err)
{
    if (at->index != p->of[shard].index || at->digest == 0 ||
        p->offline->shards[shard].has_other_tables ||
        at->digest == machine_digest(p->offline->shards[shard].machine))
        return ERR_OK;
    return error_set(err, ERR_MISMATCH,
                     "shard %u: the replay of its log differs from the cluster's state at entry "
                     "%" PRIu64 ", of %s; restore an earlier time, and report this",
                     shard, at->index, iso_time_stamp(at->clock_ms, ISO_SECONDS).text);
}

static enum error_code replay_entry(struct pass *p, shard_id shard, struct bytes entry,
                                    struct error *err)
{
    const struct archive_base *later = p->order->later;
    if (p->order->at_ms && offline_is_past(entry, p->order->at_ms)) {
        p->of[shard].is_past = true;
        return ERR_OK;
    }
    enum error_code rc = bear_child(p, shard, entry, err);
    if (rc == ERR_OK)
        rc = offline_apply(p->offline, shard, entry, err);
    p->of[shard].index++;
    if (rc == ERR_OK)
        rc = compare(p, shard, &p->round.parts[shard].last, err);
    if (rc == ERR_OK && later && shard < later->n_shards)
        rc = compare(p, shard, &later->copies[shard].at, err);
    return rc;
}

static enum error_code replay_part(void *ctx, size_t i, struct error *err)
{
    struct pass *p = ctx;
    shard_id shard = p->shards[i];
    struct store *store = p->offline->shards[shard].store;
    p->of[shard].has_round = true;
    if (shard >= p->round.n_shards)
        return ERR_OK;
    const struct archive_part *part = &p->round.parts[shard];
    enum error_code rc = ERR_OK;
    if (part->entries.len > 0 && part->first != p->of[shard].index + 1)
        return error_set(err, ERR_CORRUPT, "shard %u: its log does not follow its fork", shard);
    for (struct reader r = reader_of(part->entries);
         rc == ERR_OK && needs_entries(p, shard) && reader_left(&r) > 0;) {
        struct bytes entry = reader_bytes(&r);
        if (!r.ok)
            return error_set(err, ERR_CORRUPT, "shard %u: an archived entry is cut off", shard);
        rc = replay_entry(p, shard, entry, err);
    }
    p->work->done += part->entries.len;
    return rc == ERR_OK && store_active_bytes(store) >= p->memtable_max ? pass_spill(store, err)
                                                                        : rc;
}

/* A child gets its part of the round in which it is born. */
static enum error_code replay_round(struct pass *p, struct error *err)
{
    enum error_code rc = ERR_OK;
    while (rc == ERR_OK && list_hungry(p))
        rc = work_for_each(p->work, p->n, replay_part, p, err);
    for (size_t i = 0; i < p->offline->n_shards; i++)
        p->of[i].has_round = false;
    return rc;
}

static enum error_code check_end(const struct pass *p, struct error *err)
{
    for (size_t i = 0; i < p->n; i++) {
        const struct pass_shard *s = &p->of[p->shards[i]];
        if (p->order->at_ms || s->until != REPLAY_TO_THE_END)
            return error_set(err, ERR_CORRUPT,
                             "the archive is incomplete: the log of shard %u ends at entry %" PRIu64
                             "; see 'oneid-backup verify'",
                             p->shards[i], s->index);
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
    while (rc == ERR_OK && list_hungry(p)) {
        rc = archive_log_next(log, &p->round, err);
        if (rc == ERR_NOT_FOUND) {
            rc = check_end(p, err);
            break;
        }
        if (rc == ERR_OK)
            rc = replay_round(p, err);
    }
    archive_log_close(log);
    return rc;
}

/* --- the whole --- */

enum error_code pass_run(struct pass *p, struct error *err)
{
    uint64_t share = ram_usable_bytes("") / MEMORY_SHARE / p->replay->slots.n_shards;
    enum error_code rc = ERR_OK;
    p->memtable_max = share > MEMTABLE_MAX ? MEMTABLE_MAX : share + MEMTABLE_MIN;
    p->offline = offline_new(&p->replay->slots);
    p->offline->tables = &p->replay->tables;
    if (p->base.id)
        rc = replay_read_base(p->work, p->order->generation, p->base.id, &p->base, &p->reach, err);
    if (rc != ERR_OK)
        return rc;
    choose_shards(p);
    rc = open_shards(p, err);
    return rc == ERR_OK && p->base.id && list_hungry(p) ? replay_logs(p, err) : rc;
}

enum error_code pass_inherit(struct pass *p, shard_id shard, struct error *err)
{
    struct store *store;
    shard_id ancestor = shard;
    while (!is_open(p, ancestor))
        ancestor = origin_of(p, ancestor)->parent;
    p->of[shard].state_of = ancestor;
    p->of[shard].index = p->of[ancestor].index;
    enum error_code rc = copy_store(p, shard, ancestor, &store, err);
    return rc == ERR_OK ? offline_open_as(p->offline, shard, ancestor, store, err) : rc;
}

void pass_free(struct pass *p)
{
    if (!p)
        return;
    for (shard_id i = 0; p->offline && i < p->offline->n_shards; i++) {
        offline_close(p->offline, i);
        if (p->of[i].is_needed && !p->of[i].is_wanted)
            work_remove(folder_of(p, i).text);
    }
    offline_free(p->offline);
    archive_base_free(&p->base);
    free(p);
}
