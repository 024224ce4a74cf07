/* Shared by the machine's files: its state, and its rows in the store. */
#ifndef MACHINE_INTERNAL_H
#define MACHINE_INTERNAL_H

#include "book.h"
#include "flight.h"
#include "followed.h"
#include "forgetting.h"
#include "import_queue.h"
#include "inbox.h"
#include "kinds.h"
#include "memory.h"
#include "record.h"
#include "tombstones.h"

#include <profiles/split.h>
#include <proto/facts.h>
#include <segment/parsed.h>

/* A watched segment, or a watch on fields. */
struct machine_watch {
    uint8_t name[NAME_MAX_LEN];
    uint8_t len;
    int32_t asked;     /* the log's day of the last request for it; 0: before the first DAY */
    struct buf fields; /* each as `bytes`; empty for a segment */
    one_id filled;     /* it has not begun, and profiles up to this one have digests; 0: it has */
};
struct machine_watches {
    struct machine_watch list[INDEX_WATCHES_MAX];
    size_t n;
    uint64_t generation; /* increases whenever the watches change; not stored */
};

/* An estimate of the part of the counters that PRUNE has yet to take away. It may fall below 0. */
struct foreign_share {
    int64_t profiles, identities, tombstones;
};

/* What the shell reads of the head of shard 0's look-up tables (profiles/tables.h). */
struct table_summary {
    uint64_t version, oldest, bytes;
    msec_t expiry_ms, due_ms; /* of the first change after `oldest`; of any other upkeep */
};

struct machine {
    struct machine_options o; /* a mirror has its parent's `shard` */
    shard_id number;          /* its own */
    struct arena scratch;     /* of one command; reset before the next */
    struct buf key, row, join;
    struct book_pads pads;
    struct inbox_desk desk;
    one_id merged; /* for the reply of this command */
    msec_t clock;  /* never goes back */
    uint64_t last_lamport;
    uint32_t last_seq;
    one_id fence; /* no proposed One-ID up to this one is opened (peek.h) */
    uint64_t next_handle, next_refused;
    uint64_t barriers;           /* ever written; without any, new identities need no look-up */
    bool has_digest_barriers;    /* barrier_expect_digests */
    uint64_t erasures;           /* machine_erasures */
    struct shard_stats counters; /* only the fields that the machine maintains */
    bool dirty;                  /* a field above has changed and must be written */
    uint64_t digest;             /* of the 'S' row as it was written last; 0: never */
    struct flight flight;
    struct catalogue
        *catalogue;       /* schema and saved segments of the cluster, as this shard has them */
    struct parsed parsed; /* the measures of sidebars */
    bool has_tickets;     /* some automation of the catalogue has `once: order` */
    msec_t buyers_since;  /* when its oldest known buyer was created (closing.h); 0: none yet */
    bool takes_events;    /* there is a schema */
    int32_t today;        /* never goes back; 0: none yet */
    uint64_t tables_version;
    const struct lookup *tables;
    struct table_summary table_summary;
    struct machine_watches watches;
    struct followed followed;
    struct cluster_map *map; /* shard 0: its epoch is 0 before there is one. NULL at the others */
    struct table_memo table_memo;
    struct tombstones tombstones;
    struct forgetting forgetting;
    msec_t row_holds_due_ms; /* of their next step of expiry; FORGETTING_NEVER: there are none */
    struct import_queues imports;
    struct machine_archives archives;
    struct machine_split split;
    struct machine_mirror mirror;
    bool is_forking;       /* this entry has ended the mirror */
    uint64_t refused_from; /* refused pairs with lower numbers are its parent's */
    struct foreign_share foreign;
    struct error error; /* sticky: a row that does not decode */
};

/* REFUSED_KEPT: the number of newest refused pairs that are kept. */
enum { REFUSED_KEPT = 1 << 20, HOLDERS_MAX = 1024, CONTENT_MAX = 32 << 20, LOCAL_HOPS_MAX = 64 };

/* Frees what commands have allocated: all but the catalogue, the watches and the map. */
void machine_free_parts(struct machine *m);
/* Remembers that the state is damaged; `what` names the kind of row. */
void machine_damaged(struct machine *m, const char *what);
bool machine_owns(const struct machine *m, slot_id slot);
/* A new One-ID at `slot`, greater than `above` (0: no bound); 0 if the time bits overflow. */
one_id machine_new_one_id(struct machine *m, slot_id slot, one_id above);
/* A One-ID at `slot` that machine_new_one_id never gives out; 0 if the time bits overflow. */
one_id machine_propose_one_id(const struct machine *m, slot_id slot, msec_t now_ms);
uint64_t machine_new_handle(struct machine *m);
void reply_fail(struct reply *out, enum error_code code, const char *text);
/* Like reply_fail, but copies the text into `arena`. */
void reply_fail_copy(struct reply *out, enum error_code code, const char *text,
                     struct arena *arena);
