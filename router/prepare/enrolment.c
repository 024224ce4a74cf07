#include <prepare/enrolment.h>

#include <base/clock.h>
#include <base/iso_time.h>
#include <proto/facts.h>
#include <proto/judged_rows.h>
#include <segment/measure.h>
#include <segment/within.h>

/* True if the time alone decides against other writes. Sources that are not listed rank last. */
static bool yields(const struct schema_trait *t, struct bytes source)
{
    struct facts_source s = facts_source_of(schema_trimmed(source));
    return t->merge == MERGE_LATEST ||
           (t->merge == MERGE_SOURCE_PRIORITY &&
            facts_source_rank(t, bytes_of(s.id, sizeof s.id)) == t->n_sources);
}

static enum error_code check_parts(const struct event_message *e, const struct schema *schema,
                                   struct error *err)
{
    size_t others = e->n_tags_add + e->n_tags_remove + e->n_counters + e->n_spends + e->event.len +
                    e->n_traits_remove + e->n_traits_replace + e->n_current + e->n_ignored +
                    e->import;
    for (size_t i = 0; i < e->n_consents; i++) /* a known person's no would be lost */
        others += !e->consents[i].is_given;
    if (e->n_ids != 1 || others > 0)
        return error_set(err, ERR_INVALID,
                         "an enrolment takes one identity and traits; send the rest as an event");
    for (size_t i = 0; i < e->n_traits; i++) {
        const struct schema_trait *t = schema_trait_by_name(schema, e->traits[i].name);
        if (t && !yields(t, e->source))
            return error_set(
                err, ERR_INVALID,
                CODED(trait_not_enrolled,
                      "traits: '%s' cannot be enrolled, because of its merge policy; leave it out"),
                t->name);
    }
    return ERR_OK;
}

/* The trait `joined`, if the enrolment should set it to today. A member's earlier day must win
 * after a merge. */
static const struct schema_trait *join_date_of(const struct event_message *e,
                                               const struct schema *schema)
{
    const struct bytes name = bytes_of_str("joined");
    const struct schema_trait *t = schema_trait_by_name(schema, name);
    if (!t || t->type != TRAIT_DATE || !(t->merge == MERGE_MIN || yields(t, e->source)))
        return NULL;
    for (size_t i = 0; i < e->n_traits; i++) {
        if (bytes_equal(e->traits[i].name, name))
            return NULL;
    }
    return t;
}

/* False: no memory. */
static bool add_join_date(struct event_message *e, const struct prepare_rules *rules,
                          struct arena *arena)
{
    const struct schema_trait *t = join_date_of(e, rules->schema);
    if (!t)
        return true;
    const struct iso_text today = iso_time_date(clock_day_of_ms(rules->now_ms));
    const struct bytes text = arena_copy(arena, bytes_of_str(today.text));
    struct named_value *traits = arena_alloc(arena, (e->n_traits + 1) * sizeof *traits);
    if (!text.data || !traits)
        return false;
    for (size_t i = 0; i < e->n_traits; i++)
        traits[i] = e->traits[i];
    traits[e->n_traits++] =
        (struct named_value){.name = bytes_of_str(t->name), .type = VALUE_TEXT, .text = text};
    e->traits = traits;
    return true;
}

static void on_ignored(void *ctx, struct bytes source, const char *what)
{
    (void)source;
    (void)error_set(ctx, ERR_INVALID, "%s", what);
}

bool prepare_negate_times(struct bytes *facts, struct arena *arena)
{
    struct facts_builder builder;
    struct buf out = {0};
    struct fact f;
    facts_builder_init(&builder, arena);
    for (struct facts_iter it = facts_iter_of(*facts); facts_next(&it, &f);) {
        if (f.kind != FACT_CONSENT && f.kind != FACT_STATEMENT)
            f.ts = -f.ts;
        facts_builder_add(&builder, &f);
    }
    bool ok = facts_builder_finish(&builder, &out);
    *facts = arena_copy(arena, buf_bytes(&out));
    ok = ok && (out.len == 0 || facts->data);
    buf_free(&out);
    return ok;
}

struct enrolled {
    struct bytes facts;
    struct judged_rows *rows;
};

static struct bytes text_of(const void *ctx, const struct schema_trait *trait)
{
    const struct enrolled *e = ctx;
    return facts_trait(e->facts, trait).text;
}

static bool row_passes(const void *ctx, const struct expr *term, struct bytes key)
{
    const struct enrolled *e = ctx;
    return within_wants(term, judged_rows_read(e->rows, term->subject->join.column, key).text);
}

enum error_code prepare_enrolment(const struct event_message *e, const struct prepare_rules *rules,
                                  struct bytes within, struct arena *arena, struct saga_ingest *out,
                                  struct error *err)
{
    struct event_message timeless = {.message_id = e->message_id,
                                     .source = e->source,
                                     .ids = e->ids,
                                     .n_ids = e->n_ids,
                                     .traits = e->traits,
                                     .n_traits = e->n_traits,
                                     .consents = e->consents,
                                     .n_consents = e->n_consents};
    struct error left_out = {0};
    struct prepare_rules noting = *rules;
    uint32_t n_ignored;
    noting.on_ignored = on_ignored;
    noting.ctx = &left_out;
    enum error_code rc = check_parts(e, rules->schema, err);
    if (rc == ERR_OK && !add_join_date(&timeless, rules, arena))
        rc = error_set(err, ERR_NOMEM, "event");
    if (rc == ERR_OK)
        rc = prepare_event(&timeless, &noting, arena, out, &n_ignored, err);
    if (rc == ERR_UNKNOWN_NAME && !rules->is_strict) /* as for a part that is left out */
        rc = err->code = ERR_INVALID;
    if (rc != ERR_OK)
        return rc;
    if (left_out.code != ERR_OK)
        return error_set(err, ERR_INVALID, "%s", left_out.msg);
    if (!within_accepts(within, rules->schema, text_of, row_passes,
                        &(struct enrolled){out->facts, rules->rows}))
        return error_set(
            err, ERR_INVALID,
            CODED(enrolled_outside_scope,
                  "the new person would be outside the scope; ask an admin to set assign"));
    out->is_enrolment = true;
    return prepare_negate_times(&out->facts, arena) ? ERR_OK : error_set(err, ERR_NOMEM, "event");
}
