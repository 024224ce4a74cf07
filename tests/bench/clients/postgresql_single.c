/* Sends PostgreSQL the events of `oneid-load run --mix KIND=1`, each as its own transaction.
 *
 *     bench_postgresql_single CONNINFO PERSONS EVENTS RATE SECONDS [update | create | merge]
 *
 * PERSONS and EVENTS describe the loaded population, as for oneid-load. After the lines of pace.h
 * it prints the sums of all events that it sent. */
#include "common.h"
#include "pace.h"

#include <gen/line.h>

#include <libpq-fe.h>
#include <stdio.h>
#include <string.h>

enum { CONNECTIONS = 16, PLANNING_EVENTS = 20 };

enum kind { UPDATE, CREATE, MERGE };

struct pool {
    enum kind kind;
    PGconn *pg[CONNECTIONS];
    double due_s[CONNECTIONS]; /* of the request in flight; 0: the connection is free */
    struct gen gen;
    struct rng rng;
    uint64_t run; /* part of the message ids */
    struct buf line;
    long long events, points, growth, cents; /* sent so far */
};

/* The text is valid until the next call. */
static const char *next_event(struct pool *p)
{
    struct gen_event e;
    if (p->kind == CREATE)
        gen_who_of_newcomer(&p->gen, (uint64_t)p->events, &e);
    else if (p->kind == MERGE)
        gen_who_of_merge(&p->gen, (uint64_t)p->events, &p->rng, &e);
    else
        gen_who_of_person(&p->gen, rng_below(&p->rng, p->gen.options.persons), &p->rng, &e);
    gen_renew(&p->rng, p->run, (uint64_t)p->events++, &e);
    e.ts = clock_wall_ms();
    p->points += e.points;
    p->growth += e.growth;
    p->cents += e.amount_cents;
    buf_reset(&p->line);
    gen_line_put(&p->line, &e);
    buf_put_u8(&p->line, 0);
    return (const char *)p->line.data;
}

static void expect(PGconn *c, PGresult *r, ExecStatusType status)
{
    if (PQresultStatus(r) != status)
        die("%s", PQerrorMessage(c));
    PQclear(r);
}

/* Takes the first free connection, so that few backends do the work and stay in the caches. */
static void on_due(void *ctx, double due_s)
{
    struct pool *p = ctx;
    const char *event = next_event(p);
    size_t i = 0;
    while (p->due_s[i] > 0)
        i++;
    p->due_s[i] = due_s;
    if (!PQsendQueryPrepared(p->pg[i], "event", 1, &event, NULL, NULL, 0))
        die("%s", PQerrorMessage(p->pg[i]));
}

static void on_readable(void *ctx, size_t index, struct pace *pace)
{
    struct pool *p = ctx;
    PGconn *c = p->pg[index];
    if (!PQconsumeInput(c))
        die("%s", PQerrorMessage(c));
    while (p->due_s[index] > 0 && !PQisBusy(c)) {
        PGresult *r = PQgetResult(c);
        if (r) {
            expect(c, r, PGRES_TUPLES_OK);
        } else { /* only now has the transaction committed */
            pace_answer(pace, p->due_s[index]);
            p->due_s[index] = 0;
        }
    }
}

/* A few events make the backend compile the function and plan its statements. */
static PGconn *open_connection(struct pool *p, const char *conninfo)
{
    PGconn *c = PQconnectdb(conninfo);
    if (PQstatus(c) != CONNECTION_OK)
        die("%s", PQerrorMessage(c));
    expect(c, PQprepare(c, "event", "select apply_event($1)", 1, NULL), PGRES_COMMAND_OK);
    for (size_t i = 0; i < PLANNING_EVENTS; i++) {
        const char *event = next_event(p);
        expect(c, PQexecPrepared(c, "event", 1, &event, NULL, NULL, 0), PGRES_TUPLES_OK);
    }
    return c;
}

static void init_population(struct pool *p, long persons, long events)
{
    struct gen_options o;
    struct error err;
    gen_options_default(&o);
    o.persons = (uint64_t)persons;
    o.events = (uint64_t)events;
    o.seed = 1;
    o.to_ms = clock_wall_ms();
    o.from_ms = o.to_ms - (msec_t)120 * MSEC_PER_DAY;
    if (gen_init(&p->gen, &o, &err))
        die("%s", err.msg);
    p->run = (uint64_t)o.to_ms;
    p->rng = rng_of_seed(p->run);
}

static enum kind kind_of(const char *name)
{
    static const char *const names[] = {"update", "create", "merge"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(name, names[i]) == 0)
            return (enum kind)i;
    }
    die("expected update, create or merge, found '%s'", name);
}

int main(int argc, char **argv)
{
    static struct pool p;
    int fds[CONNECTIONS];
    if (argc != 6 && argc != 7)
        die("usage: bench_postgresql_single CONNINFO PERSONS EVENTS RATE SECONDS [KIND]");
    p.kind = argc == 7 ? kind_of(argv[6]) : UPDATE;
    init_population(&p, number_of(argv[2], 1, "PERSONS"), number_of(argv[3], 1, "EVENTS"));
    for (size_t i = 0; i < CONNECTIONS; i++) {
        p.pg[i] = open_connection(&p, argv[1]);
        fds[i] = PQsocket(p.pg[i]);
    }
    pace_run(&(struct pace_options){.rate = (size_t)number_of(argv[4], 1, "RATE"),
                                    .seconds = (size_t)number_of(argv[5], 1, "SECONDS"),
                                    .in_flight = CONNECTIONS,
                                    .fds = fds,
                                    .n_fds = CONNECTIONS,
                                    .ctx = &p,
                                    .send = on_due,
                                    .receive = on_readable});
    printf("{\"events\":%lld,\"points\":%lld,\"growth\":%lld,\"cents\":%lld}\n", p.events, p.points,
           p.growth, p.cents);
    for (size_t i = 0; i < CONNECTIONS; i++)
        PQfinish(p.pg[i]);
    buf_free(&p.line);
    return 0;
}
