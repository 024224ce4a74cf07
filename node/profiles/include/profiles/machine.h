/* The machine of a shard: the deterministic commands of docs/internals/protocol.md on its state.
 *
 * No I/O, no clock, no random numbers: the same commands with the same times on the same state give
 * the same state and replies. It runs on a store (which may be in RAM only) and reports changes to
 * the segment index. One thread: the shard's.
 *
 * kind_list.h lists the kinds of row in the store, and docs/internals/file-formats.md their values.
 *
 * A handle is a number of this shard, given to a fragment when it arrives and never reused: a merge
 * inside the shard moves the handle and copies nothing. */
#ifndef PROFILES_MACHINE_H
#define PROFILES_MACHINE_H

#include <base/arena.h>
#include <base/clock.h>
#include <cluster/config.h>
#include <cluster/map.h>
#include <segment_index/watch.h>
#include <proto/command.h>
#include <store/store.h>

struct machine;
struct catalogue;
struct lookup;

/* Reports a change to the segment index; called during machine_apply and machine_rebuild. */
typedef void (*machine_emit_cb)(void *ctx, const struct index_op *op);

struct machine_options {
    struct store *store; /* keeps */
    /* Keeps. This schema and the limits below apply until the log has a schema. NULL: no events are
     * accepted until then. */
    const struct schema *schema;
    const struct cluster_map *map; /* keeps: which slots are this shard's */
    shard_id shard;
    uint16_t founding_shards; /* if not 0, it tells those slots in place of `map` */
    uint32_t dedup_hours, dedup_min, dedup_max; /* cluster/config.h */
    uint32_t redirect_days;
    uint32_t watch_idle_days;
    uint32_t content_max; /* size limit of a profile that moves between shards; 0: 32 MiB */
    uint32_t book_block_bytes, book_bytes_max; /* 0: the usual; tests make them small */
    bool is_offline; /* no replica: shard 0 may then get a newer catalogue from another shard */
    machine_emit_cb emit; /* NULL: none */
    void *emit_ctx;
};

/* ERR_CORRUPT, ERR_NOMEM; ERR_MISMATCH: a later release wrote the state. */
enum error_code machine_open(const struct machine_options *o, struct machine **out,
                             struct error *err);
void machine_close(struct machine *m);

/* One command of a log entry. `now_ms` is the entry's wall clock, set by the leader; the machine's
 * clock never goes back. The reply lives in `arena` and may borrow from the command and the machine
 * until the next call, but not from the store. A command type that does not write gives
 * REPLY_ERROR. */
void machine_apply(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                   struct reply *out);
/* Hints that the command will run soon (store_prefetch). Changes nothing. */
void machine_prefetch(struct machine *m, const struct command *c, enum store_hint hint);
/* Reads the rows that the commands will probably need. Any thread; `o` has only `store`, which is a
 * view, `map`, `shard` and `founding_shards`. */
void machine_read_ahead(const struct machine_options *o, const struct command *commands, size_t n);
/* After the last command of an entry: writes counters and clock to the store. */
void machine_end_entry(struct machine *m);
/* A digest of all writes so far. Replicas at the same entry have the same digest. */
uint64_t machine_digest(const struct machine *m);

/* LOCATE, GET, SWEEP, STATS, REFUSED, CHECK on the applied state. `now_ms` for ages. */
void machine_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                  struct reply *out);

/* Controls a CHECK that runs on a separate machine over a store view (store_view_open), so that the
 * shard keeps working. `out` is the reply to CHECK; damaged rows are findings too. */
struct machine_walk {
    bool (*go_on)(void *ctx, uint64_t rows); /* at each row of the store; false ends the walk */
    void *ctx;
};
/* False: the walk was cancelled, and there is no reply. */
bool machine_check(struct machine *m, const struct machine_walk *walk, struct arena *arena,
                   struct reply *out);

/* The first row that did not decode (ERR_CORRUPT) or is of a later release (ERR_MISMATCH). Sticky,
 * like store_error: from then on every command gives REPLY_ERROR. The store's own read failures
 * show in store_error. */
