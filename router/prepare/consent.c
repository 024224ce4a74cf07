/* An event's statements of consent. Where input is doubtful, a no counts and a yes does not. */
#include "preparing.h"

#include <base/hash.h>
#include <cluster/address.h>
#include <proto/consent.h>

enum { DATE_LEN = 10 };
#define LAST_MS INT64_C(253402300799999) /* of the year 9999 */

/* A bare day does not tell whether the no came before that day's yes. */
static msec_t time_of_no(struct bytes text, msec_t at)
{
    enum { STEP_MS = 15 * 60000 }; /* a day may have 23 or 25 hours */
    int32_t day = clock_day_of_ms(at);
    if (text.len > DATE_LEN)
        return at;
    while (clock_day_of_ms(at) == day)
        at += STEP_MS;
    return at - 1;
}

static enum error_code take_time(struct preparing *r, const struct consent_message *c,
                                 struct consent_statement *out)
{
    struct bytes text = text_trim(c->at);
    msec_t at = 0;
    if (text.len == 0 || r->event->is_public)
        return ERR_OK;
    enum error_code rc = prepare_moment("consent.at", text, r->rules, &at, r->err);
    /* Such a yes refuses nothing, and is stored with its receipt. Otherwise a list that repeats it
     * would lift a no once its time has come. */
    bool is_ahead = c->is_given && at > r->rules->now_ms + CONSENT_AHEAD_MS && at <= LAST_MS;
    if (rc != ERR_OK && !is_ahead)
        return rc;
    out->is_dated = true;
    out->at = c->is_given ? at : time_of_no(text, at);
    if (is_ahead)
        prepare_note(r, CODED(consent_in_future,
                              "consent.at: a yes that is dated in the future lifts no "
                              "withdrawal; check the sender's clock and time zone"));
    return ERR_OK;
}

static enum error_code take_proof(struct preparing *r, struct bytes text, struct bytes *out)
{
    if (!bytes_is_utf8(text))
        return error_set(r->err, ERR_INVALID, "consent.proof: expected a text in UTF-8");
    *out = text;
    if (text.len <= CONSENT_PROOF_BYTES)
        return ERR_OK;
    out->len = CONSENT_PROOF_BYTES;
    while (!bytes_is_utf8(*out))
        out->len--;
    return error_set(r->err, ERR_TOO_LARGE,
                     "consent.proof: at most %d bytes are kept; send a reference to the document",
                     CONSENT_PROOF_BYTES);
}

static enum error_code unknown_name(struct preparing *r, struct bytes name)
{
    for (size_t i = 0; i < r->schema->n_consents; i++) {
        const char *full = r->schema->consents[i].name, *dot = strchr(full, '.');
        if (dot && bytes_equal(name, bytes_of_str(dot + 1)))
            return error_set(
                r->err, ERR_UNKNOWN_NAME,
                CODED(event_misspelt_consent, "consent: unknown name '%s'; did you mean '%s'?"),
                dot + 1, full);
    }
    return error_set(r->err, ERR_UNKNOWN_NAME,
                     CODED(event_unknown_consent,
                           "consent: unknown name '%s'; declare it under 'consents' in the schema"),
                     prepare_show(name).text);
}

/* It may be a no, so a sender that can hear a refusal gets one. */
static enum error_code refuse_name(struct preparing *r, const struct consent_message *c)
{
    enum error_code rc =
        c->name.len == 0
            ? error_set(
                  r->err, ERR_INVALID,
                  CODED(consent_form, "consent: expected {\"NAME\": {\"given\": true or false}}"))
            : unknown_name(r, c->name);
    return r->event->keeps_rest || (c->is_given && c->name.len) ? prepare_leave_out(r, rc) : rc;
}

/* The router's time steps back when it hears from a slower node, but a no must not come before the
 * yes that it follows. A long step corrects a wrong clock. */
static msec_t receipt_of_no(const struct prepare_rules *rules)
{
    msec_t step_ms = rules->receipt_us / 1000 - rules->now_ms;
    return rules->now_ms + (step_ms > 0 && step_ms <= CONSENT_AHEAD_MS ? step_ms : 0);
}

static enum error_code add_statement(struct preparing *r, const struct consent_message *c)
{
    const struct schema_consent *declared = schema_consent_by_name(r->schema, c->name);
    if (!declared)
        return refuse_name(r, c);
    if (c->is_given && r->event->is_public)
        return prepare_leave_out(
            r,
            error_set(r->err, ERR_DENIED,
                      CODED(public_consent,
                            "consent: a public source cannot say yes; send it from your server")));
    struct consent_statement s = {.name = declared->id,
                                  .is_given = c->is_given,
                                  .source = schema_trimmed(r->event->source),
                                  .first_received = r->rules->now_ms,
                                  .last_received = r->rules->now_ms};
    enum error_code of_time = take_time(r, c, &s), rc = prepare_leave_out(r, of_time);
    if (rc != ERR_OK || (of_time != ERR_OK && c->is_given))
        return rc;
    if (!s.is_given && !s.is_dated)
        s.first_received = s.last_received = receipt_of_no(r->rules);
    rc = prepare_leave_out(r, take_proof(r, c->proof, &s.proof));
    consent_statement_add(&r->builder, &s);
    return rc;
}

