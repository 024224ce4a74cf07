/* An archive of one cluster: copies of the shards' states, and their logs from there on, in a
 * folder or an S3 store (docs/internals/backup.md).
 *
 * A *base* is one copy of each shard. A *round* has the next log entries of all shards. Both belong
 * to a generation (cluster/generation.h), and are immutable once written. What a reader gets has
 * been authenticated. Errors name the object: ERR_CORRUPT (damaged or missing), ERR_MISMATCH
 * (another cluster or archive, a later format), ERR_DENIED (the key, or the store's credentials),
 * ERR_DISK_FULL, ERR_UNAVAILABLE (the store, after retries), ERR_CANCELLED, ERR_IO.
 *
 * Any thread may call, except on one archive_log. */
#ifndef ARCHIVE_ARCHIVE_H
#define ARCHIVE_ARCHIVE_H

#include <base/bytes.h>
#include <base/clock.h>
#include <base/error.h>
#include <base/logger.h>
#include <cluster/config.h>
#include <cluster/slot.h>

#include <stdatomic.h>

struct archive;

struct archive_options {
    const char *url;
    const char *cluster;  /* its name; NULL: any, for reading */
    const char *key_file; /* NULL only with is_plain */
    bool is_plain;        /* a new archive gets no encryption; an existing one must have none */
    bool may_write;       /* makes the archive, and the key file of a new one, if they are absent */
    uint64_t bytes_per_second;     /* of writes to the store; 0: any */
    const atomic_bool *is_stopped; /* ends waits and retries; may be NULL */
    struct log *log;               /* may be NULL */
    /* Any thread: a call to the store will be repeated. `why` NULL: such a call has ended. */
    void (*on_retry)(void *context, const struct error *why); /* may be NULL */
    void *context;
};

/* ERR_NOT_FOUND: there is no archive. */
enum error_code archive_open(const struct archive_options *o, struct archive **out,
                             struct error *err);
void archive_close(struct archive *a);
/* Random, and never 0. */
uint64_t archive_id(const struct archive *a);
/* A hash of where it is: another archive at the same URL has the same one. */
uint64_t archive_place(const struct archive *a);
const char *archive_cluster(const struct archive *a);
bool archive_is_encrypted(const struct archive *a);
/* ERR_UNAVAILABLE: the URL does not have this archive any more. A write would not notice. */
enum error_code archive_check_presence(struct archive *a, struct error *err);

/* A point of one shard's log, and the machine there. */
struct archive_point {
    uint64_t index; /* 0: none */
    msec_t clock_ms;
    uint64_t digest;   /* machine_digest; 0: not known */
    uint64_t erasures; /* machine_erasures, or more */
};

/* --- bases --- */

struct archive_copy {
    struct archive_point at;
    uint64_t bytes, stored_bytes;
    uint8_t hash[32]; /* of the file */
    uint64_t token;   /* names its pieces; 0: the base lacks this shard */
    uint32_t n_pieces;
    uint16_t n_slots; /* 0: as founded */
};

struct archive_base {
    uint32_t generation;
    msec_t id;      /* when it was begun; unique in the archive */
    uint32_t rules; /* the newest of its copies */
    /* Of surviving replicas. It may lack shards, is no cut, and only its own rounds follow it. */
    bool is_salvage;
    struct buf map; /* encoded */
    size_t n_shards;
    struct archive_copy *copies; /* malloc */
    uint64_t first_round;        /* of its log; only archive_get_base sets it */
};
void archive_base_free(struct archive_base *b);

/* Stores a file of store_copy_to, and fills b->copies[shard] but for `at` and `n_slots`. `done`
 * counts the file's bytes, and may be NULL. */
enum error_code archive_put_copy(struct archive *a, struct archive_base *b, shard_id shard,
                                 const char *path, _Atomic uint64_t *done, struct error *err);
/* Writes the manifest. Until then no reader sees the base. */
enum error_code archive_put_base(struct archive *a, const struct archive_base *b,
                                 struct error *err);
enum error_code archive_get_base(struct archive *a, uint32_t generation, msec_t id,
                                 struct archive_base *out, struct error *err);
/* Writes the new file `path`, unsynced. NULL only verifies. A failure leaves no file. */
enum error_code archive_get_copy(struct archive *a, const struct archive_base *b, shard_id shard,
                                 const char *path, _Atomic uint64_t *done, struct error *err);

/* --- rounds --- */

/* Where a split has made a shard; archive.proto describes the fields. */
struct archive_fork {
    uint64_t split; /* 0: the archive does not have the shard's log from its fork on */
    uint64_t parent_index, index;
    msec_t clock_ms;
    shard_id parent;
    slot_id border;
};

/* The entries of one shard from `first` to last.index; none if that is first - 1. */
struct archive_part {
    uint64_t first;
    struct archive_point last;
    struct bytes entries;     /* for each: varint length, its data. Empty data: an entry of Raft */
    struct archive_fork fork; /* a writer gives it with the shard's first part */
};

/* Stored numbers. Release 0.3 does not say. */
enum archive_writer { ARCHIVE_WRITER_UNKNOWN, ARCHIVE_WRITER_SINGLE, ARCHIVE_WRITER_FOLLOWING };

