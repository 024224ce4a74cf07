#include <proto/grant.h>

#include <base/hash.h>

#include <stdatomic.h>
#include <stdlib.h>

/* A name without a prefix may be of any kind that a schema declares. */
enum { DECLARED = 1U << DATUM_ID | 1U << DATUM_TRAIT | 1U << DATUM_EVENT };

static const char *const PREFIXES[DATA] = {
    [DATUM_ID] = "id:", [DATUM_TRAIT] = "trait:", [DATUM_EVENT] = "event:", [DATUM_TAG] = "tag:"};
static const char *const WORDS[DATA] = {
    [DATUM_TAG] = "tags", [DATUM_LEVEL] = "level", [DATUM_CHANNELS] = "channels"};

_Static_assert((int)TAG_MAX_LEN <= (int)NAME_MAX_LEN, "a rule can name any tag");

struct rule {
    unsigned kinds; /* a bit for each enum datum */
    size_t len;     /* of the name; 0: everything of the kind */
    char name[NAME_MAX_LEN + 1];
};

struct rules {
    bool is_given; /* an empty list allows nothing */
    struct rule *all;
    size_t n;
};

struct grant {
    _Atomic uint32_t refs;
    uint64_t digest;
    struct rules lists[GRANT_LISTS];
};

const char *grant_list_name(enum grant_list list)
{
    static const char *const NAMES[GRANT_LISTS] = {"fields", "mask", "write", "watch"};
    return NAMES[list];
}

static struct bytes name_of(const struct rule *r)
{
    return bytes_of(r->name, r->len);
}

/* --- parsing --- */

static struct bytes trim(struct bytes b)
{
    while (b.len > 0 && (b.data[0] == ' ' || b.data[0] == '\t'))
        b = bytes_of(b.data + 1, b.len - 1);
    while (b.len > 0 && (b.data[b.len - 1] == ' ' || b.data[b.len - 1] == '\t'))
        b.len--;
    return b;
}

/* Refuses the signs that begin a list, so that a stray comma or bracket cannot swallow the next
 * one. Only a tag may have a ':'. */
static bool take_name(struct bytes name, struct rule *out)
{
    const char *signs = out->kinds == 1U << DATUM_TAG ? "=[]" : "=[]:";
    if (name.len == 0 || name.len > NAME_MAX_LEN || !bytes_is_utf8(name))
        return false;
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] < ' ' || strchr(signs, name.data[i]))
            return false;
    }
    memcpy(out->name, name.data, name.len);
    out->len = name.len;
    return true;
}

static bool take_datum(struct bytes text, struct rule *out)
{
    for (unsigned kind = 0; kind < DATA; kind++) {
        size_t len = PREFIXES[kind] ? strlen(PREFIXES[kind]) : 0;
        out->kinds = 1U << kind;
        if (WORDS[kind] && bytes_equal(text, bytes_of_str(WORDS[kind])))
            return true;
        if (len > 0 && text.len >= len && memcmp(text.data, PREFIXES[kind], len) == 0)
            return take_name(bytes_of(text.data + len, text.len - len), out);
    }
    out->kinds = DECLARED;
    return take_name(text, out);
}

static enum error_code add_rule(struct grant *g, enum grant_list list, struct bytes text,
                                struct error *err)
{
    struct rules *l = &g->lists[list];
    struct rule r = {.kinds = DECLARED};
    if (l->n == GRANT_NAMES_MAX)
        return error_set(err, ERR_CONFIG, "at most %d names in a list", GRANT_NAMES_MAX);
    if (list == GRANT_WATCH ? !take_name(text, &r) : !take_datum(text, &r))
        return error_set(err, ERR_CONFIG, "names of 1 to %d bytes with a ',' between them",
                         NAME_MAX_LEN);
    if (list == GRANT_MASK && r.kinds == 1U << DATUM_TAG && r.len > 0)
        return error_set(err, ERR_CONFIG,
                         "mask=tags, or the visible tags in fields: tags are not declared, so a "
                         "misspelt one would stay visible");
    struct rule *all = realloc(l->all, (l->n + 1) * sizeof *all);
    if (!all)
        return error_set(err, ERR_NOMEM, "permissions");
    l->all = all;
    l->all[l->n++] = r;
    return ERR_OK;
}

static enum error_code add_list(struct grant *g, enum grant_list list, struct bytes names,
                                struct error *err)
{
    enum error_code rc = ERR_OK;
    if (g->lists[list].is_given)
        return error_set(err, ERR_CONFIG, "%s only once", grant_list_name(list));
    if (list == GRANT_MASK && names.len == 0)
        return error_set(err, ERR_CONFIG, "at least one name in mask");
    g->lists[list].is_given = true;
    g->digest = hash64_seed(names, g->digest + list) | 1;
    for (size_t i = 0, begin = 0; names.len > 0 && i <= names.len && rc == ERR_OK; i++) {
        if (i < names.len && names.data[i] != ',')
            continue;
        rc = add_rule(g, list, trim(bytes_of(names.data + begin, i - begin)), err);
        begin = i + 1;
    }
    return rc;
}

