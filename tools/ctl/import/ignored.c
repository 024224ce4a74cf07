/* ignored: lists why events were refused, or parts of them left out. */
#include "commands.h"
#include "session.h"
#include "show.h"
#include "health/probe.h"

#include <base/alloc.h>
#include <formats/refused.h>
#include <formats/value.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Each router has its own counts. */
static void add(struct ignored_rows *l, const struct oneid_ignored *row)
{
    size_t at = 0;
    while (at < l->n && (!is_same_str(l->rows[at].what, row->what) ||
                         !is_same_str(l->rows[at].source, row->source)))
        at++;
    if (at == l->n) {
        l->rows[l->n++] = *row;
        return;
    }
    l->rows[at].count += row->count;
    if (row->last_ms > l->rows[at].last_ms)
        l->rows[at].last_ms = row->last_ms;
    if (row->first_ms < l->rows[at].first_ms)
        l->rows[at].first_ms = row->first_ms;
}

static struct oneid_str shown_source(const struct oneid_ignored *row)
{
    return row->source.len ? row->source : (struct oneid_str){"-", 1};
}

static const struct oneid_router *router_at(const struct cluster_status *v, size_t i)
{
    return v->routers[i].answers ? v->routers[i].status->router : NULL;
}

/* The routers' own counts since they started. They serve while shard 0 is down. */
static void add_routers(const struct cluster_status *v, const char *source, struct ignored_rows *l)
{
    size_t n = 0;
    for (size_t i = 0; i < v->n_routers; i++)
        n += router_at(v, i) ? router_at(v, i)->n_ignored : 0;
    l->rows = zalloc_or_abort((n + 1) * sizeof *l->rows);
    for (size_t i = 0; i < v->n_routers; i++) {
        const struct oneid_router *r = router_at(v, i);
        for (size_t k = 0; r && k < r->n_ignored; k++) {
            if (!source || is_same_str(shown_source(r->ignored[k]), oneid_str_of(source)))
                add(l, r->ignored[k]);
        }
        l->others += r && !source ? r->ignored_others : 0;
    }
}

/* A router reports its own counts before it answers, so the last answer has those of all. NULL: no
 * router answers. */
static struct oneid_result *ask_each(const struct cluster_status *v, const struct options *o,
                                     const char *source)
{
    struct oneid_result *last = NULL;
    for (size_t i = 0; i < v->n_routers && (!last || oneid_result_ignored(last)); i++) {
        struct session s = {0};
        struct options mine = *o;
        mine.routers[0] = v->routers[i].endpoint;
        mine.n_routers = 1;
        if (router_at(v, i) && session_open(&s, &mine) == EXIT_OK) {
            oneid_result_free(last);
            last = session_wait(oneid_ignored_get(s.client, source, 0));
        }
        session_close(&s);
    }
    return last;
}

static void print_list(const struct ignored_rows *l)
{
    for (size_t i = 0; i < l->n; i++) {
        const struct oneid_ignored *row = &l->rows[i];
        (void)printf("%10" PRIu64 "  ", row->count);
        show_time(stdout, row->last_ms);
        (void)printf("  ");
        show_text(stdout, shown_source(row));
        (void)printf("  ");
        show_text(stdout, row->what);
        (void)printf("\n");
    }
    if (l->others)
        (void)printf("%10" PRIu64 "  of kinds that were seen less recently\n", l->others);
    if (l->n == 0 && l->others == 0)
        (void)printf("nothing\n");
}

static int list(const struct cluster_status *v, const struct options *o, const char *source)
{
    struct ignored_rows l = {0};
    struct oneid_result *r = ask_each(v, o, source);
    const struct oneid_ignored_list *kept = oneid_result_ignored(r);
    bool is_partial = v->n_answers < v->n_routers || (r && !kept);
    if (r && !kept)
        complain("%s; this is only what the routers have counted since they started",
                 oneid_result_text(r));
    if (kept)
        l = ignored_rows_of(kept);
    else
        add_routers(v, source, &l);
    ignored_rows_sort(&l);
    struct emit e;
    emit_init(&e, stdout);
    if (o->json)
        ignored_rows_emit(&e, &l, is_partial);
    else
        print_list(&l);
    free(l.rows);
    oneid_result_free(r);
    return is_partial ? EXIT_PROBLEM : EXIT_OK;
}

static int clear(const struct cluster_status *v, const struct options *o, const char *source)
{
    struct session s = {0};
    oneid_result_free(ask_each(v, o, source));
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r = session_wait(oneid_ignored_clear(s.client, source, 0));
        rc = result_check(r);
        oneid_result_free(r);
    }
    if (rc == EXIT_OK)
        (void)printf("%s\n", o->json ? "{\"cleared\":true}" : "cleared");
    session_close(&s);
    return rc;
}

static int run_ignored(const struct options *o)
{
    const char *verb = o->n_args > 0 ? o->args[0] : "list";
    const char *source = o->n_args > 1 ? o->args[1] : NULL;
    bool clears = strcmp(verb, "clear") == 0;
    if (o->n_args > 2 || (!clears && strcmp(verb, "list") != 0) || (source && !source[0])) {
        complain("expected: ignored list [SOURCE], or ignored clear [SOURCE]");
        return EXIT_USAGE;
    }
    struct cluster_status v;
    int rc = cluster_status_open(&v, o, false);
    if (rc != EXIT_OK)
        return rc;
    for (size_t i = 0; i < v.n_routers; i++) {
        if (!v.routers[i].answers)
            complain("%s: %s", v.routers[i].endpoint, v.routers[i].text);
    }
    rc = clears ? clear(&v, o, source) : list(&v, o, source);
    cluster_status_close(&v);
    return rc;
}

static const char IGNORED_ABOUT[] =
    "  ignored list [SOURCE]    count, last time, source and reason of each kind (the default)\n"
    "  ignored clear [SOURCE]   starts the counts anew\n"
    "  The source - stands for events and requests without one.";
COMMAND(IGNORED_COMMAND, "ignored", "[VERB]",
        "List why events were refused, or parts of them ignored", .run = run_ignored,
        .takes_more = true, .about = IGNORED_ABOUT);
