/* Makes a catalogue of stored or encoded rows.
 *
 * A text is parsed after the computed traits that it names, and only the parser knows which these
 * are. So the entries are settled in rounds: one that needs an unsettled entry waits for the next.
 */
#include "catalogue_internal.h"

#include <cluster/former_steps.h>

#include <stdlib.h>

/* The second has the rules in front; they decide the layout of the rest. */
enum { FORMAT_OF_OLDEST_RULES = 2, FORMAT_WITH_RULES = 3 };

static size_t most_of(bool is_trait)
{
    return is_trait ? CATALOGUE_TRAITS_MAX : CATALOGUE_SEGMENTS_MAX;
}

/* --- settling --- */

/* An unsettled entry has no depth, and is not usable. */
static bool is_settled(const struct catalogue_entry *e)
{
    return e->depth > 0;
}

/* The computed trait that one of the words of `s` names, or NULL. */
static const struct catalogue_entry *named_by(const struct catalogue *c, const struct segment *s,
                                              const struct segment_word *word)
{
    return segment_is(s, true, word->name) ? NULL : catalogue_find_trait(c, word->name);
}

static bool waits_for_word(const struct catalogue *c, const struct segment *s)
{
    for (size_t i = 0; i < s->n_words; i++) {
        const struct catalogue_entry *u = named_by(c, s, &s->words[i]);
        if (u && !is_settled(u))
            return true;
    }
    return false;
}

static bool waits_for_use(const struct catalogue *c, const struct segment *s)
{
    for (size_t i = 0; i < s->uses.n; i++) {
        const struct segment_use *use = &s->uses.list[i];
        const struct catalogue_entry *u = catalogue_entry(c, use->is_trait, use->name);
        if (u && !is_settled(u))
            return true;
    }
    return false;
}

/* Would parsing it again give the same tree? */
static bool is_current(const struct catalogue *c, const struct segment *s)
{
    for (size_t i = 0; i < s->n_words; i++) {
        const struct catalogue_entry *u = named_by(c, s, &s->words[i]);
        if (s->words[i].trait != (u && u->code == ERR_OK ? u->segment : NULL))
            return false;
    }
    return s->is_parsed && s->reads_lines == catalogue_reads_lines(c);
}

/* Other catalogues may share the entry's segment, so it gets a new one. */
static bool reparse(const struct catalogue *c, struct catalogue_entry *e,
                    const struct schema *schema)
{
    struct catalogue_row row = segment_row(e->segment);
    struct segment *fresh = segment_new(&row);
    if (!fresh)
        return false;
    segment_drop(e->segment);
    e->segment = fresh;
    return segment_parse(fresh, c, schema);
}

/* The name of an unusable trait must not pass as a text. */
static enum error_code code_of_words(const struct catalogue *c, const struct segment *s)
{
    for (size_t i = 0; i < s->n_words; i++) {
        const struct catalogue_entry *u = named_by(c, s, &s->words[i]);
        if (u && u->code != ERR_OK)
            return u->code;
    }
    return segment_code(s);
}

static void settle(const struct catalogue *c, struct catalogue_entry *e)
{
    const struct segment *s = e->segment;
    e->code = code_of_words(c, s);
    e->depth = 1;
    e->nodes = s->uses.nodes;
    for (size_t i = 0; i < s->uses.n && e->code == ERR_OK; i++) {
        const struct segment_use *use = &s->uses.list[i];
        const struct catalogue_entry *u = catalogue_entry(c, use->is_trait, use->name);
        if (!u || u->code != ERR_OK) {
            e->code = u ? u->code : ERR_UNKNOWN_NAME;
            return;
        }
        e->depth = u->depth >= e->depth ? u->depth + 1 : e->depth;
        e->nodes += use->times * u->nodes;
        if (e->depth > CATALOGUE_DEPTH_MAX || e->nodes > CATALOGUE_NODES_MAX)
            e->code = ERR_TOO_LARGE;
    }
}

