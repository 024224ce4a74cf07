/* A parsed JSON value, with all its parts in one arena. Texts and keys are UTF-8 and end with their
 * only NUL. An object keeps the order of its keys, and has each once.
 *
 * Every function accepts NULL as a missing value, and a value of another kind. It then answers
 * false, 0 or NULL. */
#ifndef FORMATS_TREE_H
#define FORMATS_TREE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The numbers are part of hashed message ids (sdk_hash), so they never change. */
enum tree_kind {
    TREE_OBJECT = 0,
    TREE_ARRAY = 1,
    TREE_STRING = 2,
    TREE_INTEGER = 3,
    TREE_REAL = 4,
    TREE_TRUE = 5,
    TREE_FALSE = 6,
    TREE_NULL = 7
};

struct tree {
    const char *key; /* NULL unless it is a member of an object */
    enum tree_kind kind;
    uint32_t len; /* the bytes of a text, or the number of items */
    union {
        struct tree *items; /* of an object or an array */
        const char *text;
        int64_t integer;
        double real;
    };
};

static inline bool tree_is_object(const struct tree *v)
{
    return v && v->kind == TREE_OBJECT;
}

static inline bool tree_is_array(const struct tree *v)
{
    return v && v->kind == TREE_ARRAY;
}

static inline bool tree_is_string(const struct tree *v)
{
    return v && v->kind == TREE_STRING;
}

static inline bool tree_is_integer(const struct tree *v)
{
    return v && v->kind == TREE_INTEGER;
}

static inline bool tree_is_real(const struct tree *v)
{
    return v && v->kind == TREE_REAL;
}

static inline bool tree_is_true(const struct tree *v)
{
    return v && v->kind == TREE_TRUE;
}

static inline bool tree_is_null(const struct tree *v)
{
    return v && v->kind == TREE_NULL;
}

static inline bool tree_is_boolean(const struct tree *v)
{
    return v && (v->kind == TREE_TRUE || v->kind == TREE_FALSE);
}

static inline bool tree_is_number(const struct tree *v)
{
    return tree_is_integer(v) || tree_is_real(v);
}

static inline const char *tree_string_value(const struct tree *v)
{
    return tree_is_string(v) ? v->text : NULL;
}

static inline size_t tree_string_length(const struct tree *v)
{
    return tree_is_string(v) ? v->len : 0;
}

static inline int64_t tree_integer_value(const struct tree *v)
{
    return tree_is_integer(v) ? v->integer : 0;
}

static inline double tree_real_value(const struct tree *v)
{
    return tree_is_real(v) ? v->real : 0;
}

static inline double tree_number_value(const struct tree *v)
{
    return tree_is_integer(v) ? (double)v->integer : tree_real_value(v);
}

static inline size_t tree_array_size(const struct tree *v)
{
    return tree_is_array(v) ? v->len : 0;
}

static inline struct tree *tree_array_get(const struct tree *v, size_t i)
{
    return i < tree_array_size(v) ? &v->items[i] : NULL;
}

static inline size_t tree_object_size(const struct tree *v)
{
    return tree_is_object(v) ? v->len : 0;
}

/* Sets `name` and `v` to each member in turn. */
#define tree_object_foreach(object, name, v)                                                       \
    for (size_t at_##v = 0;                                                                        \
         at_##v < tree_object_size(object) && ((v) = &(object)->items[at_##v], (name) = (v)->key); \
         at_##v++)

/* Most keys differ in their first byte, which spares the call. */
static inline bool tree_key_is(const char *key, const char *word)
{
    return key[0] == word[0] && strcmp(key, word) == 0;
}

/* A linear search: do not call it for each member. */
static inline struct tree *tree_object_get(const struct tree *v, const char *key)
{
    for (size_t i = 0, n = tree_object_size(v); i < n; i++) {
        if (tree_key_is(v->items[i].key, key))
            return &v->items[i];
    }
    return NULL;
}

/* The later members move up. The member's text stays in the arena. */
static inline void tree_object_remove(struct tree *object, struct tree *member)
{
    object->len--;
    memmove(member, member + 1, (size_t)(object->items + object->len - member) * sizeof *member);
}

#endif
