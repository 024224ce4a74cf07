/* The outline of a cluster file or a schema: the settings that can hold neither a secret nor
 * personal data, without comments. A setting must be on a list to appear. */
#ifndef CLUSTER_OUTLINE_H
#define CLUSTER_OUTLINE_H

#include <base/bytes.h>

#define OUTLINE_LEFT_OUT "(left out)"

/* Appends YAML, with OUTLINE_LEFT_OUT for every other value. The file need not be valid. False: it
 * is no well-formed YAML, and nothing was appended. */
bool cluster_outline(struct bytes text, struct buf *out);

#endif
