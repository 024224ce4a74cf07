/* The compiled program of a watch, kept from one log entry to the next. It gives the same results
 * as a new one, so replicas need not compile in the same entries. Only the writer uses it. */
#ifndef SEGMENT_INDEX_WATCH_PROGRAM_H
#define SEGMENT_INDEX_WATCH_PROGRAM_H

#include "watch_compare.h"

/* Sets k->root or k->formulas, until watch_program_end. The errors of program_compile. */
enum error_code watch_program_begin(struct comparison *k, struct error *err);
/* Frees a program that has failed or is too large to keep. The watch need not have one. */
void watch_program_end(struct watch *w);
/* Call it when the watch is parsed again or dropped. */
void watch_program_forget(struct watch *w);

#endif
