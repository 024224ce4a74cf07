/* Generated events as JSON lines, in the import format. */
#ifndef GEN_LINE_H
#define GEN_LINE_H

#include <base/bytes.h>
#include <gen/gen.h>

/* Appends the event's line, including the newline. */
void gen_line_put(struct buf *out, const struct gen_event *e);

#endif
