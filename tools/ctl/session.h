/* A connection to the cluster for one command, and error reporting. */
#ifndef CTL_SESSION_H
#define CTL_SESSION_H

#include "options.h"

#include <cluster/config.h>
#include <formats/segments.h>
#include <net/security.h>
#include <oneid/admin.h>
#include <oneid/segments.h>

struct session {
    struct cluster_config *config; /* NULL: --router was given */
    struct oneid_client *client;
    struct client_keys keys;
};

/* Returns EXIT_OK, or reports the problem and returns the exit status. */
int session_open(struct session *s, const struct options *o);
/* The same with these routers and this limit of in-flight requests (0: the default). */
int session_open_at(struct session *s, const struct options *o, const char *const *routers,
                    size_t n_routers, uint32_t in_flight);
/* Until the session is closed, Ctrl-C cancels in-flight requests. */
int session_open_interruptible(struct session *s, const struct options *o);
void session_close(struct session *s);
/* False if the list of keys says that the session's key is no unrestricted admin's. Routers count
 * denials, and an alert watches them, so ask this before an optional request. */
bool session_may_be_admin(const struct session *s);
/* The same for an unrestricted reader. It is also false if no list here has the key. */
bool session_may_read_all(const struct session *s);
/* As oneid_wait, but a Ctrl-C that came before the call cancels it too. */
struct oneid_result *session_wait(struct oneid_call *call);
/* The members who match. -1: the cluster cannot tell. */
int64_t session_count(struct oneid_client *c, const char *expr);

/* Reads the cluster file. Reports the problem and returns NULL on failure. */
struct cluster_config *session_config(const struct options *o);

/* True after --yes, or a yes on the terminal. Without a terminal, reports that --yes is needed. */
bool is_agreed(const struct options *o, const char *question);

/* One line to standard error, "oneidctl: ...". */
void complain(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void complain_code(enum oneid_code code, const char *text);
/* Reports a failed or partial result. EXIT_OK: the result is complete. */
int result_check(const struct oneid_result *r);
/* Prints the result's notes on standard error. result_check does so too. */
void result_tell_notes(const struct oneid_result *r);

#endif
