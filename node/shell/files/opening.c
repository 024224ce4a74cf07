#include "opening.h"

#include "damage.h"
#include "install.h"
#include "record.h"
#include "remains.h"

#include <stdio.h>
#include <stdlib.h>

static enum error_code find_log_start(struct shared_log *log, shard_id shard,
                                      uint64_t *begins_after, struct error *err)
{
    struct wal_shard w;
    enum error_code rc = wal_load(shared_log_hold(log), shard, &w, err);
    shared_log_release(log);
    if (rc == ERR_OK)
        *begins_after = w.first_index - 1;
    return rc;
}

/* ERR_CORRUPT: the state is damaged, or older than the log. */
static enum error_code open_state(const struct shard_folder *f, struct shared_log *log,
                                  const struct opening *o, bool is_founded, struct state **out,
                                  struct error *err)
{
    bool is_replaced;
    struct state *state;
    if (o->is_alone) /* the operator may have restored it */
        damage_forget(f);
    enum error_code rc = install_resume(f, log, o->at_least, &is_replaced, err);
    if (rc != ERR_OK)
        return rc;
    if (damage_recall(f, err))
        return ERR_CORRUPT;
    rc = shard_folder_open_state(f, is_founded || is_replaced, &state, err);
    if (rc != ERR_OK)
        return rc;
    uint64_t durable = store_durable_index(state->store);
    if (durable >= o->at_least) {
        *out = state;
        return ERR_OK;
    }
    (void)error_set(
        err, ERR_CORRUPT,
        "the state is at %llu but the log begins after %llu: the state was replaced or lost",
        (unsigned long long)durable, (unsigned long long)o->at_least);
    if (store_absent_file(state->store)[0])
        (void)error_wrap(err, "shard-%u/%s is missing", f->shard, store_absent_file(state->store));
    state_close(state);
    return ERR_CORRUPT;
}

static void lose(const struct shard_folder *f, struct opening *o, const char *why)
{
    damage_note(f, why);
    (void)snprintf(o->damage, sizeof o->damage, "%.*s", DAMAGE_BYTES - 1, why);
    log_event(f->process->log, LOG_LEVEL_ERROR, "state_damaged",
              "shard=%u action=\"another replica's is fetched, if any\" text=\"%s\"", f->shard,
              o->damage);
}

/* The caller holds the log. */
static enum error_code bootstrap(struct shared_log *log, shard_id shard, struct bytes first_entry,
                                 struct error *err)
{
    struct wal_shard w;
    struct wal_entry e = {.term = 1, .type = REPLICA_CHANGE, .data = first_entry};
    enum error_code rc = wal_load(log->wal, shard, &w, err);
    if (rc != ERR_OK || w.term > 0 || first_entry.len == 0)
        return rc;
    rc = wal_begin(log->wal, err);
    if (rc == ERR_OK)
        rc = wal_put_vote(log->wal, shard, 1, 0, err);
    if (rc == ERR_OK)
        rc = wal_append(log->wal, shard, 1, &e, 1, err);
    return shared_log_finish(log, rc, err);
}

/* The caller holds the log. The entry stays in it, so a founder that starts late still finds its
 * last entry at the leader, and needs no copy. */
static enum error_code begin_log_at(struct shared_log *log, shard_id shard, uint64_t at,
                                    const struct opening *o, struct error *err)
{
    struct wal_entry e = {.term = 1, .type = REPLICA_CHANGE, .data = buf_bytes(&o->first_entry)};
    struct wal_snapshot before = {at - 1, 1, at - 1, e.data}, state = {at, 1, at, e.data};
    enum error_code rc = wal_begin(log->wal, err);
    if (rc == ERR_OK)
        rc = wal_put_vote(log->wal, shard, 1, 0, err);
    if (rc == ERR_OK)
        rc = wal_trim(log->wal, shard, at - 1, &before, err);
    if (rc == ERR_OK)
        rc = wal_append(log->wal, shard, at, &e, 1, err);
    if (rc == ERR_OK)
        rc = wal_trim(log->wal, shard, at - 1, &state, err);
    return shared_log_finish(log, rc, err);
}

/* Runs before the state is opened, so that a founder's missing state counts as lost, not as empty.
 */
static enum error_code take_up_restored(const struct shard_folder *f, struct shared_log *log,
                                        const struct opening *o, struct error *err)
{
    struct wal_shard w;
    enum error_code rc = wal_load(shared_log_hold(log), f->shard, &w, err);
    bool is_new = rc == ERR_OK && w.term == 0;
    if (is_new && o->first_entry.len > 0)
        rc = begin_log_at(log, f->shard, o->restored_at, o, err);
    shared_log_release(log);
    return is_new && o->is_joiner ? shard_folder_remove(f, err) : rc;
}

