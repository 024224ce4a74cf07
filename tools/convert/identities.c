/* Today's spellings of the stored identities. An identity that is now refused, or whose spelling
 * another one has, stays with its person as it was: no normaliser leads to it any more. */
#include "conversion.h"
#include "phone.h"

#include <base/emit.h>

enum {
    CHINESE_MOBILE_DIGITS = 11,
    FOREIGN_DIGITS_MIN = 10 /* a shorter number is more likely a local one without its area code */
};

struct spelling {
    struct identity id; /* the old one, if it has no spelling today */
    enum identity_verdict verdict;
    bool is_guess;
};

static struct bytes joined(struct machine *m, const char *head, struct bytes tail)
{
    buf_reset(&m->join);
    buf_put(&m->join, head, strlen(head));
    buf_put(&m->join, tail.data, tail.len);
    return arena_must_copy(&m->scratch, buf_bytes(&m->join));
}

/* --- phones: release 0.1 kept the digits, without +, 00, or the 86 of a mobile number --- */

static bool is_chinese_mobile(struct bytes digits)
{
    return digits.len == CHINESE_MOBILE_DIGITS && digits.data[0] == '1' && digits.data[1] >= '3';
}

/* The plan whose calling code begins the digits, if the rest has one of its lengths. */
static const struct phone_plan *plan_of(struct bytes digits, bool *is_mobile)
{
    unsigned code = 0;
    if (digits.len < FOREIGN_DIGITS_MIN || digits.len > 15 || digits.data[0] == '0')
        return NULL;
    for (size_t n = 1; n <= 3; n++) {
        code = code * 10 + (digits.data[n - 1] - '0');
        for (const struct phone_plan *p = PHONE_PLANS; p < PHONE_PLANS + PHONE_PLANS_COUNT; p++) {
            if (p->code == code && p->lengths >> (digits.len - n) & 1) {
                *is_mobile = p->mobile >> (digits.len - n) & 1;
                return p;
            }
        }
    }
    return NULL;
}

/* `s` has the reading as a national number. A foreign mobile number is more likely than a national
 * one that lacks its trunk prefix. */
static void reconsider_phone(struct machine *m, const struct schema_namespace *ns,
                             struct bytes digits, struct spelling *s)
{
    bool is_mobile = false;
    if (is_chinese_mobile(digits)) {
        if (s->verdict == IDENTITY_BAD_FORM) /* the namespace has another country */
            s->verdict = schema_normalize(ns, joined(m, "+86", digits), &m->scratch, &s->id.value);
        return;
    }
    const struct phone_plan *plan = plan_of(digits, &is_mobile);
    if (!plan || plan == ns->country || s->verdict == IDENTITY_BLOCKED)
        return;
    if (is_mobile || s->verdict != IDENTITY_OK)
        s->verdict = schema_normalize(ns, joined(m, "+", digits), &m->scratch, &s->id.value);
    s->is_guess = true;
}

/* --- spellings --- */

/* A value that only `block` bars gets today's spelling too, so that an operator can name it. */
static struct spelling spell(struct machine *m, struct identity old)
{
    const struct schema_namespace *ns = schema_namespace_by_id(m->o.schema, old.ns);
    struct spelling s = {.id = old};
    if (!ns)
        return s;
    struct schema_namespace open = *ns;
    open.n_block = 0;
    s.verdict = schema_normalize(&open, old.value, &m->scratch, &s.id.value);
    if (ns->normalize == NORMALIZE_PHONE)
        reconsider_phone(m, &open, old.value, &s);
    if (s.verdict != IDENTITY_OK)
        s.id = old;
    else if (ns->n_block > 0)
        s.verdict = schema_normalize(ns, s.id.value, &m->scratch, &s.id.value);
    return s;
}

