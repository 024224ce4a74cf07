/* The HTTP server of a gateway, for the code that runs the process. Handlers need exchange.h only.
 */
#ifndef HTTP_SERVER_H
#define HTTP_SERVER_H

#include <cluster/accounts.h>
#include <http/exchange.h>

/* All that a gateway serves. */
struct service {
    const struct route *routes;
    size_t n_routes;
    const struct module *const *modules;
    size_t n_modules;
    /* Runs `then` if the caller's allowances fit the schema. Otherwise it ENDS the exchange. */
    void (*check_daily)(struct exchange *x, void (*then)(void *ctx, struct exchange *x), void *ctx);
};

struct server;

/* Listens. Borrows its arguments; `states` has one entry for each module. */
enum error_code http_open(const struct gateway *g, const struct service *service,
                          void *const *states, struct server **out, struct error *err);
/* Copies the list, and reads its files of secrets; after an error the old list stays. Reads and
 * streams of a key that has lost its right, or has other permissions, are cut. */
enum error_code server_set_sources(struct server *s, const struct cluster_source *sources, size_t n,
                                   struct error *err);
/* The same for accounts. It takes the list, also after an error; NULL: there are none. */
enum error_code server_set_accounts(struct server *s, struct accounts *accounts, struct error *err);
/* The same after a change of the mirror; `kinds` as in struct module. */
void server_follow_directory(struct server *s, unsigned kinds);
/* Names the sources that may write and are not public, if a browser has used them within a day. */
void server_exposed(const struct server *s, char out[SOURCES_EXPOSED_MAX + 1]);
/* Reads the certificate and its key again, for new connections. Logs the outcome. */
void server_reload_certificate(struct server *s);
/* Logs a certificate that is not valid or ends soon, when it becomes so and then once a day. */
void server_watch_certificate(struct server *s);
/* The wall time in which the whole served chain is valid; 0 without TLS. */
void server_validity(const struct server *s, int64_t *from_ms, int64_t *until_ms);
/* Call it after each turn of the loop. True: there is more to do, so the loop must not sleep. */
bool server_work(struct server *s);
/* The `monthly` of the account that owns a campaign, such as "account:li". NULL: it has none, or
 * there is no such account. */
const char *server_monthly_of(const struct server *s, const char *owner);
/* True: the caller is an account, and this gateway can tell that it is gone or may no longer
 * automate. `is_in_directory`: it was there, and not in some machine's file. */
bool server_has_dismissed(const struct server *s, const char *caller, bool is_in_directory);
void server_metrics(const struct server *s, struct buf *out);

/* Stops listening, and closes idle connections and streams. Other requests go on. */
void server_drain(struct server *s);
size_t server_connections(const struct server *s);
/* Lines for the audit log are on their way, and no router has just failed to take them. */
bool server_is_auditing(const struct server *s);
/* Closes all connections. The handlers learn it in the loop's next turn. */
void server_cut(struct server *s);
/* Call it after server_cut, once all exchanges have ended. Accepts NULL. */
void http_close(struct server *s);

/* Reads a small file into the empty buffer, and puts a NUL behind it. */
enum error_code server_read_file(const char *path, bool is_secret, struct buf *out,
                                 struct error *err);

#endif
