/* liboneid: the client of a oneid cluster. docs/reference/client.md is the tour. This header has
 * the client, events and profiles; see also history.h, consent.h, segments.h, people.h and admin.h.
 *
 * Calls. Each operation starts a call and returns at once. Pass the call to oneid_wait, which
 * blocks, or to oneid_then, which sets a callback:
 *
 *     struct oneid_result *r = oneid_wait(oneid_get(client, &id, 0, 250));
 *     enum oneid_code code = oneid_then(oneid_ingest(client, &event, 0), on_done, ctx);
 *
 * An operation copies its arguments. Its last one is the deadline in ms, for all attempts together;
 * 0 is the client's default. The library retries, also at other routers, until then.
 *
 * Threads. Any number of threads may share a client and its results. The library moves bytes on
 * the threads that call it, and runs callbacks only in oneid_poll and oneid_close. Stop a
 * blocked thread with oneid_interrupt, never with pthread_cancel.
 *
 * Fork. A child must open its own client. An inherited one answers ONEID_ERR_USAGE.
 *
 * Strings are UTF-8. All strings of a result end with a NUL, also those that have a length.
 *
 * Compatibility. Libraries with the same soname only add functions, enum values, and fields at the
 * end of structs. So structs that the caller fills begin with their size, and results have arrays
 * of pointers. Only oneid_str, oneid_identity, oneid_value, oneid_line, oneid_consent and
 * oneid_date never change. Expect codes and types that your header does not name. */
#ifndef ONEID_ONEID_H
#define ONEID_ONEID_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#if defined(__GNUC__)
#define ONEID_API __attribute__((visibility("default")))
#define ONEID_MUST_USE __attribute__((warn_unused_result))
#else
#define ONEID_API
#define ONEID_MUST_USE
#endif
#define ONEID_CALL ONEID_API ONEID_MUST_USE

#define ONEID_VERSION_MAJOR 0
#define ONEID_VERSION_MINOR 7
#define ONEID_VERSION_PATCH 0

/* The version of the loaded library. */
ONEID_API const char *oneid_version(void);

/* --- errors --- */

enum oneid_code {
    ONEID_OK = 0,
    ONEID_ERR_NOMEM,
    ONEID_ERR_USAGE,   /* the program has misused the library; nothing was sent */
    ONEID_ERR_INVALID, /* the cluster refuses the request's content */
    ONEID_ERR_SYNTAX,  /* in a segment expression; the text has the column */
    ONEID_ERR_NOT_FOUND,
    ONEID_ERR_TIMEOUT,     /* no answer within the deadline; an event may have counted */
    ONEID_ERR_UNAVAILABLE, /* no router or shard was reached in time; an event may have counted */
    ONEID_ERR_BUSY,        /* too many calls are in flight, or the key is over its limits */
    ONEID_ERR_CANCELLED,   /* by oneid_cancel, oneid_interrupt or oneid_close */
    ONEID_ERR_INTERNAL,
    ONEID_ERR_TOO_OLD,   /* the cluster no longer knows the cursor, or the record */
    ONEID_ERR_DENIED,    /* the key may not do this */
    ONEID_ERR_CONFLICT,  /* the cluster's state does not allow this */
    ONEID_ERR_ERASED,    /* the event is of an erased person and does not count */
    ONEID_ERR_SHORT,     /* the balance does not cover a spend */
    ONEID_ERR_UNDONE,    /* the import was undone: stop sending its events */
    ONEID_ERR_NOT_VALID, /* the event does not meet the condition of a coupon that it spends */
    ONEID_ERR_USED,      /* the coupon has been used */
    ONEID_ERR_EXPIRED,   /* the coupon's last day is over */
    ONEID_ERR_OVER_LIMIT /* the person may get no further coupon of this kind, or of any */
};

/* A static text. */
ONEID_API const char *oneid_code_text(enum oneid_code code);
/* True: the same call may succeed later (NOMEM, TIMEOUT, UNAVAILABLE, BUSY). */
ONEID_API bool oneid_is_retryable(enum oneid_code code);
/* Explains the last error that oneid_open, oneid_close, oneid_then, oneid_poll or oneid_fd returned
 * on this thread. Valid until the thread's next such error. Results carry their own text. */
