/* One request and its answer, as a handler sees it.
 *
 * A handler runs once the whole body has arrived, and never blocks. It must end the exchange
 * exactly once, at once or in a later callback, with one of the functions marked ENDS. Until then
 * the exchange and all that it returns stay valid, even if the client has gone. */
#ifndef HTTP_EXCHANGE_H
#define HTTP_EXCHANGE_H

#include <base/arena.h>
#include <formats/token.h>
#include <http/gateway.h>
#include <oneid/admin.h>

#include <stdio.h>

struct exchange;

enum route_flag {
    /* Pages of any origin may call it: the shell answers preflights and marks all answers. */
    ROUTE_CORS = 1,
    /* The key may be in the body or the path. The handler runs also without a valid key, and must
     * call exchange_authorize. */
    ROUTE_LATE_KEY = 2,
    /* The body is a file: it has limits of its own (upload.c), and is not unpacked. */
    ROUTE_UPLOAD = 4,
    /* Routes that write refuse a dry run (dry_run.c), unless their handler judges all parameters of
     * the URL, or reads the header Dry-Run. */
    ROUTE_DRY_URL = 8,
    ROUTE_DRY_HEADER = 16,
    /* It takes events without a source, so `oneidctl ignored` lists its failures too. */
    ROUTE_LISTED = 32,
    /* For the holder of a token. Only exchange_charge_member uses the source's rate. */
    ROUTE_MEMBER = 64,
};

/* A row of gateway/routes.c. The first row that matches wins. */
struct route {
    const char *method; /* "GET" also serves HEAD */
    /* "{name}" matches one segment that is not empty: "/v1/profiles/{id}". A slash at the end of a
     * request's path is ignored. */
    const char *path;
    unsigned needs; /* one enum source_right; 0: open to all */
    void (*handle)(struct exchange *x);
    unsigned flags;
    const char *key_query; /* a query parameter that may hold the key; NULL: none */
    /* Replaces the JSON of exchange_fail, also for the shell's own refusals (401, 403, 413, 429,
     * 503). It must end the exchange, but not with exchange_fail. NULL: the default. */
    void (*refuse)(struct exchange *x, unsigned status, const char *code, const char *text);
};

/* --- the request --- */

const struct gateway *exchange_gateway(const struct exchange *x);
/* The state that the module's `start` has made. */
void *exchange_module(const struct exchange *x, const struct module *m);
const struct route *exchange_route(const struct exchange *x);
/* Does the path end with a slash? */
bool exchange_has_final_slash(const struct exchange *x);
/* Freed when the exchange has ended. */
struct arena *exchange_arena(struct exchange *x);
/* Zeroed memory of that arena; never NULL. */
void *exchange_alloc(struct exchange *x, size_t size);
/* A copy in that arena, with a NUL after it. */
const char *exchange_keep(struct exchange *x, struct bytes text);

/* These return NULL for an absent value. Values hold no NUL, but may be invalid UTF-8. */
/* A "{name}" of the route, percent-decoded; "+" stays. */
const char *exchange_param(const struct exchange *x, const char *name);
/* Percent-decoded; "+" is a space. The first of that name. */
const char *exchange_query(const struct exchange *x, const char *name);
/* The name of the query's parameter number `i`, from 0; NULL after the last. */
const char *exchange_query_name(const struct exchange *x, size_t i);
/* Names match in any letter case. */
const char *exchange_header(const struct exchange *x, const char *name);
/* The query as it was sent, without "?"; "" if there is none. */
const char *exchange_raw_query(const struct exchange *x);
/* Unpacked if it was gzip. A NUL follows it. */
struct bytes exchange_body(const struct exchange *x);
/* Takes a body that the handler has decoded, so that it counts against `buffer_mb`. Its bytes stay
 * where they are until the exchange ends, and no NUL follows them. */
void exchange_replace_body(struct exchange *x, struct buf body);
/* The bound for a body, also for one that the handler unpacks. Lower until there is a source. */
size_t exchange_body_max(const struct exchange *x);
/* "http" or "https". */
const char *exchange_scheme(const struct exchange *x);

/* NULL: no valid key has been shown. */
const struct cluster_source *exchange_source(const struct exchange *x);
/* The parsed parts of a source's line. A reload replaces them, so keep no pointer beyond the turn.
 */
