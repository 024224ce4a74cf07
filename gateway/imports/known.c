/* The values that the cluster has of enums and tags, and its spellings of formatted numbers. They
 * are read in the source's name, so that a file cannot probe data that is hidden from it. */
#include "errand.h"

#include <client/tables.h>
#include <importer/reconcile.h>
#include <oneid/segments.h>
#include <proto/grant.h>

enum { DEADLINE_MS = 2000 };

bool errand_may_read(const struct errand *a)
{
    return (exchange_source(a->x)->rights & SOURCE_READ) != 0;
}

/* The labels of tags would tell of hidden ones. */
static bool may_list(const struct errand *a, const char *by)
{
    struct bytes name = bytes_of(by, strcspn(by, "."));
    if (strcmp(by, "tags") == 0)
        return !grant_hides(a->grant);
    if (strcmp(by, "channels") == 0)
        return grant_may_see(a->grant, DATUM_CHANNELS, bytes_of_str(""));
    return grant_may_see(a->grant, by[name.len] ? DATUM_EVENT : DATUM_TRAIT, name);
}

/* After a failure, the next question would wait as long in vain. */
static void on_values(void *errand, const struct oneid_result *r)
{
    struct errand *a = errand;
    if (!reconcile_list_values(r, &a->known) || !a->table.reconcile) {
        a->then(a);
        return;
    }
    reconcile_know(a->table.reconcile, buf_bytes(&a->known));
    errand_learn(a, a->then);
}

static void on_rows(void *errand, const struct oneid_result *r)
{
    struct errand *a = errand;
    if (a->table.reconcile)
        reconcile_know_rows(a->table.reconcile, tables_page_of(r));
    errand_learn(a, a->then);
}

/* False: no page of a look-up table is left to ask for. */
static bool ask_rows(struct errand *a)
{
    struct reconcile *r = a->table.reconcile;
    for (const Oneid__V1__TableQuery *q; r && (q = reconcile_wish_rows(r));) {
        if (!a->is_cancelled && errand_may_read(a) && may_list(a, q->field) &&
            oneid_then(tables_ask(exchange_client(a->x), NULL, q, DEADLINE_MS), on_rows, a) ==
                ONEID_OK)
            return true;
        reconcile_know_rows(r, NULL);
    }
    return false;
}

static void on_past(void *errand, const struct oneid_result *r)
{
    struct errand *a = errand;
    past_take(&a->past, r);
    errand_learn(a, a->then);
}

/* An asker may have nothing to ask. The gateway's next call must not then be in the source's name.
 */
static bool start_if_asked(struct errand *a, struct oneid_call *call, oneid_cb cb)
{
    (void)oneid_relay(exchange_gateway(a->x)->client, NULL);
    return call && oneid_then(call, cb, a) == ONEID_OK;
}

/* False: nothing of the past is left to ask for. */
static bool ask_past(struct errand *a)
{
    const struct table *t = &a->table;
    bool is_wanted = !t->reconcile && (t->into || a->mapping.len == 0);
    if (!is_wanted || a->err.code != ERR_OK || a->is_cancelled || !errand_may_read(a) ||
        grant_hides(a->grant) || grant_within(a->grant).len > 0)
        return false;
    struct oneid_call *call =
        past_ask(&a->past, schema_version_schema(t->schema), t->into, exchange_client(a->x));
    return start_if_asked(a, call, on_past);
}

static void on_keys(void *errand, const struct oneid_result *r)
{
    struct errand *a = errand;
    letter_case_take(&a->letter_case, r);
    errand_learn(a, a->then);
}

static bool ask_keys(struct errand *a)
{
    const struct table *t = &a->table;
    return t->letter_case && a->err.code == ERR_OK && !a->is_cancelled && errand_may_read(a) &&
           start_if_asked(a, letter_case_ask(t->letter_case, &t->map, exchange_client(a->x)),
                          on_keys);
}

void errand_learn(struct errand *a, void (*then)(struct errand *a))
{
    a->then = then;
    if (ask_past(a) || ask_keys(a))
        return;
    const char *by = a->wanted ? a->wanted->name : NULL;
    a->wanted = NULL;
    if (ask_rows(a))
        return;
    while (a->table.reconcile && (by = reconcile_wish(a->table.reconcile))) {
        if (may_list(a, by))
            break;
    }
    if (!by || !may_list(a, by) || a->is_cancelled || !errand_may_read(a) ||
        oneid_then(oneid_breakdown(exchange_client(a->x), "true", by, NULL, DEADLINE_MS), on_values,
                   a) != ONEID_OK)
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