ONEID_API const char *oneid_error_text(void);

/* --- values --- */

struct oneid_str {
    const char *data;
    size_t len; /* in bytes */
};
/* Borrows a C string. NULL is empty. */
ONEID_API struct oneid_str oneid_str_of(const char *text);

struct oneid_identity {
    const char *ns; /* the namespace, such as "phone" */
    struct oneid_str value;
};

/* No type is 0, so a forgotten one is ONEID_ERR_USAGE. */
enum oneid_type { ONEID_NULL = 1, ONEID_INTEGER, ONEID_REAL, ONEID_TEXT, ONEID_LIST };

/* `type` says which of the fields after it counts. */
struct oneid_value {
    const char *name;
    enum oneid_type type;
    int64_t integer;
    double real;
    struct oneid_str text;
    const struct oneid_str *list;
    size_t n_list;
};
/* These return the first element of that name, or NULL. */
ONEID_API const struct oneid_value *oneid_find_value(const struct oneid_value *values, size_t n,
                                                     const char *name);
ONEID_API const struct oneid_identity *oneid_find_identity(const struct oneid_identity *ids,
                                                           size_t n, const char *ns);

/* A day in the cluster's time zone. Months and days count from 1. */
struct oneid_date {
    int year, month, day;
};

/* Writes a One-ID as 16 hex digits and a NUL. */
ONEID_API void oneid_format(uint64_t one_id, char out[17]);
/* False: the text is not a One-ID. */
ONEID_API bool oneid_parse(const char *text, uint64_t *one_id);

/* --- the client --- */

struct oneid_client;

enum oneid_log_level { ONEID_LOG_INFO = 1, ONEID_LOG_WARNING };
/* Gets an event name with key=value fields, never personal data. It runs on any thread that uses
 * the client, one at a time. It must not use any client: that is ONEID_ERR_USAGE. */
typedef void (*oneid_log_cb)(void *ctx, enum oneid_log_level level, const char *line);

/* Fields that are 0 have their defaults. */
struct oneid_options {
    size_t size;                /* sizeof(struct oneid_options) */
    const char *const *routers; /* "tcp://host:port", tried in this order */
    size_t n_routers;
    uint32_t deadline_ms;   /* of calls that name none; 10,000 */
    uint32_t max_in_flight; /* 4,096; one more call is ONEID_ERR_BUSY */
    uint32_t retry_ms;      /* a request goes to the next router after this silence; 2,000 */
    /* Any replica may answer profiles and segment queries; see oneid_result_age_ms. Otherwise an
     * answer includes every event that was acknowledged before the call. */
    bool stale_ok;
    /* Encryption (docs/reference/security.md): the client's key file from oneidctl keygen, and each
     * router's public key of 40 characters, or several with spaces between them. Both NULL: plain
     * text. */
    const char *key_file;
    const char *const *server_keys;
    /* A list of allowed keys; then server_keys are names on it, such as "router-1". A client in use
     * checks the file twice a second, and leaves a revoked router. */
    const char *trust_file;
    oneid_log_cb log; /* reports connections and fail-overs */
    void *log_ctx;
    uint64_t gateway; /* only for oneid-gateway: its id, under which `status` shows its release */
};

/* Copies the options. Does not connect: see oneid_ping. On an error `*out` is NULL. */
ONEID_API enum oneid_code oneid_open(const struct oneid_options *options,
                                     struct oneid_client **out);
/* Ends all open calls with ONEID_ERR_CANCELLED, runs their callbacks, and frees the client. Results
 * stay valid. Accepts NULL. In a forked child it frees memory and does nothing else (not even
 * that, if the fork came while another thread was changing the client).
 * ONEID_ERR_USAGE, and the client stays open: inside a callback, while another thread waits or
 * polls, or while a call has not been passed to oneid_wait or oneid_then. */
