#define _DEFAULT_SOURCE /* NOLINT: as the C library asks, for syscall */
#include <net/libzmq.h>

#include "dealer.h"
#include "net.h"
#include "router.h"
#include "sock.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

static pid_t known_pid; /* 0: not known. Written only while the process has one thread */

static pid_t ask_for_pid(void)
{
    return (pid_t)syscall(SYS_getpid);
}

static void renew_pid(void)
{
    known_pid = ask_for_pid();
}

__attribute__((constructor)) static void remember_pid(void)
{
    if (pthread_atfork(NULL, NULL, renew_pid) == 0)
        renew_pid();
}

/* Replaces the C library's function in each program that uses this carrier. libzmq calls it with
 * each signal between its threads, to notice forks. */
__attribute__((used, visibility("default"))) pid_t getpid(void)
{
    return known_pid ? known_pid : ask_for_pid();
}

static void close_carrier(struct net *n)
{
    context_close(n->carrier_state);
}

static const struct carrier LIBZMQ = {dealer_open, rsock_open, close_carrier};

enum error_code net_use_libzmq(struct net *n, struct error *err)
{
    assert(!n->carrier_state);
    n->carrier_state = context_open();
    if (!n->carrier_state)
        return error_set_sys(err, ERR_IO, errno, "cannot start libzmq");
    n->carrier = &LIBZMQ;
    return ERR_OK;
}

void net_serve_clients_by_libzmq(struct net *n)
{
    n->listen_bounded = rsock_open_bounded;
}