/* Answers with a copy of `from` in `field`, which is a member of `out`. */
void reply_copy(struct reply *out, struct bytes *field, const struct buf *from,
                struct arena *arena);

/* The shard that numbers the schema and the saved segments. */
enum { SEGMENTS_AUTHORITY = 0 };
/* The shard that has the cluster map. */
enum { MAP_AUTHORITY = 0 };

/* --- rows (rows.c) --- */

/* Keys are built in m->key and borrow it until the next key. */
struct bytes key_of_identity(struct machine *m, struct identity id);
struct bytes view_key(struct machine *m, one_id p);
struct bytes key_of_number(struct machine *m, enum kind kind, uint64_t number);
/* The key of a part of a key_of_number row. Parts sort directly after their row, so that one event
 * changes few pages. */
struct bytes key_of_part(struct machine *m, enum kind kind, uint64_t number, uint32_t part,
                         size_t width);
/* The number after the first byte of a key, such as a One-ID. */
static inline uint64_t row_key_number(struct bytes key)
{
    struct reader r = reader_of(key);
    (void)reader_u8(&r);
    return reader_be64(&r);
}

struct entry {
    one_id profile;
    uint32_t version;
};
bool entry_decode(struct bytes value, struct entry *out);
bool entry_is_foreign(const struct machine *m, struct identity id);
/* False also for a foreign one. */
bool entry_get(struct machine *m, struct identity id, struct entry *out);
void entry_put(struct machine *m, struct identity id, struct entry e);
/* REPAIR: moves an existing entry forward; never makes one. */
void entry_repair(struct machine *m, struct identity id, struct entry e);
/* Deletes the entry if it points to `p`. */
void entry_drop(struct machine *m, struct identity id, one_id p);

/* --- fragments (fragment.c) --- */

/* The first byte of a fragment that names an inbox, and of a view that has one. The other is that
 * of such a view with `has_no_cover`. */
enum { FORM_WITH_INBOX = 0xFE, FORM_WITHOUT_COVER = 0xFC };
/* The first byte of a fragment with layers or notes. */
enum { FORM_WITH_IMPORTS = 0xFB };

/* The fragment of one identity, with the events that wait for it. `facts` borrow from the store
 * until the fragment is put. */
struct fragment {
    struct memory memory; /* valid unless record_has_view */
    struct bytes facts;   /* the firm ones; layers_whole has all */
    struct bytes layers;  /* of open imports, like `notes` (layers.h) */
    struct table notes;
    int16_t *buckets; /* of behaviour rows, in the order they were made; in the scratch arena */
    size_t n_buckets;
    uint32_t ledger_blocks; /* ever begun (ledger.c) */
    bool has_link;          /* a recorded link of an operator has named the identity */
    one_id inbox;           /* the person whose inbox admits it; 0: none does */
    uint32_t n_joined;      /* events of that inbox. With any, only fragment_put writes `parts` */
    struct fragment_part *parts;
    bool is_large; /* a row of cells has become too large for an inbox */
    bool has_shed; /* cells have been deleted since it was read from the store */
};
static inline bool fragment_has_imports(const struct fragment *f)
{
    return f->layers.len > 0 || f->notes.n > 0;
}
/* False if the fragment is missing or damaged; that marks the state as damaged. Does not validate
 * the facts: the store's checksum covers them. */
bool fragment_get(struct machine *m, uint64_t handle, struct fragment *out);
/* Like fragment_get, but a missing one is no damage. */
bool fragment_find(struct machine *m, uint64_t handle, struct fragment *out);
/* The same without its inbox. */
bool fragment_find_stored(struct machine *m, uint64_t handle, struct fragment *out);
/* Once for each fragment_get. */
void fragment_put(struct machine *m, uint64_t handle, const struct fragment *f);
/* Would fragment_put change the view's row of a foreign person? */
bool fragment_has_foreign_events(const struct machine *m, const struct fragment *f);
/* Deletes it with its cells, ledger and notes, and returns its message ids. The caller drops its
 * inbox. */
