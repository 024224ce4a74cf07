/* Derives the next catalogue from one, and refuses a change that would break a definition. */
#include "catalogue_internal.h"
#include "lexer.h"

#include <cluster/levels.h>

#include <stdlib.h>

/* The arguments for "%.*s". */
#define SHOWN(text) (int)(text).len, (const char *)(text).data

/* These two name a definition as its author knows it. */
static const char *kind_of(const struct segment *s)
{
    return s->automation.len ? CODED(word_automation, "automation")
                             : segment_kind_text(s->is_trait);
}

static struct bytes name_of(const struct segment *s)
{
    size_t prefix = s->automation.len ? strlen(CATALOGUE_AUTOMATION_PREFIX) : 0;
    return prefix < s->name.len ? bytes_of(s->name.data + prefix, s->name.len - prefix) : s->name;
}

/* --- the next version --- */

struct change {
    struct schema_version *own;
    const struct schema *fallback; /* may be NULL, like the next two */
    const struct catalogue_entry *leaves;
    const struct catalogue_row *comes;
};

static enum error_code build(const struct catalogue *c, const struct change *change,
                             struct catalogue **out, struct error *err)
{
    size_t n = 0;
    struct catalogue_row *rows = calloc(catalogue_size(c) + 1, sizeof *rows);
    if (!rows)
        return catalogue_nomem(err);
    for (size_t i = 0; i < catalogue_size(c); i++) {
        if (&c->entries[i] != change->leaves)
            rows[n++] = segment_row(c->entries[i].segment);
    }
    if (change->comes)
        rows[n++] = *change->comes;
    const struct schema *fallback = change->fallback ? change->fallback : catalogue_schema(c);
    enum error_code rc =
        catalogue_of_rows(c->version + 1, change->own, rows, n, fallback, c, out, err);
    free(rows);
    if (rc != ERR_OK)
        return rc;
    (*out)->replay_mark = c->replay_mark;
    (*out)->closed_import = c->closed_import;
    (*out)->relinks_from_ms = c->relinks_from_ms;
    buf_put(&(*out)->undone_imports, c->undone_imports.data, c->undone_imports.len);
    buf_put(&(*out)->former_steps, c->former_steps.data, c->former_steps.len);
    return ERR_OK;
}

static enum error_code refuse_unfit(const struct segment *s, const char *why, bool is_of_schema,
                                    struct error *err)
{
    return error_set(
        err, ERR_CONFLICT,
        is_of_schema
            ? CODED_AROUND(
                  schema_breaks_definition, (1, 3),
                  "the %s %.*s would no longer fit the schema (%s): change or drop it first")
            : CODED_AROUND(breaks_definition, (1, 3),
                           "the %s %.*s would no longer fit (%s): change or drop it first"),
        kind_of(s), SHOWN(name_of(s)), why);
}

/* Of a definition that was usable, and has the same text. One that is unusable only because of
 * another passes: the other has the better message. */
static enum error_code check_kept(const struct catalogue *next, const struct segment *was,
                                  const struct segment *now, bool is_of_schema, struct error *err)
{
    struct error why;
    if (was == now)
        return ERR_OK;
    for (size_t i = 0; i < was->n_words; i++) {
        const struct catalogue_entry *u = catalogue_find_trait(next, was->words[i].name);
        if (u && u->code != ERR_OK && u->segment != now)
            return ERR_OK;
    }
    if (segment_error(now, &why) != ERR_OK ||
        (now->expr &&
         rules_require(next->rules, expr_least_rules(now->expr), "it", &why) != ERR_OK))
        return refuse_unfit(now, why.msg, is_of_schema, err);
    if (was->uses.names == now->uses.names)
        return ERR_OK;
    return refuse_unfit(
        now, CODED(bare_word_changes, "a bare word in it would change between a trait and a text"),
        is_of_schema, err);
}

