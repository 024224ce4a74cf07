/* ignored: lists event fields that do not fit the schema. */
#include "commands.h"
#include "health/cluster_status.h"
#include "session.h"
#include "show.h"

#include <inttypes.h>
#include <stdlib.h>

struct list {
    struct oneid_ignored *rows;
    size_t n;
    uint64_t others;
};

static bool is_same(struct oneid_str a, struct oneid_str b)
{
    return bytes_equal(bytes_of_str_of(a), bytes_of_str_of(b));
}

/* Each router has its own counts. */
static void add(struct list *l, const struct oneid_ignored *row)
{
    size_t at = 0;
    while (at < l->n &&
           (!is_same(l->rows[at].what, row->what) || !is_same(l->rows[at].source, row->source)))
        at++;
    if (at == l->n) {
        l->rows[l->n++] = *row;
        return;
    }
    l->rows[at].count += row->count;
    if (row->last_ms > l->rows[at].last_ms)
        l->rows[at].last_ms = row->last_ms;
}

static int most_first(const void *a, const void *b)
{
    uint64_t x = ((const struct oneid_ignored *)a)->count;
    uint64_t y = ((const struct oneid_ignored *)b)->count;
    return (x < y) - (x > y);
}

static bool gather(const struct cluster_status *v, struct list *l)
{
    size_t n = 0;
    for (size_t i = 0; i < v->n_routers; i++)
        n += v->routers[i].answers && v->routers[i].status->router
                 ? v->routers[i].status->router->n_ignored
                 : 0;
    *l = (struct list){.rows = calloc(n + 1, sizeof *l->rows)};
    for (size_t i = 0; l->rows && i < v->n_routers; i++) {
        const struct oneid_router *r = v->routers[i].answers ? v->routers[i].status->router : NULL;
        for (size_t k = 0; r && k < r->n_ignored; k++)
            add(l, r->ignored[k]);
        l->others += r ? r->ignored_others : 0;
    }
    if (l->rows)
        qsort(l->rows, l->n, sizeof *l->rows, most_first);
    return l->rows != NULL;
}

static void emit_list(const struct list *l, bool is_partial)
{
    struct emit e;
    emit_init(&e, stdout);
    emit_object(&e, NULL);
    emit_array(&e, "ignored");
    for (size_t i = 0; i < l->n; i++) {
        emit_object(&e, NULL);
        emit_text(&e, "what", bytes_of_str_of(l->rows[i].what));
        emit_text(&e, "source", bytes_of_str_of(l->rows[i].source));
        emit_unsigned(&e, "count", l->rows[i].count);
        emit_integer(&e, "last", l->rows[i].last_ms);
        emit_end(&e);
    }
    emit_end(&e);
    emit_unsigned(&e, "others", l->others);
    emit_bool(&e, "partial", is_partial);
    emit_end(&e);
}

static void print_list(const struct list *l)
{
    for (size_t i = 0; i < l->n; i++) {
        const struct oneid_ignored *row = &l->rows[i];
        (void)printf("%10" PRIu64 "  ", row->count);
        show_time(stdout, row->last_ms);
        (void)printf("  ");
        show_text(stdout, row->source.len ? row->source : (struct oneid_str){"-", 1});
        (void)printf("  ");
        show_text(stdout, row->what);
        (void)printf("\n");
    }
    if (l->others)
        (void)printf("%10" PRIu64 "  of kinds that were seen less recently\n", l->others);
    if (l->n == 0)
        (void)printf("nothing\n");
}

int run_ignored(const struct options *o)
{
    struct cluster_status v;
    struct list l;
    int rc = cluster_status_open(&v, o, false);
    if (rc != EXIT_OK)
        return rc;
    bool is_partial = v.n_answers < v.n_routers;
    for (size_t i = 0; i < v.n_routers; i++) {
        if (!v.routers[i].answers)
            complain("%s: %s", v.routers[i].endpoint, v.routers[i].text);
    }
    if (!gather(&v, &l))
        complain("out of memory");
    else if (o->json)
        emit_list(&l, is_partial);
    else
        print_list(&l);
    rc = l.rows && !is_partial ? EXIT_OK : EXIT_PROBLEM;
    free(l.rows);
    cluster_status_close(&v);
    return rc;
}
