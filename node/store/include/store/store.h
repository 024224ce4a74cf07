/* The state of one shard replica: a key-value store of a memtable in RAM over LMDB files
 * (docs/internals/storage.md).
 *
 * Changes go to the active memtable; the Raft log makes them durable. A checkpoint freezes the
 * memtable, appends its differences as a *run* in one synced transaction together with the applied
 * index, and releases it. A *fold* merges runs and base into the next base. Reads try the active
 * memtable, then the frozen one, then the files.
 *
 * Threads: everything belongs to the owner (one thread at a time), except where a function says
 * otherwise. One other thread may run store_write_frozen between store_freeze and
 * store_release_frozen, and one more the steps of a fold.
 *
 * Errors: a read that fails (damaged value, LMDB error) answers "absent" and sets a sticky error,
 * see store_error. The owner checks it after each log entry and before each answer, and stops on an
 * error. So the machine needs no error path for reads. Nothing written after a sticky error is ever
 * checkpointed. Every value has a checksum in LMDB. */
#ifndef STORE_STORE_H
#define STORE_STORE_H

#include <base/arena.h>
#include <base/bytes.h>
#include <base/error.h>

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { STORE_KEY_MAX = 480, STORE_FOLD_STEP_BYTES = 8 << 20 };
/* 3: data.mdb has the whole state. 4: it may have runs. */
enum { STORE_FORMAT_VERSION = 4, STORE_FORMAT_OLDEST = 3 };

struct store;

/* RAM that the stores of a process share for the row tables of their bases. A base whose table does
 * not fit is searched. A fold's table may exceed it by the size of the one that it replaces. */
struct store_room {
    uint64_t most_bytes;
    _Atomic uint64_t taken_bytes;
};

struct store_options {
    const char
        *path; /* folder of this replica, made if absent; NULL: in RAM only (tests, simulation) */
    uint64_t map_bytes;      /* largest size of the base */
    uint64_t cluster_id;     /* ERR_MISMATCH when the folder belongs to another cluster, ... */
    uint16_t shard;          /* ... another shard, or a newer format */
    bool is_checked;         /* the file is a copy that store_check_copy has just validated */
    uint64_t unchecked_from; /* if not 0: files of this size in all are left to store_check */
    struct store_room *room; /* kept; NULL: no row table */
};

/* Validates the files first. ERR_BUSY: another process has the folder open. ERR_CORRUPT: a
 * file is truncated, damaged or not LMDB; the text says where. A process must not open the same
 * folder twice. */
enum error_code store_open(const struct store_options *o, struct store **out, struct error *err);
/* Does not wait: other threads must have returned, and all views must be closed. Drops
 * unwritten changes and an unfinished fold. */
void store_close(struct store *s);

/* The applied index in the files (0: none yet); store_release_frozen updates it. */
uint64_t store_durable_index(const struct store *s);
/* The name of the base or of its runs, if the folder lacked it at the opening; else "". That is
 * normal for a new state or base, and explains a state that is older than its log. */
const char *store_absent_file(const struct store *s);

/* Is there a value? `*value` borrows: valid until the same key is written or deleted, or until the
 * next store_return_values, store_freeze, store_release_frozen or store_refresh. In a callback of
 * store_scan it is valid until that returns. */
bool store_get(struct store *s, struct bytes key, struct bytes *value);
/* The calls of store_get since the store was opened, and the bytes of their values. */
struct store_reads {
    uint64_t rows, bytes;
};
struct store_reads store_reads(const struct store *s);
/* Frees the values that were put together from differences. Call it between commands. */
void store_return_values(struct store *s);
/* Hints that the key will be looked up soon. Call it twice, a few lookups apart: the first call
 * prefetches the hash slot, the second the record. */
enum store_hint { STORE_HINT_FIRST, STORE_HINT_SECOND };
void store_prefetch(const struct store *s, struct bytes key, enum store_hint hint);
/* Copies key and value. The value may be empty. */
void store_put(struct store *s, struct bytes key, struct bytes value);
void store_del(struct store *s, struct bytes key);
/* An order-independent checksum of all puts and deletes since the last call. */
uint64_t store_take_written(struct store *s);

/* Every present key with this prefix, once each, in no particular order. The callback must not
 * write; returning false ends the scan. The memtables are not ordered: a scan walks all of them,
 * however narrow the prefix. */
typedef bool (*store_scan_cb)(void *ctx, struct bytes key, struct bytes value);
void store_scan(struct store *s, struct bytes prefix, store_scan_cb cb, void *ctx);

/* The first `limit` present keys with this prefix that are beyond `after`, in their order. `after`
 * may be empty. A page walks all memtables, like a scan. It lives in the arena; the
 * function aborts when memory runs out. */
struct store_page {
    struct bytes *keys;
    size_t n;
};
struct store_page store_keys(struct store *s, struct bytes prefix, struct bytes after, size_t limit,
                             struct arena *arena);

/* The first error, or ERR_OK. */
enum error_code store_error(const struct store *s, struct error *err);

/* RAM held by the active memtable, in bytes; 0 when nothing was written since the last freeze. */
uint64_t store_active_bytes(const struct store *s);
/* Of base and runs. Any thread. */
uint64_t store_disk_bytes(const struct store *s);
/* RAM of row tables and locators, also of those that a fold fills or a view holds. Any thread. */
uint64_t store_table_bytes(const struct store *s);
/* RAM that LMDB keeps for each file of runs until a fold closes it: the pages of the file's largest
 * transaction. Any thread. */
