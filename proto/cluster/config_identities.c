#include "config_internal.h"
#include "pattern.h"
#include "phone.h"
#include "plain.h"
#include "config_search.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { IDENTITY_LIMIT_MAX = 100000, PRIORITY_MAX = 1000000, TAGS_MAX = 10000, TAGS_DEFAULT = 200 };

/* Every value of the namespace is compared with all patterns. These limits bound the worst case to
 * about half a million steps. */
enum { WILD_MAX = 32, WILD_LEN_MAX = 64 };

/* @keys identities[]
 * @key name: Any name but `former`.
 * @key limit (required without `hash`): Values per person. With 1, two values mean two people.
 * @key over_limit (`newest` for phones, else `refuse`): With `newest`, one more value frees the
 * oldest.
 * @key priority (place in the list): 1 is strongest. No two may be equal.
 * @key normalize (`none`): `lower`, `email` or `phone` unifies the spellings of a value.
 * @key country (`CN`): The country of phone numbers without a calling code.
 * @key block: Up to {CONFIG_BLOCK_MAX} values that link nobody. {WILD_MAX} of them may be patterns
 * with `*` and `?`; a backslash escapes these. For phones, a value that is no phone number is left
 * out.
 * @key bridges: If false, a value belongs to a person but never joins two.
 * @key search: With `last4`, people can be found by a value's last four digits.
 * @key hash: The values are hashes of another namespace, whose `limit`, `over_limit` and `bridges`
 * apply.
 * @key shared_opt_out (true for phones in a schema with `consents`, else false): If true, a no to
 * SMS also reaches whoever else has the event's phone.
 * @key walk_in: If true, the values are receipts, and a profile with only these is no member.
 * With `over_limit: newest`, a member shows her newest receipts, and older ones still find her. */
static const struct config_key NAMESPACE_KEYS[] = {
    {"name", true},   {"limit", true},    {"priority", false}, {"normalize", false},
    {"block", false}, {"bridges", false}, {"country", false},  {"over_limit", false},
    {"hash", false},  {"search", false},  {"walk_in", false},  {"shared_opt_out", false},
};
enum { N_NAMESPACE_KEYS = sizeof NAMESPACE_KEYS / sizeof *NAMESPACE_KEYS };

/* The other keys follow from the namespace that it is a hash of.
 * @keys none: NAMESPACE_KEYS has them all. */
static const struct config_key HASHED_KEYS[] = {
    {"name", true}, {"hash", true}, {"priority", false}, {"normalize", false}, {"block", false},
};
enum { N_HASHED_KEYS = sizeof HASHED_KEYS / sizeof *HASHED_KEYS };

static const char *const NORMALIZE_WORDS[] = {
    [NORMALIZE_NONE] = "none",
    [NORMALIZE_LOWER] = "lower",
    [NORMALIZE_PHONE] = "phone",
    [NORMALIZE_EMAIL] = "email",
};
enum { N_NORMALIZE_WORDS = sizeof NORMALIZE_WORDS / sizeof *NORMALIZE_WORDS };

static const char *const OVER_LIMIT_WORDS[] = {"refuse", "newest"};

static void add_pattern(struct config_node n, struct schema_namespace *ns, struct bytes pattern)
{
    uint8_t *copy = config_doc_alloc(n.doc, pattern.len, 1);
    if (!copy)
        return;
    for (size_t i = 0; i < pattern.len; i++)
        copy[i] = plain_lower(pattern.data[i]);
    ns->block[ns->n_block++] = bytes_of(copy, pattern.len);
}

/* Adds nothing for a value that is refused as an identity anyway. False: it has the wrong form. */
static bool read_block_value(struct config_node n, struct schema_namespace *ns, struct bytes text,
                             struct arena *scratch)
{
    uint8_t literal[IDENTITY_VALUE_MAX];
    struct bytes v;
    size_t len = pattern_literal(text, literal);
    enum identity_verdict verdict = schema_normalize(ns, bytes_of(literal, len), scratch, &v);
    if (verdict != IDENTITY_OK)
        return verdict != IDENTITY_BAD_FORM;
    struct buf pattern = {0};
    pattern_put_literal(&pattern, v);
    add_pattern(n, ns, buf_bytes(&pattern));
    buf_free(&pattern);
    return true;
}

/* Release 0.1 took service numbers such as 10086 for phones, so a cluster file may block them. They
 * are left out of the schema's text, because release 0.2 refuses a schema that has them. */