struct memory fragment_drop(struct machine *m, uint64_t handle);
bool fragment_take(struct machine *m, struct bytes row, struct fragment *out);
void fragment_encode(const struct fragment *f, struct buf *out);
/* Its rows of cells and of the ledger, as store_get, store_put and store_del. */
bool fragment_part_get(struct machine *m, const struct fragment *f, struct bytes key,
                       struct bytes *value);
void fragment_part_put(struct machine *m, struct fragment *f, struct bytes key, struct bytes value);
void fragment_part_delete(struct machine *m, struct fragment *f, struct bytes key);

/* --- facts (rows.c) --- */

/* Finishes a builder of valid facts, into the scratch arena. */
struct bytes facts_built(struct machine *m, struct facts_builder *b);
/* The facts of an identity without events. In the scratch arena. */
struct bytes facts_of_identity(struct machine *m, struct identity id);
/* The join, in the scratch arena. */
struct bytes facts_joined(struct machine *m, struct bytes a, struct bytes b);
/* The join of `n` parts, in the scratch arena. */
struct bytes facts_folded(struct machine *m, const struct bytes *parts, size_t n);

/* refused.c. Counts a refusal in the row of its pair; ignores the given `number` and `times`. */
void refused_note(struct machine *m, const struct refused_row *event);
/* Keeps a pair of another shard, and counts nothing. */
void refused_adopt(struct machine *m, const struct refused_row *row);
/* False: it is not kept, or was forgotten. */
bool refused_get(struct machine *m, uint64_t number, struct refused_row *out);
/* Remembers a link that an undo must try again, and that no listing shows. REFUSAL_FREED: a limit
 * has displaced the identity. */
void refused_note_for_undo(struct machine *m, const struct refused_row *link);
/* Empties the row, if it is one of an undone import. */
void refused_forget_undone(struct machine *m, uint64_t number);
/* Empties the rows for undos that no undo will read. Looks at `limit` rows from `number` downwards,
 * and returns the next number; 0: none is left. */
uint64_t refused_forget_unneeded(struct machine *m, uint64_t number, uint32_t limit);
/* Do listings show it? */
bool refused_is_shown(const struct machine *m, const struct refused_row *row);
/* The number of the first pair that may be kept, behind `cursor`. */
uint64_t refused_first(const struct machine *m, uint64_t cursor);
/* Copies its texts into the arena. */
void refused_copy(struct arena *arena, struct refused_row *row);
void refused_read_relinks(struct machine *m, msec_t now_ms, const struct command *c,
                          struct arena *arena, struct reply *out);
/* Empties the rows that name the identity. */
void refused_forget(struct machine *m, uint64_t digest);

/* --- profiles (profile.c) --- */

struct profile {
    one_id id;
    struct record rec;
    bool changed;         /* the record must be written */
    struct memory memory; /* its message ids; loaded, and written, with the view */
    struct bytes view;    /* profile_fold, as of now; in the scratch arena */
    struct bytes shown;   /* the view as last emitted to the segment index */
    bool view_changed;
    bool has_new_current; /* an identity may have been called current; for followed_note */
    /* Its book's cover is known to be empty, as loaded and as it will be saved. Only an event sets
     * the second, so every other change of the view ends that knowledge. */
    bool had_no_cover, has_no_cover;
    bool may_have_inbox;   /* known with the view */
    uint64_t shared_book;  /* one side of a preview: it has a part of this book */
    enum book_share share; /* of that book */
};

/* False if there is no such profile, or it is foreign. Copies the record, so it outlives writes.
 * Loads neither the view nor the identities in the overflow table (overflow.c). */
bool profile_load(struct machine *m, one_id id, struct profile *out);
bool profile_is_foreign(const struct machine *m, one_id id);
/* Also loads a foreign one. */
bool profile_load_any(struct machine *m, one_id id, struct profile *out);
/* Deletes a record in any state, with all that belongs to it but its notice and receipt. */
void profile_delete(struct machine *m, struct profile *p);
/* Also fetches those of `ids` that the profile holds, and the edges from ids[0] to the others. */
bool profile_load_with(struct machine *m, one_id id, const struct identity *ids, size_t n,
                       struct profile *out);
