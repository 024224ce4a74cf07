#include <importer/past.h>

#include <client/tables.h>
#include <formats/csv_lookup.h>
#include <formats/value.h>
#include <oneid/report.h>

#include <stdio.h>
#include <stdlib.h>

enum { DEADLINE_MS = 2000, USED_MAX = 10000 };

static struct oneid_call *ask_walk_ins(const struct schema *schema, struct oneid_client *c)
{
    const struct schema_event *order = csv_guess_walk_in_event(schema);
    if (!order)
        return NULL;
    const struct oneid_report_query q = {sizeof q, .by = "walk_in", .of = order->name,
                                         .walk_ins = 1};
    return oneid_report(c, "true", &q, DEADLINE_MS);
}

/* All walk-ins may have been claimed, or the files with receipts have had none yet. */
static struct oneid_call *ask_receipts(const struct schema *schema, struct oneid_client *c)
{
    char expr[COLUMN_NAME_MAX];
    (void)snprintf(expr, sizeof expr, "has(%s)", csv_receipt_namespace(schema)->name);
    return oneid_report(c, expr, NULL, DEADLINE_MS);
}

/* The most frequent values of a trait, or of a field such as order.line.sku. */
static struct oneid_call *ask_used(const struct schema *schema, struct bytes bound,
                                   struct oneid_client *c)
{
    char by[COLUMN_NAME_MAX], of[COLUMN_NAME_MAX];
    (void)snprintf(by, sizeof by, "%.*s", (int)bound.len, (const char *)bound.data);
    const char *dot = strrchr(by, '.');
    (void)snprintf(of, sizeof of, "%.*s", dot ? (int)(dot - by) : 0, by);
    const struct oneid_report_query q = {.size = sizeof q,
                                         .limit = USED_MAX,
                                         .by = by,
                                         .sort = "count",
                                         .of = of,
                                         .walk_ins = dot && schema->has_walk_ins};
    return oneid_report(c, "true", &q, DEADLINE_MS);
}

struct oneid_call *past_ask(struct past *p, const struct schema *schema,
                            const struct schema_table *into, struct oneid_client *c)
{
    size_t i = p->n_asked++;
    p->into = into;
    if (!into && i == 1 && p->has_orders && p->found.orders == CSV_ORDERS_UNKNOWN)
        return ask_receipts(schema, c);
    if (!into)
        return i == 0 ? ask_walk_ins(schema, c) : NULL;
    if (i < into->n_bound)
        return ask_used(schema, into->bound[i], c);
    char *name = (char *)(uintptr_t)into->columns[TABLE_NAME_COLUMN].name;
    const Oneid__V1__TableQuery q = {GENERATED(table_query), .columns = &name, .n_columns = 1};
    return i == into->n_bound ? tables_ask(c, into->name, &q, DEADLINE_MS) : NULL;
}

/* A part of the cluster can show that there are walk-ins, but not that there are none. */
static enum csv_orders orders_of(const struct oneid_table *t, bool is_partial)
{
    enum csv_orders found = is_partial ? CSV_ORDERS_UNKNOWN : CSV_ORDERS_NONE;
    for (size_t i = 0; i < t->n_rows; i++) {
        const struct oneid_value *v = t->rows[i]->values;
        if (v[t->n_keys].integer > 0 && v[0].integer == 1)
            return CSV_ORDERS_WITH_RECEIPTS;
        found = v[t->n_keys].integer > 0 ? CSV_ORDERS_UNKNOWN : found;
    }
    return found;
}

static void add_key(struct buf *hashes, struct bytes key)
{
    uint64_t hash = csv_key_hash(key);
    buf_put(hashes, &hash, sizeof hash);
}

static struct csv_keys sorted(struct buf *hashes)
{
    size_t n = hashes->len / sizeof(uint64_t);
    if (n > 0)
        qsort(hashes->data, n, sizeof(uint64_t), csv_compare_key_hashes);
    return (struct csv_keys){(const void *)hashes->data, n};
}

void past_take(struct past *p, const struct oneid_result *r)
{
    if (oneid_result_code(r) != ONEID_OK)
        return;
    const struct oneid_table *t = oneid_result_table(r);
    if (!p->into && p->n_asked == 1) {
        p->found.orders = orders_of(t, oneid_result_is_partial(r));
        p->has_orders = t->n_rows > 0;
    } else if (!p->into) {
        if (oneid_result_totals(r)->count > 0)
            p->found.orders = CSV_ORDERS_WITH_RECEIPTS;
    } else if (p->n_asked <= p->into->n_bound) {
        for (size_t i = 0; i < t->n_rows; i++) {
            if (t->rows[i]->values[0].type == ONEID_TEXT)
                add_key(&p->used, bytes_of_str_of(t->rows[i]->values[0].text));
        }
        p->found.used = sorted(&p->used);
    } else {
        const Oneid__V1__TablePage *page = tables_page_of(r);
        for (size_t i = 0; i < page->n_rows; i++)
            add_key(&p->listed, bytes_of_str(page->rows[i]->key));
        p->found.listed = sorted(&p->listed);
    }
}

void past_close(struct past *p)
{
    buf_free(&p->used);
    buf_free(&p->listed);
}
