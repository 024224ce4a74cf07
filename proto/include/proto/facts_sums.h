/* Quick walks over the facts that add up. The bytes must have passed facts_check once. */
#ifndef PROTO_FACTS_SUMS_H
#define PROTO_FACTS_SUMS_H

#include <proto/facts.h>

struct facts_sum {
    name_id name;
    struct bytes sub;
    wide_t sum;
};

/* Takes the next fact, if it has this kind. */
bool facts_next_sum(struct facts_iter *it, enum fact_kind kind, struct facts_sum *out);
bool facts_has_zero_or_pending(struct bytes facts);

#endif
