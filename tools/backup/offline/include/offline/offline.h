/* The machines of all shards of a cluster in one process, while no node runs. A restore replays
 * logs into them, and changes them by commands. It keeps these as log entries, so that other
 * machines can repeat them.
 *
 * A core: the stores are the caller's, and may be in RAM. One thread for each shard. */
#ifndef OFFLINE_OFFLINE_H
#define OFFLINE_OFFLINE_H

#include <profiles/machine.h>
#include <table_copy/copy.h>

#include <stdatomic.h>

/* The look-up tables that the logs name. Shard 0 fills the copy from its rows as it is replayed, so
 * it must be replayed once before any other shard that names a version. */
struct offline_tables {
    struct table_copy *copy;
    bool is_whole;         /* shard 0 has been replayed */
    atomic_bool is_missed; /* another shard came too early, and has failed */
};

struct offline_shard {
    struct store *store;
    struct machine *machine; /* NULL: not open */
    struct buf written;      /* the entries of offline_ask: varint length, data */
    struct arena scratch;
    struct error tables_error; /* sticky */
    /* The backups lack a version of the tables that it has named, and it has read the nearest. So
     * its digest may differ from the archived one. */
    bool has_other_tables;
};

struct offline {
    const struct cluster_map *map; /* kept; only its slots and origins count */
    msec_t now_ms;                 /* of the entries that offline_ask writes */
    struct offline_tables *tables; /* kept; NULL: the machines read no rows */
    size_t n_shards;
    struct offline_shard shards[];
};

struct offline *offline_new(const struct cluster_map *map);
/* Closes machines and stores. Accepts NULL. */
void offline_free(struct offline *o);
/* Takes the store, also on failure. Errors as machine_open. */
enum error_code offline_open(struct offline *o, shard_id shard, struct store *store,
                             struct error *err);
/* The same for a state that is still that of the shard `number`; see offline_fit. */
enum error_code offline_open_as(struct offline *o, shard_id shard, shard_id number,
                                struct store *store, struct error *err);
void offline_close(struct offline *o, shard_id shard);

/* Applies the data of a log entry, as a replica does. ERR_MALFORMED, ERR_CORRUPT, ERR_MISMATCH. */
enum error_code offline_apply(struct offline *o, shard_id shard, struct bytes entry,
                              struct error *err);
/* The same for the parent's next entry, at a mirror. */
enum error_code offline_apply_mirrored(struct offline *o, shard_id shard, struct bytes entry,
                                       struct error *err);
/* True: the entry would take the shard's clock past `at_ms`, so the cut there ends before it. */
bool offline_is_past(struct bytes entry, msec_t at_ms);

/* Runs a read, or a write as an entry of its own, whatever slots the shard has. The reply lives in
 * `arena`. */
void offline_ask(struct offline *o, shard_id shard, const struct command *c, struct arena *arena,
                 struct reply *out);
/* The first sticky error of a store or a machine. */
enum error_code offline_error(const struct offline *o, struct error *err);

#endif
