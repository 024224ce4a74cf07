/* The state that the files of the HTTP shell share.
 *
 * An exchange has two owners: its connection, until libmicrohttpd completes the request, and its
 * handler, until it ends the exchange. The later one frees it. A connection is suspended while it
 * waits for the handler. */
#ifndef HTTP_SHELL_H
#define HTTP_SHELL_H

#include "audit.h"
#include "purse.h"
#include "sources.h"
#include "target.h"

#include <http/server.h>
#include <metrics/metrics.h>
#include <proto/ignored.h>

#include <microhttpd.h>

#define CONSOLE_HEADER "Oneid-Console"

/* Addresses are hashed into a fixed number of groups, with a secret seed. */
enum { ADDRESS_GROUPS = 4096 };

/* Connections, the least recently active first. */
struct queue {
    struct connection *first, *last;
    size_t n;
};

struct address {
    struct queue strangers, known; /* before and after a valid key */
    size_t held;                   /* bytes of exchanges without a source */
};

enum cut_reason {
    CUT_SLOW,
    CUT_IDLE,
    CUT_CROWDED,
    CUT_REVOKED,
    CUT_STOPPING,
    CUT_LEFT,
    CUT_REASONS
};

struct connection {
    struct certificate *certificate; /* a hold; NULL: plain HTTP */
    struct server *server;
    struct MHD_Connection *mhd;
    int fd;
    struct address *address;
    struct queue *queue; /* NULL: it has been cut */
    struct connection *previous, *next;
    msec_t active_at;
    struct loop_timer deadline, handshake;
    struct buf target; /* of the request that is arriving, as it was sent */
    struct exchange *exchange;
    bool is_suspended, has_hung_up, has_served;
};

enum { STATUS_CLASSES = 6 }; /* no answer, then 1xx to 5xx */
struct route_tally {
    uint64_t answers[STATUS_CLASSES];
    struct latency latency;
};

struct listing {
    const struct gateway *gateway;
    struct ignored_outbox outbox;
    struct loop_timer pause; /* until the next report */
    bool is_sending, is_refused;
};

struct server {
    const struct gateway *gateway;
    const struct cluster_gateway *limits;
    const struct service *service;
    void *const *states;
    struct MHD_Daemon *daemon;
    int daemon_fd;
    int claim_fd;                    /* of a shared port (listener.h); -1: none */
    struct certificate *certificate; /* for new connections; NULL: plain HTTP */
    bool is_certificate_stale;       /* the last reload failed */
    bool has_work, is_draining;
    struct sources sources;
    struct accounts *accounts;    /* of the file; NULL: none */
    struct accounts of_directory; /* only the secret; the mirror has the accounts */
    struct sources people;        /* of the accounts of both */
    struct listing listing;
    struct audit_outbox audit;
    struct purses purses;
    uint64_t seed;
    size_t n_connections, n_cut; /* open; cut, but not closed yet */
    size_t held, held_by_strangers;
    size_t uploads;
    uint64_t cuts[CUT_REASONS];
    struct route_tally *tallies; /* by route; the last one is for requests without a route */
    struct address addresses[ADDRESS_GROUPS];
};

/* The shell's own answer. It waits for the end of the body, or the client might not read it. */
struct refusal {
    unsigned status; /* 0: none */
    const char *code, *text;
};

enum stage { STAGE_ARRIVING, STAGE_HANDLING, STAGE_ENDED };

struct callback {
    void (*run)(void *ctx);
    void *ctx;
};

struct exchange {
    struct server *server;
    struct connection *connection; /* NULL: it has let go */
    struct address *address;
    struct arena arena;
    enum stage stage;
    usec_t began_us;
    /* the request */
    const struct route *route; /* NULL: none fits */
    struct source *source;
    struct ticket session; /* of the source's cookie; else zero */
    struct loop_timer session_end;
    const char *raw_query;
    struct pairs headers, params, query;
    struct buf body;
    size_t received, held;
    struct refusal refusal;
    bool is_upload, holds_upload; /* the latter: it counts in both `uploads` */
    bool is_preflight, is_post, has_final_slash;
    /* the answer */
    struct purse_bill bill;
    unsigned status, retry_seconds;
    const char *type, *code;
    struct buf out, out_headers; /* the latter: name, NUL, value, NUL, ... */
    FILE *file;
    size_t out_at, sent; /* `out` is sent up to out_at; all bytes sent */
    bool is_stream, is_queued, is_aborted, is_gone;
    struct callback gone, drained;
    struct loop_timer notice; /* runs these two from the loop */
};

