/* Commands from routers to shards, and their replies: docs/internals/protocol.md in plain structs.
 *
 * A command acts at one slot and is one atomic step of the log; a batch is applied in order, and
 * atomically if it fits in one log entry. All pointers borrow: a decoded struct points into the
 * message's bytes and into the arena that was given to the decoder, and lives as long as both.
 */
#ifndef PROTO_COMMAND_H
#define PROTO_COMMAND_H

#include <base/arena.h>
#include <base/clock.h>
#include <base/error.h>
#include <cluster/crossings.h>
#include <cluster/slot.h>
#include <proto/command_list.h>
#include <proto/points.h>

enum command_type {
#define X(name, wire, ...) COMMAND_##name = (wire),
    COMMAND_TYPE_LIST(X)
#undef X
        COMMAND_TYPE_END
};
/* NULL: there is no such command. */
const char *command_type_name(enum command_type t);
/* These are false for an unknown type. `flags`: any of enum command_flag. */
bool command_is(enum command_type t, unsigned flags);
bool command_is_write(enum command_type t);
bool command_is_read(enum command_type t); /* READ or SHELL */
bool command_is_query(enum command_type t);
bool command_is_watch(enum command_type t);

enum {
    COMMAND_LIMIT_MAX = 1000000,       /* greatest `limit` */
    COMMAND_TEXT_MAX = 64 * 1024,      /* bytes of `expr` and of `by` */
    COMMAND_EXPRS_MAX = 8,             /* of an OVERLAP */
    COMMAND_FIELDS_MAX = 64,           /* of ROWS */
    COMMAND_SIZES_DAYS = 400,          /* for which the size of a saved segment is kept */
    COMMAND_CATALOGUE_MAX = 6 << 20,   /* bytes of `content` of a SEGMENT_SYNC */
    COMMAND_SCHEMA_MAX = 1 << 20,      /* of a SCHEMA */
    COMMAND_MAP_MAX = 1 << 20,         /* of a MAP */
    COMMAND_SLOTS_ANY = SLOT_COUNT + 1 /* as `slots`: for an asker at the shard itself */
};

/* An import's id is the second at which it began, counted from ONE_ID_EPOCH_MS; 0 is no import. */
enum { IMPORT_ID_MAX = (1 << 30) - 1 };

/* Why an identity of an event was not linked, or a part of it was refused. Recorded, counted,
 * listable. */
#define REFUSAL_LIST(X)                                                                            \
    X(NONE, 0, "none")                                                                             \
    X(LIMIT, 1, "limit of the namespace")                                                          \
    X(NEVER_LINK, 2, "kept apart by an unlink or a free")                                          \
    X(NON_BRIDGING, 3, "shared key known elsewhere")                                               \
    X(BLOCKED, 4, "blocked value")                                                                 \
    X(BAD_VALUE, 5, "not a value of the namespace")                                                \
    X(TAG_LIMIT, 6, "too many tags")                                                               \
    X(TOO_LARGE, 7, "the two people are too large to merge")                                       \
    X(VALUE_LIMIT, 8, "too many different values")                                                 \
    X(ERASED, 9, "its person was erased")                                                          \
    X(FREED, 10, "freed since this message counted")

enum refusal {
#define X(name, wire, text) REFUSAL_##name = (wire),
    REFUSAL_LIST(X)
#undef X
};
#define X(...) 1 + /* NOLINT(bugprone-macro-parentheses) */
enum { REFUSAL_END = REFUSAL_LIST(X) 0 };
#undef X
/* An answer may hold any number: a later release has more reasons. Nodes refuse those in a command,
 * so a router passes them on as REFUSAL_NONE. Both are shown as "other". */
static inline bool refusal_is_other(enum refusal r)
{
    return r == REFUSAL_NONE || (unsigned)r >= REFUSAL_END;
}
const char *refusal_text(enum refusal r);
const char *refusal_name(enum refusal r);

