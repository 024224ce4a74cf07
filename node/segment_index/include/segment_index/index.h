/* The segment index of one shard replica: members by tag, trait value, number and event metric.
 *
 * It lives in RAM, but for saved event metrics, and is derived from the profiles' views. Each
 * member has a dense 32-bit ordinal; a chunk is 2^16 ordinals (see
 * docs/internals/segment-index.md).
 *
 * Threads: one writer (the state's owner) and any number of query threads. A query sees the index
 * at one point of the shard's log. While queries run, the writer's changes collect in a pending
 * list. index_publish() applies them once no query is running; it never blocks. New queries wait
 * for pending changes, so a query sees every write acknowledged before it started. The writer's
 * thread must publish before it runs a query, or it deadlocks. */
#ifndef SEGMENT_INDEX_INDEX_H
#define SEGMENT_INDEX_INDEX_H

#include <base/arena.h>
#include <base/clock.h>
#include <base/error.h>
#include <cluster/crossings.h>
#include <cluster/schema.h>
#include <cluster/slot.h>
#include <segment/expr.h>

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct index;
struct lookup;

enum { INDEX_FORMAT_VERSION = 6, INDEX_CHUNK_BITS = 16 };

/* Borrows the schema until index_switch_schema gives it another. NULL: out of memory. */
struct index *index_new(const struct schema *schema);
/* Selects the instruction set for this process's queries: auto (or NULL; the best available),
 * avx512, avx2 or plain. Call it before the first query. ERR_INVALID, listing the choices: the name
 * is unknown or the processor does not support it. */
enum error_code index_use_kernels(const char *name, struct error *err);
/* The instruction set in use, for the log. Any thread. */
const char *index_kernels(void);
void index_free(struct index *ix);

/* --- writer: the state's owner --- */

/* Switches to another schema, borrows it, and publishes. Traits and events with the same meaning in
 * both stay. The others are emptied, and listings end: see index_refill. The caller must call
 * index_keep again. False: queries are running; retry. */
bool index_switch_schema(struct index *ix, const struct schema *schema);
/* The same for the shard's rules; a new index has the newest. Before RULES_MEASURES it keeps no
 * single events, and its files are those of older releases. Crossing that refills the events.
 * RULES_PROGRAMME change only the files: no older data has what they add. */
bool index_switch_rules(struct index *ix, uint32_t rules);

/* True: traits or events wait for index_refill, after a schema change or damage to the file.
 * Queries that read them get ERR_BUSY, and so does a save. Other queries and all changes go on. */
bool index_is_refilling(const struct index *ix);
/* Refills so many members, or all if a watch needs them. `emit` passes the member's whole profile
 * to index_apply. Call it between log entries, and also before an entry ends that has changed the
 * schema or the watches. Publish afterwards. False: queries are running; retry. */
typedef void (*index_member_cb)(void *ctx, one_id member);
bool index_refill(struct index *ix, uint32_t members, index_member_cb emit, void *ctx);

/* A change to a member, reported by the state machine. All bytes are borrowed for the call; nothing
 * is visible before index_publish. The kinds' numbers are stored: add new ones at the end. */