/* Does every definition that was usable, or is new, fit and stay within the limits? */
static enum error_code check_all(const struct catalogue *c, const struct catalogue *next,
                                 const struct change *change, struct error *err)
{
    const struct catalogue_entry *unfit = NULL;
    for (size_t i = 0; i < catalogue_size(next); i++) {
        const struct catalogue_entry *e = &next->entries[i];
        const struct catalogue_entry *old =
            catalogue_entry(c, e->segment->is_trait, e->segment->name);
        bool is_kept = old && old != change->leaves;
        if (is_kept && old->code != ERR_OK)
            continue;
        if (is_kept && check_kept(next, old->segment, e->segment, c->schema != next->schema, err))
            return ERR_CONFLICT;
        if (e->code != ERR_OK && !unfit)
            unfit = e;
    }
    if (!unfit)
        return ERR_OK;
    if (unfit->code != ERR_TOO_LARGE || c->schema != next->schema)
        return refuse_unfit(unfit->segment,
                            CODED(used_definition_broken, "a definition that it uses does not fit"),
                            c->schema != next->schema, err);
    return error_set(
        err, ERR_TOO_LARGE,
        CODED(definitions_too_deep,
              "expected at most %d segments within segments and %d terms in total, also in the "
              "definitions that use this one; a computed trait counts like a segment"),
        CATALOGUE_DEPTH_MAX, CATALOGUE_NODES_MAX);
}

static enum error_code derive(const struct catalogue *c, const struct change *change,
                              struct catalogue **out, struct error *err)
{
    struct catalogue *next = NULL;
    enum error_code rc = build(c, change, &next, err);
    if (rc == ERR_OK)
        rc = check_all(c, next, change, err);
    if (rc == ERR_OK)
        *out = next;
    else
        catalogue_drop(next);
    return rc;
}

/* --- the name of a computed trait --- */

/* Words of the language, and the fields of exports and profiles. */
static bool is_reserved(struct bytes name)
{
    static const char *const WORDS[] = {
        "at",        "by",      "case",       "else",    "ever",     "none",     "today",
        "yesterday", "one_id",  "identities", "current", "traits",   "counters", "tags",
        "channels",  "metrics", "segments",   "history", "statement"};
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
        if (lexer_is_word(name, WORDS[i]))
            return true;
    }
    return keyword_of(name) != KEYWORD_NONE;
}

static bool is_bare(struct bytes name)
{
    struct arena scratch = {0};
    struct lexer lexer;
    struct token first;
    bool ok = lexer_init(&lexer, name, &scratch, NULL) == ERR_OK &&
              lexer_next(&lexer, &first, NULL) == ERR_OK && first.kind == TOKEN_WORD &&
              first.text.len == name.len;
    arena_close(&scratch);
    return ok;
}

bool catalogue_is_word(struct bytes name)
{
    return segment_check_name(name, NULL) == ERR_OK && is_bare(name) &&
           keyword_of(name) == KEYWORD_NONE;
}

/* All three stand for themselves among the fields of a profile. NULL: the name is free. */
static const char *kind_in_schema(const struct schema *schema, struct bytes name)
{
    if (levels_readable_trait(schema, name))
        return CODED(word_a_trait, "a trait");
    if (schema_namespace_by_name(schema, name))
        return CODED(word_an_identity, "an identity");
    return schema_event_by_name(schema, name) ? CODED(word_an_event, "an event") : NULL;
}

static enum error_code check_trait_name(struct bytes name, const struct schema *schema,
                                        struct error *err)
{
    if (segment_check_name(name, NULL) != ERR_OK || !is_bare(name))
        return error_set(err, ERR_INVALID,
                         CODED(bad_computed_name,
                               "name of a computed trait: expected 1 to %d bytes of letters, "
                               "digits and _, with no digit first"),
                         SEGMENT_NAME_MAX);
    if (is_reserved(name))
        return error_set(
            err, ERR_INVALID,
            CODED(name_is_keyword, "%.*s is a keyword or a built-in field: choose another name"),
            SHOWN(name));
    const char *kind = kind_in_schema(schema, name);
    if (kind)
        return error_set(
            err, ERR_INVALID,
            CODED_AROUND(name_in_schema, (1), "the schema has %s named %.*s: choose another name"),
            kind, SHOWN(name));
    return ERR_OK;
}

/* A definition with the name as a label of a case is parsed after the trait, which therefore cannot
 * use it. That explains a conflict better than its consequences do. */
