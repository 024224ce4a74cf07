/* Where results go: standard output, and the files that options name. */
#ifndef LOAD_OUTPUT_H
#define LOAD_OUTPUT_H

#include <load/options.h>
#include <load/result.h>

/* Writes one result in the requested formats. ERR_IO, ERR_NOMEM; ERR_INVALID: no HTML support. */
enum error_code output_result(const struct load_options *o, const struct result *r,
                              struct error *err);
/* Compares several results, as text and as a page. `names` are their file names. */
enum error_code output_comparison(const struct load_options *o, const struct result *results,
                                  const char *const *names, unsigned n, struct error *err);
/* Checks that the output files can be written, so that a long run does not fail at its end. */
enum error_code output_check(const struct load_options *o, struct error *err);

#endif