struct source_limits {
    struct grant *grant; /* proto/grant.h */
    struct token_secrets secrets;
};
/* These two need a source. */
const struct source_limits *exchange_limits(const struct exchange *x);
/* The client for exactly one call in the source's name, within its permissions:
 * oneid_count(exchange_client(x), ...). */
struct oneid_client *exchange_client(const struct exchange *x);
/* The relay that exchange_client uses; its `source` is the name as routers take it. */
const struct oneid_relay *exchange_relay(const struct exchange *x);
/* For ROUTE_LATE_KEY. True at once if a header or `key_query` had a valid key. Otherwise checks
 * `key`, its rights and its rate. False: ENDS, with 401, 403 or 429. */
bool exchange_authorize(struct exchange *x, struct bytes key);
/* Counts `n` more units against the source's rate; the request itself was one. */
void exchange_charge(struct exchange *x, size_t n);
/* Counts one unit for the member with this identity. False: that member is over their share. */
bool exchange_charge_member(struct exchange *x, struct bytes identity);
/* True if the source's rate allows no further unit at present. It needs a source. */
bool exchange_is_over_rate(const struct exchange *x);

/* These count, under the exchange's source, in the list of `oneidctl ignored`. Texts have names,
 * never values. The cluster lists what it refuses, and an event's `ignored`; exchange_fail lists a
 * request that needs SOURCE_WRITE. */
void exchange_list(const struct exchange *x, const char *what);
/* Of one event that never reaches the cluster. */
void exchange_list_refusal(const struct exchange *x, const char *reason);

/* --- the answer --- */

/* Copies both. Call it before the answer begins. */
void exchange_add_header(struct exchange *x, const char *name, const char *value);
/* These append to the answer's body, and may be mixed. The exchange owns the FILE, which suits
 * formats/emit.h. */
void exchange_write(struct exchange *x, struct bytes data);
FILE *exchange_out(struct exchange *x);
/* Appends the JSON of exchange_fail, and a line feed. */
void exchange_write_error(struct exchange *x, const char *code, const char *text);

#define EXCHANGE_JSON "application/json"
/* ENDS. Sends the body that has been written. `type` is static; NULL: none. */
void exchange_send(struct exchange *x, unsigned status, const char *type);
/* ENDS. Drops what has been written and sends {"error":{"code":…,"message":…}}; 429 and 503 get
 * Retry-After. `code` is static, such as "not_found", and is logged; the text is not. After
 * exchange_stream it acts as exchange_abort. */
void exchange_fail(struct exchange *x, unsigned status, const char *code, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
/* Is this the refusal of a cluster that waits for `oneidctl upgrade`? That is an outage, so the
 * sender must repeat its request. `text` may be NULL. */
bool exchange_awaits_upgrade(enum oneid_code code, const char *text);
/* ENDS. As exchange_fail, with the status and code that suit an error of liboneid. */
void exchange_fail_call(struct exchange *x, enum oneid_code code, const char *text);
/* ENDS. As exchange_fail, for an error in the request's input. */
void exchange_fail_input(struct exchange *x, const struct error *err);
/* ENDS. Closes the connection without an answer, or cuts a stream so that the client notices. */
void exchange_abort(struct exchange *x);

/* `gone` runs at most once, from the loop, if the client leaves or the gateway stops before the
 * exchange has ended. The handler must still end it, there or later; output is dropped. */
void exchange_on_gone(struct exchange *x, void (*gone)(void *ctx), void *ctx);
bool exchange_is_gone(const struct exchange *x);

/* --- streamed answers --- */

/* Begins a chunked answer. A client that reads nothing for `idle_seconds` is gone. */
void exchange_stream(struct exchange *x, unsigned status, const char *type);
/* Passes on what has been written. `drained` may be NULL. Otherwise it runs once, from the loop,
 * when little is left to send: write the next part then. It does not run once the client has gone
 * or the exchange has ended. */
void exchange_flush(struct exchange *x, void (*drained)(void *ctx), void *ctx);
/* ENDS. Sends the rest and completes the answer. */
void exchange_end(struct exchange *x);

#endif
