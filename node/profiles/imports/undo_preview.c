/* UNDO_PREVIEW: copies each person of a page into a machine in RAM, undoes the import there, and
 * compares. So the preview needs no rules of its own. */
#include "coupons.h"
#include "gifts.h"
#include "points.h"
#include "switch_preview.h"
#include "undo.h"
#include "undo_orders.h"

#include <proto/consent.h>
#include <proto/imports.h>

/* A page ends after the person with whom it has copied PAGE_BYTES. */
enum { PAGE_BYTES = 256 << 10, BYTE_NANOS = 160 };
/* A cursor is the place of a row of the queue, and above it the people of that row who are done. */
enum { CURSOR_DONE_SHIFT = 32 };

struct previewing {
    struct machine *m, trial;
    Oneid__V1__UndoFigures figures;
    struct buf sums;    /* facts: what goes */
    struct buf imports; /* whose spares count */
    struct gifts gifts;
    struct buf clashes; /* of the present person, before the undo */
    struct buf orders;  /* likewise */
    struct issued_number numbers[UNDO_MISMATCHED_MAX];
    char *first_mismatched[UNDO_MISMATCHED_MAX];
    size_t bytes; /* of the people so far */
};

static bool open_trial(struct previewing *v, uint32_t import)
{
    const struct machine *m = v->m;
    struct error err;
    v->trial = (struct machine){.o = m->o,
                                .clock = m->clock,
                                .last_lamport = m->last_lamport + 1,
                                .next_handle = 1,
                                .next_refused = 1,
                                .catalogue = m->catalogue,
                                .has_tickets = m->has_tickets,
                                .buyers_since = m->buyers_since,
                                .takes_events = true,
                                .today = m->today,
                                .split = m->split,
                                .imports.tried = import};
    v->trial.o.emit = NULL;
    arena_init(&v->trial.scratch, 0);
    return store_open(&(struct store_options){0}, &v->trial.o.store, &err) == ERR_OK;
}

static void close_trial(struct previewing *v)
{
    store_close(v->trial.o.store);
    machine_free_parts(&v->trial);
}

/* --- comparing --- */

static int64_t balance_of(const struct machine *m, struct bytes view, const struct schema_trait *t)
{
    struct fact f = lots_trait(m, view, t);
    return f.type == FACT_NUMBER ? f.number : 0;
}

/* Pending points go with their import too. */
static wide_t points_of(const struct machine *m, struct bytes view, const struct schema_trait *t)
{
    wide_t points = balance_of(m, view, t);
    struct fact f;
    for (struct pending_iter it = pending_of(m, view, t); pending_next(&it, &f);)
        points += f.sum;
    return points;
}

/* A view has no totals of coupons, so this counts those that are not taken back, and their uses. */
static void add_coupons(struct machine *t, uint64_t book, int sign, struct facts_builder *out)
{
    const struct schema_event *e = t->o.schema->coupons;
    int64_t held = 0, used = 0;
    struct issued_coupon c;
    struct sheet s;
    struct book b;
    if (!e || !book || !book_open(t, book, &b))
        return;
    const struct arena_mark mark = arena_mark(&t->scratch);
    for (struct book_walk w = book_newer_than(&b, NULL); coupons_next(&w, &s, &c);
         arena_rewind(&t->scratch, mark)) {
        held += issued_state(&c, t->today) != ISSUED_TAKEN_BACK ? sign : 0;
        used += c.is_used && !c.use.is_copy ? sign : 0;
    }
    standing_add_total(out, e->id, 0, held);
    standing_add_total(out, schema_reversal_id(e->id, REVERSAL_USE), 0, used);
}

