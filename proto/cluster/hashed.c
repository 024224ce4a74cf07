#include <cluster/hashed.h>

#include "pattern.h"
#include "phone.h"

#include <stdio.h>
#include <string.h>

bool hashed_is_same(const struct schema_hash *a, const struct schema_hash *b)
{
    if (!a || !b)
        return a == b;
    bool same = a->of == b->of && a->n_steps == b->n_steps &&
                bytes_equal(bytes_of_str(a->key_check), bytes_of_str(b->key_check));
    for (size_t i = 0; i < a->n_steps && same; i++)
        same =
            a->steps[i].kind == b->steps[i].kind && bytes_equal(a->steps[i].text, b->steps[i].text);
    return same;
}

bool hashed_is_of(const struct schema *s, name_id hash, name_id origin)
{
    const struct schema_namespace *ns = schema_namespace_by_id(s, hash);
    return ns && ns->hash && ns->hash->of == origin;
}

/* No calling code is the start of another. */
struct bytes hashed_national(const struct schema_namespace *ns, struct bytes phone)
{
    char code[8];
    size_t n = (size_t)snprintf(code, sizeof code, "+%u", (unsigned)ns->country->code);
    if (phone.len <= n || memcmp(phone.data, code, n) != 0)
        return bytes_of(NULL, 0);
    return bytes_of(phone.data + n, phone.len - n);
}

struct bytes hashed_blocked(const struct schema_namespace *ns, size_t i,
                            uint8_t room[2 * IDENTITY_VALUE_MAX])
{
    if (pattern_is_wild(ns->block[i]))
        return bytes_of(NULL, 0);
    return bytes_of(room, pattern_literal(ns->block[i], room));
}
