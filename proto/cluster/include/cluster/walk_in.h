/* The words that tills write for a customer without a card, such as 散客.
 *
 * They link nobody. Unlike the placeholders of schema_normalize, they remain valid identities:
 * earlier releases have stored them, and those profiles can still be found, split and erased. */
#ifndef CLUSTER_WALK_IN_H
#define CLUSTER_WALK_IN_H

#include <base/bytes.h>

bool walk_in_is(struct bytes value);

#endif