ONEID_API enum oneid_code oneid_close(struct oneid_client *c);

/* --- calls --- */

/* Pass each call exactly once to oneid_wait or oneid_then. Both take it, and report the errors of
 * starting it, so an operation's return value needs no check. */
struct oneid_call;
struct oneid_result;

/* Blocks until the call ends. The caller frees the result, which is never NULL. Calls that were
 * started before the wait travel in one message. */
ONEID_API ONEID_MUST_USE struct oneid_result *oneid_wait(struct oneid_call *call);

/* Borrows the result. It may start calls and wait for them, but not poll or close. */
typedef void (*oneid_cb)(void *ctx, const struct oneid_result *result);
/* ONEID_OK: `cb` runs exactly once, in oneid_poll or oneid_close. Otherwise the call was refused,
 * nothing was sent, and `cb` does not run. `cb` NULL: the result is dropped, and the end of the
 * call acts as oneid_wake. */
ONEID_API enum oneid_code oneid_then(struct oneid_call *call, oneid_cb cb, void *ctx);

/* Sends, receives and runs callbacks. Returns after it has run some, after oneid_wake or
 * oneid_interrupt, or after `timeout_ms` (-1: no limit), even if no call is in flight. Returns the
 * number of callbacks, or -ONEID_ERR_USAGE: one thread may poll at a time. */
ONEID_API int oneid_poll(struct oneid_client *c, int timeout_ms);
/* The same in microseconds, for programs that pace their calls. */
ONEID_API int oneid_poll_us(struct oneid_client *c, int64_t timeout_us);
/* Makes the running oneid_poll return, or else the next one. Safe in a signal handler. */
ONEID_API void oneid_wake(struct oneid_client *c);

/* For event loops: call oneid_poll(c, 0) when this descriptor is readable (level-triggered) and
 * when oneid_next_timeout_ms has passed. The client owns it. Below 0: a negated code. */
ONEID_API int oneid_fd(struct oneid_client *c);
/* Ask before each sleep of the loop. -1: no limit. */
ONEID_API int oneid_next_timeout_ms(struct oneid_client *c);
/* Counts the calls whose results the application has not got yet. */
ONEID_API size_t oneid_in_flight(struct oneid_client *c);

/* Names the call for oneid_cancel. Ask before the call is passed on. 0: it was refused. */
ONEID_API uint64_t oneid_call_number(const struct oneid_call *call);
/* Ends a call with ONEID_ERR_CANCELLED. The shards stop a query; an event or a change may still
 * count. False: the call has already ended. */
ONEID_API bool oneid_cancel(struct oneid_client *c, uint64_t call_number);
/* Cancels all calls that have started, and no later ones. Safe in a signal handler. */
ONEID_API void oneid_interrupt(struct oneid_client *c);

/* --- results --- */

/* A result never changes, and owns all that its accessors return. An accessor returns NULL, 0 or ""
 * if the result lacks that part: the call has failed, or is of another kind. */
ONEID_API enum oneid_code oneid_result_code(const struct oneid_result *r);
/* Explains the error; "" on success. */
ONEID_API const char *oneid_result_text(const struct oneid_result *r);
/* The person whom the call concerned. */
ONEID_API uint64_t oneid_result_one_id(const struct oneid_result *r);
/* True: a shard did not answer, and the result lacks its part. */
ONEID_API bool oneid_result_is_partial(const struct oneid_result *r);
/* Note `i`, from 0, of a query or a new definition; NULL after the last. It is a sentence for a
 * person, such as that a measure covers only the kept days. A listing has them on its first page.
 */
ONEID_API const char *oneid_result_note(const struct oneid_result *r, size_t i);
/* With stale_ok, the answer is at most this old. 0: it is current. */
ONEID_API uint32_t oneid_result_age_ms(const struct oneid_result *r);
/* Pass it to get the next page; "" after the last one. */
ONEID_API const char *oneid_result_cursor(const struct oneid_result *r);
/* Keeps a result beyond its callback. The copy shares the memory, so this cannot fail. */
ONEID_API ONEID_MUST_USE struct oneid_result *oneid_result_copy(const struct oneid_result *r);
/* Accepts NULL. */
ONEID_API void oneid_result_free(struct oneid_result *r);

