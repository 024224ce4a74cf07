/* Answers one WATCH_READ from a shard's index.
 *
 * A watch on fields delivers present values, and a shard has none of the members that a split has
 * taken from it. It returns their transitions in `held`. The router sends those on as the `content`
 * of a read, which answers the ones of its own members, and returns the rest in `held` again. */
#ifndef QUERY_WATCH_ROWS_H
#define QUERY_WATCH_ROWS_H

#include <state/state.h>

/* `undated_ms` is the `number` of the MAIL_WATCH. The answer lives in `arena`. */
enum error_code watch_rows_read(struct state *s, const struct command *c, uint64_t undated_ms,
                                struct arena *arena, struct reply *out, struct error *err);

#endif
