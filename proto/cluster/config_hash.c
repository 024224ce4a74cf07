/* The key `hash` of a namespace.
 *
 *   recipe = term          sum = term {"+" term}
 *   term   = 'text' | "text" | value | digits | national | key | function "(" sum ")" */
#include "config_internal.h"

#include <cluster/hashed.h>

#include <string.h>

static const struct word {
    const char *name;
    enum step_kind kind;
    size_t len; /* of a hash, in hex digits */
} WORDS[] = {{"value", STEP_VALUE, 0}, {"digits", STEP_DIGITS, 0},  {"national", STEP_NATIONAL, 0},
             {"key", STEP_KEY, 0},     {"upper", STEP_UPPER, 0},    {"md5", STEP_MD5, 32},
             {"sha1", STEP_SHA1, 40},  {"sha256", STEP_SHA256, 64}, {"sha512", STEP_SHA512, 128}};

struct parsing {
    const char *at;
    struct schema_hash *hash;
    const char *expected; /* NULL: no mistake so far */
};

/* The result of a term. */
struct shape {
    size_t len; /* 0: not just a hash */
    bool is_upper;
};

static struct shape fail(struct parsing *p, const char *expected)
{
    if (!p->expected)
        p->expected = expected;
    return (struct shape){0};
}

static void add_step(struct parsing *p, enum step_kind kind, struct bytes text)
{
    if (p->hash->n_steps == RECIPE_STEPS_MAX)
        (void)fail(p, "a shorter recipe");
    else
        p->hash->steps[p->hash->n_steps++] = (struct recipe_step){kind, text};
}

static bool take(struct parsing *p, char sign)
{
    p->at += strspn(p->at, " ");
    if (p->expected || *p->at != sign)
        return false;
    p->at++;
    return true;
}

static const struct word *take_word(struct parsing *p)
{
    size_t n = strspn(p->at, "abcdefghijklmnopqrstuvwxyz0123456789_");
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++) {
        if (bytes_equal(bytes_of(p->at, n), bytes_of_str(WORDS[i].name))) {
            p->at += n;
            return &WORDS[i];
        }
    }
    return NULL;
}

static struct shape take_text(struct parsing *p)
{
    const char *end = strchr(p->at, p->at[-1]);
    if (!end)
        return fail(p, "a text that ends with its quote");
    add_step(p, STEP_TEXT, bytes_of(p->at, (size_t)(end - p->at)));
    p->at = end + 1;
    return (struct shape){0};
}

/* Each level adds a step, so RECIPE_STEPS_MAX bounds the depth. */
static struct shape take_term(struct parsing *p)
{
    if (take(p, '\'') || take(p, '"'))
        return take_text(p);
    const struct word *w = p->expected ? NULL : take_word(p);
    if (!w)
        return fail(p, "a 'text', value, digits, national, key, or one of the functions md5, sha1, "
                       "sha256, sha512 and upper");
    if (w->kind < STEP_OPEN) {
        add_step(p, w->kind, bytes_of(NULL, 0));
        return (struct shape){0};
    }
    if (!take(p, '('))
        return fail(p, "'('");
    add_step(p, STEP_OPEN, bytes_of(NULL, 0));
    struct shape inner = take_term(p);
    for (; take(p, '+'); inner.len = 0)
        (void)take_term(p);
    if (!take(p, ')'))
        return fail(p, "'+' or ')'");
    add_step(p, w->kind, bytes_of(NULL, 0));
    return w->len ? (struct shape){w->len, false} : (struct shape){inner.len, true};
}

static bool has_step(const struct schema_hash *h, enum step_kind kind)
{
    for (size_t i = 0; i < h->n_steps; i++) {
        if (h->steps[i].kind == kind)
            return true;
    }
    return false;
}

static bool needs_phone(const struct schema_hash *h)
{
    return has_step(h, STEP_DIGITS) || has_step(h, STEP_NATIONAL);
}