/* Is the cluster there? ONEID_OK: a router accepts the key, and every shard's leader answers.
 * Deadline 0 means 1,000 ms. */
ONEID_CALL struct oneid_call *oneid_ping(struct oneid_client *c, uint32_t deadline_ms);

/* --- events --- */

/* One item of an order. */
struct oneid_line {
    const struct oneid_value *fields;
    size_t n_fields;
};

/* A person's yes or no (docs/reference/consent.md). */
struct oneid_consent {
    const char *name; /* such as "marketing.sms"; "": a statement that could not be read */
    bool is_given;
    /* When the person said it: ISO 8601, or ms since 1970 in digits. Empty: a no is as of now, and
     * a yes lifts no withdrawal. */
    struct oneid_str at;
    struct oneid_str proof; /* such as the name of a form; may be empty */
};

struct oneid_event {
    size_t size; /* sizeof(struct oneid_event) */
    /* At most 128 bytes; it counts once for a person. Only a record may have none. */
    struct oneid_str message_id;
    /* Since 1970 UTC. 0: oneid_ingest stamps the event, later than the client's last stamp. So of
     * two such events the later call wins, whatever is retried. Wrong clocks can break this:
     * see "Order" in docs/reference/events.md. */
    int64_t ts_ms;
    uint32_t order;          /* leave it 0: the part of a stamp that is finer than ts_ms */
    struct oneid_str time;   /* ISO 8601, in place of ts_ms; the default zone is the cluster's */
    struct oneid_str source; /* the channel; may be empty */
    const struct oneid_identity *ids; /* at least one, unless `one_id` is set */
    size_t n_ids;
    const struct oneid_value *traits; /* ONEID_NULL removes one */
    size_t n_traits;
    const struct oneid_str *tags_add, *tags_remove;
    size_t n_tags_add, n_tags_remove;
    const struct oneid_value *counters; /* whole numbers to add */
    size_t n_counters;
    /* Whole numbers to take from counters. Unless the balances cover them all, the event fails with
     * ONEID_ERR_SHORT, and its message_id stays refused (docs/reference/points.md). */
    const struct oneid_value *spends;
    size_t n_spends;
    const char *name; /* such as "order"; NULL: the event only updates the profile */
    /* With its key among them, the event is a version of a record (docs/reference/orders.md). They
     * may then have `updated` (ms, or ISO 8601), `void` and `original` (the integer 1),
     * `refund` (its id as a text, or the integer 1), `exchange` (its id), and `seq` (an integer).
     */
    const struct oneid_value *fields;
    size_t n_fields;
    /* Parts that the application has left out, as "part: reason" without values. `oneidctl ignored`
     * lists them. */
    const struct oneid_str *ignored;
    size_t n_ignored;
    const struct oneid_line *lines; /* at most 2,000 */
    size_t n_lines;
    /* Leave it 0: oneid_ingest stamps an event that has fields, in microseconds since 1970. So of
     * two versions without `updated` the later call wins, whatever is retried. */
    int64_t sent_us;
    const struct oneid_value *traits_remove; /* elements that leave sets */
    size_t n_traits_remove;
    /* Names of sets that lose all elements but those in `traits`. Other sets gain them. */
    const struct oneid_str *traits_replace;
    size_t n_traits_replace;
    /* Those of `ids` that are the person's current ones, in namespaces with `over_limit: newest`.
     * An empty value: none is. */
    const struct oneid_identity *current;
    size_t n_current;
    /* For a program that passes on the events of others, and has corrected ts_ms or set `order`:
     * the time that their sender gave. Copies are told by it, so a retry may get another ts_ms. */
    int64_t sender_ts_ms;
    /* In place of `ids` (docs/reference/updates.md). ONEID_ERR_NOT_FOUND and ONEID_ERR_ERASED:
     * there is no such person. A part that does not fit the schema refuses the whole event. */
    uint64_t one_id;
    /* 1, for a program that passes on the events of senders that cannot hear a refusal: the event
     * counts without an amount, a counter or a change of a record that cannot be taken, and
     * `oneidctl ignored` lists that part. 2, for the call of an SDK: an unreadable amount or
     * counter refuses it, and other parts that cannot be stored are listed. With 0, any such part
     * refuses the event. */
    uint64_t keeps_rest;
    uint64_t want_effect; /* 1: asks for the `effect` of the outcome */
    /* The id of oneid_import_begin (imports.h), with which the event can be undone; 0: none. */
    uint64_t import_id;
    /* 1: the counters are opening balances, which include all points until the event's time. */
    uint64_t is_opening;
    const struct oneid_consent *consents;
    size_t n_consents;
    /* "YYYY-MM-DD": the last day of the points in `counters`. Empty: by the counter's rule. */
    struct oneid_str last_day;
    /* 1, for a row of a list without a time: its tags are the word of its source's lists, and do
     * not undo the removals of others. */
    uint64_t is_listed;
    uint64_t spares_erased; /* 1: ONEID_ERR_ERASED for an erased person, whatever the time */
    /* 1, for a program that passes on events which anybody can send: the event earns no points,
     * and gives no consent. */
    uint64_t is_public;
    uint64_t is_backfill;    /* 1: it is history, and lets nobody enter an automation */
    uint64_t adds_balance;   /* 1, with is_opening: the balances include no earlier points */
    uint64_t is_paid;        /* 1: its spends have happened, so no balance is tested */
    uint64_t keeps;          /* ONEID_KEEPS_*: the parts of its record that it leaves as they are */
    struct oneid_str coupon; /* it gives a coupon of this kind (docs/reference/coupons.md) */
    const struct oneid_str *coupons; /* its order uses the coupons with these numbers */
    size_t n_coupons;
    /* It gives a level or a card (docs/reference/levels.md): until a day "YYYY-MM-DD", or for some
     * days or months, or else for good. */
    struct oneid_str grant_level, grant_card, grant_until;
    uint64_t grant_days, grant_months;
    /* 1, for a row of a list: the grant ends the earlier one of its source, also without a level.
     */
    uint64_t grant_replaces;
    uint64_t ends_grant, voids_grant; /* only for oneid_adjust: the id of a grant */
};

