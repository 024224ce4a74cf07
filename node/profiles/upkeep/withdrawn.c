#include <profiles/withdrawn.h>

#include "book.h"
#include "erase.h"
#include "layers.h"
#include "runs.h"
#include "standing.h"

#include <base/hash.h>
#include <proto/consent.h>

struct scan {
    struct machine *m;
    withdrawn_cb cb;
    void *ctx;
    const struct sheet_place *since; /* of posts; NULL: it is for withdrawals */
};

static uint64_t digest_before_free(struct identity id)
{
    struct barrier_key key;
    one_id number;
    bool is_former = id.ns == NAMESPACE_FORMER && former_parse(id, &number, &key);
    return is_former ? key.digest : identity_digest(id);
}

static void visit_identity(const struct scan *s, const struct profile *p,
                           const struct record_id *id)
{
    struct machine *m = s->m;
    struct fragment fragment;
    struct consent_statement said;
    struct fact f;
    if (!fragment_get(m, id->handle, &fragment))
        return;
    layers_settle(m, &fragment); /* an undo may not have reached the person yet */
    struct bytes facts = arena_must_copy(&m->scratch, consent_facts_of(layers_whole(m, &fragment)));
    for (struct facts_iter it = facts_iter_of(facts); facts_next(&it, &f);) {
        if (f.kind != FACT_STATEMENT || !consent_statement_take(&f, &said) || said.is_given)
            continue;
        const struct schema_consent *declared = schema_consent_by_id(m->o.schema, said.name);
        if (!declared)
            continue;
        struct identity to =
            id->id.ns == NAMESPACE_FORMER ? p->rec.ids[profile_witness(m, &p->rec)].id : id->id;
        const struct schema_namespace *ns = schema_namespace_by_id(m->o.schema, to.ns);
        uint64_t origin =
            hash_u64(digest_before_free(id->id) + said.name) + (uint64_t)said.first_received;
        struct withdrawn w = {.digest = hash64_seed(f.sub, origin),
                              .person = p->id,
                              .id = to,
                              .ns = ns ? ns->name : NULL,
                              .consent = declared->name,
                              .at_ms = consent_fact_of(&said).ts,
                              .received_ms = said.last_received,
                              .source = said.source,
                              .proof = said.proof};
        s->cb(s->ctx, &w);
    }
}

static struct record_value field_of(const struct standing *s, const char *name)
{
    const struct record_value *v =
        record_values_find(s->fields, name_id_of(NAME_FIELD, bytes_of_str(name)));
    return v ? *v : (struct record_value){0};
}

static void visit_posts(const struct scan *s, const struct profile *p)
{
    struct machine *m = s->m;
    struct book book;
    struct sheet_head h;
    struct sheet sheet;
    if (!p->rec.book || p->rec.n_ids == 0 || !book_open(m, p->rec.book, &book))
        return;
    const struct identity id = p->rec.ids[profile_witness(m, &p->rec)].id;
    const struct schema_namespace *ns = schema_namespace_by_id(m->o.schema, id.ns);
    for (struct book_walk w = book_newer_than(&book, s->since); book_next(&w, &h);) {
        if (h.kind != SHEET_COUNTS || !runs_is_step(m, h.event) || !book_read(&book, &h, &sheet))
            continue;
        const struct standing step = standing_of(&sheet, &m->scratch);
        const struct bytes outcome = field_of(&step, "outcome").text;
        const bool is_of_campaign = runs_is_event(m->o.schema->campaign_steps, h.event);
        const bool is_claim =
            sheet.key.len > 1 && memchr(sheet.key.data + 1, '~', sheet.key.len - 1);
        /* A shard makes the marks of a backfill (runs.c), and makes them again when it is resent.
         */
        const bool is_left_out =
            !is_of_campaign && step.best &&
            bytes_equal(field_of(&step, "step").text, bytes_of_str("before")) &&
            step.best->v.digest != hash64(sheet.key);
        const struct withdrawn post = {
            .claim = is_claim || is_left_out ? hash_u64(h.place.hash + (uint64_t)step.ts) : 0,
            .digest = hash_u64(h.place.hash + p->id),
            .person = p->id,
            .id = id,
            .ns = ns ? ns->name : NULL,
            .at_ms = step.ts,
            .received_ms = step.ts,
            .automation = field_of(&step, is_of_campaign ? "campaign" : "automation").text,
            .is_of_campaign = is_of_campaign,
            .step = field_of(&step, "step").text,
            .webhook = field_of(&step, "post").text,
            .run = field_of(&step, "run").number / DECIMAL_ONE};
        if (is_left_out ||
            (post.webhook.len > 0 && (bytes_equal(outcome, bytes_of_str("done")) ||
                                      bytes_equal(outcome, bytes_of_str("unknown")))))
            s->cb(s->ctx, &post);
    }
}

static void visit_person(const struct scan *s, one_id id)
{
    struct profile p;
    store_return_values(s->m->o.store);
    arena_reset(&s->m->scratch);
    if (profile_is_foreign(s->m, id) || !profile_load(s->m, id, &p) ||
        (p.rec.state != PROFILE_LIVE && p.rec.state != PROFILE_MERGING))
        return;
    overflow_fetch_ids(s->m, &p.rec);
    if (s->since)
        visit_posts(s, &p);
    for (size_t i = 0; !s->since && i < p.rec.n_ids; i++)
        visit_identity(s, &p, &p.rec.ids[i]);
}

static bool on_row(void *people, struct bytes key, struct bytes value)
{
    (void)value;
    if (kind_of_key(key) == KIND_PROFILE)
        buf_put_u64(people, row_key_number(key));
    return true;
}

static void visit_all(const struct scan *s)
{
    struct buf people = {0};
    store_scan(s->m->o.store, kind_key(KIND_PROFILE), on_row, &people);
    for (struct reader r = reader_of(buf_bytes(&people)); reader_left(&r) > 0;)
        visit_person(s, reader_u64(&r));
    buf_free(&people);
}

void withdrawn_each(struct machine *m, withdrawn_cb cb, void *ctx)
{
    if (m->o.schema && m->o.schema->n_consents > 0)
        visit_all(&(struct scan){m, cb, ctx, NULL});
}

void withdrawn_each_post(struct machine *m, msec_t since_ms, withdrawn_cb cb, void *ctx)
{
    if (m->o.schema && (m->o.schema->steps || m->o.schema->campaign_steps))
        visit_all(&(struct scan){m, cb, ctx, &(struct sheet_place){.ts = since_ms}});
}

enum withdrawn_target withdrawn_target_of(struct machine *m, struct identity id, msec_t at_ms)
{
    struct barrier b;
    struct entry e;
    store_return_values(m->o.store);
    arena_reset(&m->scratch);
    if (entry_get(m, id, &e))
        return WITHDRAWN_KNOWN;
    return barrier_get(m, id, &b) && b.erased && at_ms <= b.until ? WITHDRAWN_ERASED
                                                                  : WITHDRAWN_UNKNOWN;
}

uint32_t withdrawn_tenure_of(struct machine *m, struct identity id)
{
    struct barrier b;
    arena_reset(&m->scratch);
    return barrier_get(m, id, &b) ? b.next_version : 0;
}
