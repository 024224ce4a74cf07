/* Requests from clients to routers, and their responses. Pointers borrow, as in command.h.
 */
#ifndef PROTO_REQUEST_H
#define PROTO_REQUEST_H

#include <base/arena.h>
#include <base/clock.h>
#include <base/error.h>
#include <proto/command.h>
#include <proto/request_list.h>

enum { REQUEST_LIMIT_MAX = COMMAND_LIMIT_MAX };

enum request_type {
#define X(name, wire, ...) REQUEST_##name = (wire),
    REQUEST_TYPE_LIST(X)
#undef X
        REQUEST_TYPE_END
};

/* The columns of request_list.h. An unknown type needs an admin, is audited, and has no flag. */
const char *request_name(enum request_type type); /* "segment_define" */
bool request_is_known(enum request_type type);    /* numbers may be left out */
unsigned request_role(enum request_type type);
bool request_is(enum request_type type, unsigned flags); /* any of enum request_flag */
enum request_answer request_answer(enum request_type type);
enum request_audit request_audit(enum request_type type);
bool request_has_event(enum request_type type);
bool request_may_be_stale(enum request_type type);
enum command_type request_command(enum request_type type); /* 0: none */
static inline bool request_is_audited(enum request_type type)
{
    return request_audit(type) != REQUEST_AUDIT_NO_LINE;
}
static inline bool request_reads_watch(enum request_type type)
{
    return request_answer(type) == REQUEST_ANSWER_TRANSITIONS;
}
static inline bool request_changes_person(enum request_type type)
{
    return request_is(type, REQUEST_IS_PERSON_CHANGE);
}

/* A name and value as the application writes them. */
struct named_identity {
    struct bytes ns, value;
};
enum value_type { VALUE_NULL, VALUE_INTEGER, VALUE_REAL, VALUE_TEXT, VALUE_LIST };
/* A profile of a later release may have other types. */
static inline bool value_type_is_known(enum value_type type)
{
    return (unsigned)type <= VALUE_LIST;
}
struct named_value {
    struct bytes name;
    enum value_type type;
    int64_t integer;
    double real;
    struct bytes text;
    struct bytes *list; /* VALUE_LIST: texts */
    size_t n_list;
};

enum { EVENT_IGNORED_MAX = 64 };

struct line_message {
    struct named_value *fields;
    size_t n_fields;
};

/* A yes or a no (docs/reference/consent.md). */
struct consent_message {
    struct bytes name; /* `marketing`, or `marketing.sms` */
    bool is_given;
    struct bytes at; /* written like an event's `time`; empty: undated */
    struct bytes proof;
};

/* An event by One-ID may claim a coupon, use it without an order, or cancel it. */
enum coupon_action { COUPON_NO_ACTION, COUPON_USE, COUPON_CANCEL, COUPON_CLAIM };

/* The bits of `is_listed` in liboneid's event. Only our own importer sets the second. */
enum { EVENT_IS_LISTED = 1, EVENT_IS_LIST_ROW = 2 };

struct event_message {
    struct bytes message_id;
    msec_t ts;      /* 0: `time`, or else the cluster's time at receipt */
    uint32_t order; /* 0: `ts` is the application's. Else the client stamped the event when it was
                       submitted: 1 + its place among those of that ms, below MOMENTS_A_MS */
    struct bytes time; /* as the application wrote it: ISO 8601, or `ts` in digits */
    struct bytes source;
    struct named_identity *ids;
    size_t n_ids;
    struct named_value *traits; /* VALUE_NULL removes */
    size_t n_traits;
    struct bytes *tags_add, *tags_remove;
    size_t n_tags_add, n_tags_remove;
    struct named_value *counters; /* counters, VALUE_INTEGER */
    size_t n_counters;
    struct named_value *spends; /* counters; the event counts only if the balances cover them */
    size_t n_spends;
    uint32_t coupon_action; /* enum coupon_action */
    struct bytes shop;      /* of COUPON_USE */
    struct bytes event;     /* empty: no behaviour */
    struct named_value *fields;
    size_t n_fields;
    struct bytes *ignored; /* parts that the sender left out, and why */
    size_t n_ignored;
    struct line_message *lines;
    size_t n_lines;
    /* The client's clock at submission, in microseconds, greater for each event of a client. It
     * orders the versions of a record that lack `updated`. 0: the router's time of receipt. */
    int64_t sent;
    struct named_value *traits_remove; /* elements that leave sets */
    size_t n_traits_remove;
    struct bytes *traits_replace; /* sets that lose all elements but those in `traits` */
    size_t n_traits_replace;
    struct named_identity *current; /* of `ids`; an empty value: the namespace has none */
    size_t n_current;
    /* Not 0: a gateway has corrected the time or set `order`, and the event's sender gave this. */
    msec_t sender_ts;
    one_id profile;   /* in place of `ids`; so an older router finds no identity, and refuses */
    bool keeps_rest;  /* its sender cannot hear a refusal (prepare/prepare.h) */
    bool is_from_sdk; /* which adds properties unasked, so they refuse nothing */
    bool want_effect; /* see `effect` of the response */
    bool is_opening;  /* its balances include all points until its time */
    uint32_t import;  /* with which it can be undone; 0: none */
    struct consent_message *consents;
    size_t n_consents;
    struct bytes last_day; /* YYYY-MM-DD, of the points in `counters`; empty: by their rule */
    bool is_listed;        /* a row without a time: its tags are the word of its source's lists */
    bool is_list_row;      /* of a file, without a time: only its changed cells act */
    bool spares_erased;    /* it brings no erased person back */
    bool is_public;        /* of a public source: it earns nothing, and cannot say yes */
    bool is_backfill;      /* history: it lets nobody enter an automation */
    bool adds_balance;     /* with is_opening: they include no earlier points */
    bool is_paid;          /* its spends have happened, so no balance is tested */
    uint32_t keeps;        /* EVENT_KEEPS_*: the parts of its record that it leaves as they are */
    /* The rest needs rules 25. */
    struct bytes coupon;   /* the kind of a coupon that it gives; empty: none */
    struct bytes *coupons; /* the numbers of those that its order uses */
    size_t n_coupons;
    struct bytes grant_level, grant_card, grant_until; /* a grant that it gives */
    uint32_t grant_days, grant_months;
    bool grant_replaces;              /* see struct gift */
    uint64_t ends_grant, voids_grant; /* of an adjustment: the id of a grant */
};