struct archive_round {
    uint32_t generation;
    msec_t salvage; /* the id of the salvage base that it belongs to; 0: none */
    size_t n_shards;
    struct archive_part *parts; /* one for each shard */
    enum archive_writer writer;
};

/* A writer ends a round at this size. One more entry fits. */
enum { ARCHIVE_ROUND_BYTES = 16 << 20 };

/* One writer at a time; a second one gets ERR_CONFLICT. A part that does not continue its shard's
 * last one begins after a gap. Entries that are archived already are left out, so a round may be
 * repeated. A zeroed part leaves its shard as it is. ERR_MISMATCH: the archive has the log of an
 * earlier cluster with this name. ERR_CONFLICT: another writer has taken the round's number,
 * stored more shards, or begun a later chain.
 *
 * A round that has a FORK must have a part for the child, and no earlier round has an entry of the
 * child. */
enum error_code archive_put_round(struct archive *a, const struct archive_round *r,
                                  struct error *err);
/* A store that overwrites may let a replaced writer's last put through, at any later time. This
 * call makes that harmless. A writer with a lease makes it before each archive_put_round.
 * `*is_put_off`: it has taken a step, so check the lease and call it again. */
enum error_code archive_prepare_round(struct archive *a, const struct archive_round *r,
                                      bool *is_put_off, struct error *err);
/* Fills the last archived point of each shard; zeros for one that no round has. ERR_MISMATCH: the
 * archive has more shards. */
enum error_code archive_get_ends(struct archive *a, uint32_t generation, size_t n_shards,
                                 struct archive_point *ends, struct error *err);

/* Reads the rounds that follow a base. The parts of each shard begin behind its copy, and have no
 * gap or overlap. Those of a shard that the base lacks begin behind its fork. A round may have
 * fewer shards than the base, or more. */
struct archive_log;
enum error_code archive_log_open(struct archive *a, const struct archive_base *b,
                                 struct archive_log **out, struct error *err);
/* `out` borrows until the next call. ERR_NOT_FOUND: the end, or a gap that the writer has left. */
enum error_code archive_log_next(struct archive_log *l, struct archive_round *out,
                                 struct error *err);
void archive_log_close(struct archive_log *l);

/* How far a base and the logs that follow it go. */
struct archive_reach {
    size_t n_shards;
    struct archive_point ends[CLUSTER_SHARDS_MAX];
    struct archive_fork forks[CLUSTER_SHARDS_MAX]; /* of the shards beyond the base's */
};
/* It reads few objects, however many rounds exist. */
enum error_code archive_get_reach(struct archive *a, const struct archive_base *b,
                                  struct archive_reach *out, struct error *err);

/* --- the whole --- */

/* A base and the times that it restores: from the latest clock of its copies, to just before the
 * earliest clock at the ends of the logs that follow it. to_ms < from_ms: none, as for a salvage.
 */
struct archive_span {
    uint32_t generation;
    msec_t base;
    bool is_salvage;
    enum archive_writer writer; /* of the last round of its generation */
    /* Its manifest, or a round that tells its times, cannot be read. It restores no time. Without
     * the manifest, only `generation` and `base` are known. */
    bool is_damaged;
    msec_t from_ms, to_ms;
    uint64_t bytes, stored_bytes; /* of the copies */
    uint64_t first_round;
};
/* By rising generation, then id. Free `*out`. It reads few objects, however many rounds exist.
 * Damage to the last base is an error, so that no older time passes for the newest. */
enum error_code archive_list(struct archive *a, struct archive_span **out, size_t *n,
                             struct error *err);
/* The range of the archive's generations and `own`, from two listings. */
enum error_code archive_get_generations(struct archive *a, uint32_t own, uint32_t *lowest,
                                        uint32_t *highest, struct error *err);
/* Deletes all that no restore to `since_ms` or later needs, and the remains of unfinished bases
 * but for the last one begun. The main line's newest base stays. An interruption leaves a valid
 * archive. It goes on after a failure, and returns the first. */
enum error_code archive_prune(struct archive *a, msec_t since_ms, struct error *err);

/* Both calls come on the caller's thread, and may be NULL. */
struct archive_verifier {
    void *context;
    void (*progress)(void *context, uint64_t done, uint64_t total); /* objects */
    /* `is_damage` false: a gap that the writer has left, and that archive_list knows. */
    void (*finding)(void *context, bool is_damage, const char *text);
};
struct archive_verified {
    uint64_t bases, rounds, bytes; /* that were read */
    uint64_t damaged, gaps;        /* findings */
};
/* Reads and checks all objects that a restore may need. It goes on after a finding, and returns
 * ERR_OK then too: see `damaged`. `hooks` may be NULL. */
enum error_code archive_verify(struct archive *a, const struct archive_verifier *hooks,
                               struct archive_verified *out, struct error *err);

/* Encrypts a text as an object of this archive is, for a file that stays outside. Both append. */
void archive_seal(const struct archive *a, const char *name, struct bytes plain, struct buf *out);
enum error_code archive_unseal(const struct archive *a, const char *name, struct bytes sealed,
                               struct buf *out, struct error *err);

#endif