static bool forgive_block_value(struct config_node n, const struct schema_namespace *ns,
                                bool is_file)
{
    bool is_forgiven = is_file && ns->normalize == NORMALIZE_PHONE;
    if (is_forgiven)
        config_warn(
            n, "this blocked value has no effect: it is no phone number, so it is refused anyway");
    else
        config_fail(
            n,
            CODED(schema_blocked_value_invalid,
                  "expected a value that 'normalize: %s' accepts; others are refused anyway"),
            NORMALIZE_WORDS[ns->normalize]);
    return is_forgiven;
}

/* Phone patterns may be national (400*) or include the calling code (+86400*). */
static void read_block_pattern(struct config_node n, struct schema_namespace *ns, struct bytes text)
{
    char pattern[WILD_LEN_MAX + 8] = "";
    bool all = true;
    for (size_t i = 0; i < text.len; i++)
        all = all && text.data[i] == '*';
    if (all || text.len > WILD_LEN_MAX) {
        config_fail(n,
                    CODED(schema_pattern_invalid,
                          "expected a pattern of at most %d bytes that leaves some values"),
                    WILD_LEN_MAX);
        return;
    }
    if (ns->country && text.data[0] != '+' && text.data[0] != '*') {
        (void)snprintf(pattern, sizeof pattern, "+%u", (unsigned)ns->country->code);
        if (text.data[0] == '0') /* it is dialled, but not part of the number */
            text = bytes_of(text.data + 1, text.len - 1);
    }
    size_t code = strlen(pattern);
    memcpy(pattern + code, text.data, text.len);
    add_pattern(n, ns, bytes_of(pattern, code + text.len));
}

static void read_block(struct config_node owner, struct schema_namespace *ns, bool is_file)
{
    struct config_node n = config_get(owner, "block");
    if (!config_list(n, "blocked value", 0, CONFIG_BLOCK_MAX) ||
        !(ns->block = config_doc_alloc(n.doc, config_count(n) + 1, sizeof *ns->block)))
        return;
    struct arena scratch;
    size_t n_wild = 0;
    arena_init(&scratch, 0);
    for (size_t i = 0; i < config_count(n); i++) {
        struct config_node item = config_item(n, i);
        struct bytes text = bytes_of_str(config_text_or_empty(item, IDENTITY_VALUE_MAX));
        if (!pattern_is_wild(text)) {
            if (!read_block_value(item, ns, text, &scratch) &&
                forgive_block_value(item, ns, is_file))
                n = config_drop_item(owner, "block", i--);
        } else if (++n_wild <= WILD_MAX) {
            read_block_pattern(item, ns, text);
        } else {
            config_fail(
                item, CODED(too_many_blocked_patterns, "expected at most %d patterns with * or ?"),
                WILD_MAX);
        }
    }
    arena_close(&scratch);
}

/* The country of numbers without a calling code; NULL if the namespace has no phone numbers. */
static const struct phone_plan *read_country(struct config_node n, enum normalize how)
{
    if (how != NORMALIZE_PHONE) {
        if (config_exists(n))
            config_fail(n, CODED(schema_country_unused,
                                 "expected no country: only 'normalize: phone' has one"));
        return NULL;
    }
    char shown[CONFIG_SHOW_MAX];
    const char *region = config_exists(n) ? config_text(n, IDENTITY_VALUE_MAX) : PHONE_COUNTRY;
    const struct phone_plan *plan = phone_plan_of(region);
    if (!plan && region[0])
        config_fail(n,
                    CODED_AROUND(schema_country_form, (1),
                                 "expected a country in two capital letters, such as CN; found %s"),
                    config_show(n, shown));
    return plan;
}

static struct schema_namespace read_namespace(struct config_node n, size_t place,
                                              struct config_names *names, bool is_file)
{
    struct config_node name = config_get(n, "name");
    struct config_node hash = config_get(n, "hash");
    if (config_exists(hash))
        config_map(n, HASHED_KEYS, N_HASHED_KEYS);
    else
        config_map(n, NAMESPACE_KEYS, N_NAMESPACE_KEYS);
    struct schema_namespace ns = {
        .name = config_name(name),
        .limit = (uint32_t)config_int(config_get(n, "limit"), 1, IDENTITY_LIMIT_MAX, 1),
        .priority =
            (uint32_t)config_int(config_get(n, "priority"), 1, PRIORITY_MAX, (int64_t)place + 1),
        .bridges = config_bool(config_get(n, "bridges"), true),
        .keeps_newest = config_choice(config_get(n, "over_limit"), OVER_LIMIT_WORDS, 2, 0) == 1,
        .normalize = (enum normalize)config_choice(config_get(n, "normalize"), NORMALIZE_WORDS,
                                                   N_NORMALIZE_WORDS, NORMALIZE_NONE),
    };
    ns.id = config_names_add(names, name, ns.name, false);
    if (ns.id >= NAMESPACE_FORMER || strcmp(ns.name, NAMESPACE_FORMER_NAME) == 0)
        config_fail(name,
                    CODED(schema_name_reserved, "expected another name than '%s': it is reserved"),
                    ns.name);
    ns.country = read_country(config_get(n, "country"), ns.normalize);
    read_block(n, &ns, is_file);
    ns.hash = config_read_hash(hash, ns.normalize);
    return ns;
}