/* Loads memory, view and shown of a profile that has its content. */
void profile_load_view(struct machine *m, struct profile *p);
/* Like profile_load_view, for a profile without a view row whose fragment is loaded. */
void profile_view_is(struct machine *m, struct profile *p, const struct fragment *f);
struct view_row {
    struct memory memory;
    struct bytes facts, inbox;
    bool has_no_cover; /* kept only with an inbox */
};
/* Borrows. False: damaged. */
bool view_row_take(struct bytes row, struct view_row *out);
void view_row_put(struct buf *out, const struct view_row *v);
void profile_set_view(struct profile *p, struct bytes view);
/* After identities have left. Closes the inbox, and writes the record, message ids and view.
 * record_has_view decides their rows. */
void profile_save_all(struct machine *m, struct profile *p);
/* A namespace's rank. An event's identity with the lowest rank is its primary. */
uint64_t profile_rank(const struct machine *m, name_id id);
/* The index of the strongest identity, a firm one if possible; a read by an old One-ID follows it.
 */
size_t profile_witness(const struct machine *m, const struct record *r);
/* Where to look next for an identity that the record does not hold with content; 0: nowhere. */
one_id profile_next(struct machine *m, const struct record *r, struct identity id);
/* Writes the changed parts. */
void profile_save(struct machine *m, struct profile *p);

/* ABSENT means no record. profile.c lists the allowed moves and updates the counters. */
enum { PROFILE_ABSENT = 0 };
void profile_move(struct machine *m, struct profile *p, uint8_t to);

/* Adds an unowned identity to the record, with an empty fragment. */
void profile_bind(struct machine *m, struct profile *p, struct identity id, uint32_t version);
/* Recomputes the join of its fragments and of its book's facts, in the scratch arena. */
struct bytes profile_fold(struct machine *m, const struct record *r);
/* A copy with all identities, including this command's. It writes nothing. */
struct record profile_all_ids(struct machine *m, const struct record *r);

/* --- the overflow table of a record (overflow.c) --- */

/* Fetches `ids` and their edges from the table. Call it before adding to the record. */
void overflow_fetch(struct machine *m, struct record *r, const struct identity *ids, size_t n);
/* Fetches all identities and absorbed profiles. */
void overflow_fetch_ids(struct machine *m, struct record *r);
/* Fetches all identities, absorbed profiles and edges. */
void overflow_fetch_all(struct machine *m, struct record *r);
bool overflow_has_absorbed(struct machine *m, const struct record *r, one_id loser);
bool overflow_find_moved(struct machine *m, const struct record *r, struct identity id,
                         struct record_moved *out);
/* A complete copy of the record, including this command's additions. */
struct record overflow_whole(struct machine *m, struct record *r);
/* Deletes the table of a fully fetched record. Any entry may then be changed or removed. */
void overflow_dissolve(struct machine *m, struct record *r);
/* Appends the value of a table's entry, with its handle raised by `shift` if it has one. */
void overflow_shift_handle(struct bytes value, uint64_t shift, struct buf *out);
/* Write a fetched identity or edge that has changed, if it is in the table. The caller writes the
 * record's row. */
void overflow_update_id(struct machine *m, struct record *r, size_t at);
void overflow_update_edge(struct machine *m, struct record *r, const struct record_edge *e);
/* Writes the new entries; the caller writes the record's row. */
void overflow_store(struct machine *m, struct record *r);

/* --- bounded lists (bounds.c) --- */

/* `what`: the tag, or the name of the list; lives until the command ends. */
typedef void (*bounds_left_out_cb)(void *ctx, struct bytes what, enum refusal reason);
/* The facts of an event without the entries that the profile has no room for. Tags that the event
 * removes make room first; new entries are taken in the order of their names. */
struct bytes bounds_admit(struct machine *m, struct bytes view, struct bytes event,
                          bounds_left_out_cb left_out, void *ctx);
/* A merge keeps all entries of both people, so it has a bound of its own: on the bytes of their
 * views. */
bool bounds_allow_merge(size_t view_a, size_t view_b);
/* Removed tags and elements are remembered so that a late event does not set them again. Forgets
 * the oldest if there are too many. Call it after the event's fragment is written. */
void bounds_forget(struct machine *m, struct profile *p, struct bytes event);

/* --- behaviour (behaviour.c) --- */

/* Adds `n` events of one day to the rows, drops buckets outside every window, and updates the
 * fragment's bucket list (the caller writes the fragment). False: the row has no room for a new
 * combination of values, so an event counts without its enum fields, which are removed from it. */
bool behaviour_add(struct machine *m, uint64_t handle, struct fragment *f, struct behaviour *events,
                   size_t n);
/* The same for events that arrived earlier, and whose expiry is expected already. */
bool behaviour_join(struct machine *m, uint64_t handle, struct fragment *f,
                    struct behaviour *events, size_t n, int16_t first_bucket);