static void explain_label(const struct catalogue *c, struct bytes name, struct error *err)
{
    for (size_t i = 0; i < catalogue_size(c); i++) {
        const struct segment *s = c->entries[i].segment;
        if (c->entries[i].code != ERR_OK || segment_is(s, true, name) ||
            !segment_has_label(s, name))
            continue;
        (void)error_set(err, ERR_CONFLICT,
                        CODED_AROUND(name_is_label, (1),
                                     "the %s %.*s has this name as a label: put it in double "
                                     "quotes there, or choose another name"),
                        kind_of(s), SHOWN(name_of(s)));
        return;
    }
}

/* --- defining --- */

/* Is the definition `goal` reachable from the entry? */
static bool leads_to(const struct catalogue *c, const struct catalogue_entry *e,
                     const struct segment *goal)
{
    const struct segment_uses *uses = &e->segment->uses;
    if (segment_is(e->segment, goal->is_trait, goal->name))
        return true;
    for (size_t i = 0; i < uses->n; i++) {
        if (leads_to(c, catalogue_entry(c, uses->list[i].is_trait, uses->list[i].name), goal))
            return true;
    }
    return false;
}

/* Looks its references up in the old catalogue. */
static enum error_code check_references(const struct catalogue *c, const struct segment *s,
                                        struct error *err)
{
    for (size_t i = 0; i < s->uses.n; i++) {
        const struct segment_use *use = &s->uses.list[i];
        if (segment_is(s, use->is_trait, use->name))
            return error_set(
                err, ERR_INVALID,
                CODED(segment_uses_itself, "column %u: the segment would refer to itself"),
                use->column);
    }
    /* After this, all that the walks below reach is usable, and they are bounded. */
    enum error_code rc = s->is_trait ? catalogue_check_measure(c, s->measure, err)
                                     : catalogue_check(c, s->expr, err);
    for (size_t i = 0; i < s->uses.n && rc == ERR_OK; i++) {
        const struct segment_use *use = &s->uses.list[i];
        if (leads_to(c, catalogue_entry(c, use->is_trait, use->name), s))
            return error_set(
                err, ERR_INVALID,
                CODED_AROUND(
                    definition_cycle, (2),
                    "column %u: this %s refers to the one being defined, which would form a cycle"),
                use->column,
                use->is_trait ? CODED(word_computed_trait, "computed trait")
                              : CODED(word_segment, "segment"));
    }
    return rc;
}

static enum error_code check_parsed(const struct catalogue *c, const struct segment *s,
                                    struct error *err)
{
    if (segment_code(s) == ERR_UNKNOWN_NAME && s->is_trait && segment_has_label(s, s->name))
        return error_set(
            err, ERR_UNKNOWN_NAME,
            CODED_AROUND(trait_uses_itself, (1), "%s (a computed trait cannot refer to itself)"),
            s->error.msg);
    if (segment_code(s) != ERR_OK)
        return segment_error(s, err);
    const uint32_t least =
        s->is_trait ? measure_least_rules(s->measure) : expr_least_rules(s->expr);
    enum error_code rc = rules_require(c->rules, least, "the expression", err);
    return rc == ERR_OK ? check_references(c, s, err) : rc;
}

static enum error_code check_text(const struct catalogue *c, const struct catalogue_row *row,
                                  const struct schema *schema, struct error *err)
{
    struct segment *s = segment_new(row);
    enum error_code rc =
        s && segment_parse(s, c, schema) ? check_parsed(c, s, err) : catalogue_nomem(err);
    segment_drop(s);
    return rc;
}

