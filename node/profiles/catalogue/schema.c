/* The shard's schema. It is part of the log, so every replica and every replay applies an entry
 * with the schema that was current when the entry was written.
 *
 * Row 's': u8 version, varint number, the text (cluster/schema_version.h). The second
 * version has the names of the built-in events before the text, as `bytes`. */
#include "machine_internal.h"
#include "tables.h"
#include "records.h"

#include <cluster/former_steps.h>
#include <cluster/old_models.h>
#include <cluster/schema_change.h>

enum { ROW_VERSION = 1, ROW_VERSION_STEPS = 2 };

/* --- the row --- */

void schema_row_put(struct machine *m)
{
    const struct schema_version *v = m->catalogue->schema;
    struct bytes text = schema_version_text(v), steps = schema_version_built_in(v);
    buf_reset(&m->row);
    buf_put_u8(&m->row, steps.len ? ROW_VERSION_STEPS : ROW_VERSION);
    buf_put_varint(&m->row, v->number);
    if (steps.len)
        buf_put_bytes(&m->row, steps);
    buf_put(&m->row, text.data, text.len);
    store_put(m->o.store, kind_key(KIND_SCHEMA), buf_bytes(&m->row));
}

enum error_code schema_row_load(struct machine *m, struct schema_version **out, struct error *err)
{
    struct bytes value;
    *out = NULL;
    if (!store_get(m->o.store, kind_key(KIND_SCHEMA), &value))
        return ERR_OK;
    if (!machine_knows_row(m, value, ROW_VERSION_STEPS, "schema"))
        return ERR_MISMATCH;
    struct reader r = reader_of(value);
    uint8_t form = reader_u8(&r);
    uint64_t number = reader_varint(&r);
    struct bytes steps = form == ROW_VERSION_STEPS ? reader_bytes(&r) : bytes_of(NULL, 0);
    if (!r.ok || form < ROW_VERSION || number == 0 || number > UINT32_MAX)
        return error_set(err, ERR_CORRUPT, "the row of the schema is damaged");
    enum error_code rc =
        schema_version_open_with((uint32_t)number, bytes_of(r.p, reader_left(&r)), steps, out, err);
    if (rc != ERR_CONFIG)
        return rc;
    err->code = ERR_CORRUPT;
    return error_wrap(err, "row of the schema");
}

/* --- the current schema --- */

void schema_adopt(struct machine *m)
{
    static const struct schema none;
    const struct schema_version *v = m->catalogue ? m->catalogue->schema : NULL;
    m->takes_events = v || m->o.schema;
    if (!m->o.schema)
        m->o.schema = &none;
    if (!v)
        return;
    m->o.schema = schema_version_schema(v);
    m->o.dedup_hours = v->config->dedup_hours;
    m->o.dedup_min = v->config->dedup_min;
    m->o.dedup_max = v->config->dedup_max;
    m->o.redirect_days = v->config->redirect_days;
    m->tombstones.due = 0; /* the next sweep recomputes it */
    m->o.watch_idle_days = v->config->watch_idle_days;
}

const struct schema *machine_schema(const struct machine *m)
{
    return m->o.schema;
}

uint32_t schema_number(const struct machine *m)
{
    return m->catalogue->schema ? m->catalogue->schema->number : 0;
}

bool schema_is_same(const struct machine *m, const struct command *c, struct reply *out)
{
    bool needs_imports = c->import || c->is_opening || c->is_relink;
    bool is_early_list =
        machine_rules(m) < RULES_PROGRAMME && (c->spares_erased || facts_has_listed(c->facts));
    bool is_early_correction =
        machine_rules(m) < RULES_ACCOUNT && (c->is_undated || c->earns_again);
    bool is_early_event = machine_rules(m) < RULES_ONE_MODEL &&
                          (c->is_shared_no || facts_has_kind(c->facts, FACT_SAID));
    if (m->takes_events && !is_early_list && !is_early_correction && !is_early_event &&
        c->version == schema_number(m) && (!needs_imports || machine_rules(m) >= RULES_IMPORTS) &&
        !records_is_early(m, c))
        return true;
    *out = (struct reply){.status = REPLY_STALE, .catalogue = m->catalogue->version};
    return false;
}

enum error_code schema_take_built_in(struct machine *m, enum built_in kind, struct error *err)
{
    struct catalogue *next = NULL;
    /* With a source, `schema apply` would take the version for an edit in the console. */
    const struct command author = {.name = bytes_of_str(BUILT_IN_NAMES[kind].usual)};
    if (catalogue_take_built_in(m->catalogue, kind, &next, err) != ERR_OK)
        return err->code;
    if (next != m->catalogue)
        segments_adopt(m, next, &author);
    else
        catalogue_drop(next);
    return ERR_OK;
}

/* Both names of the event may be taken. The router sees that in the catalogue, and tells the
 * sender. */