/* Takes an event out of its cell, if that is still kept. The caller writes the fragment. */
void behaviour_remove(struct machine *m, uint64_t handle, struct fragment *f,
                      const struct behaviour *b);
/* The buckets before this one are outside every window. */
int16_t behaviour_first_bucket(const struct machine *m);
/* Has it a row that a full inbox might bring to its limit? */
bool behaviour_is_large(struct machine *m, uint64_t handle, const struct fragment *f);
/* False: it had no enum field. */
bool behaviour_drop_enums(struct behaviour *b);
/* The day on which a cell may go. An event that the schema no longer has is kept like the longest.
 */
int64_t behaviour_expiry_day(const struct schema *s, name_id event, int64_t day);
int16_t behaviour_bucket(int32_t day);
bool behaviour_row_get(struct machine *m, uint64_t handle, const struct fragment *f, int16_t bucket,
                       struct bytes *row);
void behaviour_row_put(struct machine *m, uint64_t handle, int16_t bucket, struct bytes row);
/* Stores a valid row that comes from another shard, and notes when it expires. */
void behaviour_row_import(struct machine *m, uint64_t handle, int16_t bucket, struct bytes row);
/* Deletes the cells that have outlived their event's keep_days, and updates the fragment's bucket
 * list (the caller writes the fragment). Returns the bytes that it has read. */
size_t behaviour_expire(struct machine *m, uint64_t handle, struct fragment *f);
void behaviour_drop(struct machine *m, uint64_t handle, const struct fragment *f);

/* A cell of a row. `fields` has its combination of values (FIELD_ENUM), then its sums
 * (FIELD_NUMBER), each sorted by id. `sums` has the exact sums at the same indexes. */
struct behaviour_cell {
    name_id event;
    int32_t day;
    int64_t count;
    struct behaviour_field fields[2 * EVENT_FIELDS_MAX];
    wide_t sums[2 * EVENT_FIELDS_MAX];
    size_t n_fields;
};
struct behaviour_iter {
    struct reader r;
};
/* False if the row has another version. */
bool behaviour_iter_init(struct behaviour_iter *it, struct bytes row);
bool behaviour_next(struct behaviour_iter *it, struct behaviour_cell *out);
bool behaviour_row_check(struct bytes row, int16_t bucket);

/* --- portable content (content.c) --- */

struct content_row {
    int16_t bucket;
    struct bytes row;
};
struct content_id {
    struct identity id;
    uint32_t version;
    struct never_link *tags;
    size_t n_tags;
    struct bytes facts;
    struct content_row *rows;
    size_t n_rows;
    struct bytes ledger;
    bool has_link; /* as in struct fragment */
    struct bytes marks, layers, notes;
};
struct content {
    bool born_merging;
    struct evidence evidence; /* for the merge */
    struct content_id *ids;
    size_t n_ids;
    struct record_edge *edges;
    size_t n_edges;
    struct bytes imports;     /* as in struct record */
    struct bytes message_ids; /* as memory_import takes them */
    struct bytes book;        /* as records_import takes it; empty: none */
    uint64_t schema;          /* with a book: the number that its shard had */
};
void content_encode(struct machine *m, const struct profile *p, struct buf *out);
bool content_decode(struct machine *m, struct bytes in, struct content *out);
/* The content of a claimed profile: only its identity. So CLAIM need not send it. */
void content_of_claim(struct machine *m, struct identity id, struct content *out);

/* --- updates for the segment index (emit.c) --- */

void emit_add(struct machine *m, one_id member);
void emit_remove(struct machine *m, one_id member);
void emit_erase(struct machine *m, one_id member);
/* away: the member began to merge into a profile of another shard. back: the merge was aborted. */
void emit_away(struct machine *m, one_id member);
void emit_back(struct machine *m, one_id member);
/* Whether it is a walk-in, as its record's flag says. */
void emit_walk_in(struct machine *m, const struct profile *p);
/* After the counters' crossings have changed. */
void emit_crossings(struct machine *m);
/* Of the last fork. */
void emit_narrow(struct machine *m, bool is_child);
/* After the day has changed: lots expire. */
void emit_lapse(struct machine *m);
/* Emits the difference between p->shown and p->view, then updates p->shown. */
void emit_view(struct machine *m, struct profile *p);
/* Joins an event's facts into p->view and emits the changes. Equals profile_set_view plus
 * emit_view, but does not compare two whole views. */