enum {
    ONEID_KEEPS_SPEND = 1,       /* of each counter that is not in `spends` */
    ONEID_KEEPS_LINES = 2,       /* unless it has lines */
    ONEID_KEEPS_OTHER_SPENDS = 4 /* of each counter that is in neither `spends` nor `counters` */
};

/* An identity that was not linked. docs/reference/events.md lists the reasons. A reason of a later
 * server is "other". */
struct oneid_refusal {
    const char *ns, *reason;
};

/* What an event has changed, and where the person differs from it afterwards
 * (docs/reference/effects.md). */
struct oneid_effect {
    const char *const *overruled; /* traits of the event of which the person has another value */
    size_t n_overruled;
    /* These seven are of the record that the event is a version of. Empty: there is none. */
    struct oneid_str key;
    bool stood, stands; /* it counted before the event; it counts now */
    bool is_moved;      /* both, but at different times */
    bool differs;       /* another version counts, and says something else */
    /* Less its refunds, in millionths of the schema's currency; 0 unless it counts. */
    int64_t amount_before, amount_after;
    uint32_t new_people, merges; /* people that it has added; merges of two people into one */
    bool is_withheld;            /* an opening balance that has not counted, now or before */
    int64_t returned;            /* spent points that a version has given back, over all counters */
    int64_t debt;                /* the points of its paid spends that the balances did not cover */
};

/* Signs that an event's result is not what its sender meant. Only those of
 * docs/reference/doubts.md are set. */
