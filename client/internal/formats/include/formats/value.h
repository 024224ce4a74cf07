/* liboneid's values as JSON. */
#ifndef FORMATS_VALUE_H
#define FORMATS_VALUE_H

#include <base/emit.h>
#include <oneid/oneid.h>

static inline struct bytes bytes_of_str_of(struct oneid_str s)
{
    return bytes_of(s.data, s.len);
}
static inline bool is_same_str(struct oneid_str a, struct oneid_str b)
{
    return bytes_equal(bytes_of_str_of(a), bytes_of_str_of(b));
}

void emit_value(struct emit *e, const char *key, const struct oneid_value *v);
/* "ns:value" */
void emit_identity(struct emit *e, const char *key, const struct oneid_identity *id);
void emit_one_id(struct emit *e, const char *key, uint64_t id);

#endif
