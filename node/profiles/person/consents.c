#include "consents.h"
#include "aliases.h"
#include "cells.h"
#include "erase.h"
#include "layers.h"
#include "part.h"

#include <proto/consent.h>
#include <proto/request.h>
#include <proto/sent_row.h>

#include <stdlib.h>

_Static_assert(FACT_STATEMENT + 1 == FACT_GRANT, "the statements end where the grants begin");

static struct bytes facts_from(struct bytes facts, enum fact_kind kind)
{
    struct fact none;
    (void)facts_seek(&facts, kind, 0, bytes_of(NULL, 0), &none);
    return facts;
}

static struct bytes statements_of(struct bytes facts)
{
    facts = facts_from(facts, FACT_STATEMENT);
    facts.len -= facts_from(facts, FACT_GRANT).len;
    return facts;
}

static bool next_statement(struct facts_iter *it, struct consent_statement *out)
{
    struct fact f;
    while (facts_next(it, &f)) {
        if (consent_statement_take(&f, out))
            return true;
    }
    return false;
}

/* --- taking statements --- */

static bool overlap(const struct schema *schema, name_id a, name_id b)
{
    const struct schema_consent *x = schema_consent_by_id(schema, a);
    const struct schema_consent *y = schema_consent_by_id(schema, b);
    return a == b || (x && x->purpose == b) || (y && y->purpose == a);
}

/* A list repeats its undated no each day, and that is one statement. But after a dated yes it is a
 * new withdrawal, so it names the last of those. */
static msec_t yes_before(const struct schema *schema, struct bytes stored,
                         const struct consent_statement *no)
{
    struct consent_statement s;
    msec_t last = 0;
    for (struct facts_iter it = facts_iter_of(stored); next_statement(&it, &s);) {
        msec_t at = consent_fact_of(&s).ts;
        if (s.is_given && at > last && s.first_received <= no->first_received &&
            overlap(schema, s.name, no->name))
            last = at;
    }
    return last;
}

static bool is_about_absence(const struct consent_statement *s)
{
    return bytes_equal(s->proof,
                       bytes_of_str(s->is_given ? SENT_PROOF_RETURNED : SENT_PROOF_MISSING)) ||
           (!s->is_given && bytes_equal(s->proof, bytes_of_str(SENT_PROOF_CLOSED)));
}

static struct bytes facts_of_one(struct machine *m, struct fact f)
{
    return facts_built(m, &(struct facts_builder){.items = &f, .n = 1});
}

static bool changes_state(struct machine *m, struct bytes words, struct fact word)
{
    const struct schema *schema = m->o.schema;
    struct bytes after = facts_joined(m, words, facts_of_one(m, word));
    for (size_t i = 0; i < schema->n_consents; i++) {
        const struct schema_consent *c = &schema->consents[i];
        if (consent_state_of(words, c) != consent_state_of(after, c))
            return true;
    }
    return false;
}

struct admitting {
    struct machine *m;
    struct bytes words, stored; /* the view's FACT_CONSENT and FACT_STATEMENT */
    size_t used_bytes;
    struct facts_builder kept;
};

/* False: there is no room for it. */
static bool admit(struct admitting *a, struct consent_statement s)
{
    struct fact known;
    if (!s.is_given && !s.is_dated)
        s.at = yes_before(a->m->o.schema, a->stored, &s);
    consent_statement_add(&a->kept, &s);
    if (a->kept.failed)
        return true;
    struct fact f = a->kept.items[a->kept.n - 1];
    bool is_known = facts_find(a->stored, f.kind, f.name, f.sub, &known);
    if (is_known && known.ts < s.first_received) /* a yes from a fast clock must not move on */
        s.first_received = known.ts;
    struct fact word = consent_fact_of(&s);
    if (is_about_absence(&s) && machine_rules(a->m) >= RULES_SENT_ROWS)
        word.sub = bytes_of_str(CONSENT_ABSENCE);
    bool is_kept =
        is_known || a->used_bytes < CONSENTS_ROOM_BYTES ||
        (a->used_bytes < 2 * (size_t)CONSENTS_ROOM_BYTES && changes_state(a->m, a->words, word));
    if (!is_kept)
        a->kept.n--;
    else if (!is_known)
        a->used_bytes += facts_of_one(a->m, f).len;
    if (is_kept || !s.is_given)
        facts_builder_add(&a->kept, &word);
    return is_kept;
}