/* The form in which a GET returns the profile. */
enum aspect {
    ASPECT_PROFILE, /* proto/request.h */
    ASPECT_GRAPH,   /* proto/graph.h */
    ASPECT_UNLINK,  /* the graph with a preview of this change */
    ASPECT_FREE,
    ASPECT_ERASE,
    ASPECT_RECEIPT,   /* proto/graph.h; nothing if the person is not erased */
    ASPECT_STATEMENT, /* proto/points.h */
    ASPECT_HISTORY,   /* proto/history.h; only for a HISTORY request */
    ASPECT_SIDEBAR,   /* proto/sidebar.h; only for a SIDEBAR request */
    ASPECT_CONSENT,   /* Consents of client.proto */
    /* statement.proto; only for a STATEMENT_ROWS request. The content names the counter. */
    ASPECT_STATEMENT_ROWS,
    ASPECT_BOOKED_ROWS, /* likewise, with each change on its own day */
    ASPECT_END
};

/* The authority behind a link request. */
enum mandate {
    MANDATE_EVENT,
    MANDATE_OPERATOR, /* ends unlinks between the two; `source` is the operator's name */
    MANDATE_FORCE,    /* ... and overrides limits, `bridges: false`, frees and erasures */
    MANDATE_HASHES,   /* APPLY only: none. It links ids[0] with its hashes, and leaves no message */
    MANDATE_END
};

struct skip {
    struct identity id; /* empty value: not an identity at all (too long, a tag) */
    enum refusal reason;
};