static enum error_code define(struct catalogue *c, const struct catalogue_row *row,
                              const struct schema *fallback, struct catalogue **out,
                              struct error *err)
{
    const struct schema *schema = catalogue_scope(c, fallback).schema;
    const struct catalogue_entry *old = catalogue_entry(c, row->is_trait, row->name);
    int most = row->is_trait ? CATALOGUE_TRAITS_MAX : CATALOGUE_SEGMENTS_MAX;
    if (old && (old->segment->automation.len > 0) != (row->automation.len > 0))
        return error_set(
            err, ERR_CONFLICT,
            CODED_AROUND(name_in_use, (1), "the %s %.*s uses this name: choose another"),
            kind_of(old->segment), SHOWN(name_of(old->segment)));
    if (old && old->code == ERR_OK && segment_has_texts(old->segment, row)) {
        *out = catalogue_keep(c);
        return ERR_OK;
    }
    enum error_code rc = row->is_trait ? check_trait_name(row->name, schema, err)
                                       : segment_check_name(row->name, err);
    if (rc == ERR_OK)
        rc = check_text(c, row, schema, err);
    if (rc != ERR_OK)
        return rc;
    if (!old && (row->is_trait ? c->n_traits : c->n) == (size_t)most)
        return error_set(err, ERR_TOO_LARGE,
                         CODED_AROUND(too_many_definitions, (2), "expected at most %d %ss"), most,
                         segment_kind_text(row->is_trait));
    rc = derive(c, &(struct change){c->schema, fallback, old, row}, out, err);
    if (rc == ERR_CONFLICT && row->is_trait)
        explain_label(c, row->name, err);
    return rc;
}

enum error_code catalogue_define(struct catalogue *c, struct bytes name, struct bytes text,
                                 const struct schema *schema, struct catalogue **out,
                                 struct error *err)
{
    return define(c, &(struct catalogue_row){.name = name, .text = text}, schema, out, err);
}

enum error_code catalogue_define_trait(struct catalogue *c, struct bytes name, struct bytes text,
                                       const struct schema *schema, struct catalogue **out,
                                       struct error *err)
{
    enum error_code rc = rules_require(c->rules, RULES_MEASURES, "a computed trait", err);
    return rc == ERR_OK
               ? define(c, &(struct catalogue_row){name, text, true, {0}}, schema, out, err)
               : rc;
}

/* --- removing --- */

/* Lists the entries that use it as "a, b, c, ...". False: there are none. */
static bool list_users(const struct catalogue_entry *entries, size_t n, const struct segment *used,
                       char *out, size_t size)
{
    size_t len = 0;
    for (size_t i = 0; i < n; i++) {
        const struct segment *s = entries[i].segment;
        if (!segment_uses(s, used->is_trait, used->name))
            continue;
        if (len + s->name.len + 8 > size) {
            memcpy(out + len, ", ...", 6);
            break;
        }
        if (len) {
            memcpy(out + len, ", ", 2);
            len += 2;
        }
        memcpy(out + len, s->name.data, s->name.len);
        len += s->name.len;
        out[len] = '\0';
    }
    return len > 0;
}

static enum error_code remove_named(struct catalogue *c, bool is_trait, struct bytes name,
                                    struct catalogue **out, struct error *err)
{
    char users[160];
    const struct catalogue_entry *e = catalogue_entry(c, is_trait, name);
    if (!e)
        return error_set(err, ERR_NOT_FOUND, CODED_AROUND(no_such_definition, (1), "no such %s"),
                         segment_kind_text(is_trait));
    for (size_t i = 0; i < c->n_traits; i++) {
        const struct segment *s = c->traits[i].segment;
        if (s->automation.len && segment_uses(s, is_trait, name))
            return error_set(
                err, ERR_INVALID,
                CODED(used_by_automation, "the automation %.*s uses it: change or drop that first"),
                SHOWN(name_of(s)));
    }
    if (list_users(c->entries, c->n, e->segment, users, sizeof users))
        return error_set(err, ERR_INVALID,
                         is_trait ? CODED(used_by_segments, "saved segments use it: %s")
                                  : CODED(used_by_other_segments, "other segments use it: %s"),
                         users);
    if (list_users(c->traits, c->n_traits, e->segment, users, sizeof users))
        return error_set(err, ERR_INVALID, CODED(used_by_traits, "computed traits use it: %s"),
                         users);
    return derive(c, &(struct change){.own = c->schema, .leaves = e}, out, err);
}

enum error_code catalogue_remove(struct catalogue *c, struct bytes name, struct catalogue **out,
                                 struct error *err)
{
    return remove_named(c, false, name, out, err);
}