/* The log comes last, so a crash before it begins the founding again. */
static enum error_code found_child(const struct shard_folder *f, struct shared_log *log,
                                   const struct opening *o, bool *is_founded, struct error *err)
{
    struct wal_shard w;
    enum error_code rc = wal_load(shared_log_hold(log), f->shard, &w, err);
    shared_log_release(log);
    if (rc != ERR_OK || w.term > 0)
        return rc;
    rc = install_parent(f, o->origin, err);
    if (rc != ERR_OK)
        return rc;
    *is_founded = true;
    (void)shared_log_hold(log);
    rc = begin_log_at(log, f->shard, split_first_index(o->origin.split), o, err);
    shared_log_release(log);
    return rc;
}

static enum error_code make_replica(struct wal *wal, shard_id shard, uint64_t durable,
                                    struct opening *o, struct error *err)
{
    struct wal_shard w;
    uint64_t installed = 0;
    enum error_code rc = wal_load(wal, shard, &w, err);
    if (rc == ERR_OK)
        rc = record_get(wal, RECORD_INSTALLED, shard, &installed, err);
    if (rc == ERR_OK)
        rc = record_get(wal, RECORD_SCRUBBED, shard, &o->scrubbed, err);
    if (rc != ERR_OK)
        return rc;
    /* Only a state that came from another replica may be ahead of the log. */
    if (durable > w.last_index && durable > w.snapshot.index && durable != installed)
        return error_set(
            err, ERR_CORRUPT,
            "the log ends at %llu but the state is at %llu: the log was replaced or lost",
            (unsigned long long)w.last_index, (unsigned long long)durable);
    struct replica_persisted p = {
        .term = w.term,
        .vote = w.vote,
        .snapshot = {.index = w.snapshot.index,
                     .term = w.snapshot.term,
                     .conf_index = w.snapshot.conf_index,
                     .conf = w.snapshot.conf},
        .first_index = w.first_index,
        .applied = durable,
    };
    return replica_open(&o->options, &p, &o->replica, err);
}

static enum error_code restore_entries(struct shared_log *log, shard_id shard,
                                       const struct opening *o, struct error *err)
{
    for (uint64_t from = o->at_least + 1;;) {
        struct replica_entry *entries;
        size_t n = SIZE_MAX;
        enum error_code rc = shared_log_read(log, shard, from, &entries, &n, err);
        for (size_t i = 0; i < n && rc == ERR_OK; i++)
            rc = replica_restore(o->replica, &entries[i], err);
        free(entries);
        if (rc != ERR_OK || n == 0)
            return rc;
        from += n;
    }
}

static enum error_code open_replica(struct shared_log *log, shard_id shard, uint64_t durable,
                                    struct opening *o, struct error *err)
{
    struct wal *wal = shared_log_hold(log);
    enum error_code rc = bootstrap(log, shard, buf_bytes(&o->first_entry), err);
    if (rc == ERR_OK)
        rc = make_replica(wal, shard, durable, o, err);
    shared_log_release(log);
    if (rc == ERR_OK)
        rc = restore_entries(log, shard, o, err);
    if (rc != ERR_OK) {
        replica_close(o->replica);
        o->replica = NULL;
    }
    return rc;
}

enum error_code opening_run(const struct shard_folder *f, struct shared_log *log, struct opening *o,
                            struct state **state, struct error *err)
{
    struct state *opened = NULL;
    bool is_founded = false;
    *state = NULL;
    enum error_code rc = remains_renew(f, log, o->since, err);
    if (rc == ERR_OK && o->origin.split)
        rc = found_child(f, log, o, &is_founded, err);
    else if (rc == ERR_OK && o->restored_at)
        rc = take_up_restored(f, log, o, err);
    if (rc == ERR_OK)
        rc = find_log_start(log, f->shard, &o->at_least, err);
    if (rc != ERR_OK)
        return rc;
    rc = open_state(f, log, o, is_founded, &opened, err);
    if (rc == ERR_CORRUPT) {
        lose(f, o, err->msg);
        return ERR_OK;
    }
    if (!opened)
        return rc;
    rc = open_replica(log, f->shard, store_durable_index(opened->store), o, err);
    if (rc != ERR_OK) {
        state_close(opened);
        return rc;
    }
    state_slot_fill(&f->process->states[f->shard], opened);
    *state = opened;
    return ERR_OK;
}