/* clang-format off: it would run the rows of this table together.
 *
 * The meaning of each type's fields (command_list.h says which it has):
 * APPLY   profile (0: start at the index entry of ids[0], and make a profile of one if there is
 *         none), ids (ids[0] is the primary), message_id, scope, ts, source, facts, behaviour,
 *         record (from rules 8), skips, version = the number of the schema that it was prepared by.
 *         At the profile's shard, or with profile 0 at the slot of ids[0]. Makes the links that need only this shard (OPEN, merges of profiles and identities that are all here), then applies.
 *         → OK, DUP (profile, refused), GOTO (profile), ABSENT, MERGING (see LOCATE), MISSING
 *           (profile, epoch, gate, held; missing: indexes into ids to link now, with a
 *           hint each; refused: those that can never be linked), STALE (catalogue: the version here): this shard has another schema; ERASING (profile); REFUSED: the person is erased,
 *           or with error and text: the record cannot be kept.
 *           OK and DUP name in `other` an ERASING record of identities that a limit has freed.
 *         want_effect, from rules 17: OK and DUP have an Effect (client.proto) in content.
 *         mandate: an operator's link, which counts nothing and opens no profile.
 *         From rules 17, import: it can be undone with that import; REFUSED (ERR_UNDONE) once it
 *           is. CLAIM, FREEZE, ABSORB and OPEN carry it too. is_opening: DUP if the person has one
 *           of its counters. is_relink: it opens no profile, counts nothing and leaves no message.
 *           Its CLAIM says so too, and takes no erased identity.
 *         From rules 18, spares_erased, also in CLAIM and OPEN: an erase's barrier refuses it.
 *         From rules 19, is_enrolment: DUP, and nothing changes, if ids[0] is a known person's.
 *         With spends among its bookings, and spend_step, also → SHORT (profile, 0: nobody; counter,
 *           balance): refused for good; BALANCE (the same fields): nothing is decided or changed
 * UPDATE  an event by One-ID, from rules 11. As APPLY, but only at `profile` itself, and for its
 *         witness, or for the identity of the digest in ids[0]. content: u32 ids of namespaces, one
 *         of which the person must have; empty: any. → OK, DUP, SHORT, STALE, REFUSED (error, text);
 *         if the profile is not LIVE or lacks the identity, the state as LOCATE says it
 * PEEK    a read, from rules 16. profile, ids, origins, version: as in APPLY. now: the greatest
 *         clock in ms that a shard has told the router; a proposal is not older.
 *         → MISSING, if APPLY would answer that and link nothing. With `created`, ids[0] is new, and
 *           profile is a proposal for OPEN. GOTO (profile); STALE as APPLY; ELSE: only APPLY can tell
 * OPEN    from rules 16. profile: a proposal; ids, origins, version, message_id, ts, source: as in
 *         APPLY. Opens the new person that PEEK has described. → MISSING, STALE; ELSE: nothing is
 *         changed, because PEEK would answer otherwise, or the proposal is behind the fence
 * CLAIM   ids[0] = i, ids[1] = a, profile = W, gate = W's, held = W's if it has tags. At i's slot.
 *         → CLAIMED (profile = L, epoch 1) born MERGING into W with evidence (i, a), empty content;
 *           KNOWN (profile: where the index points). Where i was freed or erased before: CLAIMED
 *           with content, or REFUSED (reason)
 *         CLAIM, FREEZE and ABSORB carry the event's message_id, scope, ts, source and mandate.
 *         From rules 8 CLAIM also has its record without the version, for the barrier.
 * FREEZE  profile = L, epoch, other = W, gate and held = W's, ids[0] = b in L, ids[1] = a in W. At L.
 *         → FROZEN (epoch + 1, content), REFUSED (reason: a limit would break, or the content is too
 *         large to travel; nothing is frozen), else the state as LOCATE says it
 * ABSORB  profile = W, other = L, epoch, gate = that of the attempt, ids[0] = a, ids[1] = b, message_id, ts, source: evidence
 *         for the edge; content (empty with epoch 1: that of a CLAIM, b alone). At W.
 *         → ABSORBED (holders: where L's identities are now with what version), REFUSED (reason),
 *           STALE, BUSY (other = where W is merging to)
 * DONE    profile = L, epoch; of an ERASING record: content = each FORGET's `cursor` as a varint. → OK
 * ABORT   profile = L, epoch. → OK
 * REPAIR  ids[0] = i, profile = p, version. At i's slot. → OK
 * DROP    profile: a tombstone whose conditions the router has checked. → OK
 * UNLINK  profile, epoch and cursor = fingerprint (0: any) as a preview gave them, ids[0] stays, the
 *         other ids leave, source = the operator.
 *         → PARTED (other: the new profile; holders), MERGING, STALE: the person has changed
 * FREE    the same; ids[0] is freed, and from rules 9 its hashes, which may follow.
 *         → PARTED (other: an ERASING record), MERGING, STALE
 * ERASE   the same without ids; forever. → ERASING, ERASED (content: the receipt), MERGING, STALE
 * FORGET  content: the notice of an ERASING record. Empty: this shard's log has received data of an
 *         erased person. → OK (cursor: machine_erasures), BUSY (other: finish this merge first;
 *         the ERASING record itself: this shard lacks the notice's schema)
 * REERASE profile, content: a Reerasure. Only a restore sends it, from rules 10. The profile may be
 *         absent or a tombstone. → ERASING (profile: the erased record; other, holders: the spared
 *         part), ERASED: it was erased before; STALE: it is merging
 * BAR     content: a Barring. Likewise only from a restore. → OK
 * SCHEMA  content: the text of a schema (cluster/schema_version.h), catalogue = the version that the
 *         asker saw; 0: the first one, of a cluster file; convert: traits may change their
 *         policy; version: of the schema that it replaces, 0: any. At shard 0. → as SEGMENT_DEFINE
 *         rules: those of a new cluster, with its first schema.
 *         name: of the key that applies it; source: that a gateway acts for. Kept from rules 15.
 * SCHEMA_HISTORY  from rules 15. At shard 0. → OK (rows: a SchemaHistory of schema.proto)
 * RULES   rules, catalogue = the version that the asker saw. At shard 0, once every node has
 *         recorded them. Older rules change nothing. → as SEGMENT_DEFINE
 * SEGMENT_DEFINE  name, expr, catalogue = the version that the asker saw. At shard 0.
 *         → OK (catalogue, content: the whole of it afterwards), STALE (the same: it has changed
 *         since, look and ask again), ERROR (why it is invalid)
 * SEGMENT_DROP    name, catalogue. At shard 0. → as DEFINE
 * TRAIT_DEFINE, TRAIT_DROP  the same for a computed trait, from rules 11.
 * AUTOMATION  the same for an automation, from rules 19. `name` and `expr` are its hidden computed
 *   trait, and `content` is an Automation. Without `content` it drops.
 * SEGMENT_SYNC    content: a whole catalogue (segment/catalogue.h). At any shard but 0.
 *         → OK (catalogue: the version here now, which may be a newer one)
 * SIZES_ADD content: a SizesList (sizes.proto) with one day each, from rules 11. At shard 0. → OK
 * SIZES   name, empty: all; today, limit: the days before it. At shard 0. → OK (content: a SizesList)
 * WATCH_START  name. The segment is watched from here on, and was asked for on this day. → OK,
 *         ERROR (NOT_FOUND: no such segment; BUSY: this shard does not have it yet; or another reason)
 *         From rules 11 with fields: a watch on those, named by watch_name_of_fields.
 * WATCH_STOP   name. → OK
 * DIRECTORY, DIRECTORY_SET, DIRECTORY_RESUME  from rules 19. At shard 0. content: a DirectoryQuery,
 *         a DirectoryChange, nothing (directory.proto). → OK (rows: a DirectoryPage); ERROR
 * BOOKMARK_SET name, content, version: the one that it replaces, 0: none. At shard 0.
 *         → OK (rows: the bookmark, proto/bookmark.h), also for a retry; ERROR (CONFLICT, TOO_LARGE)
 * BOOKMARKS    name, empty: all. At shard 0. → OK (rows)
 * IGNORED_ADD  content: a report (proto/ignored.h). At shard 0. → OK, also for a retry; ERROR
 *         From rules 12 with activity: an ActivityList (proto/activity.h), which counts once too.
 * ACTIVITY today, limit: the days up to it. At shard 0. → OK (content: an ActivityList)
 * IGNORED      name of a source, "-": none, empty: all. At shard 0. → OK (rows: an IgnoredList)
 * IGNORED_CLEAR name, likewise. → OK; ERROR (CONFLICT before rules 9)
 * MAP     content: a change of the cluster map (cluster/placement.h). At shard 0.
 *         → OK (content: the encoded map afterwards; version: the task that was begun or cancelled,
 *           else 0), ERROR (the reason; the map is unchanged; BUSY: there is none yet)
 * DAY     today: the day that the cluster's time zone has. Proposed by the shard itself, also at
 *         each new minute while a watch reads the minute. → OK
 * TABLES_VERSION  tables: the version of the look-up tables that the shard reads from here on. An
 *         older one counts only with `forever`. Proposed by the shard itself, from rules 25. → OK
 * EXPIRE  limit: the most handles to visit. One step of the round that deletes old behaviour;
 *         nothing if none is due. Proposed by the shard itself, from rules 7. → OK
 * IMPORT_BEGIN  cursor: a token, with which a retry gets the same import; limit: its days; content:
 *         an ImportEntry with sender and file. At shard 0, as all with IMPORT_ but IMPORT_STEP, from
 *         rules 17. → OK (content: the entry; catalogue)
 * IMPORT_END    import, content: an ImportEntry with rows and is_complete. → OK, ERROR (NOT_FOUND)
 * IMPORT_UNDO   import, content: an ImportEntry with undone_by. Decides the undo, in a new version of
 *         the catalogue. With forever: notes that the undo is over. → OK (as SEGMENT_DEFINE), also
 *         for a retry; ERROR (NOT_FOUND, TOO_OLD)
 * IMPORT_STEP   limit: the most people to undo or close. Proposed by the shard itself. → OK
 * IMPORTS import, 0: all. At shard 0. → OK (content: an ImportList; catalogue)
 * UNDO_PREVIEW  import, cursor, limit: people. → OK (content: UndoFigures; cursor, 0: the last page)
 * UNDO_LEFT     import. → OK (population: about how many people are left; 0: none, and none will
 *         come), STALE (catalogue): this shard does not know of the undo yet
 * RELINKS ts: when the import began; cursor, limit: rows to look at. → OK (refusals: the links that
 *         were refused since, for a limit or a shared key, and with the reason FREED the displaced
 *         identities; cursor, 0: the last page)
 * SPLIT   content: a SplitStep. Proposed by the parent itself, from rules 13, as the last command of
 *         its entry. A step that is out of turn changes nothing. → OK
 * PRUNE   content: rows that the shard no longer owns, from machine_find_foreign; forever: they are
 *         the last. Proposed by the shard itself. → OK
 * MIRROR  cursor: a log index of the parent; content: its entries from there on, each as a text.
 *         Proposed by the child of a split, and applied by node/state. Nothing after the fork.
 * ARCHIVE content: an ArchiveMark. Made by the leader of a PULL, from rules 10. → OK (content: a
 *         Marked), also if the mark is not taken
 * LOCATE  profile, ids[0] (optional: is it here?), want_content, held (optional: of a profile that
 *         wants to be absorbed here).
 *         → HERE (LIVE, holds ids[0]; epoch; gate, held; reason: there is room for the guest, and not
 *           for all that the event brings to it), REFUSED (the same, but a limit would break),
 *           GOTO (profile), MERGING (other = target, epoch, gate, ids:
 *           evidence b, a; content if wanted; created: it was born merging), ABSENT, ELSE (the profile does not hold it)
 *           ERASING (epoch; if wanted, content: its notice, members: a slot of each shard that must
 *           get it; reason ERASED: all must, and `members` has only the founding ones), ERASED.
 *         version: the identity had at least this one; earlier stays of it here do not count.
 *         ids[0] may be a digest; HERE then has the identity in holders. Without ids, GOTO and MERGING
 *         name in holders the digest to go on with. GOTO with reason FREED: `other` has freed it.
 *         With profile 0: the index entry of ids[0] at its slot → KNOWN (profile, version), ABSENT.
 * GET     as LOCATE, but the answer carries the packed profile (oneid.v1.Profile) in `content`;
 *         with profile 0 it starts at the index entry and goes on as far as this shard can.
 *         MERGING carries the snapshot as well. aspect: what is packed; more ids: as in UNLINK or FREE.
 *         limit: ERR_BUSY for a profile that is estimated at more bytes; 0: any size.
 *         content: the query of ASPECT_HISTORY, from rules 8; of ASPECT_SIDEBAR, from rules 11.
 *         The latter also → STALE (catalogue: the version here), as sidebar.proto says.
 * SWEEP   limit, age_ms. → OK: sweep rows: merges left behind for longer than age_ms, tombstones
 *         that may go; cursor: the cluster's time in ms, 0: the shard's node does not know it yet;
 *         version, at shard 0: the oldest import whose undo is not over, 0: none
 * STATS   → OK, stats
 * REFUSED cursor, limit → OK, refused rows, cursor
 * CHECK   age_ms: how long ago it was first asked for. Answered by the shard's shell, with a walk of
 *         the machine's beside it (node/core/shard/check.c).
 *         → BUSY (other: which walk it is, for this process; cursor: rows looked at, of population
 *         rows): ask again; OK (counts: findings as text rows; cursor: the log index up to which it
 *         looked; population: rows)
 *         want_content: an OK has the link sums in content (proto/link_sums.h), and version 1 if so
 * INSPECT content: a CrossQuestion (cross.proto). → OK (content: a CrossAnswer)
 * MEND    content: a Mend (cross.proto), from rules 10. → OK, STALE (its condition does not hold)
 * SEGMENTS catalogue: the version that the asker has. → OK (catalogue; content unless it is that)
 * LEAD    other = the node that shall lead the shard. Answered by the shard's shell, not the machine.
 *         → OK: the leadership transfer has begun, or that node leads; ERROR (NOT_FOUND: no voter there)
 * RESYNC  other = the node whose replica must discard its state and fetch a copy. The leader
 *         passes it on. → OK, BUSY as an error: the node is the leader, and transfers leadership first
 * COUNT, LIST, BREAKDOWN: expr (text), today, cursor, limit, by, by2, explain, deadline_ms
 *         → OK, counts
 * REFRESH catalogue → OK, counts: one row for each saved segment, in the order of their names
 * OVERLAP exprs → OK, combos[1 << n]: members in exactly the segments whose bits are set
 * ROWS    expr, fields, cursor, limit → OK, rows (proto/rows.h), cursor
 * HOLD    other = number of a listing, expr. Fixes the set of members once; a retry answers the
 *         same. Without expr the listing is kept for longer. LIST and ROWS with this `other` are of
 *         these members. cursor: an earlier attempt, which ends.
 *         → OK, counts, ERROR (TOO_OLD: it is not kept here)
 * REPORT  expr, content: a ReportRound (report.proto), from rules 11. → OK (content: a ReportShare)
 * TOP     expr, content: a ReportQuery, fields, limit, from rules 11. → OK (rows as of ROWS, without
 *         fields with the measure's value; content: a TopShare; counts)
 * CHANNELS content: rising u64 hashes of channels (proto/activity.h), from rules 12.
 *         → OK (counts: the name of each that a member has)
 * WATCH_READ name, limit, and the place to read on from: version = enum index_watch_from, cursor =
 *         log index, profile = One-ID; age_ms = how long to wait for a transition, other = the
 *         asker's number: a read that waits under the same number is answered at once.
 *         → OK (rows, n_rows: proto/watch.h; the place to go on from in version, cursor, profile),
 *           ERROR (NOT_FOUND: not watched, TOO_OLD: the place is not kept any more). With catalogue
 *           also STALE (catalogue): the watch may have the definitions of another version
 *         All queries: catalogue, where saved segments or computed traits are named: the version
 *         that defines them. → STALE (catalogue: the version here) where that is another one
 *         tables: the version of the look-up tables to read, plus one; 0: the shard's own.
 *         now, from rules 11: as in struct moment (segment/period.h).
 */
