/* Makes the calling thread rest as the core's pace says (core/turn/yield.h, base/duty.h). */
#ifndef THREADS_YIELDING_H
#define THREADS_YIELDING_H

#include <core/turn/board.h>

/* At the pace of a task's work on the shard. */
void yielding_begin(const struct board *b, shard_id shard);
/* At the pace of the node. */
void yielding_begin_for_node(const struct board *b);
void yielding_end(void);

#endif
