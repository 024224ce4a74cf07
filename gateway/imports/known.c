/* The values that the cluster has of enum traits, and its spellings of formatted numbers. They are
 * read in the source's name, so that a file is no way to probe data that the source may not see. */
#include "errand.h"

#include <formats/value.h>
#include <importer/reconcile.h>
#include <oneid/segments.h>
#include <proto/grant.h>

enum { DEADLINE_MS = 2000 };

void errand_want(struct errand *a, const struct schema_trait *trait)
{
    if (trait && grant_may_see(a->grant, DATUM_TRAIT, bytes_of_str(trait->name)))
        buf_put(&a->wanted, &(struct errand_wish){trait->name}, sizeof(struct errand_wish));
}

void errand_want_mapped(struct errand *a)
{
    const struct column_map *m = &a->table.map;
    for (const struct column *c = m->columns; c < m->columns + m->n_columns; c++) {
        if (c->role == COLUMN_TRAIT && c->trait->type == TRAIT_ENUM)
            errand_want(a, c->trait);
    }
}

bool errand_may_read(const struct errand *a)
{
    return (exchange_source(a->x)->rights & SOURCE_READ) != 0;
}

static const char *last_wanted(const struct errand *a)
{
    const struct errand_wish *end = (const void *)(a->wanted.data + a->wanted.len);
    return end[-1].trait;
}

static void take_values(struct errand *a, const struct oneid_groups *g)
{
    struct buf values = {0};
    for (size_t i = 0; i < g->n_groups; i++) {
        struct bytes value = bytes_of_str_of(g->groups[i]->value);
        if (g->groups[i]->none)
            continue;
        if (a->table.reconcile) {
            buf_put(&values, &value, sizeof value);
        } else {
            buf_put(&a->known, value.data, value.len);
            buf_put(&a->known, "", 1);
        }
    }
    if (a->table.reconcile)
        reconcile_know(a->table.reconcile, last_wanted(a), (const void *)values.data,
                       values.len / sizeof(struct bytes));
    buf_free(&values);
}

/* A partial answer would make known values look new. The next trait would wait as long in vain. */
static void on_values(void *errand, const struct oneid_result *r)
{
    struct errand *a = errand;
    bool is_whole = oneid_result_code(r) == ONEID_OK && !oneid_result_is_partial(r);
    if (is_whole && oneid_result_groups(r))
        take_values(a, oneid_result_groups(r));
    a->wanted.len = is_whole ? a->wanted.len - sizeof(struct errand_wish) : 0;
    errand_learn(a, a->then);
}

void errand_learn(struct errand *a, void (*then)(struct errand *a))
{
    a->then = then;
    if (a->wanted.len > 0 && !a->is_cancelled && errand_may_read(a) &&
        oneid_then(
            oneid_breakdown(exchange_client(a->x), "true", last_wanted(a), NULL, DEADLINE_MS),
            on_values, a) == ONEID_OK)
        return;
    buf_reset(&a->wanted);
    then(a);
}

static struct oneid_client *client_of(void *errand, const struct spellings_question *q)
{
    const struct errand *a = errand;
    const struct schema_namespace *ns =
        schema_namespace_by_name(a->table.map.schema, bytes_of_str(q->person.ns));
    if (a->is_cancelled || !errand_may_read(a) || !grant_may_see_ids(a->grant, ns) ||
        (q->event && !grant_may_see(a->grant, DATUM_EVENT, bytes_of_str(q->event))))
        return NULL;
    return exchange_client(a->x);
}

static void on_looked_up(void *errand)
{
    struct errand *a = errand;
    a->then(a);
}

void errand_look_up(struct errand *a, bool for_preview, void (*then)(struct errand *a))
{
    struct spellings_plan plan = {.reconcile = a->table.reconcile,
                                  .deadline_ms = for_preview ? DEADLINE_MS : 0,
                                  .ctx = a,
                                  .reader = client_of,
                                  .on_end = on_looked_up};
    a->then = then;
    if (a->err.code != ERR_OK || !plan.reconcile || !spellings_start_lookup(&a->spellings, &plan))
        then(a);
}