/* clang-format on */
struct command {
    enum command_type type;
    one_id profile, other;
    uint32_t epoch;
    uint32_t version;
    struct identity *ids;
    size_t n_ids;
    /* From rules 9. For each of `ids` a byte: n if it is a hash of ids[n - 1], else 0. Empty: none
     * is. A hash is linked with its value in place of the primary, and only once that is held. */
    struct bytes origins;
    struct bytes message_id;
    msec_t ts;   /* event time */
    int64_t day; /* APPLY: of `ts` in the cluster's time zone, computed by the router */
    struct bytes source;
    struct bytes facts;     /* canonical, proto/facts.h */
    struct bytes behaviour; /* empty: none */
    struct bytes bookings;  /* proto/points.h; empty: none */
    struct bytes record;    /* proto/records.h; empty: none */
    struct bytes barred;    /* u32 ids of counters; a record that has had one must not change */
    enum spend_step spend_step;
    struct bytes content;
    struct bytes activity;
    struct skip *skips;
    size_t n_skips;
    bool want_content;
    bool forever;
    uint8_t aspect;  /* enum aspect */
    uint8_t mandate; /* enum mandate */
    uint32_t rules;  /* cluster/rules.h */
    /* COMMAND_IS_WHOLE, from rules 13: how many slots the asker takes the shard to have. 0: those
     * of its founding. If it has others, the reply is WRONG_SHARD. */
    uint32_t slots;
    uint64_t scope; /* within which message_id is unique; 0: within the person */
    uint32_t gate;  /* of the profile that will absorb the other */
    /* How many identities of each namespace a profile holds: n times u32 namespace, u32 number, u32
     * how many more an event brings. Shards write and read it; routers forward it. Empty: unknown.
     */
    struct bytes held;
    struct bytes expr;
    struct bytes by;
    int32_t today;
    int64_t now;
    uint64_t cursor;
    uint32_t limit;
    uint32_t age_ms;
    uint32_t deadline_ms; /* time left when it was sent; 0: none */
    struct bytes name;
    uint64_t catalogue; /* 0: names no saved segment or computed trait */
    struct bytes *exprs;
    size_t n_exprs;
    struct bytes by2; /* empty: by one trait */
    struct bytes *fields;
    size_t n_fields;
    bool want_effect;
    uint32_t import; /* proto/imports.h; 0: none */
    bool is_opening, is_relink, spares_erased, is_enrolment;
    bool is_backfill, adds_balance; /* from rules 20, as in client.proto */
    struct bytes gifts; /* from rules 25: the coupon and the grant of an event (cluster/gift.h) */
    bool is_undated, earns_again; /* from rules 25, as in cluster.proto */
    bool is_shared_no;            /* from rules 26, likewise */
    bool is_adjustment, is_trial; /* of an UPDATE, as in cluster.proto */
    bool convert;
    bool explain;
    struct bytes within; /* from rules 19: a scope (segment/within.h); empty: none */
    uint64_t tables;     /* from rules 25: a version of the look-up tables */
};

