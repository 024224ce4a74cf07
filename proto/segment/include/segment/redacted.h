/* A condition or a measure for the audit log, which must hold no personal data. */
#ifndef SEGMENT_REDACTED_H
#define SEGMENT_REDACTED_H

#include <segment/expr.h>

enum { REDACTED_TEXT_MAX = 4096 };

/* Appends the text as it was written, but with `?` for each text, tag, channel, number and date.
 * Declared names, values of enums and durations stay. After REDACTED_TEXT_MAX bytes it ends with
 * " ...". Of a text that does not parse, only keywords, signs and the schema's names stay. */
void redacted_put(struct bytes text, const struct expr_scope *scope, struct buf *out);

#endif
