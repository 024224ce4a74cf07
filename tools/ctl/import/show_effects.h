/* The effects of an import, as lines of its summary (docs/reference/effects.md). */
#ifndef CTL_SHOW_EFFECTS_H
#define CTL_SHOW_EFFECTS_H

#include <importer/balances.h>
#include <importer/effects.h>

/* Prints the feeder's line as a user knows it, such as "a.csv:7". */
typedef void (*show_effects_line_cb)(const void *ctx, uint64_t line);
struct options;
/* To standard output. Nothing unless an effect was told. */
void show_effects(const struct effects *all, const struct options *o,
                  show_effects_line_cb show_line, const void *ctx);
/* The refunds that found no order. */
void show_effects_unmatched(const struct effects_tally *rows, show_effects_line_cb show_line,
                            const void *ctx);
/* The rows of a list that name erased people. */
void show_effects_erased(const struct effects_tally *rows, show_effects_line_cb show_line,
                         const void *ctx);
/* The rows with a link that a limit has refused. */
void show_effects_unlinked(const struct effects_tally *rows, show_effects_line_cb show_line,
                           const void *ctx);

void show_effects_balances(const struct balances *all, show_effects_line_cb show_line,
                           const void *ctx);

#endif