uint64_t store_buffer_bytes(const struct store *s);
bool store_has_frozen(const struct store *s);
/* Freezes the active memtable, which holds everything up to `applied_index`. None may be frozen. */
void store_freeze(struct store *s, uint64_t applied_index);
/* Writes the frozen memtable and the applied index, synced. On ERR_DISK_FULL nothing was changed
 * and it may be called again; any other error is fatal for the process. It trickles
 * (base/trickle.h) until the checkpoint is urgent. */
enum error_code store_write_frozen(struct store *s, struct error *err);
/* Says whether the checkpoint is urgent. store_freeze clears the flag. The store sets it once the
 * active memtable has an eighth of the frozen one's size plus 512 KiB. Any thread may set it too,
 * for example at a stop. */
atomic_bool *store_urgency(struct store *s);
/* After a successful write: frees the frozen memtable. */
void store_release_frozen(struct store *s);

/* A view is a read-only snapshot of the files. It supports store_get, store_scan, store_error and
 * store_close, on one thread at a time, concurrently with its parent store. While it is open, the
 * files that a fold has replaced stay on the disk.
 *
 * A view treats a value with a wrong checksum as absent. It sets no sticky error, and scans
 * continue. */

/* Any thread. store_durable_index(*out) is the view's log index. ERR_USAGE: the store has no
 * file. */
enum error_code store_view_open(struct store *s, struct store **out, struct error *err);
/* Keeps the look-ups of a view fast while many checkpoints go by, at some memory. */
void store_view_keep(struct store *view);
/* Sets a callback for each damaged row that a scan of the view meets. NULL: none. */
typedef void (*store_damage_cb)(void *ctx, struct bytes key);
void store_view_on_damage(struct store *view, store_damage_cb cb, void *ctx);
/* Validates every page and row of the last checkpoint, as store_open does. Any thread. ERR_CORRUPT:
 * the text says where. ERR_IO and ERR_NOMEM say nothing about the file. ERR_CANCELLED: `go_on`
 * returned false. A store without a file always passes. The first check after store_open also
 * learns the rows' offsets, which speeds up reads. */
typedef bool (*store_go_on)(void *ctx);
enum error_code store_check(struct store *s, store_go_on go_on, void *ctx, struct error *err);
/* False: store_open has left pages to store_check. */
bool store_is_checked(const struct store *s);
/* True: the base has had rows since store_open, and only a store_check or a fold makes its table.
 */
bool store_awaits_table(const struct store *s);
/* Rows in the files; 0 without any. A collision of hashes may put it off by one. */
uint64_t store_rows(const struct store *s);

/* A fold: store_fold_begin, steps until one is done, store_refresh, store_retire. Checkpoints go on
 * meanwhile. Afterwards no file has a byte that the folded runs deleted. */

bool store_wants_fold(const struct store *s);
/* True: the runs have grown well beyond the size that starts a fold. */
bool store_is_fold_overdue(const struct store *s);
/* Closes the file of runs, or goes back to one whose fold has not ended. True: the fold covers all
 * checkpoints so far. No I/O. store_write_frozen must not be running. */
bool store_fold_begin(struct store *s);
/* Folds about `bytes` more; the last step replaces the base, durably. After an error the next step
 * starts over. ERR_DISK_FULL: also before the space is used up. ERR_CORRUPT: a file is damaged. */
enum error_code store_fold_step(struct store *s, uint64_t bytes, bool *is_done, struct error *err);
/* The owner goes over to the newest files. */
void store_refresh(struct store *s);
/* Frees the replaced files, which may take long. Any thread. False: some are still being read. */
bool store_retire(struct store *s);

/* A copy is a fold of all runs into a file of format 3. Another node installs it. */

/* Copies the files (without the memtables) to the new file `path`, syncs it, and gives its applied
 * index. Any thread, concurrently with reads, checkpoints and other copies; store_close must wait
 * for it. A failure leaves no file. ERR_DISK_FULL; ERR_USAGE: the store has no file. */
enum error_code store_copy_to(struct store *s, const char *path, uint64_t *applied,
                              struct error *err);
/* Validates a whole untrusted copy. ERR_MISMATCH: another cluster, shard or format. ERR_CORRUPT:
 * truncated, damaged, or not a copy. `o->path` is unused. Any thread. */
enum error_code store_check_copy(const struct store_options *o, const char *path, uint64_t *applied,
                                 struct error *err);
/* Makes a checked copy of shard `from` one of o->shard at the log index `index`, durably, and gives
 * the index that it had. Errors as for store_check_copy, and ERR_DISK_FULL. */
enum error_code store_restamp_copy(const struct store_options *o, const char *path, uint16_t from,
                                   uint64_t index, uint64_t *applied, struct error *err);
/* Makes the folder o->path, durably, if it is absent. */
enum error_code store_make_folder(const struct store_options *o, struct error *err);
/* Moves a copy that passed store_check_copy into the folder o->path, durably. No store may have the
 * folder open (ERR_BUSY: another process has). The file must be on the same file system. A crash
 * leaves the old state or the new one. Checks the copy's stamp and length again, but not its
 * rows. */
enum error_code store_install(const struct store_options *o, const char *path, struct error *err);

#endif