/* The errors do not show the recipe: somebody may have written the key into it. */
static bool read_recipe(struct config_node n, struct schema_hash *h)
{
    const char *text = config_text(n, RECIPE_MAX);
    struct parsing p = {.at = text, .hash = h};
    if (!text[0])
        return false;
    struct shape shape = take_term(&p);
    p.at += strspn(p.at, " ");
    if (*p.at)
        (void)fail(&p, CODED(word_the_end, "the end"));
    h->len = shape.len;
    h->is_upper = shape.is_upper;
    if (p.expected)
        config_fail(n, "expected %s at byte %zu of the recipe", p.expected,
                    (size_t)(p.at - text) + 1);
    else if (shape.len == 0)
        config_fail(n, "expected a recipe that yields one hash, such as sha256(value)");
    else if (!has_step(h, STEP_VALUE) && !needs_phone(h))
        config_fail(n, "expected a recipe that has value, digits or national");
    return !p.expected;
}

static void read_key_check(struct config_node owner, struct schema_hash *h)
{
    struct config_node n = config_get(owner, "key_check");
    if (!has_step(h, STEP_KEY)) {
        if (config_exists(n))
            config_fail(n, "expected no key_check: the recipe has no key");
        return;
    }
    h->key_check = config_text(n, RECIPE_MAX);
    if (strlen(h->key_check) != KEY_CHECK_LEN ||
        strspn(h->key_check, "0123456789abcdef") != KEY_CHECK_LEN)
        config_fail(config_exists(n) ? n : owner,
                    "expected the key_check that 'oneidctl hash key-check KEY_FILE' prints");
}

const struct schema_hash *config_read_hash(struct config_node n, enum normalize how)
{
    /* @keys identities[].hash: See [hashed identities](docs/reference/hashes.md).
     * @key of: The namespace whose values are hashed.
     * @key recipe: The formula, such as `md5(md5('tmall' + national + key))`.
     * @key key_check: The output of `oneidctl hash key-check`, if the recipe uses a key. */
    static const struct config_key KEYS[] = {{"of", true}, {"recipe", true}, {"key_check", false}};
    struct schema_hash *h = config_map(n, KEYS, sizeof KEYS / sizeof *KEYS)
                                ? config_doc_alloc(n.doc, 1, sizeof *h)
                                : NULL;
    if (!h)
        return NULL;
    h->of_name = config_name(config_get(n, "of"));
    h->of = name_id_of(NAME_NAMESPACE, bytes_of_str(h->of_name));
    if (read_recipe(config_get(n, "recipe"), h))
        read_key_check(n, h);
    if (how != NORMALIZE_NONE && how != NORMALIZE_LOWER)
        config_fail(n, "expected 'normalize: lower' or none beside a hash");
    h->is_upper = h->is_upper && how != NORMALIZE_LOWER;
    return h;
}

void config_join_hashes(struct config_node list, struct schema *s)
{
    for (size_t i = 0; i < s->n_namespaces; i++) {
        struct schema_namespace *ns = &s->namespaces[i];
        if (!ns->hash)
            continue;
        struct config_node n = config_get(config_item(list, i), "hash");
        const struct schema_namespace *of =
            schema_namespace_by_name(s, bytes_of_str(ns->hash->of_name));
        if (++s->n_hashed > HASHED_MAX)
            config_fail(n, CODED(too_many_hashes, "expected at most %d identities with a hash"),
                        HASHED_MAX);
        if (!of || of->hash) {
            config_fail(config_get(n, "of"), "expected a declared identity that is no hash itself");
            continue;
        }
        if (of->is_walk_in)
            config_fail(config_get(n, "of"),
                        CODED(walk_in_hashed, "expected an identity without 'walk_in'"));
        if (needs_phone(ns->hash) && of->normalize != NORMALIZE_PHONE)
            config_fail(config_get(n, "recipe"),
                        "expected 'value': only 'normalize: phone' has digits and national");
        ns->limit = of->limit;
        ns->keeps_newest = of->keeps_newest;
        ns->bridges = of->bridges;
    }
}
