/* Accounts and their cookies, for the routes of /v1/session. Other handlers see an account as a
 * source. A reload replaces the accounts, so keep no pointer beyond the turn. */
#ifndef HTTP_ACCOUNT_H
#define HTTP_ACCOUNT_H

#include <cluster/accounts.h>
#include <http/exchange.h>

/* Call it before the others. False: the gateway has no console, or the request is not from the
 * console's own page, which ENDS the exchange. */
bool exchange_is_of_console(struct exchange *x);
/* The account that is signed in. NULL: ENDS the exchange. */
const struct account *exchange_account(struct exchange *x);
/* Does a trusted proxy name the account? */
bool exchange_is_by_proxy(const struct exchange *x);
/* NULL: there is none. */
const struct account *exchange_find_account(const struct exchange *x, const char *name);
/* The accounts of the file, which hide those of the directory with the same names. */
const struct accounts *exchange_file_accounts(const struct exchange *x);
/* The same for sources, one by one. Begin with `*at` 0. NULL after the last. */
const struct cluster_source *exchange_next_file_source(const struct exchange *x, size_t *at);
/* A number for a browser in which the account has signed in before; 0: this is none. */
uint64_t exchange_known_browser(const struct exchange *x, const struct account *a);
/* A number for the client's address, also behind a trusted proxy. Call it in the handler's turn. */
uint64_t exchange_address(const struct exchange *x);

enum sign_in_failure {
    SIGN_IN_WRONG,
    SIGN_IN_WECOM_UNKNOWN,
    SIGN_IN_UNCONFIRMED,
    SIGN_IN_THROTTLED
};
/* These queue a line for the audit log. A failure has `a` NULL if no account has the name. */
void exchange_audit_sign_in(const struct exchange *x, const struct account *a, bool is_by_wecom);
void exchange_audit_failure(const struct exchange *x, const struct account *a,
                            enum sign_in_failure why);

/* The header from the cookie's value on. `name` ends with "=". NULL: the request lacks it. */
const char *exchange_cookie(const struct exchange *x, const char *name);
/* Sets the cookies of a new session. */
void exchange_begin_session(struct exchange *x, const struct account *a);
/* For some minutes, lets the session make the changes that need SOURCE_MANAGE. */
void exchange_confirm_session(struct exchange *x, const struct account *a);
/* Removes the cookie, refuses it from now on, and cuts its requests. NULL: it had no session. */
const struct account *exchange_end_session(struct exchange *x);

#endif