static inline bool event_has_grant(const struct event_message *e)
{
    return e->grant_level.len + e->grant_card.len + e->grant_until.len > 0 || e->grant_days ||
           e->grant_months || e->grant_replaces || e->ends_grant || e->voids_grant;
}

/* It has a field of rules 25. */
static inline bool event_has_gifts(const struct event_message *e)
{
    return e->coupon.len > 0 || e->n_coupons > 0 || event_has_grant(e);
}

/* With a counter's name, the message id of its opening balance from any table. */
#define OPENING_ID_PREFIX "opening-balance-"

enum { EVENT_KEEPS_SPEND = 1, EVENT_KEEPS_LINES = 2, EVENT_KEEPS_OTHER_SPENDS = 4 };

/* It has a field of rules 20. */
static inline bool event_tells_of_the_past(const struct event_message *e)
{
    return e->is_backfill || e->adds_balance || e->is_paid || e->keeps;
}

struct request {
    enum request_type type;
    uint32_t deadline_ms;              /* time left when it was sent; 0: the router's default */
    const struct event_message *event; /* INGEST */
    struct named_identity id;          /* RESOLVE, PROFILE, HISTORY */
    one_id profile;                    /* PROFILE and HISTORY by One-ID */
    enum aspect aspect;                /* PROFILE */
    uint32_t epoch;                    /* UNLINK, FREE, ERASE: as a preview gave it */
    uint64_t fingerprint; /* ... likewise; 0: any. LINK, IMPORT_BEGIN: random, kept in retries */
    struct named_identity *ids; /* see the types; ASPECT_UNLINK: those that leave */
    size_t n_ids;
    bool force;   /* LINK */
    bool forever; /* ERASE */
    struct bytes expr;
    struct bytes by;
    struct bytes cursor; /* LIST, REFUSED, HISTORY: of the last answer; empty: from the start.
                            WATCH: likewise; empty or `now`: transitions from now on; `start`: the
                            current members, then transitions; `mark`: only a cursor for `start` */
    uint32_t limit;
    struct bytes name;   /* of a saved segment, a computed trait, a bookmark or a source */
    struct bytes *exprs; /* OVERLAP */
    size_t n_exprs;
    struct bytes by2;     /* BREAKDOWN: the second trait; empty: none */
    struct bytes *fields; /* EXPORT: names of traits, and level, tags, channels */
    size_t n_fields;
    uint32_t replaces;    /* SCHEMA_APPLY: the version that must be in force; 0: any.
    BOOKMARK_SET: likewise; 0: none */
    bool convert;         /* SCHEMA_APPLY: traits may change their policy */
    bool explain;         /* COUNT */
    uint32_t wait_ms;     /* WATCH: how long to wait for a transition */
    uint32_t rules;       /* UPGRADE */
    uint32_t import;      /* its id */
    uint32_t gateway;     /* NODES, PING: the sender, if it is one */
    struct bytes release; /* of that gateway */
    uint32_t shard;       /* LEAD */
    uint32_t node;        /* LEAD */
    /* NODE_TASK: a BEGIN or CANCEL of cluster/placement.h, encoded. SCHEMA_APPLY: the text
     * (cluster/schema_version.h). BOOKMARK_SET: the value. IGNORED_ADD: the report.
     * IMPORT_BEGIN, IMPORT_END: an ImportEntry */
    struct bytes change;
    /* Any replica may answer from its current state. NODES: the router answers from its own map. */
    bool stale_ok;
    bool patient;      /* see proto/patience.h */
    uint32_t asked_ms; /* CHECK: how long ago it was first asked for */
    /* HISTORY: also the last event of each name, if the history lacks it. Then a name that is
     * unknown, hidden or without history is no error. */
    bool with_last;
    struct bytes *events, *excluded; /* HISTORY: names; without `events`, all but the excluded */
    size_t n_events, n_excluded;
    struct bytes source;      /* that a gateway asks for */
    struct bytes permissions; /* of that source, as grant_parse reads them */
    struct bytes exposed;     /* NODES, PING: names of that gateway's sources, with commas */
    int64_t valid_from_ms, valid_until_ms; /* NODES, PING: of that gateway's certificates */
    struct bytes reason, ticket; /* of a change of a person (proto/reason.h); empty: none */
};