/* Adds the view's totals, a member's balances, and the book's coupons, `sign` times. */
static void add_sums(struct previewing *v, struct bytes view, const struct record *r, int sign)
{
    struct machine *t = &v->trial;
    const struct schema *schema = t->o.schema;
    struct facts_builder b;
    struct fact f;
    facts_builder_init(&b, &t->scratch);
    add_coupons(t, r->book, sign, &b);
    for (struct facts_iter it = facts_iter_of(view); facts_next(&it, &f);) {
        f.sum *= sign;
        f.number = wide_bounded(f.sum);
        if (f.kind == FACT_TOTAL)
            facts_builder_add(&b, &f);
    }
    for (const struct schema_trait *c = schema->traits; c < schema->traits + schema->n_traits;
         c++) {
        if (c->type == TRAIT_COUNTER && !r->is_walk_in)
            facts_builder_add(&b,
                              &(struct fact){.kind = FACT_SUM,
                                             .name = c->id,
                                             .number = wide_bounded(sign * points_of(t, view, c))});
    }
    struct bytes all = facts_joined(t, buf_bytes(&v->sums), facts_built(t, &b));
    buf_reset(&v->sums);
    buf_put(&v->sums, all.data, all.len);
}

static bool is_overdrawn(const struct machine *m, struct bytes before, struct bytes after)
{
    const struct schema *schema = m->o.schema;
    for (const struct schema_trait *c = schema->traits; c < schema->traits + schema->n_traits;
         c++) {
        if (c->type == TRAIT_COUNTER && balance_of(m, after, c) < 0 &&
            balance_of(m, before, c) >= 0)
            return true;
    }
    return false;
}

struct comparing {
    const struct schema *schema;
    struct bytes before, after;
    bool differs;
};

static void on_difference(void *ctx, const struct fact *before, const struct fact *after)
{
    struct comparing *c = ctx;
    const struct fact *f = after ? after : before;
    const struct schema_trait *t = schema_trait_by_id(c->schema, f->name);
    if (f->kind == FACT_ELEMENT) {
        c->differs |= (before && before->number) != (after && after->number);
    } else if (f->kind == FACT_UNION) {
        c->differs |= !before || !after;
    } else if (f->kind <= FACT_SOURCE && t && t->type != TRAIT_COUNTER && t->type != TRAIT_SET) {
        struct fact x = facts_trait(c->before, t), y = facts_trait(c->after, t);
        c->differs |= x.type != y.type || (x.type == FACT_NUMBER && x.number != y.number) ||
                      (x.type == FACT_TEXT && !bytes_equal(x.text, y.text));
    }
}

/* Empty: no further tag is on. */
static struct bytes next_tag(struct facts_tags *tags)
{
    for (struct fact f; facts_tags_next(tags, &f);) {
        if (f.number)
            return f.sub;
    }
    return bytes_of(NULL, 0);
}

static bool has_other_tags(struct bytes before, struct bytes after)
{
    struct facts_tags a = facts_tags_of(before), b = facts_tags_of(after);
    struct bytes tag;
    do {
        tag = next_tag(&a);
        if (!bytes_equal(tag, next_tag(&b)))
            return true;
    } while (tag.len > 0);
    return false;
}

/* As bits, by their places in the schema. */
static uint64_t consents_in(const struct machine *m, struct bytes view, enum consent_state state)
{
    _Static_assert(SCHEMA_CONSENTS_MAX <= 64, "each consent needs a bit");
    struct bytes facts = consent_facts_of(view);
    uint64_t all = 0;
    for (size_t i = 0; i < m->o.schema->n_consents; i++)
        all |= (uint64_t)(consent_state_of(facts, &m->o.schema->consents[i]) == state) << i;
    return all;
}

static bool has_other_traits(const struct machine *m, struct bytes before, struct bytes after)
{
    struct comparing c = {m->o.schema, before, after, false};
    facts_diff(before, after, on_difference, &c);
    return c.differs || has_other_tags(before, after) ||
           consents_in(m, before, CONSENT_GIVEN) != consents_in(m, after, CONSENT_GIVEN) ||
           consents_in(m, before, CONSENT_WITHDRAWN) != consents_in(m, after, CONSENT_WITHDRAWN);
}

static void count_decisions(Oneid__V1__UndoFigures *f, unsigned decisions)
{
    f->with_spends += (decisions & DECISION_SPEND) != 0;
    f->with_refused_links += (decisions & DECISION_REFUSED_LINK) != 0;
    f->with_operators += (decisions & DECISION_OPERATOR) != 0;
    f->with_writes += (decisions & DECISION_WRITE) != 0;
    f->with_limits += (decisions & DECISION_LIMIT) != 0;
}

