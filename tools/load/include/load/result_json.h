/* Results as JSON, for other programs and for `oneid-load report`. docs/load.md has the format. */
#ifndef LOAD_RESULT_JSON_H
#define LOAD_RESULT_JSON_H

#include <load/result.h>

#include <stdbool.h>
#include <stdio.h>

enum { RESULT_FORMAT = 1 };

/* `whole` adds the series, histograms and machine, which result_read needs. ERR_NOMEM, ERR_IO. */
enum error_code result_write(const struct result *r, FILE *out, bool whole, struct error *err);
/* Reads a result written with `whole`; `name` is for error messages. ERR_MALFORMED. Always call
 * result_close afterwards. */
enum error_code result_read(FILE *in, const char *name, struct result *out, struct error *err);

#endif
