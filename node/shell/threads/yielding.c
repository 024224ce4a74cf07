#include "yielding.h"

#include <base/duty.h>

static _Thread_local struct yielding {
    const struct board *board;
    shard_id shard;
} own;

static usec_t rest_of_shard(void *yielding, usec_t work_us)
{
    const struct yielding *y = yielding;
    return yield_rest_us(board_pace_of(y->board, y->shard), work_us);
}

static usec_t rest_of_node(void *yielding, usec_t work_us)
{
    const struct yielding *y = yielding;
    return yield_rest_us(y->board->yield_pace, work_us);
}

void yielding_begin(const struct board *b, shard_id shard)
{
    own = (struct yielding){b, shard};
    duty_follow(rest_of_shard, &own);
}

void yielding_begin_for_node(const struct board *b)
{
    own = (struct yielding){.board = b};
    duty_follow(rest_of_node, &own);
}

void yielding_end(void)
{
    duty_follow(NULL, NULL);
}