/* The source's last statement on the consent. False: it has made none. */
static bool find_last_of_source(struct bytes stored, const struct consent_statement *like,
                                struct consent_statement *out)
{
    struct consent_statement s;
    bool is_found = false;
    for (struct facts_iter it = facts_iter_of(stored); next_statement(&it, &s);) {
        if (s.name != like->name || !bytes_equal(s.source, like->source) ||
            (is_found && s.last_received < out->last_received))
            continue;
        *out = s;
        is_found = true;
    }
    return is_found;
}

/* A list's unchanged no keeps its time. A source's first list is compared with its statements. */
static bool date_repeated_no(const struct admitting *a, struct bytes view, struct bytes event,
                             struct consent_statement *no)
{
    struct consent_statement last;
    msec_t since;
    const enum cell_news news = cells_news(view, event, no->name, &since);
    if (news != CELL_SAME && (news != CELL_FIRST || no->source.len == 0))
        return false;
    if (find_last_of_source(a->stored, no, &last) && !last.is_given && !last.is_dated) {
        no->first_received = no->last_received = last.last_received;
        return true;
    }
    if (news == CELL_SAME)
        no->first_received = no->last_received = since / MOMENTS_A_MS;
    return news == CELL_SAME;
}

/* The clock that dated a yes may have been ahead of this one. */
static msec_t after_each_yes(const struct admitting *a, const struct consent_statement *no,
                             msec_t at)
{
    struct fact word;
    if (machine_rules(a->m) < RULES_ONE_MODEL || is_about_absence(no))
        return at;
    for (struct facts_iter it = facts_iter_of(a->words); facts_next(&it, &word);) {
        if (!word.number && word.ts > at && overlap(a->m->o.schema, word.name, no->name))
            at = word.ts; /* a no wins the tie */
    }
    return at;
}

struct bytes consents_admit(struct machine *m, struct bytes view, struct bytes event,
                            msec_t arrived_ms, bounds_left_out_cb left_out, void *ctx)
{
    struct admitting a = {.m = m, .words = consent_facts_of(view)};
    struct bytes said = statements_of(event);
    struct consent_statement s;
    bool is_whole = true;
    a.stored = statements_of(a.words);
    a.words.len -= facts_from(a.words, FACT_STATEMENT).len;
    a.used_bytes = a.stored.len;
    facts_builder_init(&a.kept, &m->scratch);
    for (struct facts_iter it = facts_iter_of(said); next_statement(&it, &s);) {
        if (!s.is_given && !s.is_dated && !date_repeated_no(&a, view, event, &s) &&
            arrived_ms != 0 && s.last_received < after_each_yes(&a, &s, arrived_ms))
            s.first_received = s.last_received = after_each_yes(&a, &s, arrived_ms);
        is_whole = admit(&a, s) && is_whole;
    }
    if (!is_whole)
        left_out(ctx, bytes_of_str("consent"), REFUSAL_VALUE_LIMIT);
    const struct bytes after = facts_from(event, FACT_GRANT);
    const struct bytes admitted = facts_joined(
        m, bytes_of(event.data, event.len - after.len - said.len), facts_built(m, &a.kept));
    return after.len > 0 ? facts_joined(m, admitted, after) : admitted;
}

/* --- a no by One-ID --- */

/* The event itself reports it. */
static void ignore_left_out(void *ctx, struct bytes what, enum refusal reason)
{
    (void)ctx, (void)what, (void)reason;
}

struct bytes consents_noes_in(struct machine *m, struct bytes facts)
{
    struct facts_builder noes;
    struct consent_statement s;
    struct fact f;
    facts_builder_init(&noes, &m->scratch);
    for (struct facts_iter it = facts_iter_of(facts); facts_next(&it, &f);) {
        if ((f.kind == FACT_CONSENT && f.number != 0) ||
            (f.kind == FACT_STATEMENT && consent_statement_take(&f, &s) && !s.is_given))
            facts_builder_add(&noes, &f);
    }
    return facts_built(m, &noes);
}