/* --- connection.c --- */
void connection_on_change(void *server, struct MHD_Connection *mhd, void **state,
                          enum MHD_ConnectionNotificationCode change);
struct connection *connection_of(struct MHD_Connection *mhd);
/* Notes activity, and sets the deadline; 0: none. */
void connection_touch(struct connection *c, uint32_t seconds);
void connection_trust(struct connection *c);
void connection_suspend(struct connection *c);
void connection_resume(struct connection *c);
void connection_cut(struct connection *c, enum cut_reason reason);
void connections_cut_if(struct server *s, bool (*test)(const struct connection *c),
                        enum cut_reason reason);

/* --- request.c: the callbacks of libmicrohttpd --- */
void *request_on_target(void *server, const char *target, struct MHD_Connection *mhd);
enum MHD_Result request_on_data(void *server, struct MHD_Connection *mhd, const char *path,
                                const char *method, const char *version, const char *data,
                                size_t *len, void **state);
void request_on_end(void *server, struct MHD_Connection *mhd, void **state,
                    enum MHD_RequestTerminationCode why);
/* Books the exchange's buffers against the shares of memory. */
void request_account(struct exchange *x);
/* Its connection lets go of the exchange. */
void request_detach(struct connection *c);
void request_free(struct exchange *x);

/* --- origin.c --- */
/* True if the gateway has a console, and the request has its header. */
bool origin_names_console(const struct exchange *x);
/* False: a browser says that a page of another origin has sent it. */
bool origin_is_own(const struct exchange *x);
/* True if the browser uses https, perhaps to a proxy. */
bool origin_is_https(const struct exchange *x);
/* The name that a trusted proxy gives; "" if it gives several. NULL: none. */
const char *origin_proxy_user(const struct exchange *x);

/* --- callers.c --- */
/* NULL: there is no such account that may use this gateway. */
const struct account *callers_account(const struct server *s, const char *name);
/* The list whose secret signs for the account. */
const struct accounts *callers_list_of(const struct server *s, const struct account *a);
/* NULL: its terms are broken. */
struct source *callers_source_of(struct server *s, const struct account *a);

/* --- account.c --- */
/* The refusal of an unknown caller: `usual`, or 503 while the gateway lacks the directory. */
const struct refusal *account_refusal(const struct exchange *x, const struct refusal *usual);
/* Has the exchange's account just given its password again? One of a proxy need not. */
bool account_is_confirmed(const struct exchange *x);
/* The caller must adopt the result. The request is cut when its session ends. NULL: see `*why`. */
struct source *account_identify(struct exchange *x, const struct refusal **why);

/* --- allowance.c --- */
/* Today's use of one allowance, by the result of a call; 0 after an error. */
uint64_t allowance_used(const struct oneid_result *r, const char *name);
/* ENDS, with 403 over_allowance. */
void allowance_refuse(struct exchange *x, const struct oneid_allowance_charge *c, uint64_t left);
/* True if the route gives people in bulk, and the source has an allowance for them. */
bool allowance_bars_route(const struct exchange *x);

/* --- upload.c --- */
enum { UPLOAD_MAX = 256 << 20 }; /* bytes */
extern const struct refusal UPLOAD_TOO_LARGE;
/* Gives the exchange the limits of an upload. NULL, or the refusal if there are too many. */
const struct refusal *upload_admit(struct exchange *x);
/* A piece of the body has come: sets the deadline for the next. */
void upload_touch(struct exchange *x);
void upload_release(struct exchange *x);

/* --- answer.c --- */
/* Gives the answer to libmicrohttpd, or suspends the connection until there is one. */
enum MHD_Result answer_queue(struct exchange *x);
void answer_on_notice(void *exchange);
void answer_mark_gone(struct exchange *x);

/* --- listing.c --- */
enum error_code listing_start(struct listing *l, const struct gateway *g, struct error *err);
/* Call it after liboneid has been closed. */
void listing_stop(struct listing *l);
/* Lists a failed request, if it may have carried events. */
void listing_note_failure(const struct exchange *x, unsigned status, const char *text);

/* --- tally.c --- */
/* Counts and logs an exchange that is over. */
void tally_exchange(const struct exchange *x);
void tally_cut(struct server *s, enum cut_reason reason);

/* dry_run.c. The exchange has a route. NULL: it may go on. */
const struct refusal *dry_run_refusal(const struct exchange *x);

#endif
