/* Joins the sources and accounts of the files with those of the directory. Files win by name.
 *
 * An account of the directory gets its struct source when it is used. So a change among 20,000
 * accounts parses only the terms of those that have a request open. */
#include "shell.h"

#include <base/alloc.h>
#include <http/account.h>
#include <http/mirror.h>

#include <stdlib.h>

/* --- accounts --- */

const struct account *callers_account(const struct server *s, const char *name)
{
    const struct account *a = s->accounts ? accounts_find(s->accounts, name) : NULL;
    const struct oneid_directory_entry *e =
        mirror_find(s->gateway->mirror, ONEID_ENTRY_ACCOUNT, name);
    if (!a && e && mirror_is_usable(e))
        a = mirror_account(e);
    return a && account_is_admitted(a, s->limits) ? a : NULL;
}

const char *server_monthly_of(const struct server *s, const char *owner)
{
    const size_t n = strlen(ACCOUNT_SOURCE_PREFIX);
    const struct account *a =
        strncmp(owner, ACCOUNT_SOURCE_PREFIX, n) == 0 ? callers_account(s, owner + n) : NULL;
    return !a ? NULL : a->monthly ? a->monthly : "";
}

/* Only a file with accounts says who is missing from it. A suspended account is not gone. */
bool server_has_dismissed(const struct server *s, const char *caller, bool is_in_directory)
{
    const size_t n = strlen(ACCOUNT_SOURCE_PREFIX);
    const struct mirror *m = s->gateway->mirror;
    if (strncmp(caller, ACCOUNT_SOURCE_PREFIX, n) != 0 || !mirror_is_loaded(m))
        return false;
    const struct account *a = s->accounts ? accounts_find(s->accounts, caller + n) : NULL;
    const struct oneid_directory_entry *e = mirror_find(m, ONEID_ENTRY_ACCOUNT, caller + n);
    if (!a && !e)
        return is_in_directory || (s->accounts && s->accounts->n > 0);
    a = a ? a : mirror_account(e);
    return a && !(account_rights(a) & SOURCE_AUTOMATE);
}

const struct accounts *callers_list_of(const struct server *s, const struct account *a)
{
    return s->accounts && accounts_find(s->accounts, a->name) ? s->accounts : &s->of_directory;
}

struct source *callers_source_of(struct server *s, const struct account *a)
{
    const struct cluster_source c = account_source(callers_list_of(s, a), a);
    struct source *source = sources_find_hash(&s->people, c.hash);
    if (!source && (source = sources_admit(&s->people, &c)))
        source->has_changed = false;
    return source;
}

static void follow_accounts(struct server *s)
{
    sources_dismiss(&s->people, true);
    for (size_t i = 0; i < sources_count(&s->people); i++) {
        const struct source *source = sources_at(&s->people, i);
        const char *name = source->config.name + strlen(ACCOUNT_SOURCE_PREFIX);
        const struct account *a = source->open ? callers_account(s, name) : NULL;
        if (!a)
            continue;
        const struct cluster_source c = account_source(callers_list_of(s, a), a);
        if (memcmp(c.hash, source->config.hash, sizeof c.hash) == 0)
            (void)sources_admit(&s->people, &c);
    }
}

const struct accounts *exchange_file_accounts(const struct exchange *x)
{
    static struct account room;
    static const struct accounts NONE = {.all = &room};
    return x->server->accounts ? x->server->accounts : &NONE;
}

/* --- sources --- */

static const struct cluster_source *next_of_file(const struct server *s, size_t *at)
{
    while (*at < sources_count(&s->sources)) {
        const struct source *source = sources_at(&s->sources, (*at)++);
        if (source->config.rights && !source->is_of_directory)
            return &source->config;
    }
    return NULL;
}

const struct cluster_source *exchange_next_file_source(const struct exchange *x, size_t *at)
{
    return next_of_file(x->server, at);
}

static bool is_in_file(const struct server *s, const char *name)
{
    size_t at = 0;
    const struct cluster_source *c = next_of_file(s, &at);
    while (c && strcmp(c->name, name) != 0)
        c = next_of_file(s, &at);
    return c != NULL;
}

static void follow_sources(struct server *s)
{
    const struct mirror *m = s->gateway->mirror;
    sources_dismiss(&s->sources, true);
    for (size_t i = 0; i < mirror_count(m, ONEID_ENTRY_SOURCE); i++) {
        const struct oneid_directory_entry *e = mirror_at(m, ONEID_ENTRY_SOURCE, i);
        if (mirror_is_usable(e) && !is_in_file(s, e->name))
            (void)sources_admit(&s->sources, mirror_source(e));
    }
}

/* --- changes --- */

static bool has_lost_right(const struct connection *c)
{
    const struct exchange *x = c->exchange;
    if (!x || !x->source || x->refusal.status)
        return false;
    return x->route->needs & ~x->source->config.rights ||
           (x->source->has_changed && x->route->needs != SOURCE_WRITE);
}

void server_follow_directory(struct server *s, unsigned kinds)
{
    const struct gateways_secret *secret = mirror_secret(s->gateway->mirror);
    if (kinds & 1U << ONEID_ENTRY_ACCOUNT) {
        if (secret)
            memcpy(s->of_directory.secret, secret->sessions, sizeof secret->sessions);
        follow_accounts(s);
    }
    if (kinds & 1U << ONEID_ENTRY_SOURCE)
        follow_sources(s);
    connections_cut_if(s, has_lost_right, CUT_REVOKED);
    sources_settle(&s->people);
    sources_settle(&s->sources);
}

enum error_code server_set_sources(struct server *s, const struct cluster_source *sources, size_t n,
                                   struct error *err)
{
    enum error_code rc = sources_set(&s->sources, sources, n, err);
    if (rc == ERR_OK) {
        audit_follow_sources(&s->audit, sources, n);
        server_follow_directory(s, 1U << ONEID_ENTRY_SOURCE);
    }
    return rc;
}

enum error_code server_set_accounts(struct server *s, struct accounts *accounts, struct error *err)
{
    size_t n = accounts ? accounts->n : 0;
    struct cluster_source *list = zalloc_or_abort((n + 1) * sizeof *list);
    for (size_t i = 0; i < n; i++)
        list[i] = account_source(accounts, &accounts->all[i]);
    enum error_code rc = sources_set(&s->people, list, n, err);
    free(list);
    accounts_close(rc == ERR_OK ? s->accounts : accounts);
    if (rc == ERR_OK) {
        s->accounts = accounts;
        audit_follow_accounts(&s->audit, accounts);
        server_follow_directory(s, 1U << ONEID_ENTRY_ACCOUNT);
    }
    return rc;
}