void emit_join(struct machine *m, struct profile *p, struct bytes facts);
/* Emits a whole profile that the index does not have. */
void emit_profile(struct machine *m, struct profile *p);
/* The same for installed content, with the sheets of its book. It leaves out their records. */
void emit_content(struct machine *m, struct profile *p, struct bytes sheets);
static inline int64_t emit_second_of(msec_t ts)
{
    return ts / 1000 - (ts % 1000 < 0);
}
/* emit_rows.c. `has_sheet`: the book has the event, so it can be emitted singly again. */
void emit_behaviour(struct machine *m, one_id member, const struct behaviour *b, bool has_sheet);
/* The same for an event `e` of the book whose derived fields are set in `row`. */
void emit_derived(struct machine *m, one_id member, const struct schema_event *e,
                  const struct behaviour *b, struct index_event *row);
/* The events that count in the fragments of a fully fetched record. Their sheets lie in the stored
 * `book` (0: none), or are the valid `sheets` of its content. */
void emit_fragments(struct machine *m, one_id member, const struct record *r, uint64_t book,
                    struct bytes sheets);

/* --- limits.c --- */

/* May `l` merge into `w`? REFUSAL_NONE, LIMIT or NEVER_LINK. */
enum refusal merge_refusal(struct machine *m, struct record *w, struct record *l,
                           enum mandate mandate);
/* After an operator's merge: drops the tags of which the profile holds both sides. */
void limits_lift(struct machine *m, struct profile *p);
/* The record must be fully fetched. */
bool limits_has_both_sides(struct machine *m, const struct record *r);
/* How many more identities of the namespace it may take. */
uint32_t limits_room(const struct machine *m, const struct record *r, name_id ns);
/* Encodes `held` of struct command: for each namespace, the number of identities in the record and
 * in `coming`. Empty: no memory. */
struct bytes limits_held(struct machine *m, const struct record *r, const struct identity *coming,
                         size_t n_coming, struct arena *arena);
/* Like merge_refusal, for a profile of another shard that `held` describes. */
enum refusal limits_refuse(const struct machine *m, const struct record *r, struct bytes held,
                           enum mandate mandate);
/* Would a limit break if that profile merged into `r` with all its incoming identities? */
bool limits_are_tight(const struct machine *m, const struct record *r, struct bytes held);

/* --- over_limit: newest (newest.c) --- */

/* Do new identities of the namespace still displace old ones in this profile? */
bool newest_applies(const struct schema_namespace *ns, const struct record *r);
/* As limits_room, for an event that may displace identities which were linked before it. */
uint32_t newest_room(struct machine *m, struct profile *p, const struct command *c,
                     const struct schema_namespace *ns);
/* Frees the oldest beyond each limit, after event `c`. Returns their ERASING record; 0: none. */
one_id newest_trim(struct machine *m, struct profile *p, const struct command *c);
/* The index of the current identity, or -1. The record must be fully fetched. */
ptrdiff_t newest_current(struct machine *m, const struct record *r, struct bytes view, name_id ns);

/* --- commands --- */

static inline struct evidence evidence_of(const struct command *c)
{
    if (c->type != COMMAND_APPLY && c->origins.len > 0) /* its two identities are aliases */
        return (struct evidence){.ts = c->ts, .import = c->import};
    return (struct evidence){.message_id = c->message_id,
                             .source = c->source,
                             .ts = c->ts,
                             .mandate = c->mandate,
                             .import = c->import};
}
static inline bool evidence_is_hash(const struct evidence *e)
{
    return e->message_id.len == 0 && e->mandate == MANDATE_EVENT;
}
/* A mandate counts once: if the person already has the message, it is MANDATE_EVENT. */
enum mandate merge_mandate(struct machine *m, const struct profile *p, const struct evidence *e);

void apply_event(struct machine *m, const struct command *c, struct arena *arena,
                 struct reply *out);
/* Counts a spare for the LIVE profile that it names, without links and without tests of spends. */
void apply_spare(struct machine *m, const struct command *c);
/* update.c: an event by One-ID. */
void update_profile(struct machine *m, const struct command *c, struct arena *arena,
                    struct reply *out);

void merge_claim(struct machine *m, const struct command *c, struct arena *arena,
                 struct reply *out);