enum {
    ONEID_DOUBT_LOST_VERSION = 1,
    ONEID_DOUBT_SAME_NUMBER = 2,
    ONEID_DOUBT_REPEATED_NO = 4,
    ONEID_DOUBT_TAKEN_BACK = 8,
    ONEID_DOUBT_RETURNED = 16,
    ONEID_DOUBT_DEBTS = 32,
    ONEID_DOUBT_STILL_SPENT = 64,
    ONEID_DOUBT_STRIPPED = 128,
    ONEID_DOUBT_LATE = 256,
    ONEID_DOUBT_UNMATCHED_LINES = 512,
    ONEID_DOUBT_EARNED_BEFORE_OPENING = 1024,
    ONEID_DOUBT_UNMARKED = 2048,
    ONEID_DOUBT_OLD_SPEND = 4096,
    ONEID_DOUBT_CLOSED_MONTH = 8192,
    ONEID_DOUBT_TAG_LIMIT = 16384,
    ONEID_DOUBT_BAD_COUPON = 32768,
    ONEID_DOUBT_UNMATCHED = 65536,
    ONEID_DOUBT_BETTER_LEVEL = 131072,
    ONEID_DOUBT_UNKNOWN_ROW = 262144,
    ONEID_DOUBT_FORMER_NUMBER = 524288,
    ONEID_DOUBT_OLD_REFUND = 1048576
};

struct oneid_outcome {
    bool duplicate;   /* the message had counted before */
    uint32_t ignored; /* parts that do not fit the schema or its limit of tags, and were left out */
    const struct oneid_refusal *const *refused;
    size_t n_refused;
    const char *counter; /* with ONEID_ERR_SHORT: its name, and the balance */
    int64_t balance;
    /* With want_effect and ONEID_OK. NULL if the key may not see the data. */
    const struct oneid_effect *effect;
    uint32_t doubts;    /* ONEID_DOUBT_ bits. 0 if the key may not see all data */
    const char *coupon; /* the number of the coupon that the event has issued; NULL: none */
};

/* Role writer. ONEID_OK: the event is on the disks of a majority, and every later read sees it. */
ONEID_CALL struct oneid_call *oneid_ingest(struct oneid_client *c, const struct oneid_event *e,
                                           uint32_t deadline_ms);
/* Of oneid_ingest and oneid_link, also when the cluster has refused them. */
ONEID_API const struct oneid_outcome *oneid_result_outcome(const struct oneid_result *r);
/* The event as it was sent, with its stamp, whatever the code. Pass it to oneid_ingest to retry.
 * Pass the pointer, not a copy of the struct: its `size` is the library's, so a newer library would
 * read beyond the copy. If you must copy it, set `size` again.
 * NULL: the library refused the call, or has no memory. */
ONEID_API const struct oneid_event *oneid_result_event(const struct oneid_result *r);

/* --- profiles; times are ms since 1970 UTC --- */

struct oneid_channel {
    struct oneid_str source;
    int64_t first_ms, last_ms;
};

/* Sums up the person's events of one name. */
struct oneid_metric {
    const char *event;
    int64_t count, first_ms, last_ms;
    const struct oneid_value *sums; /* of number fields; ONEID_REAL */
    size_t n_sums;
    const struct oneid_value *last_fields; /* of the event at last_ms */
    size_t n_last_fields;
};

/* A purpose, or one of its channels. With neither flag, the person has not said yes. */
struct oneid_consent_state {
    const char *name;
    bool is_given, is_withdrawn;
};

/* A membership card that is valid today. */
struct oneid_card {
    const char *name;
    const char *until; /* its last day, as "YYYY-MM-DD"; NULL: it has no end */
};

/* A level or a card that the person was given (docs/reference/levels.md). */
struct oneid_grant {
    uint64_t id;
    const char *level, *card; /* one of them is NULL */
    const char *from, *until; /* its days, as "YYYY-MM-DD"; `until` is NULL if it has no end */
    const char *state;        /* "valid", "waiting", "expired", "ended" or "void" */
    const char *cause;        /* "order", "event", "list", "step" or "desk" */
    /* The rest is empty if the key may not see it. */
    struct oneid_str source;
    const char *event;       /* of the cause, if it has one */
    struct oneid_str detail; /* the order's key, the automation, or the adjustment's message id */
};

