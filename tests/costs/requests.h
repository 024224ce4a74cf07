/* The requests of a script, through liboneid. Their answers are kept until they are printed, so
 * that printing is not counted. */
#ifndef COSTS_REQUESTS_H
#define COSTS_REQUESTS_H

#include <stddef.h>

enum { REQUESTS_WORDS = 4 };

/* `most`: the number of requests in all. */
void requests_open(size_t most);
/* Begins one of these:
 *
 *   event JSON    get NAMESPACE VALUE    count EXPR    report EXPR BY MEASURES
 *   trait NAME TEXT    segment NAME TEXT    refresh    watch FIELD [AFTER]
 *   follow SEGMENT [AFTER]    http KEY PERSON, which waits for its answer
 *
 * AFTER is the number, from 0, of the watch whose cursor it takes. Returns the number of requests
 * in flight. */
size_t requests_begin(char *const words[REQUESTS_WORDS]);
/* Returns when all have their answers, and the cluster rests. */
void requests_finish(void);
/* Prints a line of JSON for each new answer. */
void requests_print(void);

#endif
