/* What the files of the machine share: its state, and the rows it keeps in the store. */
#ifndef MACHINE_INTERNAL_H
#define MACHINE_INTERNAL_H

#include "flight.h"
#include "memory.h"
#include "record.h"

#include <profiles/machine.h>
#include <proto/facts.h>
#include <segment/catalogue.h>

/* A watched segment. */
struct machine_watch {
    uint8_t name[NAME_MAX_LEN];
    uint8_t len;
    int32_t asked; /* the day of the log on which somebody last asked for it; 0: before all days */
};
struct machine_watches {
    struct machine_watch list[INDEX_WATCHES_MAX];
    size_t n;
    uint64_t generation; /* rises with every change to what is watched; not stored */
};

struct machine {
    struct machine_options o;
    struct arena scratch; /* of one command; reset before the next */
    struct buf key, row, join;
    msec_t clock; /* never goes back */
    uint64_t last_lamport;
    uint32_t last_seq;
    uint64_t next_handle, next_refused;
    uint64_t barriers;           /* ever written; without any, new identities need no look-up */
    uint64_t erasures;           /* machine_erasures */
    struct shard_stats counters; /* those that the machine keeps */
    bool dirty;                  /* something of the above is to be written */
    uint64_t digest;             /* of the 'S' row as it was written last; 0: never */
    struct flight flight;
    struct catalogue
        *catalogue;    /* schema and saved segments of the cluster, as this shard has them */
    bool takes_events; /* there is a schema */
    int32_t today;     /* never goes back; 0: none yet */
    struct machine_watches watches;
    struct cluster_map *map; /* shard 0: its epoch is 0 before there is one. NULL at the others */
    msec_t tombstone_due;    /* no tombstone may go before this */
    struct error error;      /* sticky: a row that does not decode */
};

/* Refused pairs kept: the newest of them. */
enum { REFUSED_KEPT = 1 << 20, HOLDERS_MAX = 1024, CONTENT_MAX = 32 << 20, SPLIT_HOPS_MAX = 64 };
enum { BORN_TOMBSTONE_MS = 10 * 60 * 1000 };

/* Remembers that the state is damaged; `what` names the kind of row. */
void machine_damaged(struct machine *m, const char *what);
bool machine_owns(const struct machine *m, slot_id slot);
/* A fresh One-ID at `slot` above `above` (0: none); 0 when time has run out of bits. */
one_id machine_new_one_id(struct machine *m, slot_id slot, one_id above);
uint64_t machine_new_handle(struct machine *m);
void reply_fail(struct reply *out, enum error_code code, const char *text);
/* The same with a text that does not outlive the call. */
void reply_fail_copy(struct reply *out, enum error_code code, const char *text,
                     struct arena *arena);

/* The shard that numbers the schema and the saved segments. */
enum { SEGMENTS_AUTHORITY = 0 };
/* The shard that has the cluster map. */
enum { MAP_AUTHORITY = 0 };

/* --- rows (rows.c) --- */

/* Keys are built in m->key and borrow it until the next key. */
struct bytes key_of_identity(struct machine *m, struct identity id);
struct bytes view_key(struct machine *m, one_id p);
struct bytes key_of_number(struct machine *m, char kind, uint64_t number);
/* The key of a row that belongs to that of key_of_number, and stands right behind it, so that what
 * one event changes lies in few pages. */
struct bytes key_of_part(struct machine *m, char kind, uint64_t number, char part_kind,
                         uint32_t part, size_t width);
/* What kind of row a key is of: the letter of its part where it has one. */
static inline char row_kind(struct bytes key)
{
    bool has_parts = key.data[0] == 'P' || key.data[0] == 'F';
    return (char)key.data[has_parts && key.len > 9 ? 9 : 0];
}

struct entry {
    one_id profile;
    uint32_t version;
};
bool entry_decode(struct bytes value, struct entry *out);
bool entry_get(struct machine *m, struct identity id, struct entry *out);
void entry_put(struct machine *m, struct identity id, struct entry e);
/* REPAIR: moves an existing entry forward; never makes one. */
void entry_repair(struct machine *m, struct identity id, struct entry e);
/* Deletes the entry if it points to `p`. */
void entry_drop(struct machine *m, struct identity id, one_id p);

