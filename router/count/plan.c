/* From a request to the commands that go to the shards. */
#include "campaigns.h"
#include "search.h"
#include "sending.h"
#include "tables.h"

#include <base/hash.h>
#include <formats/clause.h>
#include <proto/directory.h>
#include <proto/imports.h>

/* --- expressions --- */

static enum error_code check_exprs(struct texts *t)
{
    struct gather *g = t->g;
    enum error_code rc = g->command.expr.len ? texts_take_expr(t, g->command.expr) : ERR_OK;
    for (size_t i = 0; i < g->command.n_exprs && rc == ERR_OK; i++) {
        rc = texts_take_expr(t, g->command.exprs[i]);
        if (rc != ERR_OK)
            (void)error_wrap(&g->err, CODED(in_segment, "segment %zu"), i + 1);
    }
    return rc;
}

static bool is_tags_or_channels(struct bytes name)
{
    return bytes_equal(name, bytes_of_str("tags")) || bytes_equal(name, bytes_of_str("channels"));
}

/* After a failed parse: does the error say no more than that the text is no name? */
static bool is_unknown_word(const struct gather *g, struct bytes text)
{
    static const char *const HINTS[] = {CODE(did_you_mean),
                                        CODE(misspelt_reversal),
                                        CODE(misspelt_event_part),
                                        CODE(misspelt_operand),
                                        CODE(misspelt_case_result),
                                        CODE(field_as_trait),
                                        CODE(invisible_character),
                                        CODE(unusual_space),
                                        CODE(wrong_character),
                                        CODE(character_needs_quotes),
                                        NULL};
    const bool may_join = g->schema->n_tables > 0 && memchr(text.data, '.', text.len);
    return g->err.code != ERR_DENIED && !expr_is_measure(text) && !may_join &&
           !memchr(text.data, ' ', text.len) &&
           !clause_find_any(bytes_of_str(g->err.msg), HINTS, NULL);
}

static enum error_code check_by(struct texts *t, struct bytes by)
{
    struct gather *g = t->g;
    struct report_key key = {0};
    arena_reset(&t->scratch);
    enum error_code rc =
        texts_parsed(t, report_parse_key(by, &t->scope, &t->scratch, &key, &g->err));
    /* A constant is a slip, as the second key of `order.category,30d` is. */
    if (rc == ERR_OK && !(key.measure && key.measure->kind == MEASURE_CONSTANT))
        return tables_take_key(t, &key);
    if (rc != ERR_OK && (key.by == REPORT_BY_FIELD || !is_unknown_word(g, by)))
        return error_wrap(&g->err, CODED(word_breakdown, "breakdown"));
    return error_set(
        &g->err, ERR_UNKNOWN_NAME,
        CODED(bad_breakdown,
              "breakdown: unknown trait, expected one of the cluster file's, a computed one, "
              "level, tags, channels, a measure, or an event's field such as order.category(30d)"));
}

static bool is_field(const struct schema *s, struct bytes name)
{
    return is_tags_or_channels(name) || schema_trait_by_name(s, name) ||
           (s->level_by && bytes_equal(name, bytes_of_str("level")));
}

static enum error_code check_field(struct texts *t, struct bytes text)
{
    struct gather *g = t->g;
    struct measure *m;
    if (is_field(g->schema, text))
        return permit_column(g->grant, g->schema, text, &g->err);
    enum error_code rc = texts_parse_measure(t, text, &m);
    if (rc != ERR_OK && is_unknown_word(g, text))
        return error_set(&g->err, ERR_UNKNOWN_NAME,
                         CODED(bad_export_field,
                               "expected a trait of the cluster file, level, tags, channels, "
                               "or a measure such as count(order, 30d) or a computed trait"));
    return rc == ERR_OK ? texts_take_measure(t, m) : rc;
}

static enum error_code check_columns(struct texts *t)
{
    const struct command *c = &t->g->command;
    enum error_code rc = c->by.len ? check_by(t, c->by) : ERR_OK;
    if (rc == ERR_OK && c->by2.len)
        rc = check_by(t, c->by2);
    for (size_t i = 0; i < c->n_fields && rc == ERR_OK; i++) {
        if (check_field(t, c->fields[i]) != ERR_OK)
            rc = error_wrap(&t->g->err, CODED(in_field, "field %zu"), i + 1);
    }
    return rc;
}

static void plan_listing(struct gather *g)
{
    if (!gather_has_listings(g))
        return;
    g->listing = permit_listing(g->grant, g->listing);
    g->command.other = g->listing;
    g->hold = (struct command){.type = COMMAND_HOLD,
                               .other = g->listing,
                               .expr = g->command.expr,
                               .within = g->command.within,
                               .today = g->command.today,
                               .now = g->command.now,
                               .catalogue = g->command.catalogue,
                               .version = g->command.version};
    g->keep =
        (struct command){.type = COMMAND_HOLD, .other = g->listing, .version = g->command.version};
}

