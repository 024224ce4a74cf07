#include "past.h"
#include "book.h"

#include <base/coded.h>
#include <proto/consent.h>

#include <assert.h>

struct past {
    msec_t erased_ms; /* 0: no owner was erased */
    one_id freed_from;
};

/* A forced link has ended "forever". */
static struct past past_of_barrier(struct machine *m, const struct barrier *b, struct identity id)
{
    return (struct past){!b->erased              ? 0
                         : b->until == INT64_MAX ? m->clock
                                                 : b->until,
                         barrier_is_former_number(m, b, id) ? b->owner : 0};
}

void past_note(struct machine *m, const struct barrier *b, struct profile *p)
{
    assert(p->rec.n_ids == 1 && p->rec.ids[0].version == b->next_version);
    const struct record_id *id = &p->rec.ids[0];
    const struct past past = past_of_barrier(m, b, id->id);
    struct fragment f;
    if (machine_rules(m) < RULES_ONE_MODEL || (!past.erased_ms && !past.freed_from) ||
        !fragment_get(m, id->handle, &f))
        return;
    const struct facts_mark mark = facts_mark_of(id->id.value);
    struct fact fact = {.kind = FACT_PAST,
                        .name = id->id.ns,
                        .sub = bytes_of(mark.bytes, sizeof mark.bytes),
                        .ts = past.erased_ms,
                        .type = FACT_NUMBER,
                        .number = (int64_t)past.freed_from};
    f.facts =
        facts_joined(m, f.facts, facts_built(m, &(struct facts_builder){.items = &fact, .n = 1}));
    f.memory = p->memory;
    fragment_put(m, id->handle, &f);
    profile_set_view(p, f.facts);
}

struct bytes past_without(struct bytes facts)
{
    struct bytes from = facts, after = facts;
    struct fact none;
    (void)facts_seek(&from, FACT_PAST, 0, bytes_of(NULL, 0), &none);
    (void)facts_seek(&after, FACT_PAST + 1, 0, bytes_of(NULL, 0), &none);
    assert(after.len <= from.len && from.len <= facts.len);
    return after.len > 0 ? facts : bytes_of(facts.data, facts.len - from.len);
}

/* A profile's first identity begins at version 0, and the others at 1. A barrier adds one. */
static bool may_have_past(const struct record *r, ptrdiff_t at)
{
    return at >= 0 && r->ids[at].version > (at > 0);
}

/* An identity that got its owner before rules 26 has only its barrier, if that is in this shard. */
static struct past past_of(struct machine *m, const struct profile *p, struct identity id)
{
    const ptrdiff_t at = record_find(&p->rec, id);
    struct barrier b;
    struct fact f;
    if (at < 0)
        return (struct past){0};
    if (facts_may_have(p->view, FACT_PAST, id.ns)) {
        const struct facts_mark mark = facts_mark_of(id.value);
        if (facts_find(p->view, FACT_PAST, id.ns, bytes_of(mark.bytes, sizeof mark.bytes), &f))
            return (struct past){f.ts, (one_id)f.number};
    }
    if (may_have_past(&p->rec, at) && m->barriers > 0 && machine_owns(m, slot_of_identity(id)) &&
        barrier_get(m, id, &b) && b.until != INT64_MAX)
        return past_of_barrier(m, &b, id);
    return (struct past){0};
}

bool past_concerns(struct machine *m, struct profile *p, const struct command *c)
{
    for (size_t i = 0; i < c->n_ids && machine_rules(m) >= RULES_ONE_MODEL; i++) {
        if (!may_have_past(&p->rec, record_find(&p->rec, c->ids[i])))
            continue;
        if (p->view.len == 0)
            profile_load_view(m, p);
        const struct past past = past_of(m, p, c->ids[i]);
        if (past.erased_ms || past.freed_from)
            return true;
    }
    return false;
}

/* --- erased people --- */

/* The rest of a refused event has no time of its own. */
static bool only_withdraws(struct machine *m, const struct command *c)
{
    buf_reset(&m->row);
    consent_put_withdrawals(&m->row, c->facts);
    return c->facts.len > 0 && m->row.len == c->facts.len && c->behaviour.len + c->record.len == 0;
}

/* The new owner has the barrier's message ids, and these include the erased records' keys. */
static bool is_of_erased(struct machine *m, const struct profile *p, const struct command *c,
                         const struct record_message *record, msec_t erased_ms)
{
    assert(erased_ms != 0);
    if (c->ts <= erased_ms)
        return !only_withdraws(m, c);
    return record && record->key.len > 0 &&
           memory_has(m, &p->memory, sheet_hash(record->event, record->key));
}

/* --- freed numbers --- */

/* An undated yes is the oldest statement, so it matters only where there is none. */
static bool refuses_yes(struct machine *m, struct bytes view, const struct command *c,
                        struct reply *out)
{
    struct consent_statement s;
    struct fact f;
    for (struct facts_iter it = facts_iter_of(c->facts); facts_next(&it, &f);) {
        const struct schema_consent *consent =
            f.kind == FACT_STATEMENT ? schema_consent_by_id(m->o.schema, f.name) : NULL;
        if (!consent || !consent_statement_take(&f, &s) || !s.is_given || s.is_dated ||
            consent_state_of(view, consent) != CONSENT_UNSTATED)
            continue;
        *out = (struct reply){.status = REPLY_REFUSED,
                              .error = ERR_INVALID,
                              .text = bytes_of_str(CODED(
                                  consent_of_freed_number,
                                  "consent: somebody has given up this number or address, so a "
                                  "yes for it needs its date; send the date, or leave the yes "
                                  "out"))};
        return true;
    }
    return false;
}

static bool applies(const struct machine *m, const struct command *c)
{
    return machine_rules(m) >= RULES_ONE_MODEL && c->type == COMMAND_APPLY &&
           c->mandate == MANDATE_EVENT && !c->is_relink;
}

bool past_refuses_opening(struct machine *m, const struct barrier *b, const struct command *c,
                          struct reply *out)
{
    assert(c->n_ids > 0);
    return applies(m, c) && barrier_is_former_number(m, b, c->ids[0]) &&
           refuses_yes(m, bytes_of(NULL, 0), c, out);
}

bool past_refuses(struct machine *m, const struct profile *p, const struct command *c,
                  const struct record_message *record, struct reply *out)
{
    assert(record_find(&p->rec, c->ids[0]) >= 0);
    for (size_t i = 0; i < c->n_ids && applies(m, c); i++) {
        const struct past past = past_of(m, p, c->ids[i]);
        /* A person from before the erase has old events of her own. */
        if (past.erased_ms && (i == 0 || p->rec.created >= past.erased_ms) &&
            is_of_erased(m, p, c, record, past.erased_ms)) {
            erase_mark_files(m);
            *out = (struct reply){.status = REPLY_REFUSED, .reason = REFUSAL_ERASED};
            return true;
        }
        /* A stronger identity says whose yes it is, but an old list may have outdated ones. */
        if (past.freed_from && past.freed_from != p->id &&
            (i == 0 || facts_has_kind(c->facts, FACT_SAID)) && refuses_yes(m, p->view, c, out))
            return true;
    }
    return false;
}