/* A profile as it is shown (the body of a GET reply's `content`, forwarded unopened). */
struct profile_identity {
    struct bytes ns, value;
};
struct profile_channel {
    struct bytes source;
    msec_t first, last;
};
struct profile_event {
    struct bytes name;
    int64_t count;
    msec_t first, last;
    struct named_value *sums; /* VALUE_REAL */
    size_t n_sums;
    /* Of the event at `last`, in the schema's order: VALUE_REAL or VALUE_TEXT. */
    struct named_value *last_fields;
    size_t n_last_fields;
};
struct profile_consent {
    struct bytes name;
    bool is_given;
};
struct profile_card {
    struct bytes name, until;
};
struct profile_grant { /* as in client.proto */
    uint64_t id;
    struct bytes name;
    bool is_card;
    struct bytes from, until, state, cause, source, event, detail;
};
struct profile_view {
    one_id id;
    struct profile_identity *ids;
    size_t n_ids;
    struct named_value
        *traits; /* dates as VALUE_TEXT "YYYY-MM-DD", sets as VALUE_LIST, numbers VALUE_REAL */
    size_t n_traits;
    struct named_value *counters; /* VALUE_INTEGER */
    size_t n_counters;
    struct bytes *tags;
    size_t n_tags;
    struct profile_channel *channels;
    size_t n_channels;
    struct profile_event *events;
    size_t n_events;
    struct bytes level;             /* empty: none */
    struct named_identity *current; /* the newest of each namespace with `over_limit: newest` */
    size_t n_current;
    struct profile_consent *consents; /* those that hold or are withdrawn */
    size_t n_consents;
    struct bytes *given_up; /* namespaces whose `current` is none, and those of their hashes */
    size_t n_given_up;
    struct bytes level_until; /* "YYYY-MM-DD"; empty: the level has no end */
    struct profile_card *cards;
    size_t n_cards;
    struct profile_grant *grants;
    size_t n_grants;
    bool is_walk_in; /* it has only receipts, and shows no counters and no level */
};

struct named_refusal {
    struct bytes ns;
    enum refusal reason;
};
struct refused_line {
    uint64_t number;
    uint16_t shard;
    msec_t at;
    one_id profile;
    struct named_identity id, with;
    enum refusal reason;
    struct bytes message_id, source;
    uint64_t times;
};
struct shard_status {
    uint16_t shard, node;
    bool reachable;
    struct shard_stats stats;
};
/* A node's status, as a router received it. */
struct node_answer {
    node_id node;
    bool answers;
    msec_t heard_ms;     /* the router's wall clock at receipt; 0: no answer */
    struct bytes status; /* packed; status_node_decode; empty: none */
    struct bytes text;   /* why there is none */
};
struct segment_row {
    struct bytes name, expr;
    enum error_code code; /* not OK: it does not fit the cluster file any more */
    struct bytes type;    /* of a usable computed trait: integer, number, date, text or boolean */
};
struct explain_shard {
    shard_id shard;
    uint64_t nanos, count, in_flight;
    struct explain_row *rows;
    size_t n_rows;
};

struct schema_version;

/* A router may answer one batch of requests with several batches of responses, as they become
 * ready. */
