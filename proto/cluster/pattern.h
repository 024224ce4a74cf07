/* Glob patterns: `*` matches zero or more characters, `?` matches one, and `\` escapes `*`, `?` or
 * `\`. ASCII letters are compared in lower case. */
#ifndef CLUSTER_PATTERN_H
#define CLUSTER_PATTERN_H

#include <base/bytes.h>

/* True if the pattern has an unescaped `*` or `?`. */
bool pattern_is_wild(struct bytes pattern);
/* Writes the only value that a pattern without wildcards matches to `out`, which holds pattern.len
 * bytes. Returns its length. */
size_t pattern_literal(struct bytes pattern, uint8_t *out);
/* `pattern` is in lower case. Takes at most value.len * pattern.len steps. */
bool pattern_matches(struct bytes pattern, struct bytes value);
/* Appends the value as an escaped pattern. */
void pattern_put_literal(struct buf *out, struct bytes value);

#endif
