#include "address.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Shared by an address and a thread. The second of them to leave frees it. */
struct lookup {
    struct address result;
    _Atomic bool one_has_left;
};

static bool parse_port(const char *text, uint16_t *port)
{
    if (strcmp(text, "*") == 0)
        return true;
    unsigned long number = strtoul(text, NULL, 10);
    *port = (uint16_t)number;
    return text[strspn(text, "0123456789")] == '\0' && number > 0 && number <= UINT16_MAX;
}

bool address_init(struct address *a, const char *endpoint)
{
    static const char SCHEME[] = "tcp://";
    *a = (struct address){0};
    if (strncmp(endpoint, SCHEME, sizeof SCHEME - 1) != 0 || !ip_split_url(endpoint, &a->host) ||
        !a->host.port)
        return false;
    if (!a->host.name[0])
        a->known[a->n_known++] = a->host.ip;
    return parse_port(a->host.port, &a->port);
}

bool address_resolve(struct address *a)
{
    size_t n = ip_lookup(&a->host, a->known);
    if (n > 0)
        a->n_known = n;
    return a->n_known > 0;
}

static void leave(struct lookup *l)
{
    if (atomic_exchange(&l->one_has_left, true))
        free(l);
}

static void *run_lookup(void *lookup)
{
    struct lookup *l = lookup;
    (void)address_resolve(&l->result);
    leave(l);
    return NULL;
}

/* The thread must not receive the application's signals. */
static bool start_thread(struct lookup *l)
{
    sigset_t all, before;
    pthread_t thread;
    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    bool ok = pthread_create(&thread, NULL, run_lookup, l) == 0;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (ok)
        (void)pthread_detach(thread);
    return ok;
}

void address_refresh(struct address *a)
{
    struct lookup *l = a->host.name[0] && !a->lookup ? calloc(1, sizeof *l) : NULL;
    if (!l)
        return;
    l->result = *a;
    if (start_thread(l))
        a->lookup = l;
    else
        free(l);
}

void address_update(struct address *a)
{
    if (!a->lookup || !atomic_load(&a->lookup->one_has_left))
        return;
    memcpy(a->known, a->lookup->result.known, sizeof a->known);
    a->n_known = a->lookup->result.n_known;
    address_close(a);
}

void address_close(struct address *a)
{
    if (a->lookup)
        leave(a->lookup);
    a->lookup = NULL;
}