/* Settles what it can, computed traits first, and counts that in `*n`. False: out of memory. */
static bool run_round(struct catalogue *c, const struct schema *schema, size_t *n)
{
    for (size_t i = catalogue_size(c); i-- > 0;) {
        struct catalogue_entry *e = &c->entries[i];
        if (is_settled(e) || waits_for_word(c, e->segment))
            continue;
        if (!is_current(c, e->segment) && !reparse(c, e, schema))
            return false;
        if (waits_for_word(c, e->segment) || waits_for_use(c, e->segment))
            continue;
        settle(c, e);
        (*n)++;
    }
    return true;
}

/* A round without progress leaves cycles and their users, which keep ERR_INVALID. */
static bool settle_all(struct catalogue *c, const struct schema *schema)
{
    size_t n = 0;
    for (int round = 0; round <= CATALOGUE_DEPTH_MAX; round++) {
        size_t before = n;
        if (!run_round(c, schema, &n))
            return false;
        if (n == before || n == catalogue_size(c))
            return true;
    }
    for (size_t i = 0; i < catalogue_size(c); i++) {
        if (!is_settled(&c->entries[i]))
            c->entries[i].code = ERR_TOO_LARGE;
    }
    return true;
}

/* --- rows --- */

static int by_kind_and_name(const void *a, const void *b)
{
    const struct segment *x = ((const struct catalogue_entry *)a)->segment;
    const struct segment *y = ((const struct catalogue_entry *)b)->segment;
    return x->is_trait != y->is_trait ? x->is_trait - y->is_trait : bytes_compare(x->name, y->name);
}

static enum error_code add_row(struct catalogue *c, const struct catalogue_row *row,
                               const struct catalogue *base, struct error *err)
{
    const struct catalogue_entry *old =
        base ? catalogue_entry(base, row->is_trait, row->name) : NULL;
    bool is_shared = old && segment_has_texts(old->segment, row);
    size_t *n = row->is_trait ? &c->n_traits : &c->n;
    if (*n == most_of(row->is_trait))
        return error_set(err, ERR_MALFORMED, "saved segments: too many");
    if (!is_shared &&
        (segment_check_name(row->name, err) != ERR_OK || row->text.len > SEGMENT_TEXT_MAX))
        return error_set(err, ERR_MALFORMED, "saved segments: invalid name or text size");
    struct segment *s = is_shared ? segment_keep(old->segment) : segment_new(row);
    if (!s)
        return catalogue_nomem(err);
    c->entries[catalogue_size(c)] = (struct catalogue_entry){.segment = s, .code = ERR_INVALID};
    c->bytes += row->name.len + row->text.len + row->automation.len;
    (*n)++;
    return ERR_OK;
}

static enum error_code sort_and_settle(struct catalogue *c, const struct schema *fallback,
                                       struct error *err)
{
    qsort(c->entries, catalogue_size(c), sizeof *c->entries, by_kind_and_name);
    c->traits = c->entries + c->n;
    for (size_t i = 1; i < catalogue_size(c); i++) {
        if (by_kind_and_name(&c->entries[i - 1], &c->entries[i]) == 0)
            return error_set(err, ERR_MALFORMED, "saved segments: duplicate name");
    }
    if (c->bytes > CATALOGUE_BYTES_MAX)
        return error_set(
            err, ERR_TOO_LARGE,
            CODED(definitions_too_large,
                  "expected at most %d bytes of saved segments and computed traits in total"),
            CATALOGUE_BYTES_MAX);
    return settle_all(c, catalogue_scope(c, fallback).schema) ? ERR_OK : catalogue_nomem(err);
}