static void count_mismatched_coupons(struct previewing *v, uint64_t book)
{
    Oneid__V1__UndoFigures *f = &v->figures;
    struct buf after = {0};
    coupons_list_clashes(&v->trial, book, &after);
    for (size_t at = 0; at < after.len; at += COUPONS_CLASH_SIZE) {
        bool is_new = true;
        for (size_t k = 0; k < v->clashes.len && is_new; k += COUPONS_CLASH_SIZE)
            is_new = memcmp(v->clashes.data + k, after.data + at, COUPONS_CLASH_SIZE) != 0;
        f->mismatched_coupons += is_new;
        if (is_new && f->n_first_mismatched < UNDO_MISMATCHED_MAX) {
            char *number = v->numbers[f->n_first_mismatched].text;
            v->first_mismatched[f->n_first_mismatched++] =
                memcpy(number, after.data + at, ISSUED_NUMBER_LEN);
        }
    }
    buf_free(&after);
}

static void count_outcome(struct previewing *v, struct bytes before, bool was_member,
                          const struct undo_outcome *o)
{
    Oneid__V1__UndoFigures *f = &v->figures;
    uint64_t lost = consents_in(&v->trial, before, CONSENT_WITHDRAWN);
    struct profile q;
    size_t members = o->n_people;
    f->identities += o->identities;
    f->links += o->links;
    f->copies += o->spares.n;
    for (const struct due_spare *s = o->spares.items; s < o->spares.items + o->spares.n; s++) {
        if (s->import != 0 && !import_set_has(buf_bytes(&v->imports), s->import))
            buf_put_u32(&v->imports, s->import);
    }
    for (size_t i = 0; i < o->n_people && profile_load(&v->trial, o->people[i].id, &q); i++) {
        profile_load_view(&v->trial, &q);
        add_sums(v, q.view, &q.rec, -1);
        members -= q.rec.is_walk_in;
        gifts_count(&v->gifts, &v->trial, &q, v->trial.imports.tried, f);
        count_mismatched_coupons(v, q.rec.book);
        f->changed_orders += undo_orders_count_changed(&v->trial, q.rec.book, &v->orders);
        f->overdrawn += is_overdrawn(&v->trial, before, q.view);
        f->people_changed +=
            o->n_people == 1 && !q.rec.is_walk_in && has_other_traits(&v->trial, before, q.view);
        lost &= ~consents_in(&v->trial, q.view, CONSENT_WITHDRAWN);
    }
    f->people_gone += was_member && members == 0;
    f->people_parted += members > 1 ? members - 1 : 0;
    f->lost_withdrawals += lost != 0;
}

static void try_person(struct previewing *v, one_id id)
{
    struct machine *t = &v->trial;
    struct buf packed = {0};
    struct content content;
    struct profile p;
    if (!profile_load(v->m, id, &p) || !marks_has_import(&p.rec, t->imports.tried))
        return;
    const bool was_member = !p.rec.is_walk_in;
    v->figures.people += was_member;
    count_decisions(&v->figures, marks_decisions(&p.rec, t->imports.tried));
    content_encode(v->m, &p, &packed);
    v->bytes += packed.len;
    if (content_decode(t, buf_bytes(&packed), &content)) {
        struct bytes before = merge_open_copy(t, id, &content);
        struct release release = {0};
        struct undo_outcome outcome = {0};
        buf_reset(&v->clashes);
        const bool is_loaded = profile_load(t, id, &p);
        add_sums(v, before, is_loaded ? &p.rec : &(struct record){0}, 1);
        if (is_loaded) {
            coupons_list_clashes(t, p.rec.book, &v->clashes);
            undo_orders_list(t, p.rec.book, &v->orders);
            outcome = undo_settle(t, &p, &release);
        }
        count_outcome(v, before, was_member, &outcome);
    } else {
        machine_damaged(t, "profile");
    }
    buf_free(&packed);
    arena_reset(&t->scratch);
}

/* --- the reply --- */