enum index_op_kind {
    INDEX_ADD,     /* creates an empty member */
    INDEX_REMOVE,  /* removes the member and all its data, including event metrics */
    INDEX_TAG,     /* text: tag; on */
    INDEX_CHANNEL, /* text: source; number: day on which it was last seen; on */
    INDEX_HAS,     /* name: namespace; on */
    INDEX_VALUE,   /* name: enum, string or set trait; text: value; on. One `off` of the old value,
                      one `on` of the new */
    INDEX_NUMBER,  /* name: date, number or counter trait; number; on = exists */
    INDEX_FIRST,   /* name: event; number: day of the first one; on = there is one */
    INDEX_LAST,    /* name: event; number: day of the last one; on = there is one */
    INDEX_EVENT,   /* name: event; an addition to one day's metrics, see struct index_event */
    INDEX_AWAY,    /* the member is moving to another shard: hidden, but its data stays */
    INDEX_BACK,    /* the move was cancelled: the member is visible again */
    INDEX_CROSSED, /* crossings: the shard's new summary of cross-shard merges */
    INDEX_LOT,     /* name: counter; number: an addition to its lot that ends on event->day */
    INDEX_LAPSE,   /* number: today. Subtracts lots of earlier days from all balances */
    INDEX_ERASE,   /* like REMOVE, and drops it from all listings, even if already removed */
    /* For watches, from rules 9. */
    INDEX_CAUSE,   /* name: an index_cause of what the entry does to the member; number: the other
                      One-ID, or 0; on: identities came from that one, and did not go to it */
    INDEX_LEAVING, /* after AWAY: watches still see what this entry has made of the member */
    INDEX_GUEST,   /* the member is another shard's loser of a merge, added only for the watches to
                      judge it: hidden, and removed when the entry ends */
    INDEX_TOTAL,   /* name: event; field; number: its count or sum over all time */
    /* A fork, from rules 13. member: the split's id; number: first slot << 16 | number of slots;
     * on: this is the child. When the entry ends, the members of other slots are hidden for good,
     * and leave the watches without a transition. Listings end. The child's journals are emptied,
     * and begin at split_first_index, so its entry must have no changes of its own. The rebuild of
     * a shard that has ever forked reports the last fork too, without `on`. */
    INDEX_NARROW,
    /* From rules 18. */
    INDEX_CONSENT, /* name: consent; on = it holds */
    INDEX_PENDING, /* name: counter; number: an addition to its points that begin on event->day */
    /* name: a watched namespace; number: a digest of the member's identities in it; on = there are
     * some. For member 0: drops the digests of all members. */
    INDEX_IDS,
    /* From rules 19. name: a searched namespace or event; number: index_search_number; on: adds one
     * such pair, else removes one. */
    INDEX_SEARCH,
    /* From rules 25. on: it is a walk-in, which only a report over events may see. */
    INDEX_WALK_IN,
};

enum index_cause {
    INDEX_CAUSE_NONE,
    INDEX_CAUSE_MERGE,
    INDEX_CAUSE_UNLINK,
    INDEX_CAUSE_FREE,
    INDEX_CAUSE_ERASE,
    INDEX_CAUSE_UNDO,
    INDEX_CAUSE_TABLE, /* only of a transition: see index_set_tables */
};

enum { INDEX_TAGS = 1 << 19 };

struct index_event {
    int32_t day;
    int32_t count;  /* may be negative */
    int64_t second; /* since 1970; 0: unknown, as in the sum of a day's events without history */
    uint32_t tag;   /* of a line: tells the orders of one second apart; below INDEX_TAGS, or 0 */
    /* Per field in the schema's order of the event: an enum's value or a number's sum (millionths).
     * There are schema_n_indexed of them. */
    struct {
        struct bytes text;
        int64_t sum;
        bool present;
    } fields[EVENT_FIELDS_MAX];
};

struct index_op {
    enum index_op_kind kind;
    one_id member;
    name_id name;
    name_id field; /* TOTAL: of the sum; 0: the count */
    struct bytes text;
    int64_t number;
    int64_t second; /* FIRST, LAST: since 1970 */
    bool on;
    const struct index_event *event;
    struct crossings crossings;
};

/* Idempotent except for INDEX_EVENT, INDEX_LOT, INDEX_PENDING and INDEX_SEARCH. ADD of an existing
 * member empties it. Changes to unknown members or names are ignored. */
void index_apply(struct index *ix, const struct index_op *op);
/* Prefetches a member that will soon be changed: call it about eight changes ahead, and again about
 * four ahead. With members in random order, the lookup is most of a change's cost. */
enum index_hint { INDEX_HINT_FIRST, INDEX_HINT_SECOND };
void index_prefetch(const struct index *ix, one_id member, enum index_hint hint);
/* Sets the log index that the changes so far correspond to; 0 during a rebuild. */
void index_set_applied(struct index *ix, uint64_t log_index);
uint64_t index_applied(const struct index *ix);
/* Makes pending changes visible if no query is running; true if none remain pending. */
bool index_publish(struct index *ix);
/* Drops event metrics of days that no window can reach (keep_days), and ignores additions to them
 * from now on; cheap to call each day. */
void index_expire(struct index *ix, int32_t today);

/* Runs one step of a scrub, which drops all values that only removed members had. Call it between
 * log entries, with `*cursor` 0 at first, and publish afterwards. After the last step, a saved
 * index holds only the One-IDs of members removed before the first step. Query results do not
 * change. */