enum error_code catalogue_of_rows(uint64_t version, struct schema_version *own,
                                  const struct catalogue_row *rows, size_t n,
                                  const struct schema *schema, const struct catalogue *base,
                                  struct catalogue **out, struct error *err)
{
    const uint32_t rules = base ? base->rules : RULES_OLDEST;
    if (base && base->schema != own)
        base = NULL; /* its segments were parsed with another schema */
    if (version == 0)
        return error_set(err, ERR_MALFORMED, "saved segments: no version");
    struct catalogue *c = catalogue_new();
    if (!c)
        return catalogue_nomem(err);
    c->version = version;
    c->rules = rules;
    c->schema = schema_version_keep(own);
    c->entries = calloc(n + 1, sizeof *c->entries);
    enum error_code rc = c->entries ? ERR_OK : catalogue_nomem(err);
    for (size_t i = 0; i < n && rc == ERR_OK; i++)
        rc = add_row(c, &rows[i], base, err);
    if (c->entries && rc == ERR_OK)
        rc = sort_and_settle(c, schema, err);
    if (rc != ERR_OK) {
        catalogue_drop(c);
        return rc;
    }
    *out = c;
    return ERR_OK;
}

bool catalogue_set_rules(struct catalogue *c, uint32_t rules, const struct schema *schema)
{
    const bool has_read_lines = catalogue_reads_lines(c);
    c->rules = rules;
    if (catalogue_reads_lines(c) == has_read_lines)
        return true;
    for (size_t i = 0; i < catalogue_size(c); i++)
        c->entries[i] =
            (struct catalogue_entry){.segment = c->entries[i].segment, .code = ERR_INVALID};
    return settle_all(c, catalogue_scope(c, schema).schema);
}

/* --- encoding --- */

static void put_list(const struct catalogue_entry *entries, size_t n, uint32_t rules,
                     struct buf *out)
{
    buf_put_varint(out, n);
    for (size_t i = 0; i < n; i++) {
        buf_put_bytes(out, segment_name(entries[i].segment));
        buf_put_bytes(out, segment_text(entries[i].segment));
        if (entries[i].segment->is_trait && rules >= RULES_AUTOMATIONS)
            buf_put_bytes(out, segment_automation(entries[i].segment));
    }
}

void catalogue_encode(const struct catalogue *c, struct buf *out)
{
    buf_put_u8(out, c->rules == RULES_OLDEST ? FORMAT_OF_OLDEST_RULES : FORMAT_WITH_RULES);
    if (c->rules != RULES_OLDEST)
        buf_put_varint(out, c->rules);
    if (c->rules >= RULES_UNREADABLE)
        buf_put_u8(out, c->replay_mark);
    if (c->rules >= RULES_IMPORTS) {
        buf_put_u32(out, c->closed_import);
        buf_put_bytes(out, buf_bytes(&c->undone_imports));
    }
    if (c->rules >= RULES_WITHDRAWALS)
        buf_put_zigzag(out, c->relinks_from_ms);
    if (c->rules >= RULES_ACCOUNT)
        buf_put_bytes(out, buf_bytes(&c->former_steps));
    buf_put_varint(out, c->version);
    buf_put_varint(out, c->schema ? c->schema->number : 0);
    if (c->schema)
        buf_put_bytes(out, schema_version_text(c->schema));
    if (c->schema && c->rules >= RULES_AUTOMATIONS)
        buf_put_bytes(out, schema_version_built_in(c->schema));
    put_list(c->entries, c->n, c->rules, out);
    if (c->n_traits > 0)
        put_list(c->traits, c->n_traits, c->rules, out);
}

/* Reuses the schema of `base` if it is equal, so that its segments can be shared. NULL: none. */
static enum error_code take_schema(struct reader *r, uint64_t rules, const struct catalogue *base,
                                   struct schema_version **out, struct error *err)
{
    uint64_t number = reader_varint(r);
    *out = NULL;
    if (number == 0)
        return ERR_OK;
    struct bytes text = reader_bytes(r);
    struct bytes steps = rules >= RULES_AUTOMATIONS ? reader_bytes(r) : bytes_of(NULL, 0);
    if (!r->ok || number > UINT32_MAX)
        return ERR_OK; /* the caller detects the truncation */
    struct schema_version *own = base ? base->schema : NULL;
    if (own && own->number == number && bytes_equal(schema_version_text(own), text) &&
        bytes_equal(schema_version_built_in(own), steps)) {
        *out = schema_version_keep(own);
        return ERR_OK;
    }
    enum error_code rc = schema_version_open_with((uint32_t)number, text, steps, out, err);
    return rc == ERR_CONFIG ? error_set(err, ERR_MALFORMED, "the schema cannot be read") : rc;
}