/* Entries of `held` with namespace 0 come last, and are never-link tags. */
enum { HELD_SIZE = 12 };
static inline bool held_has_tags(struct bytes held)
{
    return held.len >= HELD_SIZE && bytes_load_u32(held.data + held.len - HELD_SIZE) == 0;
}

/* WRONG_SHARD: the slot is not served here, so refresh the map; `cursor` is the id of the last
 * split at which this shard has forked, or 0. ERROR: see `error` and `text`. */
#define REPLY_STATUS_LIST(X)                                                                       \
    X(OK, 1)                                                                                       \
    X(DUP, 2)                                                                                      \
    X(GOTO, 3)                                                                                     \
    X(ABSENT, 4)                                                                                   \
    X(MERGING, 5)                                                                                  \
    X(MISSING, 6)                                                                                  \
    X(CLAIMED, 7)                                                                                  \
    X(KNOWN, 8)                                                                                    \
    X(FROZEN, 9)                                                                                   \
    X(ABSORBED, 10)                                                                                \
    X(REFUSED, 11)                                                                                 \
    X(STALE, 12)                                                                                   \
    X(BUSY, 13)                                                                                    \
    X(HERE, 14)                                                                                    \
    X(ELSE, 15)                                                                                    \
    X(PARTED, 16)                                                                                  \
    X(ERASING, 17)                                                                                 \
    X(ERASED, 18)                                                                                  \
    X(WRONG_SHARD, 19)                                                                             \
    X(ERROR, 20)                                                                                   \
    X(SHORT, 21)                                                                                   \
    X(BALANCE, 22)