enum index_scrubbed {
    INDEX_SCRUB_DONE,
    INDEX_SCRUB_MORE,
    INDEX_SCRUB_LISTED /* a listing needs a removed member; `force` ends such listings instead */
};
enum index_scrubbed index_scrub(struct index *ix, uint32_t *cursor, bool force);

/* A saved segment's expression, or a computed trait's measure; NULL stands for none. */
struct index_definition {
    const struct expr *expr;
    const struct measure *measure;
};
enum { INDEX_KEPT_MAX = 4096 };
/* Replaces the kept aggregates with the first INDEX_KEPT_MAX distinct ones that these definitions
 * read. Any query or watch that reads one of them then finds it in a column, as far as memory
 * allows. Saved segments and computed traits that a definition refers to must be in the list too.
 * The list survives index_load, but is not saved. */
void index_keep(struct index *ix, const struct index_definition *definitions, size_t n);
/* Sets the reference day of kept aggregates and watches (watch.h). Queries for another day read the
 * events instead. The day is saved: a loaded index has the day of its log position. */
void index_set_today(struct index *ix, int32_t today);
/* Retains the version of the look-up tables that watches and kept aggregates read from this entry
 * on. The files do not name it. So give the state's version before index_load or a rebuild, and
 * then each later one, also in the entries that a loaded index already has. Publish afterwards. */
void index_set_tables(struct index *ix, const struct lookup *tables);

/* --- queries: any thread --- */

/* A saved segment's expression by name (borrowed for the query's duration); NULL: there is none. */
typedef const struct expr *(*index_segment_cb)(void *ctx, struct bytes name);

struct index_query {
    /* The schema of `expr`: ERR_BUSY if the index has switched since. NULL: no check. */
    const struct schema *schema;
    const struct expr *expr;
    int32_t today;           /* day number that windows and `ago` count from */
    int64_t now;             /* as in struct moment */
    msec_t deadline_mono_ms; /* 0: none; checked between chunks */
    const bool *cancelled;   /* may be NULL; checked between chunks (an atomic load) */
    index_segment_cb segment;
    void *segment_ctx;
    struct crossings *crossings; /* out: the value at the query's log position; may be NULL */
    uint64_t listing;            /* list this listing's members; 0: evaluate the query now */
    uint64_t asker;              /* the owner of a new listing */
    /* Called whenever `cancelled` is checked; true has the same effect. May be NULL. */
    bool (*must_yield)(void *ctx);
    void *yield_ctx;
    /* A scope (segment/within.h), or NULL. Only its members match, count as the population, and
     * appear on the pages of a listing. Queries that are answered together have the same. */
    const struct expr *within;
    /* The version that joins read, borrowed. NULL: that of index_set_tables. */
    const struct lookup *tables;
};

/* True: queries wait for a change, which waits for the running queries. Any thread. */
bool index_has_waiting_queries(struct index *ix);

/* As the last INDEX_NARROW said; zero without one. */
struct index_range {
    struct slot_range slots;
    uint64_t split;
};
/* `slots.n`, without waiting. It never returns to an earlier value, so a query has seen the range
 * that this gives both before and after it. */
uint16_t index_slots(const struct index *ix);
/* Waits for pending changes, like a query. ERR_TIMEOUT. */
enum error_code index_get_range(struct index *ix, msec_t deadline_mono_ms, struct index_range *out,
                                struct error *err);

struct index_count {
    uint64_t members;    /* that satisfy the query */
    uint64_t population; /* live members of the shard */
    uint64_t applied;    /* log index at which the count is exact */
};

/* ERR_TIMEOUT, ERR_CANCELLED, ERR_UNKNOWN_NAME (segment, or a name newer than the index),
 * ERR_TOO_LARGE (saved segments too deep, too many, or cyclic), ERR_NOMEM. */
enum error_code index_count_members(struct index *ix, const struct index_query *q,
                                    struct index_count *out, struct error *err);

/* Runs many queries in one pass, at one point of the log. The first query's deadline and
 * cancellation apply to all. Queries fail independently: `answers[i].err.code` is ERR_OK for each
 * one that succeeded. */
struct index_answer {
    struct error err;
    struct index_count count;
};
enum error_code index_count_many(struct index *ix, const struct index_query *queries, size_t n,
                                 struct index_answer *answers, struct error *err);