/* The fragment of one identity. `facts` borrow from the store until the fragment is put. */
struct fragment {
    struct memory memory; /* of the person who has this identity alone; else it says nothing */
    struct bytes facts;
    int16_t *buckets; /* of behaviour rows, in the order they were made; in the scratch arena */
    size_t n_buckets;
    uint32_t ledger_blocks; /* ever begun (ledger.c) */
    bool has_link;          /* a recorded link of an operator has named the identity */
};
/* False when it is missing or damaged, which is an error of the state. Facts are not looked at:
 * what the store gives back is what was written to it. */
bool fragment_get(struct machine *m, uint64_t handle, struct fragment *out);
void fragment_put(struct machine *m, uint64_t handle, const struct fragment *f);
/* What a builder of known good facts holds, in the scratch arena. */
struct bytes facts_built(struct machine *m, struct facts_builder *b);
/* The facts of an identity from which nothing has come yet. In the scratch arena. */
struct bytes facts_of_identity(struct machine *m, struct identity id);
/* The join, in the scratch arena. */
struct bytes facts_joined(struct machine *m, struct bytes a, struct bytes b);
/* The same of any number. */
struct bytes facts_folded(struct machine *m, const struct bytes *parts, size_t n);

/* refused.c. Counts a refusal with the row of its pair; `number` and `times` are found here. */
void refused_note(struct machine *m, const struct refused_row *event);
/* False: it is not kept, or was forgotten. */
bool refused_get(struct machine *m, uint64_t number, struct refused_row *out);
/* Empties the rows that name the identity. */
void refused_forget(struct machine *m, uint64_t digest);

/* 't' rows. */
void tombstone_put(struct machine *m, one_id p, bool born_merging);
bool tombstone_decode(struct bytes value, msec_t *began, bool *born_merging);
/* When it may go at the earliest; INT64_MAX: never. */
msec_t tombstone_due(const struct machine *m, msec_t began, bool born_merging);

/* --- profiles (profile.c) --- */

struct profile {
    one_id id;
    struct record rec;
    bool changed;         /* the record must be written */
    struct memory memory; /* its message ids; loaded, and written, with the view */
    struct bytes view;    /* join of its fragments, as of now; in the scratch arena */
    struct bytes shown;   /* what the segment index was told */
    bool view_changed;
};

/* False when there is none. Copies, so that it outlives writes. The view is not loaded, and of a
 * profile with very many identities only the first are there (overflow.c). */
bool profile_load(struct machine *m, one_id id, struct profile *out);
/* The same with those of these identities that it holds, and edges between the first and others. */
bool profile_load_with(struct machine *m, one_id id, const struct identity *ids, size_t n,
                       struct profile *out);
/* Loads memory, view and shown of a profile that has its content. */
void profile_load_view(struct machine *m, struct profile *p);
/* The same for a profile of one whose fragment the caller has. */
void profile_view_is(struct machine *m, struct profile *p, const struct fragment *f);
/* The row that a profile of several identities has for its view. False: damaged. */
bool view_row_take(struct bytes row, struct memory *memory, struct bytes *view);
void profile_set_view(struct profile *p, struct bytes view);
/* Writes message ids and view where the number of its identities wants them, and the record. */
void profile_save_all(struct machine *m, struct profile *p);
/* Of a namespace: the lowest of an event is its primary. */
uint64_t profile_rank(const struct machine *m, name_id id);
/* The place of the identity that an old One-ID follows: its strongest. */
size_t profile_witness(const struct machine *m, const struct record *r);
/* Where to look next for an identity that the record does not hold with content; 0: nowhere. */
one_id profile_next(struct machine *m, const struct record *r, struct identity id);
/* Writes what changed. */
void profile_save(struct machine *m, struct profile *p);

/* ABSENT is no record. The moves and what each of them counts: profile.c. */
enum { PROFILE_ABSENT = 0 };
void profile_move(struct machine *m, struct profile *p, uint8_t to);

/* Takes an identity that has not been anywhere into the record, with an empty fragment. */
void profile_bind(struct machine *m, struct profile *p, struct identity id, uint32_t version);
/* Deletes fragments, message ids, behaviour and view, and the handles with them. */
void profile_drop_content(struct machine *m, struct profile *p);
/* The join of its fragments from nothing, in the scratch arena. */
struct bytes profile_fold(struct machine *m, const struct record *r);

/* --- what a record has no room for (overflow.c) --- */

/* Before anything is added to the record. */
void overflow_fetch(struct machine *m, struct record *r, const struct identity *ids, size_t n);
/* The same with all identities and absorbed profiles. */
void overflow_fetch_ids(struct machine *m, struct record *r);
/* ... and all edges. */
void overflow_fetch_all(struct machine *m, struct record *r);
bool overflow_has_absorbed(struct machine *m, const struct record *r, one_id loser);
bool overflow_find_moved(struct machine *m, const struct record *r, struct identity id,
                         struct record_moved *out);