enum error_code machine_error(const struct machine *m, struct error *err);

/* The current schema; never NULL. Lives as long as the current catalogue, or as the schema in the
 * options. */
const struct schema *machine_schema(const struct machine *m);
/* The saved segments as this shard has them; lives until the next machine_apply, or as long as the
 * caller keeps it (segment/catalogue.h). */
struct catalogue *machine_catalogue(const struct machine *m);
/* The active rules (cluster/rules.h). Code that makes the same log give another state or reply must
 * depend on them, or replicas of different releases diverge. */
uint32_t machine_rules(const struct machine *m);
/* The latest time of an entry that was applied: a log's time never goes back. */
msec_t machine_clock(const struct machine *m);
/* The log's current day; 0 before the first DAY. */
int32_t machine_today(const struct machine *m);
/* Has shard 0 any prediction or recommender? Does a prediction own this computed trait? */
bool machine_has_models(struct machine *m);
bool machine_has_prediction(struct machine *m, struct bytes name);
/* The version of the look-up tables that the log has named; 0: none. */
uint64_t machine_tables_version(const struct machine *m);
/* The owner gives the machine that version's rows: after opening it, and after each command that
 * has changed the number. The machine retains them. */
void machine_set_tables(struct machine *m, const struct lookup *tables);
/* Borrowed until the next machine_set_tables. NULL: there are none. */
const struct lookup *machine_tables(const struct machine *m);
/* The log's time from which an EXPIRE has work to do; INT64_MAX: none until the state changes. */
msec_t machine_expiry_due(const struct machine *m);
/* The same for an IMPORT_STEP. */
msec_t machine_imports_due(const struct machine *m);

/* Shard 0: the cluster map, as of the newest COMMAND_MAP; NULL: there is none yet, or this is
 * another shard. Borrowed until the next machine_apply. */
const struct cluster_map *machine_map(const struct machine *m);

/* The watches with their expanded texts, INDEX_WATCHES_MAX at most, for index_set_watches;
 * the names live until the next machine_apply, the texts also in `arena`. Pass them to the index
 * again whenever the generation changes. */
uint64_t machine_watch_generation(const struct machine *m);
size_t machine_watched(struct machine *m, struct arena *arena, struct index_watch *out);

/* Increases with each command that deleted or contained data of an erased person. A replica's files
 * hold such data until they are rewritten from a state with this number. */
uint64_t machine_erasures(const struct machine *m);

/* The last marks of the archives that were heard of last; cluster.proto describes their fields. */
enum { ARCHIVES_MAX = 8 };
struct machine_archives {
    uint32_t generation;
    msec_t first_ms; /* of the generation's first mark */
    bool has_forgotten;
    size_t n;
    struct machine_archive {
        uint64_t id, writer, index;
        msec_t restorable_ms, heard_ms;
        uint32_t lease_ms;
        bool is_holding, is_following;
        /* From rules 15 on: */
        uint64_t place;
        msec_t began_ms; /* of its first mark; 0: before these rules */
        msec_t due_ms;   /* since when a prune is due; 0: none is */
        bool has_failed; /* its last prune */
    } list[ARCHIVES_MAX];
};
/* Borrowed; changes with machine_apply. */
const struct machine_archives *machine_archives(const struct machine *m);
/* If `a` has lately taken the place of an older archive: the newest time of that one. Else 0. */
msec_t machine_archive_replaced_ms(const struct machine_archives *all,
                                   const struct machine_archive *a);

/* Merges in flight: MERGING and ERASING profiles of this shard. */
uint64_t machine_in_flight(const struct machine *m);
/* Emits every live profile, to fill an empty index. */
void machine_rebuild(struct machine *m, machine_emit_cb emit, void *ctx);
/* The same for one member, to the machine's own callback. */
void machine_emit_member(struct machine *m, one_id member);

enum { PROFILE_LIVE = 1, PROFILE_MERGING, PROFILE_REDIRECT, PROFILE_ERASING, PROFILE_ERASED };

#endif
