/* Finds the withdrawals of consent and the posts of steps that a cut lacks, for `oneidctl resume`
 * (docs/internals/backup.md). It compares states, and writes to none.
 *
 * A core, for one thread. It aborts when memory is out. */
#ifndef OFFLINE_WITHDRAWALS_H
#define OFFLINE_WITHDRAWALS_H

#include <offline/offline.h>

struct withdrawals;

/* Keeps `cut`, whose shards are all open. It has all changes up to `whole_ms`. */
struct withdrawals *withdrawals_new(struct offline *cut, msec_t whole_ms);
/* Accepts NULL. */
void withdrawals_free(struct withdrawals *w);
/* `later` is the newest state of a generation; shards may be closed. Errors as offline_error. */
enum error_code withdrawals_collect(struct withdrawals *w, struct offline *later,
                                    struct error *err);
/* Appends them as JSON lines (docs/reference/resume.md), and returns the number of lines. Call it
 * after erased_apply, so that it leaves out erased people. */
uint64_t withdrawals_put(struct withdrawals *w, struct buf *out);
bool withdrawals_has_posts(const struct withdrawals *w);
uint64_t withdrawals_put_posts(struct withdrawals *w, struct buf *out);
/* The names of the automations that have left people out since the cut, each with a newline. */
const struct buf *withdrawals_left_out(const struct withdrawals *w);

#endif