enum error_code catalogue_remove_trait(struct catalogue *c, struct bytes name,
                                       struct catalogue **out, struct error *err)
{
    if (catalogue_automation(c, name).len)
        return error_set(err, ERR_INVALID,
                         CODED(owned_by_automation,
                               "it belongs to an automation: see `oneidctl automation drop`"));
    return remove_named(c, true, name, out, err);
}

/* --- built-in events --- */

static bool is_taken(const struct catalogue *c, const struct schema *s, const char *name)
{
    return kind_in_schema(s, bytes_of_str(name)) || catalogue_find_trait(c, bytes_of_str(name));
}

static enum error_code add_name(const struct catalogue *c, const struct schema *s,
                                enum built_in kind, struct buf *names, struct error *err)
{
    static const char *const USERS[BUILT_INS] = {"automations", "coupons", "grants", "messages",
                                                 "campaigns"};
    const struct built_in_names *n = &BUILT_IN_NAMES[kind];
    const char *name = is_taken(c, s, n->usual) ? n->spare : n->usual;
    if (is_taken(c, s, name))
        return error_set(err, ERR_CONFLICT,
                         "%s need the name %s or %s for their event: free one of them in the "
                         "schema and the computed traits",
                         USERS[kind], n->usual, n->spare);
    if (names->len > 0)
        buf_put_u8(names, ',');
    buf_put(names, name, strlen(name));
    return ERR_OK;
}

enum error_code catalogue_open_schema(const struct catalogue *c, uint32_t number, struct bytes text,
                                      unsigned more, struct schema_version **out, struct error *err)
{
    struct bytes present = schema_version_built_in(c->schema);
    enum error_code rc = schema_version_open_with(number, text, present, out, err);
    if (rc != ERR_OK)
        return rc;
    const struct schema *s = schema_version_schema(*out);
    struct buf names = {0};
    more |= (s->needs_coupons ? 1U << BUILT_IN_COUPON : 0) |
            (s->needs_grants ? 1U << BUILT_IN_GRANT : 0);
    more |= (more >> BUILT_IN_CAMPAIGN_STEP & 1) << BUILT_IN_MESSAGE;
    more |= (more >> BUILT_IN_MESSAGE & 1) << BUILT_IN_STEP;
    buf_put(&names, present.data, present.len);
    for (enum built_in kind = 0; kind < BUILT_INS && rc == ERR_OK; kind++) {
        if ((more >> kind & 1) && !schema_built_in(s, kind))
            rc = add_name(c, s, kind, &names, err);
    }
    if (rc != ERR_OK || names.len > present.len) {
        schema_version_drop(*out);
        *out = NULL;
    }
    if (rc == ERR_OK && !*out)
        rc = schema_version_open_with(number, text, buf_bytes(&names), out, err);
    buf_free(&names);
    return rc;
}

enum error_code catalogue_take_built_in(struct catalogue *c, enum built_in kind,
                                        struct catalogue **out, struct error *err)
{
    if (kind >= BUILT_IN_MESSAGE &&
        rules_require(c->rules, RULES_CAMPAIGNS, "a campaign or a message's record", err) != ERR_OK)
        return ERR_CONFLICT;
    if (kind != BUILT_IN_STEP &&
        rules_require(c->rules, RULES_ACCOUNT, "a coupon or a grant", err) != ERR_OK)
        return ERR_CONFLICT;
    if (!c->schema)
        return error_set(
            err, ERR_BUSY,
            CODED(schema_not_committed, "the first schema is not committed yet: retry"));
    if (schema_built_in(catalogue_schema(c), kind)) {
        *out = catalogue_keep(c);
        return ERR_OK;
    }
    struct schema_version *next;
    enum error_code rc = catalogue_open_schema(
        c, c->schema->number + 1, schema_version_text(c->schema), 1U << kind, &next, err);
    if (rc == ERR_OK)
        rc = catalogue_take_schema(c, next, out, err);
    schema_version_drop(next);
    return rc;
}

/* --- automations --- */

enum error_code catalogue_take_steps(struct catalogue *c, struct catalogue **out, struct error *err)
{
    if (rules_require(c->rules, RULES_AUTOMATIONS, "an automation", err) != ERR_OK)
        return ERR_CONFLICT;
    return catalogue_take_built_in(c, BUILT_IN_STEP, out, err);
}