/* Counts each combination of up to INDEX_OVERLAP_MAX queries in one pass. `counts` has 1 << n
 * entries: counts[mask] is the number of members that satisfy exactly the queries in `mask`
 * (counts[0]: none). `all->members` counts those that satisfy any. Deadline and cancellation as in
 * index_count_many; an error in one query fails the call. */
enum { INDEX_OVERLAP_MAX = 8 };
enum error_code index_overlap(struct index *ix, const struct index_query *queries, size_t n,
                              uint64_t *counts, struct index_count *all, struct error *err);

/* A count's explanation: one row per term and operator, in evaluation order. */
enum index_operator { INDEX_TERM, INDEX_AND, INDEX_OR, INDEX_NOT };
enum index_strategy {
    INDEX_BY_NONE,   /* an operator, or a term that is always true or false */
    INDEX_BY_SET,    /* a stored set of members */
    INDEX_BY_COLUMN, /* a value per member; scanned, or probed if few candidates remain */
    INDEX_BY_EVENTS, /* the window's event rows are summed */
    INDEX_BY_WINDOW, /* a kept aggregate */
};
struct index_explain_row {
    struct bytes text; /* the term in canonical form: personal data; operators: their name */
    uint32_t depth;    /* nesting depth; 0 for the root */
    enum index_operator operator;
    enum index_strategy strategy;
    uint64_t estimate;    /* members, as estimated for ordering the terms */
    uint32_t chunks;      /* chunks in which it was evaluated */
    uint32_t skipped;     /* the other chunks: no candidates or no live members */
    uint32_t emptied;     /* chunks in which it left no candidate */
    uint32_t decided;     /* chunks decided by minimum and maximum alone */
    uint32_t probed;      /* chunks probed member by member */
    uint64_t nanoseconds; /* including its children */
};
/* index_count_members with an explanation; rows and texts are allocated in `arena`. */
enum error_code index_count_explain(struct index *ix, const struct index_query *q,
                                    struct index_count *out, struct arena *arena,
                                    struct index_explain_row **rows, size_t *n_rows,
                                    struct error *err);

/* Freezes the query's current members under the caller's ID `q->listing`, and puts their count in
 * `*members`. A member removed later stays listed with its last known data, unless it is erased. A
 * listing expires after INDEX_LISTING_IDLE_MS without use. At INDEX_LISTINGS_MAX, the owner with
 * the most listings loses its least recently used one. Also ERR_BUSY. */
enum { INDEX_LISTINGS_MAX = 64, INDEX_LISTING_IDLE_MS = 10 * 60 * 1000 };
#define INDEX_LISTING_GONE "the listing has expired: begin again"
enum error_code index_begin_listing(struct index *ix, const struct index_query *q,
                                    uint64_t *members, struct error *err);
/* Counts as a use. ERR_TOO_OLD, as from the list calls: the listing has expired. */
enum error_code index_keep_listing(struct index *ix, uint64_t listing, struct error *err);
/* Frees the listing early, unless it is unknown or being read. */
void index_end_listing(struct index *ix, uint64_t listing);
/* Its last page has been read. It stays, because that page may be asked for again. */
void index_finish_listing(struct index *ix, uint64_t listing);
/* True: an unfinished listing has been used within INDEX_LISTING_BUSY_MS, or a watch's unfinished
 * listing within INDEX_LISTING_IDLE_MS. A fork ends both. Any thread; it does not wait for the
 * writer. */
enum { INDEX_LISTING_BUSY_MS = 60 * 1000 };
bool index_is_listing(struct index *ix);

/* Lists members in ascending One-ID order after `cursor`, the last One-ID returned (0 at first).
 * The cursor stays valid across updates, restarts, rebuilds and replicas: a member that matches
 * throughout is listed exactly once. `*next` is the next cursor, 0 at the end. Also ERR_INVALID: a
 * limit of 0. */
enum error_code index_list_members(struct index *ix, const struct index_query *q, one_id cursor,
                                   size_t limit, one_id *out, size_t *n_out, one_id *next,
                                   struct error *err);

/* The same page with selected fields of each member, all from the index. The result lives in
 * `arena` or in the schema; values are personal data. */
