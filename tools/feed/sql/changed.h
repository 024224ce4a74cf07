/* The statements that find a query's changed and new rows. They run as those of paging.h do. */
#ifndef FEED_SQL_CHANGED_H
#define FEED_SQL_CHANGED_H

#include "paging.h"

/* The times below are those of the session's zone, counted as if it were UTC. */
enum error_code changed_clock(struct paging *p, msec_t *now_ms, struct error *err);
bool changed_has_since(const struct paging *p);
/* ERR_SYNTAX: `changed` compares a number with `:since`. It leaves other errors to the passes. */
enum error_code changed_check_since(struct paging *p, struct error *err);
/* Runs `changed`. The answer has the key's columns and, with `:since`, a time.
 * ERR_TOO_LARGE: it has more than PAGING_CHANGED_MAX rows. */
enum error_code changed_run(struct paging *p, msec_t since_ms, struct sql_answer *answer,
                            struct error *err);
/* The greatest time that `changed` gives; 0: none. It needs `:since`. */
enum error_code changed_last_time(struct paging *p, msec_t since_ms, msec_t *last_ms,
                                  struct error *err);
/* Can new rows be sought among the table's greatest keys? */
bool changed_may_rise(const struct paging *p);
/* As paging_next_keys, from the greatest key down. A page that is not full ends the table. */
enum error_code changed_newest_keys(struct paging *p, struct buf *least, struct key_list *keys,
                                    struct error *err);
/* 0: the cell has no time. */
msec_t changed_time_of(struct bytes cell);

#endif