void schema_take_grants(struct machine *m, const struct command *c, struct arena *arena,
                        struct reply *out)
{
    struct error err;
    (void)c, (void)arena;
    *out = (struct reply){.status = REPLY_OK};
    if (m->map && machine_rules(m) >= RULES_ACCOUNT)
        (void)schema_take_built_in(m, BUILT_IN_GRANT, &err);
    else
        reply_fail(out, ERR_CONFLICT, "only shard 0 adds the event of grants, from rules 25");
}

/* --- the command --- */

static uint32_t least_rules(const struct cluster_config *c)
{
    const struct schema *s = &c->schema;
    const uint32_t flagged = s->has_rated                                      ? RULES_ACCOUNT
                             : s->has_loyalty                                  ? RULES_LOYALTY
                             : s->has_paid_key                                 ? RULES_PAID
                             : c->import_undo_days != IMPORT_UNDO_DAYS_DEFAULT ? RULES_IMPORTS
                             : c->unreadable != UNREADABLE_UNSET               ? RULES_UNREADABLE
                             : s->n_hashed > 0                                 ? RULES_HASHES
                             : s->has_records                                  ? RULES_RECORDS
                                                                               : RULES_OLDEST;
    return flagged > s->least_rules ? flagged : s->least_rules;
}

/* If no record until that day is rated, former steps could only mislead. */
static bool rates_by(const struct schema *s, int32_t day)
{
    for (size_t i = 0; i < s->n_events; i++) {
        if (s->events[i].is_rated && s->events[i].rated_from <= day)
            return true;
    }
    return false;
}

/* `out`: the catalogue with the new schema; the current catalogue if the text is unchanged. */
static enum error_code take(struct machine *m, const struct command *c, struct catalogue **out,
                            struct error *err)
{
    struct schema_version *was = m->catalogue->schema, *next = NULL;
    struct bytes text = c->content;
    if (was && bytes_equal(schema_version_text(was), text)) {
        *out = catalogue_keep(m->catalogue);
        return ERR_OK;
    }
    if (was && c->version != 0 && c->version != was->number)
        return error_set(err, ERR_CONFLICT,
                         CODED(schema_changed_meanwhile,
                               "the schema has changed, from version %u to %u: compare again"),
                         c->version, was->number);
    enum error_code rc =
        catalogue_open_schema(m->catalogue, was ? was->number + 1 : 1, text, 0, &next, err);
    uint32_t rules = was ? machine_rules(m) : c->rules ? c->rules : RULES_OLDEST;
    if (rc == ERR_OK)
        rc = rules_require(rules, least_rules(next->config), "the schema", err);
    if (rc == ERR_OK)
        rc = old_models_check(rules, was ? was->config : NULL, next->config, err);
    if (rc == ERR_OK && rules >= RULES_ACCOUNT)
        rc = kind_rows_check_schema(m, &next->config->schema, err);
    if (rc == ERR_OK && was)
        rc = schema_check_change(was->config, next->config, c->convert, err);
    if (rc == ERR_OK && was && rules >= RULES_ACCOUNT)
        rc = schema_history_check(m, &next->config->schema, err);
    if (rc == ERR_OK && was)
        rc = tables_check_schema(m, &next->config->schema, err);
    if (rc == ERR_OK)
        rc = catalogue_take_schema(m->catalogue, next, out, err);
    if (rc == ERR_OK && was) {
        buf_reset(&(*out)->former_steps);
        if (machine_rules(m) < RULES_ONE_MODEL || rates_by(schema_version_schema(next), m->today))
            former_steps_put(&(*out)->former_steps, buf_bytes(&m->catalogue->former_steps),
                             schema_version_schema(was), schema_version_schema(next), m->today);
    }
    schema_version_drop(next);
    return rc;
}

void schema_set(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    struct error err;
    struct catalogue *next = NULL;
    bool is_first = c->catalogue == 0 && m->o.shard == SEGMENTS_AUTHORITY;
    if (!is_first && !segments_may_change(m, c, arena, out))
        return;
    if (is_first && m->catalogue->schema) { /* another leader was first */
        segments_answer(m, REPLY_OK, arena, out);
        return;
    }
    bool has_rules = is_first && c->rules != 0;
    enum error_code rc = has_rules ? rules_check(c->rules, "the command", &err) : ERR_OK;
    if (rc == ERR_OK)
        rc = take(m, c, &next, &err);
    if (rc == ERR_OK)
        rc = models_check_catalogue(m, next, &err);
    if (rc == ERR_OK && has_rules && c->rules > next->rules &&
        !catalogue_set_rules(next, c->rules, m->o.schema))
        rc = error_set(&err, ERR_NOMEM, "no memory for the saved segments");
    if (rc != ERR_OK) {
        catalogue_drop(next);
        reply_fail_copy(out, rc, err.msg, arena);
        return;
    }
    if (next != m->catalogue)
        segments_adopt(m, next, c);
    else
        catalogue_drop(next);
    segments_answer(m, REPLY_OK, arena, out);
}