struct bytes consents_noes_of(struct machine *m, struct profile *p, struct bytes event)
{
    if (p->rec.n_ids == 1 || !facts_has_kind(event, FACT_STATEMENT))
        return bytes_of(NULL, 0);
    profile_load_view(m, p);
    return consents_noes_in(m, consents_admit(m, p->view, event, m->clock, ignore_left_out, NULL));
}

/* Otherwise the hash needs no copy, and a copy would keep it through an undo. */
static bool may_outlive_value(struct machine *m, const struct record *r, size_t hash, size_t value)
{
    return r->ids[value].marks.len > 0 && !bytes_equal(r->ids[hash].marks, r->ids[value].marks) &&
           part_is_named(m, r, hash);
}

void consents_spread(struct machine *m, one_id person, uint32_t import, struct bytes noes)
{
    struct profile p;
    struct fragment f;
    if (!profile_load(m, person, &p))
        return;
    overflow_fetch_all(m, &p.rec);
    const uint32_t *heads = aliases_heads(m, &p.rec);
    for (size_t i = 0; i < p.rec.n_ids; i++) {
        const struct record_id *id = &p.rec.ids[i];
        if (part_is_shared(m, id) ||
            (heads[i] != i && !may_outlive_value(m, &p.rec, i, heads[i])) ||
            !fragment_get(m, id->handle, &f))
            continue;
        layers_add(m, &f, import_unless_closed(m, import), noes);
        fragment_put(m, id->handle, &f);
    }
}

/* --- answers --- */

static void *keep(struct machine *m, const void *part, size_t size)
{
    return memcpy(arena_must(&m->scratch, size), part, size);
}

static ProtobufCBinaryData name_of(const struct schema_consent *c)
{
    return binary_of_bytes(bytes_of_str(c->name));
}

void consents_shape(struct machine *m, struct bytes view, struct profile_view *out)
{
    const struct schema *schema = m->o.schema;
    if (schema->n_consents == 0)
        return;
    view = consent_facts_of(view);
    out->consents = arena_must(&m->scratch, schema->n_consents * sizeof *out->consents);
    for (size_t i = 0; i < schema->n_consents; i++) {
        enum consent_state state = consent_state_of(view, &schema->consents[i]);
        if (state != CONSENT_UNSTATED)
            out->consents[out->n_consents++] = (struct profile_consent){
                bytes_of_str(schema->consents[i].name), state == CONSENT_GIVEN};
    }
}

void consents_shape_lost(struct machine *m, struct bytes whole, struct bytes stays,
                         struct bytes leaves, Oneid__V1__Graph *out)
{
    const struct schema *schema = m->o.schema;
    out->lost_withdrawals =
        arena_must(&m->scratch, 2 * schema->n_consents * sizeof *out->lost_withdrawals);
    for (size_t i = 0; i < schema->n_consents; i++) {
        const struct schema_consent *c = &schema->consents[i];
        if (c->n_channels > 0 || consent_state_of(whole, c) != CONSENT_WITHDRAWN)
            continue;
        for (int side = 0; side < 2; side++) {
            enum consent_state state = consent_state_of(side ? leaves : stays, c);
            Oneid__V1__GraphWithdrawal lost = {GENERATED(graph_withdrawal), .name = name_of(c),
                                               .leaves = side, .is_given = state == CONSENT_GIVEN};
            if (state != CONSENT_WITHDRAWN)
                out->lost_withdrawals[out->n_lost_withdrawals++] = keep(m, &lost, sizeof lost);
        }
    }
}

static void shape_states(struct machine *m, struct bytes view, Oneid__V1__Consents *out)
{
    const struct schema *schema = m->o.schema;
    out->states = arena_must(&m->scratch, schema->n_consents * sizeof *out->states);
    for (size_t i = 0; i < schema->n_consents; i++) {
        enum consent_state state = consent_state_of(view, &schema->consents[i]);
        Oneid__V1__ConsentState one = {
            GENERATED(consent_state), .name = name_of(&schema->consents[i]),
            .is_given = state == CONSENT_GIVEN, .is_withdrawn = state == CONSENT_WITHDRAWN};
        out->states[out->n_states++] = keep(m, &one, sizeof one);
    }
}