enum reply_status {
#define X(name, wire) REPLY_##name = (wire),
    REPLY_STATUS_LIST(X)
#undef X
        REPLY_STATUS_END
};
const char *reply_status_name(enum reply_status s);

struct missing {
    uint32_t index; /* into the command's ids */
    one_id hint;    /* where this shard's index points, 0: not known here */
};
struct holder {
    struct identity id;
    uint32_t version;
};
enum sweep_kind { SWEEP_MERGING = 1, SWEEP_TOMBSTONE };
struct sweep_row {
    enum sweep_kind kind;
    one_id profile;
    struct holder
        *ids; /* TOMBSTONE: the digest of every identity it ever held, with its version there */
    size_t n_ids;
    one_id *absorbed; /* TOMBSTONE */
    size_t n_absorbed;
};
/* One for each pair that was refused: an identity, the one it was not linked with, and why. Time,
 * profile and message are those of the last time. */
struct refused_row {
    uint64_t number; /* rising within the shard, in the order of the first times */
    msec_t at;       /* receipt */
    one_id profile;
    struct identity id, with;
    enum refusal reason;
    struct bytes message_id, source;
    uint64_t times;
    msec_t ts;       /* of the message */
    uint32_t import; /* of the message; 0 if any of the times was of none */
};
struct count_row {
    struct bytes value; /* BREAKDOWN: the group; COUNT: empty */
    bool none;
    uint64_t members;
    struct bytes value2; /* BREAKDOWN by two */
    bool none2;
    enum error_code error; /* REFRESH: this one could not be counted */
};
/* One term of a count, in the order of evaluation. */
struct explain_row {
    struct bytes term;                 /* as it would be written */
    uint32_t depth;                    /* of nesting */
    struct bytes strategy;             /* in words */
    uint64_t estimate;                 /* members that satisfy it, as it was planned with */
    uint64_t chunks, skipped;          /* 65,536 members each, evaluated or skipped */
    uint64_t nanos;                    /* in this term and its subterms */
    uint64_t emptied, decided, probed; /* chunks: see index.h */
};
struct shard_stats {
    uint64_t profiles, identities, events, merges, refused, duplicates;
    uint64_t merging; /* merges in flight */
    uint64_t tombstones;
    uint64_t dedup_cut;      /* message ids dropped inside their window */
    uint64_t counted_apart;  /* messages that count for two people who turned out to be one */
    uint64_t refused_by[11]; /* by enum refusal; 0: other reasons */
    uint64_t applied, disk_bytes, memtable_bytes, index_bytes, index_members;
    struct bytes kernels; /* the instruction set that its node's queries run with */
    uint64_t catalogue;
    int32_t today; /* the day of its log; 0: none yet */
    struct crossings crossings;
    bool is_pruning; /* after a split: profiles, identities and tombstones are estimates */
};