struct response {
    uint32_t item; /* position of the answered request in the client's message */
    enum error_code code;
    struct bytes text;    /* the reason, when code != OK */
    one_id profile;       /* of the person; UNLINK: of the one that left */
    bool duplicate;       /* INGEST: the message had been counted before */
    uint32_t ignored;     /* INGEST: parts of the event that were left out */
    struct bytes counter; /* INGEST with ERR_SHORT: its name, and the balance */
    int64_t balance;
    struct named_refusal *refused; /* INGEST: identities that were not linked, and why */
    size_t n_refused;
    struct bytes effect; /* INGEST with want_effect: a packed Effect; empty: it is not told */
    struct bytes view;   /* PROFILE, HISTORY, ERASE: packed ... */
    enum aspect aspect;  /* ... as this says */
    uint32_t doubts;     /* INGEST: a set of proto/doubt.h */
    struct bytes coupon; /* INGEST: the number that it has issued; empty: none */
    uint64_t count, population, in_flight;
    bool partial; /* a shard did not answer: the numbers cover the others */
    struct count_row *groups;
    size_t n_groups;
    one_id *members;
    size_t n_members;
    struct bytes cursor; /* empty: the end */
    struct refused_line *lines;
    size_t n_lines;
    struct shard_status *shards;
    size_t n_shards;
    uint64_t map_epoch;
    struct bytes *findings; /* CHECK; `count` of `population` rows have been looked at */
    size_t n_findings;
    struct segment_row *segments; /* SEGMENTS, TRAITS */
    size_t n_segments;
    uint64_t catalogue; /* version of the saved segments; 0: not set */
    uint64_t *combos;   /* OVERLAP: as in a reply */
    size_t n_combos;
    struct bytes rows; /* EXPORT: proto/rows.h; BOOKMARK*: bookmark.h; IGNORED: ignored.h */
    uint32_t n_rows;
    struct bytes *fields; /* EXPORT: the columns */
    size_t n_fields;
    struct bytes events; /* WATCH: proto/watch.h */
    uint32_t n_events;
    struct explain_shard *explain;
    size_t n_explain;
    uint64_t nanos;    /* COUNT with explain: from the first question to the last answer */
    uint32_t *pending; /* SEGMENT_*: shards that do not have the change yet; CHECK: shards that are
                          still checking, so ask again */
    size_t n_pending;
    struct node_answer *nodes; /* STATUS */
    size_t n_nodes;
    struct bytes router;    /* STATUS: packed; status_router_decode */
    struct bytes map;       /* NODES, NODE_TASK: cluster_map_encode_plain */
    struct bytes whole_map; /* the same map with its splits; empty: `map` has all of it */
    uint32_t task;          /* NODE_TASK: its id */
    uint32_t age_ms;        /* stale_ok: how old the answer may be at most; 0: as of now */
    struct bytes schema;    /* SCHEMA, SCHEMA_APPLY: the text that is in force */
    uint32_t schema_number; /* ... and its number */
    uint32_t rules;         /* ... and the active rules */
    struct bytes *notes;    /* of a query or a definition: sentences for a person */
    size_t n_notes;
    struct bytes built_in_events; /* with a schema: all their names, with commas between them */
    struct bytes step_event;      /* with a schema or automations; empty: there is none */
    /* SCHEMA_APPLY, for the audit log; not sent. The version that it has replaced, or NULL, and
     * the one in force. */
    const struct schema_version *replaced, *applied;
    /* IMPORT_BEGIN, IMPORT_END, likewise. 0: there is none. */
    uint32_t import;
    one_id merged; /* LINK, likewise: the One-ID that has ended; 0: none */
};

/* The type whose role and audit apply: EXPORT for all rows with fields, else the request's own. */
enum request_type request_judged_as(const struct request *r);

/* Clears the fields that the request's type does not have. request_decode does this itself. */
void request_drop_foreign_fields(struct request *r);

/* Decoding checks only the form, so that one invalid event does not fail its batch. This validates
 * one request: required fields, sizes, UTF-8. It refuses an event only if that is meaningless or
 * too large, or if a value is not in the field of its type. The router checks traits, tags and
 * fields, and leaves out the invalid ones (prepare/prepare.h). Clients call it before they send,
 * routers on each request they receive. The error text contains no input. ERR_INVALID,
 * ERR_TOO_LARGE, ERR_NO_IDENTITY. */
enum error_code request_check(const struct request *r, struct error *err);

void request_encode(const struct request *r, struct buf *out); /* appends one item to the body */
enum error_code request_decode(struct bytes body, uint32_t items, struct arena *arena,
                               struct request **out, size_t *n_out, struct error *err);
/* Does the body consist of exactly `items` items? It does not look into them. */
bool request_has_items(struct bytes body, uint32_t items);
/* Removes the first item of such a body, and returns it as a body of one item. */
struct bytes request_split(struct bytes *body);
void response_encode(const struct response *r, struct buf *out);
enum error_code response_decode(struct bytes body, uint32_t items, struct arena *arena,
                                struct response **out, size_t *n_out, struct error *err);

void profile_encode(const struct profile_view *v, struct buf *out);
enum error_code profile_decode(struct bytes b, struct arena *arena, struct profile_view **out,
                               struct error *err);

#endif