/* Appends a ConsentStatement for each that lies under the identity. */
static void list_statements(struct machine *m, const struct record_id *id, struct buf *out)
{
    struct consent_statement s;
    struct fragment f;
    if (!fragment_get(m, id->handle, &f))
        return;
    bool is_freed = id->id.ns == NAMESPACE_FORMER;
    struct bytes ns =
        is_freed ? former_namespace(id->id) : bytes_of_str(view_namespace(m, id->id.ns));
    struct bytes stored = arena_must_copy(&m->scratch, statements_of(layers_whole(m, &f)));
    for (struct facts_iter it = facts_iter_of(stored); next_statement(&it, &s);) {
        const struct schema_consent *c = schema_consent_by_id(m->o.schema, s.name);
        if (!c)
            continue;
        Oneid__V1__ConsentStatement one = {
            GENERATED(consent_statement),
            .name = name_of(c),
            .is_given = s.is_given,
            .is_dated = s.is_dated,
            .at = s.is_dated ? s.at : 0,
            .received = s.first_received,
            .last_received = s.last_received,
            .source = binary_of_bytes(s.source),
            .ns = binary_of_bytes(ns),
            .value = binary_of_bytes(is_freed ? bytes_of(NULL, 0) : id->id.value),
            .proof = binary_of_bytes(s.proof)};
        buf_put(out, &one, sizeof one);
    }
}

/* Both point into one array, which settles ties. */
static int newest_first(const void *a, const void *b)
{
    const Oneid__V1__ConsentStatement *x = *(Oneid__V1__ConsentStatement *const *)a;
    const Oneid__V1__ConsentStatement *y = *(Oneid__V1__ConsentStatement *const *)b;
    if (x->last_received != y->last_received)
        return x->last_received > y->last_received ? -1 : 1;
    if (x->at != y->at)
        return x->at > y->at ? -1 : 1;
    return (x > y) - (x < y);
}

static bool is_same_text(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    return bytes_equal(bytes_of_binary(a), bytes_of_binary(b));
}

/* Looks at the last of the `n` sorted statements, as far as they have its times. */
static bool is_copy(Oneid__V1__ConsentStatement *const *listed, size_t n,
                    const Oneid__V1__ConsentStatement *no)
{
    while (n-- > 0 && listed[n]->last_received == no->last_received && listed[n]->at == no->at) {
        const Oneid__V1__ConsentStatement *s = listed[n];
        if (!s->is_given && s->is_dated == no->is_dated && s->received == no->received &&
            is_same_text(s->name, no->name) && is_same_text(s->source, no->source) &&
            is_same_text(s->proof, no->proof))
            return true;
    }
    return false;
}

/* A no that was spread is one statement. */
static void drop_copies(Oneid__V1__Consents *all)
{
    size_t kept = 0;
    for (size_t i = 0; i < all->n_statements; i++) {
        if (all->statements[i]->is_given || !is_copy(all->statements, kept, all->statements[i]))
            all->statements[kept++] = all->statements[i];
    }
    all->n_statements = kept;
}

bool consents_pack(struct machine *m, struct profile *p, struct arena *arena, struct bytes *out)
{
    Oneid__V1__Consents all = {GENERATED(consents)};
    struct buf list = {0};
    shape_states(m, consent_facts_of(p->view), &all);
    overflow_fetch_ids(m, &p->rec);
    bool may_have_copies = machine_rules(m) >= RULES_WITHDRAWALS;
    size_t first = may_have_copies ? profile_witness(m, &p->rec) : 0; /* its copy is shown */
    for (size_t i = 0; i < p->rec.n_ids; i++)
        list_statements(m, &p->rec.ids[(first + i) % p->rec.n_ids], &list);
    Oneid__V1__ConsentStatement *statements = (void *)list.data;
    all.n_statements = list.len / sizeof *statements;
    all.statements = arena_must(&m->scratch, all.n_statements * sizeof *all.statements);
    for (size_t i = 0; i < all.n_statements; i++)
        all.statements[i] = &statements[i];
    qsort(all.statements, all.n_statements, sizeof *all.statements, newest_first);
    if (may_have_copies)
        drop_copies(&all);
    buf_reset(&m->row);
    generated_pack(&all.base, &m->row);
    buf_free(&list);
    *out = arena_copy(arena, buf_bytes(&m->row));
    return out->len == m->row.len;
}
