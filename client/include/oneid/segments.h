/* liboneid: counting, listing and watching members. oneid.h has the rules for calls and results.
 *
 * `expr` is an expression of docs/reference/segment-language.md. A query succeeds even if a shard
 * is away: check oneid_result_is_partial. */
#ifndef ONEID_SEGMENTS_H
#define ONEID_SEGMENTS_H

#include <oneid/oneid.h>

#ifdef __cplusplus
extern "C" {
#endif

/* --- counts --- */

struct oneid_totals {
    uint64_t count;      /* members that match */
    uint64_t population; /* all members */
    /* Counts may be off by this many, for merges between shards during the query. A partial result
     * has no such bound. */
    uint64_t in_flight_merges;
    uint64_t catalogue; /* the version of the saved segments; 0: the query names none */
};

ONEID_CALL struct oneid_call *oneid_count(struct oneid_client *c, const char *expr,
                                          uint32_t deadline_ms);
/* Of counts, breakdowns, overlaps and refreshes, and of a listing's first page. */
ONEID_API const struct oneid_totals *oneid_result_totals(const struct oneid_result *r);

/* One term of a count, in the order of evaluation. */
struct oneid_term {
    struct oneid_str term, strategy;
    unsigned depth;                    /* of nesting */
    uint64_t estimate;                 /* members that satisfy it, as estimated for the plan */
    uint64_t chunks, skipped;          /* of 65,536 members: looked at, or not */
    uint64_t emptied, decided, probed; /* chunks: left empty by it; decided by minimum and maximum;
                                          tested member by member */
    uint64_t ns;                       /* including its subterms */
};

struct oneid_shard_plan {
    uint16_t shard;
    uint64_t ns, count, in_flight_merges;
    const struct oneid_term *const *terms;
    size_t n_terms;
};

struct oneid_plan {
    const struct oneid_shard_plan *const *shards; /* in the order of their answers */
    size_t n_shards;
    uint64_t router_ns; /* from the first request to the last answer */
};

/* A count that also has its plan. */
ONEID_CALL struct oneid_call *oneid_explain(struct oneid_client *c, const char *expr,
                                            uint32_t deadline_ms);
ONEID_API const struct oneid_plan *oneid_result_plan(const struct oneid_result *r);

struct oneid_group {
    struct oneid_str value, value2; /* of `by` and `by2` */
    bool none, none2;               /* these members have no value */
    uint64_t members;
    enum oneid_code code; /* oneid_refresh: why this segment was not counted */
};

struct oneid_groups {
    const struct oneid_group *const *groups;
    size_t n_groups;
};

/* Counts by any key of a report: a trait, "level", "tags", a computed trait, a measure, or an
 * event's enum field such as "order.category(30d)". `by2` may be NULL. */
ONEID_CALL struct oneid_call *oneid_breakdown(struct oneid_client *c, const char *expr,
                                              const char *by, const char *by2,
                                              uint32_t deadline_ms);
/* Counts all saved segments in one pass. A group's value is the segment's name. */
ONEID_CALL struct oneid_call *oneid_refresh(struct oneid_client *c, uint32_t deadline_ms);
ONEID_API const struct oneid_groups *oneid_result_groups(const struct oneid_result *r);

struct oneid_combos {
    const uint64_t *members; /* [mask]: how many match exactly the expressions of these bits */
    size_t n_combos;
};

/* Counts all combinations of 1 to 8 expressions. */
ONEID_CALL struct oneid_call *oneid_overlap(struct oneid_client *c, const char *const *exprs,
                                            size_t n, uint32_t deadline_ms);
ONEID_API const struct oneid_combos *oneid_result_combos(const struct oneid_result *r);

/* --- listings --- */

struct oneid_members {
    const uint64_t *one_ids;
    size_t n_one_ids;
};

/* Gets at most `limit` members. `cursor`: of the page before; NULL or "" begins a listing.
 * ONEID_ERR_TOO_OLD: begin again. */
ONEID_CALL struct oneid_call *oneid_list(struct oneid_client *c, const char *expr,
                                         const char *cursor, uint32_t limit, uint32_t deadline_ms);
ONEID_API const struct oneid_members *oneid_result_members(const struct oneid_result *r);

struct oneid_row {
    uint64_t one_id;
    const struct oneid_value *values; /* one for each requested field, in that order */
};

struct oneid_rows {
    const struct oneid_row *const *rows;
    size_t n_rows, n_fields;
};

/* Role admin. As oneid_list, with `limit` from 1 to 10,000, and with fields: traits, "level",
 * "tags", "channels", computed traits, or measures such as "count(order, 30d)". A count is
 * ONEID_INTEGER, a sum ONEID_REAL, a day ONEID_TEXT. */
ONEID_CALL struct oneid_call *oneid_export(struct oneid_client *c, const char *expr,
                                           const char *const *fields, size_t n_fields,
                                           const char *cursor, uint32_t limit,
                                           uint32_t deadline_ms);
ONEID_API const struct oneid_rows *oneid_result_rows(const struct oneid_result *r);

/* --- saved segments --- */

struct oneid_segment {
    struct oneid_str name, expr;
    bool usable; /* false: it no longer fits the schema */
};

struct oneid_catalogue {
    uint64_t version;
    const struct oneid_segment *const *segments; /* by name */
    size_t n_segments;
    /* Shards that still lack the change. They get it before they answer a query that needs it. */
    const uint16_t *pending;
    size_t n_pending;
    bool has_steps; /* an automation was ever defined; only of oneid_segments */
};

/* Role admin. Defines or replaces segment(name). A name has 1 to 64 bytes. */
ONEID_CALL struct oneid_call *oneid_segment_define(struct oneid_client *c, const char *name,
                                                   const char *expr, uint32_t deadline_ms);
/* Role admin. ONEID_ERR_INVALID: other definitions use it. */
ONEID_CALL struct oneid_call *oneid_segment_drop(struct oneid_client *c, const char *name,
                                                 uint32_t deadline_ms);
/* Gets one definition, or with NULL all. */
ONEID_CALL struct oneid_call *oneid_segments(struct oneid_client *c, const char *name,
                                             uint32_t deadline_ms);
/* Of these three, and of oneid_schema_apply. */
ONEID_API const struct oneid_catalogue *oneid_result_catalogue(const struct oneid_result *r);

/* --- computed traits (docs/reference/computed-traits.md) --- */

struct oneid_computed_trait {
    struct oneid_str name, measure;
    /* "integer", "number", "date", "text" or "boolean"; empty: it no longer fits the schema */
    const char *type;
};

struct oneid_computed_traits {
    uint64_t catalogue;                               /* the version */
    const struct oneid_computed_trait *const *traits; /* by name */
    size_t n_traits;
};

/* Role admin. Defines or replaces a computed trait. ONEID_ERR_CONFLICT: another definition would
 * stop fitting. The result of this and the next is a catalogue. */
ONEID_CALL struct oneid_call *oneid_trait_define(struct oneid_client *c, const char *name,
                                                 const char *measure, uint32_t deadline_ms);
/* Role admin. ONEID_ERR_INVALID: other definitions use it. */
ONEID_CALL struct oneid_call *oneid_trait_drop(struct oneid_client *c, const char *name,
                                               uint32_t deadline_ms);
/* Gets one definition, or with NULL all that the key may see. */
ONEID_CALL struct oneid_call *oneid_computed_traits(struct oneid_client *c, const char *name,
                                                    uint32_t deadline_ms);
ONEID_API const struct oneid_computed_traits *
oneid_result_computed_traits(const struct oneid_result *r);

/* --- watching a saved segment, or fields (docs/reference/watch.md) --- */

/* Why a member entered or left. A later library may have more values. */
enum oneid_cause {
    ONEID_CAUSE_NONE, /* an event, a new day or a new definition */
    ONEID_CAUSE_MERGE,
    ONEID_CAUSE_UNLINK,
    ONEID_CAUSE_FREE,
    ONEID_CAUSE_ERASE,
    ONEID_CAUSE_OTHER, /* one that this library does not know */
    ONEID_CAUSE_UNDO,  /* of an import */
    ONEID_CAUSE_TABLE  /* a row of a look-up table has changed */
};
/* "merge", "unlink", "free", "erase", "undo", "table" or "other". NULL for ONEID_CAUSE_NONE. */
ONEID_API const char *oneid_cause_name(enum oneid_cause cause);

/* The value of a watched field such as "id(phone)". */
struct oneid_watched_ids {
    const char *field, *ns;
    struct oneid_str current; /* empty: none is, as in a namespace without `over_limit: newest` */
    const struct oneid_str *others;
    size_t n_others;
};

/* A member entered or left. A repeated delivery has the same shard, log_index and one_id. */
struct oneid_transition {
    uint64_t one_id;
    bool enter;
    int64_t at_ms; /* since 1970 UTC; 0: the member was there when the watch began */
    uint16_t shard;
    uint64_t log_index;
    /* The person's identities in the requested namespaces, at the time of the call. Those of
     * oneid_profile.current come first. An erased person has none. A One-ID that was merged away
     * has the merged person's in an enter, and none in an exit. */
    const struct oneid_identity *ids;
    size_t n_ids;
    enum oneid_cause cause;
    /* A merge or an unlink has moved identities from one to the other; else both are 0. */
    uint64_t from_one_id, to_one_id;
    /* The membership only went with them. Update a list of members, but send no welcome and no
     * goodbye. */
    bool handover;
    /* Only from oneid_watch_fields. Either there are values, and `enter` is set: the person's, at
     * the time of the call, sorted by name. Or the One-ID is gone: merged away, or erased. */
    const struct oneid_value *values;
    size_t n_values;
    bool is_gone;
    /* One for each field such as "id(phone)". Among `values`, that field is ONEID_NULL. */
    const struct oneid_watched_ids *const *watched_ids;
    size_t n_watched_ids;
    const struct oneid_str *given_up; /* with `ids`: as in oneid_profile */
    size_t n_given_up;
};

struct oneid_transitions {
    const struct oneid_transition *const *transitions; /* in order for each member */
    size_t n_transitions;
};

/* Fields that are 0 have their defaults. */
struct oneid_watch_options {
    size_t size;      /* sizeof(struct oneid_watch_options) */
    uint32_t limit;   /* approximate number of transitions; 1,000, at most 10,000 */
    uint32_t wait_ms; /* for the first transition; 5,000, at most 30,000 */
    bool no_wait;
    /* The library reads each member's profile for these, within the key's permissions and rate.
     * A failed read fails the call. The default limit is then 200, or less for a short deadline;
     * the default deadline grows by 10 ms for each transition of the limit. */
    const char *const *namespaces;
    size_t n_namespaces;
};

/* Gets the next transitions, perhaps none. `cursor`: of the last batch that the application has
 * handled; "start": all present members enter first; NULL or "now": from now on; "mark": an
 * empty batch with a cursor that stands for "start" at this moment. Store the result's
 * cursor after handling its batch: then a crash can repeat transitions, but loses none. A partial
 * result lacks a shard whose transitions come later, also after "now". `options` may be NULL. A
 * deadline shortens the wait; 0 is the client's default plus the wait.
 *
 * The cluster records a segment from its first watch until oneid_unwatch or `watch_idle_days`.
 * ONEID_ERR_TOO_OLD: begin again with "start". ONEID_ERR_NOT_FOUND: there is no such segment. */
ONEID_CALL struct oneid_call *oneid_watch(struct oneid_client *c, const char *segment,
                                          const char *cursor,
                                          const struct oneid_watch_options *options,
                                          uint32_t deadline_ms);
ONEID_API const struct oneid_transitions *oneid_result_transitions(const struct oneid_result *r);
/* As oneid_watch, for the segment's members who have a consent such as "marketing.sms". A
 * withdrawal is an exit, and a later yes an enter. It is a watch of its own, with its own cursors,
 * and ends with the segment or after `watch_idle_days`. It needs an unrestricted key. */
ONEID_CALL struct oneid_call *oneid_watch_consenting(struct oneid_client *c, const char *segment,
                                                     const char *consent, const char *cursor,
                                                     const struct oneid_watch_options *options,
                                                     uint32_t deadline_ms);
/* Role admin. Ends the recording for all watchers. */
ONEID_CALL struct oneid_call *oneid_unwatch(struct oneid_client *c, const char *segment,
                                            uint32_t deadline_ms);

/* As oneid_watch, for the changes of 1 to 16 fields: traits, counters, "level", computed traits,
 * "consent(NAME)" or "id(NAMESPACE)". For the last, the library reads profiles as for `namespaces`.
 * Their order does not matter. A batch has at most 8,000 values. A One-ID that was merged
 * away has no identities. */
ONEID_CALL struct oneid_call *oneid_watch_fields(struct oneid_client *c, const char *const *fields,
                                                 size_t n_fields, const char *cursor,
                                                 const struct oneid_watch_options *options,
                                                 uint32_t deadline_ms);
/* Role admin. Ends the recording of exactly these fields for all watchers. */
ONEID_CALL struct oneid_call *oneid_unwatch_fields(struct oneid_client *c,
                                                   const char *const *fields, size_t n_fields,
                                                   uint32_t deadline_ms);

/* --- bookmarks (docs/reference/watch.md) --- */

/* A small record in the cluster, for a consumer's cursor. Every unrestricted key can read it, and
 * an erase does not reach it: keep personal data out. */
struct oneid_bookmark {
    const char *name;
    struct oneid_str value;
    uint32_t version; /* changes with each write; never 0 */
    int64_t age_ms;   /* since the last write, by the cluster's clock */
};

struct oneid_bookmarks {
    const struct oneid_bookmark *const *bookmarks; /* in the order of their creation */
    size_t n_bookmarks;
};

/* Gets the bookmark of that name, if there is one. `name` NULL: all. */
ONEID_CALL struct oneid_call *oneid_bookmarks(struct oneid_client *c, const char *name,
                                              uint32_t deadline_ms);
/* Role writer. Stores up to 40 KiB if the bookmark still has the version `replaces`; 0: if there is
 * none. The result has the new bookmark. Repeating the last write succeeds and changes nothing.
 * ONEID_ERR_CONFLICT: it has another version. ONEID_ERR_INVALID: 128 bookmarks are in use. */
ONEID_CALL struct oneid_call *oneid_bookmark_set(struct oneid_client *c, const char *name,
                                                 struct oneid_str value, uint32_t replaces,
                                                 uint32_t deadline_ms);
ONEID_API const struct oneid_bookmarks *oneid_result_bookmarks(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