/* A copy with everything, also of a record that this command has added to. */
struct record overflow_whole(struct machine *m, struct record *r);
/* Deletes the table of a record that has fetched all: then anything in it may change or go. */
void overflow_dissolve(struct machine *m, struct record *r);
/* Writes what is new; the record's row is the caller's. */
void overflow_store(struct machine *m, struct record *r);

/* --- lists that must not grow for ever (bounds.c) --- */

/* `what`: the tag, or the name of the list; lives until the command ends. */
typedef void (*bounds_left_out_cb)(void *ctx, struct bytes what, enum refusal reason);
/* The facts of an event without the entries that the profile has no room for. Tags that the event
 * removes make room first; new entries are taken in the order of their names. */
struct bytes bounds_admit(struct machine *m, struct bytes view, struct bytes event,
                          bounds_left_out_cb left_out, void *ctx);
/* A merge keeps all entries of both people, so it has a bound of its own: on the bytes of their
 * views. */
bool bounds_allow_merge(size_t view_a, size_t view_b);
/* A removed tag is remembered so that a late event does not set it again. After an event was
 * counted and its fragment written: forgets the oldest where there are too many. */
void bounds_forget_tags(struct machine *m, struct profile *p, struct bytes event);

/* --- behaviour (behaviour.c) --- */

/* Adds one event to the rows, lets go of buckets that no window reaches, and keeps the fragment's
 * list of buckets (which the caller writes). False: the row has no room for a new combination of
 * values, so the event counts without its enum fields, which are taken out of `b`. */
bool behaviour_add(struct machine *m, uint64_t handle, struct fragment *f, struct behaviour *b);
bool behaviour_row_get(struct machine *m, uint64_t handle, int16_t bucket, struct bytes *row);
void behaviour_row_put(struct machine *m, uint64_t handle, int16_t bucket, struct bytes row);
void behaviour_drop(struct machine *m, uint64_t handle, const struct fragment *f);

/* The cells of a row; a cell's sums stand in `fields` as FIELD_NUMBER, its combination of values as
 * FIELD_ENUM, each sorted by id, the enums first. `sums` has the exact sum at the same place. */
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
/* False where the row is of another version. */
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
};
struct content {
    bool born_merging;
    struct evidence evidence; /* for the merge */
    struct content_id *ids;
    size_t n_ids;
    struct record_edge *edges;
    size_t n_edges;
    struct bytes message_ids; /* as memory_import takes them */
};
void content_encode(struct machine *m, const struct profile *p, struct buf *out);
bool content_decode(struct machine *m, struct bytes in, struct content *out);
/* That of a profile born merging, which its CLAIM need not send: nothing but the identity. */
void content_of_claim(struct machine *m, struct identity id, struct content *out);

/* --- what the segment index is told (emit.c) --- */

void emit_add(struct machine *m, one_id member);
void emit_remove(struct machine *m, one_id member);
void emit_erase(struct machine *m, one_id member);
/* It merges into a profile of another shard; that was given up. */
void emit_away(struct machine *m, one_id member);
void emit_back(struct machine *m, one_id member);
/* After the counters' crossings have changed. */
void emit_crossings(struct machine *m);
/* After the day has moved: lots expire. */
void emit_lapse(struct machine *m);
/* What differs between p->shown and p->view; then it is shown. */
void emit_view(struct machine *m, struct profile *p);
/* Joins the facts of an event into p->view and shows the result: as profile_set_view and emit_view,
 * without a walk over two whole views. */
void emit_join(struct machine *m, struct profile *p, struct bytes facts);
void emit_behaviour(struct machine *m, one_id member, const struct behaviour *b);
/* All cells of a fragment. */
void emit_fragment(struct machine *m, one_id member, uint64_t handle);
/* A profile that the index does not have, with everything. */
void emit_profile(struct machine *m, struct profile *p);

/* --- limits.c --- */

/* May the identities of `l` come to `w`? REFUSAL_NONE, LIMIT or NEVER_LINK. */
enum refusal merge_refusal(struct machine *m, struct record *w, struct record *l,
                           enum mandate mandate);
/* After an operator's merge: drops the tags of which the profile holds both sides. */
void limits_lift(struct machine *m, struct profile *p);
/* Of a record that has fetched all. */
bool limits_has_both_sides(struct machine *m, const struct record *r);
/* How many more identities of the namespace it may take. */
uint32_t limits_room(const struct machine *m, const struct record *r, name_id ns);
/* How many identities of each namespace it holds, and how many of `coming` are of it: as struct
 * command has it. Empty: no memory. */