struct oneid_profile {
    uint64_t one_id;
    const struct oneid_identity *ids;
    size_t n_ids;
    /* The newest identity of each namespace with `over_limit: newest`. */
    const struct oneid_identity *current;
    size_t n_current;
    const struct oneid_value *traits, *counters;
    size_t n_traits, n_counters;
    const struct oneid_str *tags;
    size_t n_tags;
    const struct oneid_channel *const *channels;
    size_t n_channels;
    const struct oneid_metric *const *metrics;
    size_t n_metrics;
    const char *level; /* NULL: none */
    /* Only those that hold or are withdrawn. */
    const struct oneid_consent_state *const *consents;
    size_t n_consents;
    /* The namespaces in which an event has said that no value is current, and those of their
     * hashes. Their `ids` still find the person, but may have a new holder: send them nothing. */
    const struct oneid_str *given_up;
    size_t n_given_up;
    /* The last day of a kept, given or paid level, as "YYYY-MM-DD". NULL: it has no end. */
    const char *level_until;
    const struct oneid_card *const *cards;
    size_t n_cards;
    /* Those that still count, and the 20 latest others. The newest is first. */
    const struct oneid_grant *const *grants;
    size_t n_grants;
    bool is_walk_in; /* it has only receipts, so it is no member, and shows no counters */
};

/* Finds only the One-ID. ONEID_ERR_NOT_FOUND. */
ONEID_CALL struct oneid_call *oneid_resolve(struct oneid_client *c, const struct oneid_identity *id,
                                            uint32_t deadline_ms);
/* Gets the profile of `id`, or of `one_id` if `id` is NULL. ONEID_ERR_NOT_FOUND. */
ONEID_CALL struct oneid_call *oneid_get(struct oneid_client *c, const struct oneid_identity *id,
                                        uint64_t one_id, uint32_t deadline_ms);
ONEID_API const struct oneid_profile *oneid_result_profile(const struct oneid_result *r);
/* A trait or a counter. NULL: the person has none, or `p` is NULL. */
ONEID_API const struct oneid_value *oneid_profile_value(const struct oneid_profile *p,
                                                        const char *name);
/* The metric of that event; `event` NULL: of the person's last event. NULL as above. */
ONEID_API const struct oneid_metric *oneid_profile_metric(const struct oneid_profile *p,
                                                          const char *event);
/* Does the consent hold? False also if the key may not see it, or an argument is NULL. */
ONEID_API bool oneid_profile_has_consent(const struct oneid_profile *p, const char *name);

/* --- points (docs/reference/points.md) --- */

struct oneid_lot {
    struct oneid_date last_day; /* on which the points can be spent */
    int64_t amount;
};

struct oneid_entry {
    bool is_expiry; /* then it has an amount and a date only: the lot's last day */
    struct oneid_date date;
    int64_t ts_ms, amount;
    struct oneid_str source, message_id;
    bool is_pending; /* a negative amount that holds points back until `date`; ts_ms is 0 */
};

/* One counter of a statement. `carried` plus the entries is the balance. */
struct oneid_account {
    const char *counter;
    int64_t balance, carried;
    const struct oneid_lot *const *lots; /* that will expire, by day */
    size_t n_lots;
    const struct oneid_entry *const *entries; /* oldest first */
    size_t n_entries;
    int64_t pending; /* cannot be spent yet; not in `balance` or `lots` */
};

struct oneid_statement {
    const struct oneid_account *const *accounts;
    size_t n_accounts;
};

/* Gets a statement with the newest 10,000 entries. Names the person as oneid_get does. */
ONEID_CALL struct oneid_call *oneid_points(struct oneid_client *c, const struct oneid_identity *id,
                                           uint64_t one_id, uint32_t deadline_ms);
ONEID_API const struct oneid_statement *oneid_result_statement(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
