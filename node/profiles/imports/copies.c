#include "copies.h"
#include "book.h"
#include "layers.h"
#include "openings.h"
#include "runs.h"

#include <base/hash.h>

/* The first counter of the opening balance that the person has; 0: none. Only another balance
 * withholds a dated one. An added balance relies on its message id instead, unless the person has
 * so many that it may have expired. */
static name_id find_counter(struct machine *m, const struct profile *p, const struct command *c)
{
    struct fact f, had;
    if (c->adds_balance && machine_rules(m) >= RULES_BALANCES &&
        memory_count(&p->memory) < m->o.dedup_min)
        return 0;
    for (struct facts_iter it = facts_iter_of(c->facts); c->is_opening && facts_next(&it, &f);) {
        if (f.kind == FACT_SUM && facts_find(p->view, FACT_SUM, f.name, f.sub, &had) &&
            (!openings_is_dated(m, c) || openings_has_one(m, p, f.name)))
            return f.name;
    }
    return 0;
}

bool copies_is_withheld(struct machine *m, const struct profile *p, const struct command *c)
{
    return find_counter(m, p, c) != 0;
}

static bool has_firm_counter(const struct sheet *s, name_id counter)
{
    struct record_counter c;
    for (const struct sheet_version *v = s->versions; v < s->versions + s->n; v++) {
        for (struct reader r = reader_of(v->v.counters); record_counter_next(&r, &c);) {
            if (v->import == 0 && c.id == counter)
                return true;
        }
    }
    return false;
}

/* Is the person new since an open import of `openers`, and are steps the only firm records with the
 * counter? Without that import, a later list would have opened its balance beside these gifts. */
static bool has_only_gifts(struct machine *m, const struct profile *p, name_id counter,
                           struct bytes openers)
{
    struct book book;
    struct sheet_head head;
    struct sheet sheet;
    bool has_gift = false;
    if (machine_rules(m) < RULES_BALANCES ||
        (!m->o.schema->steps && !m->o.schema->campaign_steps) || openers.len == 0 ||
        import_set_has_fate(m, openers, IMPORT_FIRM) ||
        !runs_follows_import(p->rec.created, bytes_load_u32(openers.data)) || !p->rec.book ||
        !book_find(m, p->rec.book, &book))
        return false;
    for (struct book_walk w = book_older_than(&book, NULL); book_next(&w, &head);) {
        if (head.kind == SHEET_PLAIN || !book_read(&book, &head, &sheet) ||
            !has_firm_counter(&sheet, counter))
            continue;
        if (!runs_is_step(m, head.event))
            return false;
        has_gift = true;
    }
    return has_gift;
}

/* An earlier spare would withhold the balance too, once it counts. */
static struct bytes with_counter(struct machine *m, struct profile *p, uint32_t own,
                                 name_id counter, struct bytes imports)
{
    struct fragment f;
    if (p->rec.imports.len == (marks_has_import(&p->rec, own) ? RECORD_IMPORT_SIZE : 0))
        return import_set_with(m, imports, 0);
    const bool ignores_gifts = has_only_gifts(m, p, counter, imports);
    struct record all = overflow_whole(m, &p->rec);
    for (size_t i = 0; i < all.n_ids && !import_set_has(imports, 0); i++) {
        struct fact sum;
        if (!fragment_get(m, all.ids[i].handle, &f))
            continue;
        if (ignores_gifts && facts_find(f.facts, FACT_SUM, counter, bytes_of(NULL, 0), &sum) &&
            sum.number == 0)
            f.facts = bytes_of(NULL, 0); /* a record leaves only a zero here */
        imports = layers_with_counter(m, &f, counter, notes_with_counter(m, &f, counter, imports));
    }
    return imports;
}

static struct bytes with_opening(struct machine *m, struct profile *p, name_id counter,
                                 struct bytes imports)
{
    const struct record all = profile_all_ids(m, &p->rec);
    for (size_t i = 0; i < all.n_ids; i++) {
        struct fragment f;
        if (fragment_get(m, all.ids[i].handle, &f))
            imports = layers_with_opening(m, &f, counter, imports);
    }
    return imports;
}

bool copies_is_spared(struct machine *m, const struct profile *p, const struct command *c,
                      uint64_t message)
{
    enum { VERSION_AFTER_FREE = 2 }; /* at least */
    ptrdiff_t at = record_find(&p->rec, c->ids[0]);
    return at >= 0 && p->rec.ids[at].version >= VERSION_AFTER_FREE &&
           machine_rules(m) >= RULES_IMPORTS &&
           memory_has(m, &p->memory, copies_spared_hash(message));
}

/* About a spend's other identities. It lacks the event, which follows a DUP. */
static bool is_question(const struct command *c)
{
    return c->spend_step == SPEND_ASK || c->spend_step == SPEND_REFUSE;
}

struct bytes copies_lenders(struct machine *m, struct profile *p, const struct command *c,
                            const struct record_message *record, bool is_spare)
{
    struct bytes all = {0};
    uint64_t message = hash64_seed(c->message_id, c->scope);
    name_id counter = find_counter(m, p, c);
    if (machine_rules(m) < RULES_IMPORTS || c->mandate != MANDATE_EVENT || c->is_relink ||
        is_question(c))
        return all;
    all = memory_imports(m, &p->memory, message, all);
    if (!is_spare && copies_is_spared(m, p, c, message))
        all = memory_imports(m, &p->memory, copies_spared_hash(message), all);
    if (record && record->plain_message)
        all = memory_imports(m, &p->memory, record->plain_message, all);
    if (record && record->plain_message && !is_spare &&
        copies_is_spared(m, p, c, record->plain_message))
        all = memory_imports(m, &p->memory, copies_spared_hash(record->plain_message), all);
    if (counter && openings_is_dated(m, c))
        all = with_opening(m, p, counter, all);
    else if (counter)
        all = with_counter(m, p, c->import, counter, all);
    bool stays = import_set_has(all, c->import) || import_set_has_fate(m, all, IMPORT_FIRM);
    return stays ? bytes_of(NULL, 0) : all;
}

void copies_keep(struct machine *m, struct profile *p, const struct command *c,
                 struct bytes lenders)
{
    uint64_t handle = p->rec.ids[record_find(&p->rec, c->ids[0])].handle;
    struct fragment f;
    if (lenders.len == 0 || !fragment_get(m, handle, &f) || !notes_add_spare(m, &f, c, lenders))
        return;
    fragment_put(m, handle, &f);
    marks_add_import(m, p, import_unless_closed(m, c->import));
    for (struct reader r = reader_of(lenders); reader_left(&r) > 0;)
        marks_add_import(m, p, reader_u32(&r));
}
