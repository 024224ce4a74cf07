#include "address.h"

#include <arpa/inet.h>
#include <netdb.h>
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

static bool parse_port(const char *text, in_port_t *port)
{
    if (strcmp(text, "*") == 0)
        return true;
    unsigned long number = strtoul(text, NULL, 10);
    *port = htons((uint16_t)number);
    return text[strspn(text, "0123456789")] == '\0' && number > 0 && number <= UINT16_MAX;
}

bool address_init(struct address *a, const char *endpoint)
{
    static const char SCHEME[] = "tcp://";
    *a = (struct address){.ip.sin_family = AF_INET};
    if (strncmp(endpoint, SCHEME, sizeof SCHEME - 1) != 0)
        return false;
    const char *host = endpoint + sizeof SCHEME - 1;
    size_t len = strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_");
    if (len == 0 || len >= sizeof a->name || host[len] != ':')
        return false;
    memcpy(a->name, host, len);
    a->is_known = inet_pton(AF_INET, a->name, &a->ip.sin_addr) == 1;
    if (a->is_known)
        a->name[0] = '\0';
    return parse_port(host + len + 1, &a->ip.sin_port);
}

bool address_resolve(struct address *a)
{
    const struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found;
    struct sockaddr_in first;
    if (!a->name[0] || getaddrinfo(a->name, NULL, &hints, &found) != 0)
        return a->is_known;
    memcpy(&first, found->ai_addr, sizeof first);
    freeaddrinfo(found);
    a->ip.sin_addr = first.sin_addr;
    a->is_known = true;
    return true;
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
    struct lookup *l = a->name[0] && !a->lookup ? calloc(1, sizeof *l) : NULL;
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
    a->ip = a->lookup->result.ip;
    a->is_known = a->lookup->result.is_known;
    address_close(a);
}

void address_close(struct address *a)
{
    if (a->lookup)
        leave(a->lookup);
    a->lookup = NULL;
}
