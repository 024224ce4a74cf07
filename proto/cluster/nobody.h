/* Placeholder values that identify nobody. SDKs, exports and forms write them when the person is
 * unknown. Treating one as an identity would merge unrelated people. */
#ifndef CLUSTER_NOBODY_H
#define CLUSTER_NOBODY_H

#include <base/bytes.h>

/* True for a placeholder, ignoring case and surrounding quotes. `value` is trimmed UTF-8. */
bool nobody_is(struct bytes value);

#endif
