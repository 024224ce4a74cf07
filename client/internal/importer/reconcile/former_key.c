/* An earlier import may have taken the numbers of an order's parts for its key. Under the order's
 * own number it would count again. So a sample of the parts' numbers is looked up.
 * Likewise, an order without its receipt would not meet the one that has come with it. */
#include "reconcile_internal.h"

#include <formats/value.h>

enum { SPACED = 32, LAST = SPACED, PROBES = SPACED + 1 };
enum { SAMPLES_MAX = 4 }; /* columns */

struct part {
    struct share order; /* no rows: the slot is empty */
    const char *ns;
    char person[IDENTITY_VALUE_MAX], key[RECORD_KEY_MAX];
    size_t person_len, key_len;
    enum spellings_answer answer;
};

/* Evenly spaced orders from the first, and the last one: exports overlap at one of their ends. */
struct former_key_sample {
    uint64_t n_orders;
    unsigned halvings; /* the spaced orders are 2^halvings apart */
    size_t n_asked;
    struct part parts[PROBES];
};

static struct part *take_slot(struct former_key_sample *s)
{
    uint64_t index = s->n_orders++;
    if (index >> s->halvings == SPACED) {
        for (size_t i = 1; i < SPACED; i++)
            s->parts[i] = 2 * i < SPACED ? s->parts[2 * i] : (struct part){0};
        s->halvings++;
    }
    return &s->parts[index % (UINT64_C(1) << s->halvings) ? LAST : index >> s->halvings];
}

void former_key_add(struct reconcile *r, const struct order *o)
{
    if (!o->counts || !o->rows->next || r->n_ids == 0 || r->ids->written.len > IDENTITY_VALUE_MAX)
        return;
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (!c->is_skipped || !(c->hints & CSV_NAME_KEY) || !c->now.differ)
            continue;
        struct bytes key = cell_of(r, o->rows->next, c); /* the first may have the order's own */
        if (!c->former && r->n_formers++ < SAMPLES_MAX)
            c->former = reconcile_alloc(r, sizeof *c->former);
        if (!c->former || key.len == 0 || key.len > RECORD_KEY_MAX ||
            bytes_equal(key, o->account.key))
            continue;
        struct part *p = take_slot(c->former);
        p->order = (struct share){o->n_rows, o->rows->line, o->account.money};
        p->ns = r->ids->ns->name;
        p->person_len = r->ids->written.len;
        p->key_len = key.len;
        memcpy(p->person, r->ids->written.data, p->person_len);
        memcpy(p->key, key.data, key.len);
    }
}

/* As csv_receipt.c spells it. */
void former_key_add_receipt(struct reconcile *r, const struct order *o)
{
    const struct column_map *m = r->map;
    const struct oneid_event *e = &o->e->event;
    struct bytes scopes[RECORD_KEY_PARTS_MAX] = {0};
    uint8_t room[RECORD_KEY_MAX];
    if (!r->key || m->implied_key || !m->event || m->event != csv_guess_walk_in_event(m->schema))
        return;
    for (size_t k = 0; k < m->event->n_scopes; k++) {
        const struct oneid_value *v =
            oneid_find_value(e->fields, e->n_fields, m->event->scopes[k].field->name);
        scopes[k] = v ? bytes_of_str_of(v->text) : scopes[k];
    }
    struct bytes key = schema_key_join(m->event, scopes, o->account.key, room);
    if (!r->key->former)
        r->key->former = reconcile_alloc(r, sizeof *r->key->former);
    if (!r->key->former || key.len == 0 || key.len > IDENTITY_VALUE_MAX)
        return;
    struct part *p = take_slot(r->key->former);
    *p = (struct part){.order = {o->n_rows, o->rows->line, o->account.money},
                       .ns = csv_receipt_namespace(m->schema)->name,
                       .person_len = key.len};
    for (size_t i = 0; i < key.len; i++)
        p->person[i] = key.data[i] == KEY_SEPARATOR ? '/' : (char)key.data[i];
}

static const char *kind_of(const struct reconcile *r, const struct evidence *c)
{
    return c == r->key ? "no_receipts" : "former_key";
}

bool former_key_next_question(struct reconcile *r, struct evidence *c,
                              struct spellings_question *out)
{
    while (c->former && c->former->n_asked < PROBES && !stop_is_accepted(r, kind_of(r, c), c)) {
        struct part *p = &c->former->parts[c->former->n_asked++];
        if (p->order.rows == 0)
            continue;
        *out = (struct spellings_question){.person = {p->ns, {p->person, p->person_len}},
                                           .event = c == r->key ? NULL : r->sale->name,
                                           .key = bytes_of(p->key, p->key_len),
                                           .answer = &p->answer};
        return true;
    }
    return false;
}

void former_key_judge(struct reconcile *r)
{
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        struct share found = {0};
        for (size_t i = 0; c->former && i < PROBES; i++) {
            const struct part *p = &c->former->parts[i];
            if (p->answer == SPELLINGS_PRESENT)
                share_add(&found, p->order.rows, p->order.money, p->order.line);
        }
        if (found.rows == 0)
            continue;
        if (c == r->key) {
            stop_begin(
                r, kind_of(r, c), c, (struct bytes){0}, &found,
                "is not sent as a receipt, but the cluster has receipts with these numbers, so "
                "orders may count twice; if they are the same orders, add walk_ins");
            stop_choose(r, "walk_ins", NULL);
            stop_edit_key(r, "walk_ins", csv_receipt_namespace(r->map->schema)->name);
            stop_end(r, true);
            continue;
        }
        stop_begin(r, kind_of(r, c), c, (struct bytes){0}, &found,
                   "has the numbers under which the cluster knows these orders, so they "
                   "count twice; undo that earlier import, or keep each part as an order");
        /* A stored amount stays if a version leaves it out, so each part must state its own. */
        if (r->key < r->columns + r->n_cells && r->line_amount) {
            stop_choose(r, "use_column", c);
            if (r->amount != r->line_amount) {
                stop_edit_role(r, r->amount, "skip");
                stop_edit_role(r, r->line_amount, "field amount");
            }
            stop_edit_role(r, r->key, "skip");
            stop_edit_role(r, c, orders_key_role(r));
        }
        stop_end(r, true);
    }
}