struct bytes catalogue_automation_using(const struct catalogue *c, struct bytes trait)
{
    const struct catalogue_entry *used = catalogue_find_trait(c, trait);
    for (const struct catalogue_entry *e = c->traits; used && e < c->traits + c->n_traits; e++) {
        if (e->segment->automation.len && e->code == ERR_OK && leads_to(c, e, used->segment))
            return name_of(e->segment);
    }
    return bytes_of(NULL, 0);
}

static size_t count_automations(const struct catalogue *c)
{
    size_t n = 0;
    for (size_t i = 0; i < c->n_traits; i++)
        n += c->traits[i].segment->automation.len > 0;
    return n;
}

enum error_code catalogue_set_automation(struct catalogue *c, struct bytes field, struct bytes text,
                                         struct bytes automation, struct catalogue **out,
                                         struct error *err)
{
    bool is_new = catalogue_automation(c, field).len == 0;
    if (automation.len == 0)
        return is_new
                   ? error_set(err, ERR_NOT_FOUND, CODED(no_such_automation, "no such automation"))
                   : remove_named(c, true, field, out, err);
    if (is_new && count_automations(c) >= catalogue_automations_max(c->rules))
        return error_set(
            err, ERR_TOO_LARGE,
            CODED(end_an_automation, "there are %d automations already: end one first"),
            (int)catalogue_automations_max(c->rules));
    struct catalogue *base = NULL;
    enum error_code rc = catalogue_take_steps(c, &base, err);
    if (!base)
        return rc;
    if (base != c) /* nobody else has it, and both changes make one version */
        base->version = c->version;
    rc = define(base, &(struct catalogue_row){field, text, true, automation}, NULL, out, err);
    catalogue_drop(base);
    return rc;
}

/* --- schema and rules --- */

enum error_code catalogue_take_schema(struct catalogue *c, struct schema_version *schema,
                                      struct catalogue **out, struct error *err)
{
    for (size_t i = 0; i < c->n_traits; i++) {
        struct bytes name = segment_name(c->traits[i].segment);
        const char *kind = kind_in_schema(schema_version_schema(schema), name);
        if (kind)
            return error_set(err, ERR_CONFLICT,
                             CODED_AROUND(schema_name_is_computed, (1),
                                          "the schema has %s named %.*s, like a computed trait: "
                                          "drop that first, or choose another name"),
                             kind, SHOWN(name));
    }
    return derive(c, &(struct change){.own = schema}, out, err);
}

enum error_code catalogue_take_rules(struct catalogue *c, uint32_t rules, struct catalogue **out,
                                     struct error *err)
{
    enum error_code rc = rules_check(rules, "the command", err);
    if (rc == ERR_OK)
        rc = build(c, &(struct change){.own = c->schema}, out, err);
    if (rc != ERR_OK)
        return rc;
    if (!catalogue_set_rules(*out, rules, catalogue_schema(c))) {
        catalogue_drop(*out);
        *out = NULL;
        return catalogue_nomem(err);
    }
    (*out)->replay_mark |= c->rules == RULES_OLDEST && rules >= RULES_UNREADABLE;
    return ERR_OK;
}

enum error_code catalogue_decide_imports(struct catalogue *c, uint32_t closed, uint32_t undone,
                                         struct catalogue **out, struct error *err)
{
    enum error_code rc = build(c, &(struct change){.own = c->schema}, out, err);
    if (rc != ERR_OK)
        return rc;
    if (closed > c->closed_import)
        (*out)->closed_import = closed;
    if (undone == 0 || catalogue_has_undone(c, undone))
        return ERR_OK;
    struct buf *all = &(*out)->undone_imports;
    buf_reset(all);
    struct reader r = reader_of(buf_bytes(&c->undone_imports));
    while (reader_left(&r) > 0 && bytes_load_u32(r.p) < undone)
        buf_put_u32(all, reader_u32(&r));
    buf_put_u32(all, undone);
    buf_put(all, r.p, reader_left(&r));
    return ERR_OK;
}