struct bytes limits_held(struct machine *m, const struct record *r, const struct identity *coming,
                         size_t n_coming, struct arena *arena);
/* As merge_refusal, as far as `held` says it of a profile at another shard. */
enum refusal limits_refuse(const struct machine *m, const struct record *r, struct bytes held,
                           enum mandate mandate);
/* Would one break if that profile came to `r` together with all that is coming to it? */
bool limits_are_tight(const struct machine *m, const struct record *r, struct bytes held);

/* --- over_limit: newest (newest.c) --- */

/* Does the profile still trade old identities of the namespace for new ones? */
bool newest_applies(const struct schema_namespace *ns, const struct record *r);
/* As limits_room, for an event that may displace identities which were linked before it. */
uint32_t newest_room(struct machine *m, struct record *r, const struct command *c,
                     const struct schema_namespace *ns);
/* Frees the oldest beyond each limit, after event `c`. Returns their ERASING record; 0: none. */
one_id newest_trim(struct machine *m, struct profile *p, const struct command *c);
/* The place of the one that was linked last, or -1. The record has fetched all. */
ptrdiff_t newest_current(struct machine *m, const struct record *r, name_id ns);

/* --- commands --- */

static inline struct evidence evidence_of(const struct command *c)
{
    return (struct evidence){c->message_id, c->source, c->ts, c->mandate};
}
/* An operator's word counts once: a copy of a message that the person has is like any event's. */
enum mandate merge_mandate(struct machine *m, const struct profile *p, const struct evidence *e);

void apply_event(struct machine *m, const struct command *c, struct arena *arena,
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
/* Both LIVE, here, checked by merge_refusal, views loaded: the loser's identities come to the
 * winner. */
void merge_local(struct machine *m, struct profile *winner, struct profile *loser);
/* The same with a loser that exists in this command only. */
void merge_fresh(struct machine *m, struct profile *winner, struct profile *fresh);

/* segments.c: the catalogue of saved segments ('G' rows, 'g' its version) and the day ('d'). */
enum error_code segments_load(struct machine *m, struct error *err);
void segments_define(struct machine *m, const struct command *c, struct arena *arena,
                     struct reply *out);
void segments_drop(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
void segments_sync(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
void segments_read(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out);
/* Takes the new catalogue over, with its schema. */
void segments_adopt(struct machine *m, struct catalogue *next);
/* The whole catalogue as it is now. */
void segments_answer(const struct machine *m, enum reply_status status, struct arena *arena,
                     struct reply *out);
/* May the command change the catalogue? Else it is answered. */
bool segments_may_change(const struct machine *m, const struct command *c, struct arena *arena,
                         struct reply *out);
/* schema.c: the schema of the log ('s' row). */
enum error_code schema_row_load(struct machine *m, struct schema_version **out, struct error *err);
/* The machine goes by the catalogue's schema from here on. */
void schema_follow(struct machine *m);
void schema_row_put(struct machine *m);
void schema_set(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
/* Was the event prepared by the schema of this shard? Else it is answered. */
bool schema_is_same(const struct machine *m, const struct command *c, struct reply *out);
/* watches.c: which segments are watched ('w' rows). */
void watch_rows_load(struct machine *m);
void watch_start(struct machine *m, const struct command *c, struct arena *arena,
                 struct reply *out);
void watch_stop(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
void watch_rows_segments_changed(struct machine *m);
void watch_rows_day_moved(struct machine *m);
/* map.c: the cluster map ('M' row). */
enum error_code map_row_load(struct machine *m, struct error *err);
void map_change(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
/* What is wrong with the row; NULL: nothing. */
const char *map_row_finding(struct machine *m);
void day_set(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);

void read_locate(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                 struct reply *out);
void read_get(struct machine *m, const struct command *c, struct arena *arena, struct reply *out);
void read_sweep(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                struct reply *out);
void read_refused(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out);
/* The state of a loaded profile as LOCATE says it. Of a LOCATE or GET `version` counts. */
void reply_locate(struct machine *m, const struct profile *p, const struct command *c,
                  struct arena *arena, struct reply *out);
const char *view_namespace(const struct machine *m, name_id id);
/* The packed profile. Its view is loaded. */
bool view_pack(struct machine *m, struct profile *p, struct arena *arena, struct bytes *out);

#endif