/* False: the schema does not show it. */
static bool name_amount(const struct schema *schema, const struct fact *f,
                        Oneid__V1__UndoAmount *out)
{
    const struct schema_trait *t = f->kind == FACT_SUM ? schema_trait_by_id(schema, f->name) : NULL;
    const struct schema_event *e = t ? NULL : schema_event_by_id(schema, f->name);
    *out = (Oneid__V1__UndoAmount){GENERATED(undo_amount), .amount = f->number};
    if (t)
        out->counter = binary_of_bytes(bytes_of_str(t->name));
    if (!e || (e->parent && e->reversal != REVERSAL_USE))
        return t != NULL;
    out->event = binary_of_bytes(bytes_of_str(e->name));
    for (size_t i = 0; i < e->n_fields && f->sub.len == sizeof(name_id); i++) {
        if (e->fields[i].summed && e->fields[i].id == bytes_load_u32(f->sub.data))
            out->field = binary_of_bytes(bytes_of_str(e->fields[i].name));
    }
    return f->sub.len == 0 || out->field.len > 0;
}

static void pack_figures(struct previewing *v, struct buf *out)
{
    struct arena *scratch = &v->m->scratch;
    Oneid__V1__UndoFigures *figures = &v->figures;
    struct number_set imports = number_set_new(scratch, v->imports.len / sizeof(uint32_t));
    struct fact f;
    figures->amounts = arena_must(scratch, v->sums.len * sizeof(void *));
    for (struct facts_iter it = facts_iter_of(buf_bytes(&v->sums)); facts_next(&it, &f);) {
        Oneid__V1__UndoAmount *amount = arena_must(scratch, sizeof *amount);
        if (f.number != 0 && name_amount(v->m->o.schema, &f, amount))
            figures->amounts[figures->n_amounts++] = amount;
    }
    for (struct reader r = reader_of(buf_bytes(&v->imports)); reader_left(&r) > 0;)
        imports.items[imports.n++] = reader_u32(&r);
    number_set_seal(&imports);
    figures->copying_imports = arena_must(scratch, imports.n * sizeof(uint32_t));
    for (size_t i = 0; i < imports.n; i++)
        figures->copying_imports[figures->n_copying_imports++] = (uint32_t)imports.items[i];
    generated_pack(&figures->base, out);
}

/* Returns the cursor of the next page. */
static uint64_t try_pages(struct previewing *v, const struct command *c)
{
    struct import_page page = {.next = (uint32_t)c->cursor};
    uint64_t done = c->cursor >> CURSOR_DONE_SHIFT;
    size_t n = 0;
    do {
        const uint64_t place = page.next;
        page = import_queue_page(v->m, c->import, place);
        struct arena_mark mark = arena_mark(&v->m->scratch);
        for (; done < page.people.len / sizeof(one_id); done++, n++) {
            if (v->bytes >= PAGE_BYTES)
                return done << CURSOR_DONE_SHIFT | place;
            try_person(v, bytes_load_u64(page.people.data + done * sizeof(one_id)));
            arena_rewind(&v->m->scratch, mark);
        }
        done = 0;
    } while (page.next != 0 && n < c->limit && v->bytes < PAGE_BYTES);
    return page.next;
}

void undo_preview_read(struct machine *m, msec_t now_ms, const struct command *c,
                       struct arena *arena, struct reply *out)
{
    (void)now_ms;
    if (c->import == 0) {
        switch_preview_read(m, c, arena, out);
        return;
    }
    struct previewing *v = arena_must(&m->scratch, sizeof *v);
    struct buf packed = {0};
    *v = (struct previewing){
        .m = m, .figures = {GENERATED(undo_figures), .first_mismatched = v->first_mismatched}};
    if (!open_trial(v, c->import)) {
        reply_fail(out, ERR_NOMEM, "no memory for the preview");
        return;
    }
    *out = (struct reply){.status = REPLY_OK, .cursor = try_pages(v, c)};
    out->nanos = v->bytes * BYTE_NANOS;
    pack_figures(v, &packed);
    out->content = arena_copy(arena, buf_bytes(&packed));
    if (v->trial.error.code != ERR_OK)
        reply_fail(out, ERR_CORRUPT, "a person of the import is damaged: run oneidctl check");
    else if (out->content.len != packed.len)
        reply_fail(out, ERR_NOMEM, "no memory for the reply");
    buf_free(&packed);
    buf_free(&v->sums);
    buf_free(&v->clashes);
    buf_free(&v->orders);
    buf_free(&v->imports);
    gifts_close(&v->gifts);
    close_trial(v);
}