enum index_field_kind {
    INDEX_FIELD_TRAIT,
    INDEX_FIELD_MEASURE,
    INDEX_FIELD_LEVEL,
    INDEX_FIELD_TAGS,
    INDEX_FIELD_CHANNELS
};
struct index_field {
    enum index_field_kind kind;
    const struct schema_trait *trait; /* INDEX_FIELD_TRAIT */
    const struct measure *measure;    /* INDEX_FIELD_MEASURE */
};
struct index_cell {
    bool present;       /* false: no value (for the level: below the first) */
    int64_t number;     /* number (millionths), date (day), counter; a measure's value_shown */
    struct bytes text;  /* enum, string, level; a measure's text */
    struct bytes *list; /* set trait, tags, channels: sorted by bytes */
    size_t n_list;
};
struct index_rows {
    one_id *members;
    struct index_cell *cells; /* n rows of n_fields, in the fields' order */
    size_t n;
    one_id next; /* as with index_list_members */
};
enum error_code index_list_rows(struct index *ix, const struct index_query *q, one_id cursor,
                                size_t limit, const struct index_field *fields, size_t n_fields,
                                struct arena *arena, struct index_rows *out, struct error *err);

/* --- saving --- */

/* Lets whole saves move event rows from RAM to mapped files beside the index file, with totals that
 * speed up long windows. A chunk's rows move once `least_bytes` of them are new. 0, as at first:
 * they stay. No save may be running. */
enum { INDEX_ROW_FILE_LEAST_BYTES = 256 << 10 };
void index_allow_row_files(struct index *ix, uint64_t least_bytes);
/* Call it before each member of a rebuild. If a chunk has just become full, it moves that chunk's
 * rows to files as a save would, and removes the earlier index at `path`. After an error they stay
 * in RAM. Writer's thread, no query or save running. */
void index_spill_full_chunk(struct index *ix, const char *path);
/* True: the last whole save has left row files with members that a scrub has cleaned. Each whole
 * save replaces some of them. Any thread. */
bool index_has_stale_files(const struct index *ix);
/* Begins a checkpoint. Writer's thread, between log entries, published, and no save running.
 * `is_whole`: afterwards there is to be no file of changes. */
void index_freeze(struct index *ix, bool is_whole);
/* Makes the index durable at least up to the last index_freeze. It appends the changes to
 * `<path>.changes`, or saves the whole index if a start would else be slow. Any thread, one save at
 * a time; it may be repeated. Trickles (base/trickle.h) until `*is_urgent`. After an error the
 * files are behind, until a later call succeeds. */
enum error_code index_save_frozen(struct index *ix, const char *path, uint64_t cluster_id,
                                  uint16_t shard, const atomic_bool *is_urgent, struct error *err);
/* Writes all published data to `path` (temporary file, XXH3 per part, fsync, rename, fsync of the
 * folder). `store_index` is the applied index of the matching checkpoint; ERR_INVALID if the index
 * is behind it. Counts as a query while it copies what is in RAM, but not while it writes. One
 * save at a time, and always to the same path once there are row files. */
enum error_code index_save(struct index *ix, const char *path, uint64_t cluster_id, uint16_t shard,
                           uint64_t store_index, struct error *err);
/* Verifies the event metrics in the row files, for as long as `is_wanted`, if given. ERR_CORRUPT,
 * once for a file: they are damaged, and index_is_refilling. Any thread, but not during index_load.
 */
enum error_code index_verify(struct index *ix, bool (*is_wanted)(void *ctx), void *ctx,
                             struct error *err);
/* False: index_load has left row files to index_verify. */
bool index_is_verified(const struct index *ix);
/* Loads the file and its changes into an empty index. ERR_NOT_FOUND, ERR_CORRUPT, ERR_MISMATCH
 * (other schema, shard, cluster, version, or not of `store_index`): the index is still empty and
 * the caller rebuilds from the profiles. So it does if index_applied is behind its state, because
 * changes were lost. If it is ahead, replay skips what it covers. Writer's thread, no query running
 * (else ERR_BUSY). */
enum error_code index_load(struct index *ix, const char *path, uint64_t cluster_id, uint16_t shard,
                           uint64_t store_index, struct error *err);

struct index_stats {
    uint64_t members, bytes;
};
/* Writer's thread. */
void index_get_stats(const struct index *ix, struct index_stats *out);

#endif
