#include "asks.h"

#include <assert.h>
#include <stdlib.h>

enum { RESEND_MS = 1000, LATER_MS = 50 };

void asks_reset(struct asks *a, shard_id n_shards)
{
    assert(n_shards > 0);
    free(a->all);
    a->all = calloc(n_shards, sizeof *a->all);
    if (!a->all)
        abort(); /* a router keeps nothing that could be lost */
    a->n_shards = n_shards;
    a->n_open = 0;
}

void asks_close(struct asks *a)
{
    free(a->all);
    a->all = NULL;
    a->n_shards = a->n_open = 0;
}

void asks_add(struct asks *a, shard_id shard, struct command c, msec_t delay_ms)
{
    assert(shard < a->n_shards && a->all[shard].call == 0);
    a->last_call = a->last_call % UINT32_MAX + 1;
    a->all[shard] = (struct ask){c, a->last_call, a->turn->now + delay_ms, 0};
    a->n_open++;
}

bool asks_take(struct asks *a, shard_id shard, uint32_t call, const struct reply *r)
{
    if (shard >= a->n_shards || a->all[shard].call != call)
        return false;
    struct ask *k = &a->all[shard];
    if (r->status == REPLY_WRONG_SHARD ||
        (r->status == REPLY_ERROR && error_is_retryable(r->error))) {
        k->send_ms = min_i64(k->send_ms, a->turn->now + LATER_MS);
        k->doublings = 0;
        return false;
    }
    k->call = 0;
    a->n_open--;
    return true;
}

msec_t asks_flush(struct asks *a)
{
    msec_t wake_ms = TIMERS_NEVER;
    for (shard_id i = 0; i < a->n_shards; i++) {
        struct ask *k = &a->all[i];
        if (k->call == 0)
            continue;
        if (k->send_ms <= a->turn->now) {
            k->send_ms = a->turn->now + ((msec_t)RESEND_MS << k->doublings);
            k->doublings += k->doublings < a->turn->o.limits.doublings;
            struct ref ref = task_ref(a->task, k->call);
            enum lane lane = command_is_write(k->command.type) ? LANE_WRITE : LANE_READ;
            if (command_is_query(k->command.type))
                shards_send_query(a->shards, i, LANE_QUERY, &k->command, ref, 0);
            else
                shards_send(a->shards, i, lane, &k->command, ref);
        }
        wake_ms = min_i64(wake_ms, k->send_ms);
    }
    return wake_ms;
}
