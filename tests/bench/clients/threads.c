/* bench_threads ROUTER THREADS CLIENTS PEOPLE SECONDS: blocking look-ups from threads that share
 * the clients evenly. The cluster must have the customers K0 to K<PEOPLE - 1>, each with that one
 * identity. Prints the rate after a warm-up, all look-ups, and the clients' descriptors. */
#include "common.h"

#include <oneid/oneid.h>

#include <dirent.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

enum { THREADS_MAX = 256 };

struct plan {
    size_t n_threads, n_clients, people;
    double count_from_s, until_s;
};

struct worker {
    const struct plan *plan;
    struct oneid_client *client;
    pthread_t thread;
    size_t first;        /* the person to begin with */
    size_t all, counted; /* look-ups with and without the warm-up */
};

static struct oneid_client *open_client(const char *router)
{
    struct oneid_options o = {.size = sizeof o, .routers = &router, .n_routers = 1};
    struct oneid_client *c;
    if (oneid_open(&o, &c) != ONEID_OK)
        die("%s: %s", router, oneid_error_text());
    return c;
}

static void look_up(struct oneid_client *c, size_t person)
{
    char key[24];
    size_t len = (size_t)snprintf(key, sizeof key, "K%zu", person);
    struct oneid_identity id = {"customer", {key, len}};
    struct oneid_result *r = oneid_wait(oneid_get(c, &id, 0, 0));
    const struct oneid_profile *p = oneid_result_profile(r);
    if (!p)
        die("%s: %s", key, oneid_result_text(r));
    if (p->n_ids != 1 || p->ids[0].value.len != len || memcmp(p->ids[0].value.data, key, len) != 0)
        die("%s: the answer is another person's profile", key);
    oneid_result_free(r);
}

static void *work(void *arg)
{
    struct worker *w = arg;
    size_t all = 0, counted = 0; /* local, because workers share cache lines */
    for (;;) {
        look_up(w->client, (w->first + all++) % w->plan->people);
        double now = now_s();
        if (now >= w->plan->until_s)
            break;
        counted += now >= w->plan->count_from_s;
    }
    w->all = all;
    w->counted = counted;
    return NULL;
}

/* Only differences are meaningful: the count includes the listing's own entries. */
static int count_descriptors(void)
{
    int n = 0;
    DIR *dir = opendir("/proc/self/fd");
    if (!dir)
        die("cannot list /proc/self/fd");
    while (readdir(dir)) /* NOLINT(concurrency-mt-unsafe): no other thread has this stream */
        n++;
    (void)closedir(dir);
    return n;
}

static void start_workers(struct worker *workers, const struct plan *plan, const char *router)
{
    for (size_t i = 0; i < plan->n_threads; i++) {
        struct worker *w = &workers[i];
        w->plan = plan;
        w->first = i * plan->people / plan->n_threads;
        w->client = i < plan->n_clients ? open_client(router) : workers[i - plan->n_clients].client;
        if (pthread_create(&w->thread, NULL, work, w) != 0)
            die("cannot start a thread");
    }
}

static void measure(const struct plan *plan, const char *router)
{
    struct worker workers[THREADS_MAX] = {0};
    size_t all = 0, counted = 0;
    int before = count_descriptors();
    start_workers(workers, plan, router);
    for (size_t i = 0; i < plan->n_threads; i++) {
        (void)pthread_join(workers[i].thread, NULL);
        all += workers[i].all;
        counted += workers[i].counted;
    }
    printf("{\"ops_s\":%.1f,\"n\":%zu,\"descriptors\":%d}\n",
           (double)counted / (plan->until_s - plan->count_from_s), all,
           count_descriptors() - before);
    for (size_t i = 0; i < plan->n_clients; i++)
        oneid_close(workers[i].client);
}

int main(int argc, char **argv)
{
    static const double warmup_s = 0.5;
    if (argc != 6)
        die("usage: bench_threads ROUTER THREADS CLIENTS PEOPLE SECONDS");
    struct plan plan = {.n_threads = (size_t)number_of(argv[2], 1, "THREADS"),
                        .n_clients = (size_t)number_of(argv[3], 1, "CLIENTS"),
                        .people = (size_t)number_of(argv[4], 1, "PEOPLE"),
                        .count_from_s = now_s() + warmup_s};
    plan.until_s = plan.count_from_s + (double)number_of(argv[5], 1, "SECONDS");
    if (plan.n_threads > THREADS_MAX || plan.n_clients > plan.n_threads)
        die("expected CLIENTS <= THREADS <= %d", THREADS_MAX);
    measure(&plan, argv[1]);
    return 0;
}
