/* An earlier import may have taken the numbers of an order's parts for its key. Under the order's
 * own number it would count again. So a sample of the parts' numbers is looked up. */
#include "reconcile_internal.h"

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
    if (!r->map->reconciles || !o->counts || !o->rows->next || r->n_ids == 0 ||
        r->ids->written.len > IDENTITY_VALUE_MAX)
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

bool former_key_next_question(struct reconcile *r, struct evidence *c,
                              struct spellings_question *out)
{
    while (c->former && c->former->n_asked < PROBES && !stop_is_accepted(r, "former_key", c)) {
        struct part *p = &c->former->parts[c->former->n_asked++];
        if (p->order.rows == 0)
            continue;
        *out = (struct spellings_question){.person = {p->ns, {p->person, p->person_len}},
                                           .event = r->sale->name,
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
        stop_begin(r, "former_key", c, (struct bytes){0}, &found,
                   "has the numbers under which the cluster knows these orders, so they "
                   "count twice; undo that earlier import, or keep each part as an order");
        stop_mark_layout(r);
        if (r->key < r->columns + r->n_cells) {
            stop_choose(r, "use_column", c);
            stop_edit_role(r, r->amount, "skip");
            stop_edit_role(r, r->key, "skip");
            stop_edit_role(r, c, orders_key_role(r));
        }
        stop_end(r, true);
    }
}
