/* The sub of a FACT_STATEMENT: u8 flags, zigzag at, bytes source, bytes proof. */
#include "facts_item.h"

#include <base/decimal.h>
#include <base/hash.h>
#include <proto/consent.h>

enum { IS_GIVEN = 1, IS_DATED = 2 };

struct bytes consent_facts_of(struct bytes view)
{
    struct fact none;
    (void)facts_seek(&view, FACT_CONSENT, 0, bytes_of(NULL, 0), &none);
    return view;
}

static bool find_latest(struct bytes facts, const struct schema_consent *c, const char *sub,
                        struct fact *out)
{
    struct fact wider;
    bool has_own = facts_find(facts, FACT_CONSENT, c->id, bytes_of_str(sub), out);
    bool has_wider = facts_find(facts, FACT_CONSENT, c->purpose, bytes_of_str(sub), &wider);
    if (has_own && has_wider)
        fact_join(out, &wider);
    else if (has_wider)
        *out = wider;
    return has_own || has_wider;
}

static enum consent_state latest_word(struct bytes facts, const struct schema_consent *c)
{
    struct fact word, absence;
    bool has_word = find_latest(facts, c, "", &word);
    if (has_word && word.number)
        return CONSENT_WITHDRAWN;
    if (find_latest(facts, c, CONSENT_ABSENCE, &absence) && absence.number &&
        (!has_word || absence.ts >= word.ts))
        return CONSENT_WITHDRAWN;
    return has_word ? CONSENT_GIVEN : CONSENT_UNSTATED;
}

enum consent_state consent_state_of(struct bytes view, const struct schema_consent *c)
{
    struct bytes facts = consent_facts_of(view);
    enum consent_state all = CONSENT_GIVEN;
    if (c->n_channels == 0)
        return latest_word(facts, c);
    for (size_t i = 1; i <= c->n_channels && all != CONSENT_WITHDRAWN; i++) {
        assert(c[i].purpose == c->id);
        enum consent_state one = latest_word(facts, &c[i]);
        all = one == CONSENT_GIVEN ? all : one;
    }
    return all;
}

void consent_statement_add(struct facts_builder *b, const struct consent_statement *s)
{
    struct buf sub = {0};
    buf_put_u8(&sub, (uint8_t)((s->is_given ? IS_GIVEN : 0) | (s->is_dated ? IS_DATED : 0)));
    buf_put_zigzag(&sub, s->at);
    buf_put_bytes(&sub, s->source);
    buf_put_bytes(&sub, s->proof);
    facts_builder_add(b, &(struct fact){.kind = FACT_STATEMENT,
                                        .name = s->name,
                                        .sub = arena_copy(b->arena, buf_bytes(&sub)),
                                        .ts = s->first_received,
                                        .number = s->last_received});
    buf_free(&sub);
}

bool consent_statement_take(const struct fact *f, struct consent_statement *out)
{
    struct reader r = reader_of(f->sub);
    uint8_t flags = reader_u8(&r);
    *out = (struct consent_statement){.name = f->name,
                                      .is_given = flags & IS_GIVEN,
                                      .is_dated = flags & IS_DATED,
                                      .first_received = f->ts,
                                      .last_received = f->number};
    out->at = reader_zigzag(&r);
    out->source = reader_bytes(&r);
    out->proof = reader_bytes(&r);
    return r.ok && reader_left(&r) == 0 && flags <= (IS_GIVEN | IS_DATED);
}

struct fact consent_fact_of(const struct consent_statement *s)
{
    struct fact f = {
        .kind = FACT_CONSENT, .name = s->name, .type = FACT_NUMBER, .number = !s->is_given};
    if (!s->is_given)
        f.ts = s->is_dated ? s->at : s->last_received;
    else if (!s->is_dated || s->at > int64_add_saturating(s->first_received, CONSENT_AHEAD_MS))
        f.ts = INT64_MIN;
    else
        f.ts = s->first_received < s->at ? s->first_received : s->at;
    return f;
}

void consent_put_withdrawals(struct buf *out, struct bytes facts)
{
    struct facts_iter it = facts_iter_of(facts);
    struct consent_statement said;
    struct fact f;
    for (const uint8_t *at = it.r.p; facts_next(&it, &f); at = it.r.p) {
        if (f.kind == FACT_STATEMENT && consent_statement_take(&f, &said) && !said.is_given)
            buf_put(out, at, (size_t)(it.r.p - at));
    }
}

uint64_t consent_withdrawal_scope(uint64_t scope)
{
    return hash64_seed(bytes_of_str("withdrawal"), scope);
}