static void read_walk_in(struct config_node item, struct schema_namespace *ns, struct schema *s)
{
    struct config_node n = config_get(item, "walk_in");
    if (!config_exists(n))
        return;
    schema_needs(s, RULES_TABLES);
    ns->is_walk_in = config_bool(n, false);
    s->has_walk_ins |= ns->is_walk_in;
    if (ns->is_walk_in && ns->keeps_newest) {
        ns->shown = ns->limit;
        ns->limit = IDENTITY_LIMIT_MAX;
        ns->keeps_newest = false;
    }
    if (ns->is_walk_in && (!ns->bridges || ns->is_searched))
        config_fail(n, CODED(walk_in_alone, "expected neither 'bridges: false' nor 'search' beside "
                                            "it: a receipt joins a member, and is read in full"));
}

static void read_opt_out(struct config_node item, struct schema_namespace *ns, struct schema *s)
{
    struct config_node n = config_get(item, "shared_opt_out");
    if (config_exists(n))
        schema_needs(s, RULES_CAMPAIGNS);
    ns->shares_opt_out = config_bool(n, false);
    if (ns->shares_opt_out && ns->normalize != NORMALIZE_PHONE)
        config_fail(n, CODED(opt_out_needs_phone, "expected 'normalize: phone' beside it"));
}

/* Reports an error if an earlier namespace has the same priority as the i-th. */
static void refuse_equal_priority(struct config_node list, const struct schema *s, size_t i)
{
    struct config_node item = config_item(list, i), at = config_get(item, "priority");
    for (size_t j = 0; j < i; j++) {
        if (s->namespaces[j].priority == s->namespaces[i].priority)
            config_fail(
                config_exists(at) ? at : item,
                CODED(schema_priority_twice,
                      "expected another priority, %u is that of '%s' (the default is the place "
                      "in the list)"),
                s->namespaces[i].priority, s->namespaces[j].name);
    }
}

static int compare_priority(const void *a, const void *b)
{
    uint32_t x = ((const struct schema_namespace *)a)->priority;
    uint32_t y = ((const struct schema_namespace *)b)->priority;
    return (x > y) - (x < y);
}

void config_read_identities(struct config_node n, struct cluster_config *c)
{
    struct schema *s = &c->schema;
    if (!config_list(n, "namespace", 1, CONFIG_NAMESPACES_MAX) ||
        !(s->namespaces = config_doc_alloc(n.doc, config_count(n), sizeof *s->namespaces)))
        return;
    struct config_names names = config_names_of(n.doc, NAME_NAMESPACE, config_count(n));
    bool is_file = c->name != NULL; /* a schema from the log has no cluster name */
    for (size_t i = 0; i < config_count(n); i++) {
        s->namespaces[s->n_namespaces++] = read_namespace(config_item(n, i), i, &names, is_file);
        s->namespaces[i].is_searched =
            config_read_search(config_item(n, i), NAME_NAMESPACE, true, s);
        read_walk_in(config_item(n, i), &s->namespaces[i], s);
        read_opt_out(config_item(n, i), &s->namespaces[i], s);
    }
    if (!config_doc_ok(n.doc))
        return;
    for (size_t i = 1; i < s->n_namespaces; i++)
        refuse_equal_priority(n, s, i);
    config_join_hashes(n, s);
    qsort(s->namespaces, s->n_namespaces, sizeof *s->namespaces, compare_priority);
}

void config_read_tags(struct config_node n, struct cluster_config *c)
{
    /* @keys tags
     * @key max_per_profile ({TAGS_DEFAULT} without `tags`): The most tags of one person. */
    static const struct config_key KEYS[] = {{"max_per_profile", true}};
    config_map(n, KEYS, 1);
    c->schema.tags_max =
        (uint32_t)config_int(config_get(n, "max_per_profile"), 1, TAGS_MAX, TAGS_DEFAULT);
}