void merge_freeze(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out);
void merge_absorb(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out);
void merge_done(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
void merge_abort(struct machine *m, const struct command *c, struct arena *arena,
                 struct reply *out);
/* Moves the loser's identities to the winner. Both must be LIVE in this shard, have their views
 * loaded, and have passed merge_refusal. */
void merge_local(struct machine *m, struct profile *winner, struct profile *loser,
                 bool is_backfill);
/* Like merge_local, with a loser that exists only in this command. */
void merge_fresh(struct machine *m, struct profile *winner, struct profile *fresh);
/* Makes the content a LIVE profile of a machine that only tries a change. Returns its view. */
struct bytes merge_open_copy(struct machine *m, one_id id, const struct content *content);

/* segments.c: the catalogue of saved segments ('G' rows, 'g' its version) and the day ('d'). */
enum error_code segments_load(struct machine *m, struct error *err);
void segments_change(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out);
void segments_sync(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
void segments_read(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
/* Takes ownership of `next` and makes it the current catalogue, with its schema. `by`: the SCHEMA
 * that has made it, or NULL. */
void segments_adopt(struct machine *m, struct catalogue *next, const struct command *by);
/* Replies with the whole current catalogue. */
void segments_answer(const struct machine *m, enum reply_status status, struct arena *arena,
                     struct reply *out);
/* May the command change the catalogue? If not, fills the reply. */
bool segments_may_change(const struct machine *m, const struct command *c, struct arena *arena,
                         struct reply *out);
/* allowances.c: today's use of daily allowances ('q' rows). */
void allowances_reserve(struct machine *m, const struct command *c, struct arena *arena,
                        struct reply *out);
void allowances_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                     struct reply *out);
/* sizes.c: the daily sizes of saved segments ('n' rows). */
void sizes_add(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
void sizes_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                struct reply *out);
/* Deletes the sizes of the segments that `next` lacks. */
void sizes_adopt(struct machine *m, const struct catalogue *next);
/* archives.c: the marks of archives ('A' row). */
void archives_load(struct machine *m);
/* For a child at its fork. */
void archives_inherit(struct machine *m);
void archives_mark(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
/* tables_version.c: the version of the look-up tables that the shard reads ('V' row). */
void tables_version_load(struct machine *m);
void tables_version_set(struct machine *m, const struct command *c, struct arena *arena,
                        struct reply *out);
/* rules.c: the active rules ('r' row). */
enum error_code rules_row_load(struct machine *m, uint32_t *out, bool *replay_mark,
                               struct error *err);
void rules_row_put(struct machine *m);
void rules_switch(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out);
/* For a row that begins with its version. False: that is above `newest`; the machine remembers
 * ERR_MISMATCH, and a machine_damaged that follows changes nothing. */
bool machine_knows_row(struct machine *m, struct bytes row, uint8_t newest, const char *what);
/* split.c, prune.c: the shard's slots ('O' row) and its mirror ('o' row). */
void split_load(struct machine *m);
void split_row_put(struct machine *m);
/* The cluster's number of shards before any split. */
uint16_t split_founding_shards(const struct machine *m);
/* A counter without its part of struct foreign_share. */
uint64_t split_own_share(uint64_t counted, int64_t foreign);
void split_step(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
void prune_step(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
void mirror_ignore(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
/* schema.c: the schema of the log ('s' row). */
enum error_code schema_row_load(struct machine *m, struct schema_version **out, struct error *err);
/* Switches the machine to the catalogue's schema. */
void schema_adopt(struct machine *m);
void schema_row_put(struct machine *m);
void schema_set(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
/* At shard 0: gives the schema a built-in event, unless it has it. */
enum error_code schema_take_built_in(struct machine *m, enum built_in kind, struct error *err);
void schema_take_grants(struct machine *m, const struct command *c, struct arena *arena,
                        struct reply *out);
/* 0: the log has none. */
uint32_t schema_number(const struct machine *m);
/* Was the event prepared with this shard's schema? If not, fills the reply. */
bool schema_is_same(const struct machine *m, const struct command *c, struct reply *out);
/* schema_history.c: the versions of the schema ('v' rows). */
/* After the catalogue has replaced `was`. `by` as for segments_adopt. */
void schema_history_adopt(struct machine *m, const struct catalogue *was, const struct command *by);
/* At the shard's first day. The founders may log their schema before they agree on the time. */
void schema_history_date(struct machine *m);
/* Refuses a new schema in which a removed coupon would get its expired units back. */
enum error_code schema_history_check(struct machine *m, const struct schema *next,
                                     struct error *err);
void schema_history_read(struct machine *m, msec_t now_ms, const struct command *c,
                         struct arena *arena, struct reply *out);
/* watches.c: which segments and fields are watched ('w' rows). */
void watch_rows_load(struct machine *m);
void watch_rows_close(struct machine *m);
size_t watch_rows_count_segments(const struct machine *m);
void watch_start(struct machine *m, const struct command *c, struct arena *arena,
                 struct reply *out);
void watch_stop(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
void watch_rows_segments_changed(struct machine *m);
void watch_rows_day_moved(struct machine *m);
/* directory.c: the gateways' accounts, sources, webhooks, labels and reports ('K' rows). */
void directory_rows_set(struct machine *m, const struct command *c, struct arena *arena,
                        struct reply *out);
void directory_rows_resume(struct machine *m, const struct command *c, struct arena *arena,
                           struct reply *out);
void directory_rows_read(struct machine *m, msec_t now_ms, const struct command *c,
                         struct arena *arena, struct reply *out);
bool directory_rows_has_account(struct machine *m, const char *name);
/* campaigns.c: the campaigns ('p' rows). */
void campaigns_set(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
void campaigns_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                    struct reply *out);
/* ERR_CONFLICT: a campaign has or had the name of the new automation with this hidden trait. */
enum error_code campaigns_check_automation(struct machine *m, struct bytes field,
                                           struct error *err);

/* models.c: the predictions and recommenders ('%' rows). */
void models_set(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
void models_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                 struct reply *out);
void models_make_all_due(struct machine *m);
/* Does the run with this token hold the lease for that model? */
bool models_is_training(struct machine *m, const char *name, uint64_t token);
/* ERR_CONFLICT: the next catalogue changes a prediction's trait, or a definition would not fit. */
enum error_code models_check_catalogue(struct machine *m, const struct catalogue *next,
                                       struct error *err);
/* bookmarks.c: is the cluster held after a restore (cluster/hold.h)? */
bool bookmarks_has_hold(struct machine *m);

/* kind_rows.c: the kinds of coupon ('K' rows). */
void kind_rows_set(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
void kind_rows_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                    struct reply *out);
/* False: there is no such kind. `stock`: the units that can be claimed in all. */
bool kind_rows_find(struct machine *m, struct bytes name, uint32_t *serial, uint64_t *stock);
/* ERR_CONFLICT: one of the schema's coupons has the name of a kind. */
enum error_code kind_rows_check_schema(struct machine *m, const struct schema *s,
                                       struct error *err);

/* bookmarks.c: named records with compare-and-set ('b' rows). */
void bookmark_set(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out);
void bookmarks_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                    struct reply *out);
/* ignored.c: the list of what was refused or ignored ('i' row). */
void ignored_row_add(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out);
void ignored_row_clear(struct machine *m, const struct command *c, struct arena *arena,
                       struct reply *out);
void ignored_row_read(struct machine *m, msec_t now_ms, const struct command *c,
                      struct arena *arena, struct reply *out);
/* activity.c: the daily activity ('a' rows). */
struct Oneid__V1__IgnoredSender;
/* Notes the switch to rules 12: the days up to today lack counts. */
void activity_rows_begin(struct machine *m);
/* Counts a report, unless it has before. False: it is no ActivityList, or the rules are too old. */
bool activity_rows_add(struct machine *m, struct bytes packed,
                       struct Oneid__V1__IgnoredSender *sender);
void activity_rows_read(struct machine *m, msec_t now_ms, const struct command *c,
                        struct arena *arena, struct reply *out);
/* map.c: the cluster map ('M' row). */
enum error_code map_row_load(struct machine *m, struct error *err);
void map_change(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
/* For a child of shard 0. */
void map_row_drop(struct machine *m);
/* Describes a problem with the row; NULL: none. */
const char *map_row_finding(struct machine *m);
void day_set(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);

void read_locate(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                 struct reply *out);
void read_get(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
              struct reply *out);
void read_sweep(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                struct reply *out);
void read_refused(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out);
/* Replies with the state of a loaded profile, as LOCATE does. Only LOCATE and GET use `version`. */
void reply_locate(struct machine *m, const struct profile *p, const struct command *c,
                  struct arena *arena, struct reply *out);
const char *view_namespace(const struct machine *m, name_id id);
struct profile_view;
/* Sets only the events of `out`, from a loaded view, in the scratch arena. False: no memory. */
bool view_events(struct machine *m, const struct profile *p, struct profile_view *out);
/* Packs a profile whose view is loaded. */
bool view_pack(struct machine *m, struct profile *p, struct arena *arena, struct bytes *out);

#endif
