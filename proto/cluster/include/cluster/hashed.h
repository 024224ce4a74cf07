/* Namespaces whose values are hashes of another namespace's values (docs/reference/hashes.md). The
 * schema has the recipe; the key stays with the routers, which compute the hashes (router/hashing).
 */
#ifndef CLUSTER_HASHED_H
#define CLUSTER_HASHED_H

#include <cluster/schema.h>

enum {
    HASHED_MAX = 8,   /* such namespaces in a schema */
    RECIPE_MAX = 256, /* bytes of a recipe's text */
    RECIPE_STEPS_MAX = 32,
    KEY_CHECK_LEN = 16
};

/* A recipe builds a text from left to right. A function replaces what follows its STEP_OPEN. */
enum step_kind {
    STEP_TEXT,
    STEP_VALUE,
    STEP_DIGITS,
    STEP_NATIONAL,
    STEP_KEY,
    STEP_OPEN,
    STEP_UPPER,
    STEP_MD5,
    STEP_SHA1,
    STEP_SHA256,
    STEP_SHA512
};

struct recipe_step {
    enum step_kind kind;
    struct bytes text; /* STEP_TEXT */
};

/* The namespace has the limit, `over_limit` and `bridges` of the one that it is `of`. */
struct schema_hash {
    name_id of;
    const char *of_name;
    struct recipe_step steps[RECIPE_STEPS_MAX];
    size_t n_steps;
    size_t len;            /* hex digits of a value */
    bool is_upper;         /* their case, as they are stored */
    const char *key_check; /* NULL: the recipe has no key */
};

/* Do both make the same values? NULL: no hash. */
bool hashed_is_same(const struct schema_hash *a, const struct schema_hash *b);
/* Is `hash` declared as a hash of `origin`? */
bool hashed_is_of(const struct schema *s, name_id hash, name_id origin);
/* A normalised phone without its calling code. Empty: it is not of the namespace's country. */
struct bytes hashed_national(const struct schema_namespace *ns, struct bytes phone);
/* The i-th of the namespace's blocked values, in `room`. Empty: that is a pattern. */
struct bytes hashed_blocked(const struct schema_namespace *ns, size_t i,
                            uint8_t room[2 * IDENTITY_VALUE_MAX]);

#endif
