/* The corp's secrets and tokens, and the calls of WeCom's API for an exchange. */
#ifndef WECOM_CORP_H
#define WECOM_CORP_H

#include "notice.h"

#include <cluster/wecom.h>
#include <push/token.h>
#include <wecom/wecom.h>

#include <sys/queue.h>

enum { CORP_TICKETS = 2, CORP_STATES_KEPT = 1024, CORP_NONCE_SIZE = 33 };

struct corp {
    const struct cluster_wecom *config;
    struct notice_keys keys;
    struct token *access, *tickets[CORP_TICKETS];        /* the corp's ticket, then the app's */
    char used_states[CORP_STATES_KEPT][CORP_NONCE_SIZE]; /* a ring */
    size_t n_sign_ins;
    struct align *align; /* NULL: another gateway aligns */
    bool is_stopped;
    /* private */
    struct poster *poster;
    LIST_HEAD(, corp_call) calls;
};

/* NULL: the gateway has no `wecom`, which ENDS the exchange. */
struct corp *corp_of(struct exchange *x);
/* GETs `url` with the token `t`; without a `url`, gets that token. If the gateway is overloaded or
 * stops, this ENDS the exchange, and `done` does not run. */
void corp_call(struct exchange *x, struct token *t, const char *url, token_cb done, void *ctx);
/* The same with a POST of JSON; without a `body`, a GET. */
void corp_post(struct exchange *x, struct token *t, const char *url, const char *body,
               token_cb done, void *ctx);
/* Logs a failed call, and returns the cause for corp_fail. */
const char *corp_note_failure(struct exchange *x, const struct token_answer *a);
/* ENDS, with 502. */
void corp_fail(struct exchange *x, const char *cause);

/* The results of these live as long as the exchange. */
char *corp_text(struct exchange *x, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Adds one parameter to the query of `path`. */
const char *corp_url(struct exchange *x, const char *base, const char *path, const char *name,
                     const char *value);
const char *corp_nonce(struct exchange *x);

#endif