/* Appends to the `n` rows, and returns their new number. */
static size_t take_list(struct reader *r, uint64_t rules, bool is_trait, struct catalogue_row *rows,
                        size_t n)
{
    uint64_t more = reader_varint(r);
    if (more > most_of(is_trait))
        r->ok = false;
    for (; r->ok && more > 0; more--, n++) {
        rows[n].name = reader_bytes(r);
        rows[n].text = reader_bytes(r);
        rows[n].is_trait = is_trait;
        if (is_trait && rules >= RULES_AUTOMATIONS)
            rows[n].automation = reader_bytes(r);
    }
    return n;
}

static enum error_code take_rows(struct reader *r, uint64_t rules, struct catalogue_row *rows,
                                 size_t *n, struct error *err)
{
    *n = take_list(r, rules, false, rows, 0);
    if (r->ok && rules >= RULES_MEASURES && reader_left(r) > 0)
        *n = take_list(r, rules, true, rows, *n);
    if (r->ok && reader_left(r) == 0)
        return ERR_OK;
    return error_set(err, ERR_MALFORMED, "saved segments: truncated, too many, or trailing bytes");
}

enum error_code catalogue_decode(struct bytes in, const struct schema *schema,
                                 const struct catalogue *base, struct catalogue **out,
                                 struct error *err)
{
    struct reader r = reader_of(in);
    struct schema_version *own = NULL;
    uint8_t form = reader_u8(&r);
    uint64_t rules = form == FORMAT_WITH_RULES ? reader_varint(&r) : RULES_OLDEST;
    bool replay_mark = rules >= RULES_UNREADABLE && rules <= RULES_NEWEST && reader_u8(&r) != 0;
    bool has_imports = rules >= RULES_IMPORTS && rules <= RULES_NEWEST;
    uint32_t closed = has_imports ? reader_u32(&r) : 0;
    struct bytes undone = has_imports ? reader_bytes(&r) : bytes_of(NULL, 0);
    int64_t relinks_from_ms = has_imports && rules >= RULES_WITHDRAWALS ? reader_zigzag(&r) : 0;
    struct bytes steps =
        has_imports && rules >= RULES_ACCOUNT ? reader_bytes(&r) : bytes_of(NULL, 0);
    uint64_t version = reader_varint(&r);
    if (!r.ok || !former_steps_check(steps) || undone.len % sizeof closed != 0 ||
        (form != FORMAT_OF_OLDEST_RULES && form != FORMAT_WITH_RULES))
        return error_set(err, ERR_MALFORMED, "saved segments: unknown format, or truncated");
    size_t n = 0;
    struct catalogue_row *rows =
        calloc(CATALOGUE_SEGMENTS_MAX + CATALOGUE_TRAITS_MAX, sizeof *rows);
    if (!rows)
        return catalogue_nomem(err);
    enum error_code rc = rules_check(rules, "the cluster", err);
    if (rc == ERR_OK)
        rc = take_schema(&r, rules, base, &own, err);
    if (rc == ERR_OK)
        rc = take_rows(&r, rules, rows, &n, err);
    if (rc == ERR_OK)
        rc = catalogue_of_rows(version, own, rows, n, schema, base, out, err);
    if (rc == ERR_OK && !catalogue_set_rules(*out, (uint32_t)rules, schema)) {
        catalogue_drop(*out);
        *out = NULL;
        rc = catalogue_nomem(err);
    }
    if (rc == ERR_OK) {
        (*out)->replay_mark = replay_mark;
        (*out)->closed_import = closed;
        (*out)->relinks_from_ms = relinks_from_ms;
        buf_put(&(*out)->undone_imports, undone.data, undone.len);
        buf_put(&(*out)->former_steps, steps.data, steps.len);
    }
    schema_version_drop(own);
    free(rows);
    return rc;
}
