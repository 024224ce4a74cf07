/* The parts of statements that paging.c, narrowing.c and changed.c share. */
#ifndef FEED_SQL_PAGING_INTERNAL_H
#define FEED_SQL_PAGING_INTERNAL_H

#include "paging.h"

#include <base/text.h>

static inline void paging_put(struct paging *p, const char *text)
{
    text_put(&p->statement, text);
}

void paging_put_table(struct paging *p);
void paging_put_limit(struct paging *p, int rows);
void paging_put_changed(struct paging *p, msec_t since_ms); /* " FROM (changed) q" */
/* Ends the user's statement, which follows "FROM (". */
void paging_close_subquery(struct paging *p);
/* Of a name with its table and quotes. */
bool paging_is_in_name(char c);
/* The end of the text, quoted name or comment at `at`, or else of its first byte. */
const char *paging_skip(const char *at);
/* Sets `narrowed`, from `query` and `shape`. */
void paging_narrow(struct paging *p);
/* May the query have a row whose key is not in `table`? */
enum paging_strays { STRAYS_NONE, STRAYS_POSSIBLE, STRAYS_LIKELY };
enum paging_strays paging_judge_strays(struct paging *p);
/* The next placeholder, such as ":since", outside texts and comments. NULL: there is none. */
const char *paging_find_name(const char *at, const char *name);
/* Runs the statement that has been written. `what` is the file's key that it comes from. */
enum error_code paging_run(struct paging *p, const char *what, struct sql_answer *answer,
                           struct error *err);

#endif