void plan_new_listing(struct gather *g)
{
    uint64_t given_up = g->listing;
    g->listing = hash_u64(given_up) | 1;
    plan_listing(g);
    g->hold.cursor = given_up;
}

enum error_code plan_check(struct gather *g)
{
    struct texts texts;
    g->names_segments = g->type == REQUEST_REFRESH;
    g->has_unknown_word = false;
    g->err = (struct error){0};
    g->digest = 0;
    g->answer.n_notes = 0;
    texts_open(&texts, g);
    enum error_code rc = check_exprs(&texts);
    if (rc == ERR_OK)
        rc = check_columns(&texts);
    if (rc == ERR_OK && g->type == REQUEST_SIZES)
        rc = sizes_plan(g);
    if (rc == ERR_OK && g->type == REQUEST_ACTIVITY)
        rc = activity_plan(g);
    if (rc == ERR_OK && g->search)
        rc = search_plan(g);
    if (rc == ERR_OK && gather_is_of_table(g))
        rc = tables_plan(&texts);
    texts_take_unnamed(&texts);
    texts_close(&texts);
    if (g->given_cursor.len > 0) /* the first page had them */
        g->answer.n_notes = 0;
    pages_rewind(g);
    g->command.limit = g->wanted;
    bool is_final = !g->names_segments || g->catalogue;
    if (rc == ERR_OK && gather_is_paged(g) && is_final && g->given_cursor.len > 0)
        rc = pages_resume(g, g->given_cursor);
    g->command.catalogue = g->names_segments && g->catalogue ? g->catalogue->version : 0;
    if (g->query) {
        g->command.version =
            g->catalogue && g->catalogue->schema ? g->catalogue->schema->number : 0;
        g->command.now = g->now;
    }
    plan_listing(g);
    return rc;
}

/* --- the command --- */

static struct bytes *copy_list(struct arena *a, const struct bytes *from, size_t n)
{
    struct bytes *to = n ? arena_alloc(a, n * sizeof *to) : NULL;
    for (size_t i = 0; to && i < n; i++)
        to[i] = arena_copy(a, from[i]);
    return to;
}

/* Copies only the fields of the request's type, because request_check has not looked at the others.
 * One invalid command makes a node refuse its whole batch, with the commands of other keys. */
static void copy_arguments(struct arena *a, struct request r, struct command *c)
{
    request_drop_foreign_fields(&r);
    c->expr = arena_copy(a, r.expr);
    c->explain = r.explain;
    c->by = arena_copy(a, r.by);
    c->by2 = arena_copy(a, r.by2);
    c->fields = copy_list(a, r.fields, r.n_fields);
    c->n_fields = r.n_fields;
    c->exprs = copy_list(a, r.exprs, r.n_exprs);
    c->n_exprs = r.n_exprs;
    c->name = arena_copy(a, r.name);
    c->content = arena_copy(a, r.change);
    c->version = r.replaces;
    c->convert = r.convert;
    c->rules = r.rules;
    c->import = r.import;
    c->other = r.node;
}

/* Shard 0 stores the canonical text. Any other spelling would never equal the schema in force, and
 * each round would make another version. */
static enum error_code plan_schema(struct gather *g, const struct gather_start *s)
{
    struct command *c = &g->command;
    struct schema_version *v;
    if (schema_version_open(0, c->content, &v, &g->err) != ERR_OK)
        return g->err.code;
    c->content = arena_copy(&g->arena, schema_version_text(v));
    c->name = arena_copy(&g->arena, s->author);
    c->source = arena_copy(&g->arena, s->source);
    schema_version_drop(v);
    return c->content.data ? ERR_OK : error_set(&g->err, ERR_NOMEM, "schema");
}

static enum error_code set_content(struct gather *g, const ProtobufCMessage *message)
{
    struct buf packed = {0};
    generated_pack(message, &packed);
    g->command.content = arena_copy(&g->arena, buf_bytes(&packed));
    bool is_copied = g->command.content.len == packed.len;
    buf_free(&packed);
    return is_copied ? ERR_OK : error_set(&g->err, ERR_NOMEM, "%s", request_name(g->type));
}

static ProtobufCBinaryData author_of(const struct gather_start *s)
{
    return binary_of_bytes(s->source.len ? s->source : s->author);
}

