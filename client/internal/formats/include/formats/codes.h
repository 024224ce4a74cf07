/* Writes a server's sentence with its codes and arguments (docs/reference/error-codes.md).
 * Borrows all for the call, and keeps no state: any thread may call it. Mask a text first. */
#ifndef FORMATS_CODES_H
#define FORMATS_CODES_H

#include <base/emit.h>

/* Writes `key`, and `key`_parts if a part of the text has a code. */
void codes_emit_text(struct emit *e, const char *key, struct bytes text);
void codes_emit_string(struct emit *e, const char *key, const char *text);
/* Writes only `key`_parts. */
void codes_emit_parts(struct emit *e, const char *key, struct bytes text);

/* The same for an array. `texts` was written with buf_put_bytes. */
void codes_emit_list(struct emit *e, const char *key, struct bytes texts);
void codes_emit_list_parts(struct emit *e, const char *key, struct bytes texts);

#endif