struct reply {
    enum reply_status status;
    enum error_code error; /* REPLY_ERROR */
    struct bytes text;
    one_id profile, other;
    uint32_t epoch;
    uint32_t version;
    uint32_t gate;        /* struct command */
    struct bytes held;    /* the same */
    struct identity *ids; /* MERGING: b, a */
    size_t n_ids;
    enum refusal reason;
    name_id counter; /* SHORT, BALANCE */
    int64_t balance;
    struct missing *missing;
    size_t n_missing;
    struct skip *refused; /* OK, DUP: all refusals of this message, including the command's skips */
    size_t n_refused;
    struct holder *holders;
    size_t n_holders;
    struct bytes content;
    struct sweep_row *sweeps;
    size_t n_sweeps;
    struct refused_row *refusals;
    size_t n_refusals;
    struct count_row *counts;
    size_t n_counts;
    one_id *members; /* LIST */
    size_t n_members;
    uint64_t cursor;
    uint64_t population;
    uint64_t in_flight; /* merges in flight on this shard */
    const struct shard_stats *stats;
    bool created;       /* APPLY: the profile was made by this command */
    bool opened;        /* from rules 12, with any status: this command has added a person ... */
    bool is_outside;    /* of the scope: HERE and MERGING have no content, UPDATE is ABSENT */
    uint32_t merges;    /* ... and has committed so many merges of two people */
    one_id merged;      /* of an operator's link: the One-ID that this command has merged away */
    uint64_t catalogue; /* its version here; 0: not set */
    uint64_t *combos;   /* OVERLAP */
    size_t n_combos;
    struct bytes rows; /* ROWS */
    uint32_t n_rows;
    uint32_t doubts;     /* APPLY, UPDATE, CLAIM and ABSORB: a set of proto/doubt.h */
    struct bytes coupon; /* APPLY and UPDATE: the number that it has issued; empty: none */
    struct explain_row *explain;
    size_t n_explain;
    uint32_t age_ms;            /* of a stale read: the maximum age. Travels in the
                                   envelope, for all replies of a batch */
    bool is_rerouted;           /* WRONG_SHARD, set by the router: it has learned of a split since
                                   the command was made, so the asker may send it again at once */
    struct crossings crossings; /* queries: as of the moment of the read */
    uint64_t nanos;             /* queries: time it took */
    uint64_t within;            /* the digest of the scope that was applied; 0: none was */
    uint64_t tables;            /* PING: the version that the shard's log has named */
};

/* Does it have enough ids, and the profile and name that its row requires? */
bool command_has_target(const struct command *c);

/* A batch to the body of MESSAGE_SHARD_WRITE/READ/QUERY, and back. Decoding checks sizes, required
 * fields, identity values' lengths, canonical facts, and returns ERR_MALFORMED with the reason.
 */
void command_encode(const struct command *c, struct buf *out); /* appends one item to the body */
enum error_code command_decode(struct bytes body, uint32_t items, struct arena *arena,
                               struct command **out, size_t *n_out, struct error *err);
/* The same for a leader, which also refuses unknown fields with ERR_MISMATCH. It logs commands as
 * they came, and a replica of a later release would act on such a field. */
enum error_code command_decode_for_log(struct bytes body, uint32_t items, struct arena *arena,
                                       struct command **out, size_t *n_out, struct error *err);
void reply_encode(const struct reply *r, struct buf *out); /* appends one item */
/* A reply with an unknown status becomes ERR_INTERNAL. Sweep rows of unknown kinds are dropped. */
enum error_code reply_decode(struct bytes body, uint32_t items, struct arena *arena,
                             struct reply **out, size_t *n_out, struct error *err);

#endif