/* The identity that release 0.1 made of a spelling of today. */
static struct identity as_it_was(const struct machine *m, struct identity id)
{
    if (schema_namespace_by_id(m->o.schema, id.ns)->normalize != NORMALIZE_PHONE)
        return id;
    bool is_mobile =
        id.value.len == 3 + CHINESE_MOBILE_DIGITS && memcmp(id.value.data, "+861", 4) == 0;
    size_t cut = is_mobile ? 3 : 1;
    return (struct identity){id.ns, bytes_of(id.value.data + cut, id.value.len - cut)};
}

/* The holder of an identity that has been claimed; 0: none. */
static one_id holder_of(struct conversion *c, struct identity id)
{
    struct entry e;
    return entry_get(shard_at(c, slot_of_identity(id))->machine, id, &e) ? e.profile : 0;
}

/* A spelling goes to the identity that it led to in release 0.1, or else to the first claim. */
static bool is_taken(struct conversion *c, struct machine *m, struct identity old,
                     struct identity now)
{
    struct identity rival = as_it_was(m, now);
    const struct shard *s = shard_at(c, slot_of_identity(rival));
    return holder_of(c, now) || (!identity_equal(rival, old) &&
                                 old_file_get(&s->old, OLD_ROWS, key_of_identity(m, rival)).len &&
                                 identity_equal(spell(m, rival).id, now));
}

struct shard *identity_claim(struct conversion *c, struct machine *m, one_id holder,
                             const struct record_id *id)
{
    struct identity now = spell(m, id->id).id;
    if (!identity_equal(now, id->id) && is_taken(c, m, id->id, now))
        now = id->id;
    struct shard *home = shard_at(c, slot_of_identity(now));
    entry_put(home->machine, now, (struct entry){holder, id->version});
    return home;
}

struct identity identity_converted(struct conversion *c, struct machine *m, struct identity old)
{
    struct identity now = spell(m, old).id;
    return identity_equal(now, old) || holder_of(c, old) ? old : now;
}

/* --- the report --- */

static void emit_one_id(struct emit *e, const char *key, one_id id)
{
    char text[17];
    one_id_format(id, text);
    emit_string(e, key, text);
}

static struct emit begin_line(struct conversion *c, const char *finding, one_id id)
{
    struct emit e = emit_begin(c->report);
    emit_string(&e, "finding", finding);
    emit_one_id(&e, "one_id", id);
    return e;
}

/* `holder`: of today's spelling, if the identity did not get it. */
static void report(struct conversion *c, const struct machine *m, one_id id, struct identity old,
                   const struct spelling *s, one_id holder)
{
    bool is_refused = s->verdict != IDENTITY_OK;
    struct emit e = begin_line(c, is_refused ? "refused" : holder ? "coincides" : "guessed", id);
    emit_string(&e, "namespace", view_namespace(m, old.ns));
    emit_text(&e, "value", old.value);
    if (is_refused)
        emit_string(&e, "reason", identity_verdict_text(s->verdict));
    else
        emit_text(&e, "now", s->id.value);
    if (holder)
        emit_one_id(&e, "holder", holder);
    emit_end(&e);
    (*(is_refused ? &c->tally.refused : holder ? &c->tally.coinciding : &c->tally.guessed))++;
}

void identities_report(struct conversion *c, struct machine *m, const struct profile *p)
{
    bool is_reachable = false;
    for (size_t i = 0; i < p->rec.n_ids; i++) {
        struct identity old = p->rec.ids[i].id;
        struct spelling s = spell(m, old);
        bool differs = !identity_equal(s.id, old);
        one_id holder = differs && holder_of(c, old) ? holder_of(c, s.id) : 0;
        if (s.verdict != IDENTITY_OK || s.is_guess || holder)
            report(c, m, p->id, old, &s, holder);
        if (holder && holder != p->id) {
            struct coincidence pair = {holder, m->o.shard, p->rec.ids[i].handle};
            buf_put(&c->coincidences, &pair, sizeof pair);
        }
        c->tally.respelled += differs && !holder;
        is_reachable = is_reachable || (s.verdict == IDENTITY_OK && !holder);
    }
    if (is_reachable)
        return;
    struct emit e = begin_line(c, "one_id_only", p->id);
    emit_end(&e);
    c->tally.unreachable++;
}