enum error_code grant_add(struct grant **g, enum grant_list list, struct bytes names,
                          struct error *err)
{
    if (!*g)
        *g = grant_keep(calloc(1, sizeof **g));
    return *g ? add_list(*g, list, trim(names), err) : error_set(err, ERR_NOMEM, "permissions");
}

struct grant *grant_keep(struct grant *g)
{
    if (g)
        (void)atomic_fetch_add(&g->refs, 1);
    return g;
}

void grant_drop(struct grant *g)
{
    if (!g || atomic_fetch_sub(&g->refs, 1) > 1)
        return;
    for (size_t i = 0; i < GRANT_LISTS; i++)
        free(g->lists[i].all);
    free(g);
}

uint64_t grant_digest(const struct grant *g)
{
    return g ? g->digest : 0;
}

/* --- the schema --- */

static unsigned declared_kinds(const struct schema *s, struct bytes name)
{
    return (schema_namespace_by_name(s, name) ? 1U << DATUM_ID : 0) |
           (schema_trait_by_name(s, name) ? 1U << DATUM_TRAIT : 0) |
           (schema_event_by_name(s, name) ? 1U << DATUM_EVENT : 0);
}

static enum error_code check_list(const struct grant *g, enum grant_list list,
                                  const struct schema *schema, struct error *err)
{
    for (size_t i = 0; i < g->lists[list].n; i++) {
        const struct rule *r = &g->lists[list].all[i];
        int meanings = __builtin_popcount(r->kinds & declared_kinds(schema, name_of(r)));
        if ((r->kinds & DECLARED) && meanings == 0)
            return error_set(err, ERR_DENIED,
                             "'%s' in the key's %s is not in the schema; correct the name", r->name,
                             grant_list_name(list));
        if ((r->kinds & DECLARED) && schema_event_stem(name_of(r)).len != r->len)
            return error_set(err, ERR_DENIED,
                             "'%s' in the key's %s: lines go with their event; name that", r->name,
                             grant_list_name(list));
        if (meanings > 1 && list != GRANT_MASK)
            return error_set(
                err, ERR_DENIED,
                "'%s' in the key's %s is ambiguous; put id:, trait: or event: before it", r->name,
                grant_list_name(list));
    }
    return ERR_OK;
}

enum error_code grant_check(const struct grant *g, const struct schema *schema, struct error *err)
{
    enum error_code rc = ERR_OK;
    for (enum grant_list list = GRANT_FIELDS; g && list <= GRANT_WRITE && rc == ERR_OK; list++)
        rc = check_list(g, list, schema, err);
    return rc;
}

/* --- decisions --- */

static bool is_listed(const struct rules *l, unsigned kinds, struct bytes name)
{
    for (size_t i = 0; i < l->n; i++) {
        const struct rule *r = &l->all[i];
        if ((r->kinds & kinds) && (r->len == 0 || bytes_equal(name_of(r), name)))
            return true;
    }
    return false;
}

bool grant_hides(const struct grant *g)
{
    return g && (g->lists[GRANT_FIELDS].is_given || g->lists[GRANT_MASK].is_given);
}

bool grant_may_see(const struct grant *g, enum datum kind, struct bytes name)
{
    if (!g)
        return true;
    const struct rules *fields = &g->lists[GRANT_FIELDS];
    if (kind == DATUM_EVENT)
        name = schema_event_stem(name);
    return (!fields->is_given || is_listed(fields, 1U << kind, name)) &&
           !is_listed(&g->lists[GRANT_MASK], 1U << kind, name);
}

bool grant_may_write(const struct grant *g, enum datum kind, struct bytes name)
{
    if (g && g->lists[GRANT_WRITE].is_given)
        return is_listed(&g->lists[GRANT_WRITE], 1U << kind, name);
    return grant_may_see(g, kind, name);
}

bool grant_may_watch(const struct grant *g, struct bytes segment)
{
    return !g || is_listed(&g->lists[GRANT_WATCH], DECLARED, segment);
}

static void tell_visible(const struct grant *g, enum datum kind, const char *name, grant_name_cb cb,
                         void *ctx)
{
    if (grant_may_see(g, kind, bytes_of_str(name)))
        cb(ctx, name[0] ? PREFIXES[kind] : WORDS[kind], bytes_of_str(name));
}

void grant_list_visible(const struct grant *g, const struct schema *schema, grant_name_cb cb,
                        void *ctx)
{
    for (size_t i = 0; i < schema->n_namespaces; i++)
        tell_visible(g, DATUM_ID, schema->namespaces[i].name, cb, ctx);
    for (size_t i = 0; i < schema->n_traits; i++)
        tell_visible(g, DATUM_TRAIT, schema->traits[i].name, cb, ctx);
    for (size_t i = 0; i < schema->n_events; i++) {
        if (!schema->events[i].parent)
            tell_visible(g, DATUM_EVENT, schema->events[i].name, cb, ctx);
    }
    for (size_t i = 0; g && i < g->lists[GRANT_FIELDS].n; i++) {
        const struct rule *r = &g->lists[GRANT_FIELDS].all[i];
        if (r->kinds == 1U << DATUM_TAG && r->len > 0)
            tell_visible(g, DATUM_TAG, r->name, cb, ctx);
    }
    for (enum datum kind = DATUM_TAG; kind < DATA; kind++)
        tell_visible(g, kind, "", cb, ctx);
}