enum error_code consent_add_statements(struct preparing *r)
{
    enum error_code rc = ERR_OK;
    if (r->schema->n_consents == 0)
        return prepare_leave_out(r, error_set(r->err, ERR_INVALID,
                                              CODED(no_consents_declared,
                                                    "consent: the schema declares no 'consents'")));
    for (size_t i = 0; i < r->event->n_consents && rc == ERR_OK; i++)
        rc = add_statement(r, &r->event->consents[i]);
    return rc;
}

/* In any order. */
static uint64_t digest_of(const struct event_message *e)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < e->n_consents; i++) {
        const struct consent_message *c = &e->consents[i];
        sum += hash64_seed(c->proof, hash64_seed(c->at, hash_u64(hash64(c->name) + c->is_given)));
    }
    return sum;
}

/* Earlier releases leave the key out of a line, with this note. */
static bool has_lost_statements(const struct event_message *e)
{
    for (size_t i = 0; i < e->n_ignored; i++) {
        if (bytes_equal(e->ignored[i], bytes_of_str("unknown key 'consent'")))
            return true;
    }
    return false;
}

enum error_code consent_finish(const struct preparing *r, struct saga_ingest *out)
{
    const struct event_message *e = r->event;
    if (r->schema->n_consents > 0 && has_lost_statements(e))
        return error_set(r->err, ERR_INVALID,
                         "consent: the program that read this line is of an earlier release, and "
                         "left it out; upgrade the gateway or oneidctl");
    if (e->n_consents > 0 && r->key.len > 0 && r->schema->n_consents > 0)
        out->scope += digest_of(e);
    out->spares_erased = e->spares_erased;
    return ERR_OK;
}

/* --- the withdrawals of a refused event --- */

/* Empty: it has none. They are taken as leniently as from an SDK. */
static struct bytes withdrawals_of(const struct event_message *e, const struct prepare_rules *rules,
                                   struct arena *arena)
{
    struct error unheard;
    const struct event_message lenient = {
        .source = e->source, .is_public = e->is_public, .keeps_rest = true};
    struct preparing r = {
        .event = &lenient, .rules = rules, .schema = rules->schema, .err = &unheard};
    struct buf facts = {0};
    facts_builder_init(&r.builder, arena);
    for (size_t i = 0; i < e->n_consents; i++) {
        if (!e->consents[i].is_given)
            (void)add_statement(&r, &e->consents[i]);
    }
    (void)facts_builder_finish(&r.builder, &facts);
    struct bytes kept = arena_copy(arena, buf_bytes(&facts));
    buf_free(&facts);
    return kept;
}

bool prepare_withdrawal(const struct event_message *e, const struct prepare_rules *rules,
                        struct arena *arena, struct saga_ingest *out)
{
    struct prepare_rules lenient = *rules;
    lenient.is_strict = lenient.refuses_loss = false;
    lenient.on_ignored = NULL;
    struct bytes facts = withdrawals_of(e, &lenient, arena);
    bool has_id = e->message_id.len > 0 && !schema_is_junk_message_id(e->message_id);
    struct error unheard;
    msec_t ts;
    const struct event_message person = {
        .message_id = has_id ? e->message_id : bytes_of_str("withdrawal"),
        .ts = prepare_time(e, rules, &ts, &unheard) == ERR_OK ? ts : 0,
        .source = e->source,
        .ids = e->ids,
        .n_ids = e->n_ids,
        .profile = e->profile,
        .import = e->import,
        .spares_erased = true};
    uint32_t n_ignored;
    if (facts.len == 0 ||
        prepare_event(&person, &lenient, arena, out, &n_ignored, &unheard) != ERR_OK)
        return false;
    if (person.ts == 0) { /* its links must displace no newer number, and it dates no channel */
        out->ts = rules->earliest_ms;
        out->source = bytes_of(NULL, 0);
    }
    out->facts = facts;
    out->scope += has_id ? digest_of(e) : hash64(facts);
    return true;
}

/* --- shared addresses --- */

/* A no to a whole purpose is narrowed to the address's channel, since only the address is shared.
 * False: no memory. */
static bool select_noes(const struct schema *schema, const struct schema_namespace *ns,
                        struct bytes all, struct arena *arena, struct bytes *out)
{
    struct facts_iter it = facts_iter_of(all);
    struct facts_builder builder;
    struct consent_statement no;
    struct buf facts = {0};
    facts_builder_init(&builder, arena);
    for (struct fact f; ns && facts_next(&it, &f);) {
        if (f.kind != FACT_STATEMENT || !consent_statement_take(&f, &no) || no.is_given)
            continue;
        const name_id said = no.name;
        for (size_t i = 0; i < schema->n_consents; i++) {
            const struct schema_consent *c = &schema->consents[i];
            no.name = c->id;
            if ((c->id == said || c->purpose == said) && address_has_channel(ns, c))
                consent_statement_add(&builder, &no);
        }
    }
    const bool is_built = facts_builder_finish(&builder, &facts);
    *out = arena_copy(arena, buf_bytes(&facts));
    const bool is_kept = is_built && out->len == facts.len;
    buf_free(&facts);
    return is_kept;
}

bool prepare_shared_no(const struct schema *schema, struct arena *arena, struct saga_ingest *in)
{
    struct bytes *noes = arena_alloc(arena, (in->n_ids + 1) * sizeof *noes);
    in->shared_noes = noes;
    for (size_t i = 1; noes && i < in->n_ids; i++) {
        if (!select_noes(schema, schema_namespace_by_id(schema, in->ids[i].ns), in->facts, arena,
                         &noes[i]))
            return false;
        in->shared_ids |= (uint64_t)(noes[i].len > 0) << i;
    }
    return noes != NULL;
}
