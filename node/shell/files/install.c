#include "install.h"

#include "damage.h"
#include "record.h"

#include <profiles/split.h>

#include <unistd.h>

static const char FETCHED[] = "install.mdb";

enum error_code install_put_log(struct wal *wal, shard_id shard, const struct replica_write *w,
                                uint64_t applied, struct error *err)
{
    struct wal_snapshot s = {.index = w->snapshot.index,
                             .term = w->snapshot.term,
                             .conf_index = w->snapshot.conf_index,
                             .conf = w->snapshot.conf};
    enum error_code rc = wal_trim(wal, shard, s.index, &s, err);
    if (rc == ERR_OK)
        rc = wal_append(wal, shard, s.index + 1, NULL, 0, err);
    return rc == ERR_OK ? record_put(wal, RECORD_INSTALLED, shard, applied, err) : rc;
}

static enum error_code replace_file(const struct shard_folder *f, struct error *err)
{
    struct store_options o = shard_folder_store(f);
    (void)unlink(shard_folder_file(f, "index").text); /* the old state may have been wrong */
    (void)unlink(shard_folder_file(f, "journals").text);
    return store_install(&o, shard_folder_file(f, FETCHED).text, err);
}

/* @log state_installed: The replica now uses the fetched snapshot. */
enum error_code install_replace(const struct shard_folder *f, struct state **out, struct error *err)
{
    struct state_slot *slot = &f->process->states[f->shard];
    msec_t began = clock_mono_ms();
    state_slot_empty(slot);
    enum error_code rc = replace_file(f, err);
    if (rc == ERR_OK)
        rc = shard_folder_open_state(f, true, out, err);
    if (rc != ERR_OK)
        return rc;
    state_slot_fill(slot, *out);
    log_event(f->process->log, LOG_LEVEL_INFO, "state_installed", "shard=%u applied=%llu ms=%lld",
              f->shard, (unsigned long long)(*out)->applied, (long long)(clock_mono_ms() - began));
    return ERR_OK;
}

/* ERR_CORRUPT: the old state is unusable. */
static enum error_code check_old(const struct shard_folder *f, uint64_t begins_after,
                                 struct error *err)
{
    struct store *old;
    struct store_options o = shard_folder_store(f);
    if (damage_recall(f, err))
        return ERR_CORRUPT;
    enum error_code rc = store_open(&o, &old, err);
    if (rc != ERR_OK)
        return rc;
    if (store_durable_index(old) < begins_after)
        rc = error_set(err, ERR_CORRUPT, "the state is older than the log");
    store_close(old);
    return rc;
}

static enum error_code remember(struct shared_log *log, shard_id shard, uint64_t applied,
                                struct error *err)
{
    struct wal *wal = shared_log_hold(log);
    enum error_code rc = wal_begin(wal, err);
    if (rc == ERR_OK)
        rc = record_put(wal, RECORD_INSTALLED, shard, applied, err);
    rc = shared_log_finish(log, rc, err);
    shared_log_release(log);
    return rc;
}

static enum error_code resume(const struct shard_folder *f, struct shared_log *log,
                              const char *file, uint64_t begins_after, struct error *err)
{
    uint64_t applied = 0;
    struct store_options o = shard_folder_store(f);
    enum error_code rc = store_check_copy(&o, file, &applied, err);
    if (rc == ERR_OK && applied < begins_after)
        rc = error_set(err, ERR_CORRUPT, "%s ends at %llu but the log begins after %llu", file,
                       (unsigned long long)applied, (unsigned long long)begins_after);
    if (rc == ERR_OK)
        rc = remember(log, f->shard, applied, err);
    if (rc == ERR_OK)
        rc = replace_file(f, err);
    if (rc != ERR_OK)
        return error_wrap(err, "a state that was being put in place");
    damage_forget(f);
    log_event(f->process->log, LOG_LEVEL_INFO, "state_installed", "shard=%u applied=%llu resumed=1",
              f->shard, (unsigned long long)applied);
    return ERR_OK;
}

enum error_code install_resume(const struct shard_folder *f, struct shared_log *log,
                               uint64_t begins_after, bool *is_replaced, struct error *err)
{
    struct shard_path file = shard_folder_file(f, FETCHED);
    *is_replaced = false;
    (void)unlink(shard_folder_file(f, "incoming.mdb").text);
    if (access(file.text, F_OK) != 0)
        return ERR_OK;
    enum error_code rc = check_old(f, begins_after, err);
    if (rc == ERR_CORRUPT) {
        rc = resume(f, log, file.text, begins_after, err);
        *is_replaced = rc == ERR_OK;
    }
    if (rc == ERR_OK || rc == ERR_CORRUPT)
        (void)unlink(file.text);
    return rc;
}

static enum error_code make_mirror(const struct shard_folder *f, struct map_origin origin,
                                   struct error *err)
{
    struct store_options o = shard_folder_store(f);
    struct store *store;
    uint64_t first = split_first_index(origin.split), applied;
    enum error_code rc = store_restamp_copy(&o, shard_folder_file(f, FETCHED).text, origin.parent,
                                            first - 1, &applied, err);
    o.is_checked = true;
    if (rc != ERR_OK || (rc = replace_file(f, err)) != ERR_OK ||
        (rc = store_open(&o, &store, err)) != ERR_OK)
        return rc;
    machine_mirror_begin(store, origin.split, origin.parent, applied);
    store_freeze(store, first);
    rc = store_write_frozen(store, err);
    store_close(store);
    return rc;
}

/* @log split_copy_dropped: The new shard's copy of its parent is unusable. Another one is fetched.
 * Action: If this is frequent, check the disk. */
enum error_code install_parent(const struct shard_folder *f, struct map_origin origin,
                               struct error *err)
{
    if (access(shard_folder_file(f, FETCHED).text, F_OK) == 0) {
        if (make_mirror(f, origin, err) == ERR_OK)
            return ERR_OK;
        log_event(f->process->log, LOG_LEVEL_WARN, "split_copy_dropped",
                  "shard=%u action=\"another one is fetched\" text=\"%s\"", f->shard, err->msg);
    }
    struct store_options o = shard_folder_store(f);
    enum error_code rc = shard_folder_remove(f, err);
    if (rc == ERR_OK)
        rc = store_make_folder(&o, err);
    return rc == ERR_OK ? error_set(err, ERR_NOT_FOUND, "no state of the parent") : rc;
}
