/* An enrolment that would have made a new person without some open imports. */
#include "apply_internal.h"
#include "marks.h"
#include "part.h"

/* Those imports. Empty: the identity or one of its hashes is known in any case. */
static struct bytes lenders_of(struct applying *a)
{
    struct machine *m = a->m;
    const struct record all = overflow_whole(m, &a->p.rec);
    struct bytes lenders = {0};
    for (size_t i = 0; i < a->c->n_ids; i++) {
        ptrdiff_t at = record_find(&all, a->c->ids[i]);
        if (at < 0 || (i > 0 && !part_is_named(m, &all, (size_t)at)))
            continue;
        struct bytes marks = all.ids[at].marks;
        if (marks.len == 0 || import_set_has_fate(m, marks, IMPORT_FIRM))
            return bytes_of(NULL, 0);
        for (struct reader r = reader_of(marks); r.ok && reader_left(&r) > 0;)
            lenders = import_set_with(m, lenders, reader_u32(&r));
    }
    return lenders;
}

void apply_keep_enrolment(struct applying *a)
{
    struct profile *p = &a->p;
    if (machine_rules(a->m) < RULES_WITHDRAWALS || p->rec.imports.len == 0 || has_message(a))
        return;
    struct bytes lenders = lenders_of(a);
    if (lenders.len == 0)
        return;
    marks_name(a->m, p, (size_t)record_find(&p->rec, a->c->ids[0]), 0);
    copies_keep(a->m, p, a->c, lenders);
    profile_save(a->m, p);
}