static enum error_code plan_undo(struct gather *g, const struct gather_start *s)
{
    const uint32_t rules = s->catalogue ? s->catalogue->rules : RULES_SERVED;
    const Oneid__V1__ImportEntry *told = generated_unpack(&oneid__v1__import_entry__descriptor,
                                                          g->command.content, &g->arena, &g->err);
    if (!told || (told->keeps_opt_outs &&
                  rules_require(rules, RULES_ONE_MODEL, "keeping opt-outs", &g->err) != ERR_OK))
        return g->err.code;
    Oneid__V1__ImportEntry entry = {GENERATED(import_entry), .undone_by = author_of(s),
                                    .keeps_opt_outs =
                                        told->keeps_opt_outs ||
                                        (!told->removes_opt_outs && rules >= RULES_ONE_MODEL)};
    return set_content(g, &entry.base);
}

static enum error_code plan_entry(struct gather *g, const struct gather_start *s)
{
    Oneid__V1__DirectoryChange *c = directory_change_take(g->command.content, &g->arena, &g->err);
    if (!c)
        return g->err.code;
    c->author = author_of(s);
    c->only_secret = g->type == REQUEST_DIRECTORY_PASSWORD;
    c->only_guide = !s->is_admin;
    return set_content(g, &c->base);
}

/* The values are normalised already, as in a graph. An older node would refuse them, and with them
 * all other reads of the same message. */
static enum error_code plan_refused(struct gather *g, const struct gather_start *s)
{
    const struct request *r = s->request;
    struct command *c = &g->command;
    if (r->n_ids > 0 && rules_require(s->catalogue ? s->catalogue->rules : RULES_SERVED,
                                      RULES_ONE_MODEL, "ids", &g->err) != ERR_OK)
        return g->err.code;
    c->ids = arena_alloc(&g->arena, (r->n_ids + 1) * sizeof *c->ids);
    for (const struct named_identity *id = r->ids; c->n_ids < r->n_ids; id++) {
        const struct schema_namespace *ns = schema_namespace_by_name(g->schema, id->ns);
        if (!ns || id->value.len == 0 || id->value.len > IDENTITY_VALUE_MAX)
            return error_set(&g->err, ERR_INVALID, "ids: expected identities of the schema");
        const struct bytes value = arena_copy(&g->arena, id->value);
        if (!c->ids || !value.data)
            return error_set(&g->err, ERR_NOMEM, "question");
        c->ids[c->n_ids++] = (struct identity){ns->id, value};
    }
    return ERR_OK;
}

enum error_code plan_command(struct gather *g, const struct gather_start *s)
{
    const struct request *r = s->request;
    struct command *c = &g->command;
    c->type = request_command(g->type);
    g->query = command_is_query(c->type);
    if (!c->type)
        return error_set(&g->err, ERR_INTERNAL, "not a query for all shards");
    g->wanted =
        r->limit || request_answer(g->type) == REQUEST_ANSWER_REPORT ? r->limit : LIST_DEFAULT;
    if (request_answer(g->type) == REQUEST_ANSWER_DAYS && !r->limit)
        g->wanted = DAYS_DEFAULT;
    if (gather_is_paged(g) && g->wanted > LIST_MAX)
        return error_set(&g->err, ERR_INVALID, "limit: at most %d members a page", LIST_MAX);
    if (gather_is_of_replica(g) && r->shard >= g->n_shards)
        return error_set(&g->err, ERR_INVALID, "shard: expected 0 to %u", g->n_shards - 1U);
    if (gather_is_of_replica(g))
        g->at = (shard_id)r->shard;
    g->asked_ms = r->asked_ms;
    g->expected = r->fingerprint;
    c->limit = g->wanted;
    c->today = s->today;
    g->now = s->now;
    g->time_ms = s->time_ms;
    g->kinds = s->kinds;
    g->given_cursor = arena_copy(&g->arena, r->cursor);
    copy_arguments(&g->arena, *r, c);
    c->within = grant_within(g->grant);
    g->name = c->name;
    if ((c->n_exprs && !c->exprs) || (c->n_fields && !c->fields))
        return error_set(&g->err, ERR_NOMEM, "question");
    if (c->type == COMMAND_DIRECTORY_SET)
        return plan_entry(g, s);
    if (request_is(g->type, REQUEST_IS_OF_CAMPAIGNS))
        return campaigns_open(g, s);
    if (request_is(g->type, REQUEST_IS_OF_MODELS))
        return models_open(g, s);
    if (g->type == REQUEST_SEARCH)
        return search_open(g);
    if (g->type == REQUEST_REFUSED)
        return plan_refused(g, s);
    if (g->type == REQUEST_UNDO)
        return plan_undo(g, s);
    return g->type == REQUEST_SCHEMA_APPLY ? plan_schema(g, s) : ERR_OK;
}
