#include "loop.h"

#include "shard/scans.h"

#include <base/alloc.h>
#include <base/order.h>

#include <stdlib.h>

static size_t share_of(const struct loop *l, size_t n_shards)
{
    return (n_shards + l->n_loops - 1 - l->turn.loop) / l->n_loops;
}

/* Another loop may know of more shards than this turn's map has. */
static void add_shards(struct loop *l)
{
    for (size_t n = share_of(l, l->turn.board->n_groups); l->n < n; l->n++)
        l->shards[l->n] = shard_open(&l->turn, (shard_id)(l->n * l->n_loops + l->turn.loop));
}

void loop_init(struct loop *l, struct board *board, uint16_t number, uint16_t n_loops,
               struct node_limits limits)
{
    *l = (struct loop){.n_loops = n_loops};
    turn_init(&l->turn, board, number, limits);
    l->shards = alloc_or_abort(share_of(l, CLUSTER_SHARDS_MAX) * sizeof(struct shard *));
    l->due = zalloc_or_abort(share_of(l, CLUSTER_SHARDS_MAX) * sizeof *l->due);
    add_shards(l);
}

void loop_close(struct loop *l)
{
    for (size_t i = 0; i < l->n; i++)
        shard_close(l->shards[i]);
    free(l->shards);
    free(l->due);
    turn_close(&l->turn);
}

static void make_all_due(struct loop *l)
{
    memset(l->due, 0, l->n * sizeof *l->due);
}

/* A node speaks only for its own replicas. */
static void take_bundle(struct loop *l, const struct mail *m)
{
    struct board *board = l->turn.board;
    struct reader r = reader_of(m->envelope.body);
    struct bundle_item item;
    while (r.ok && bundle_next_item(&r, &item)) {
        size_t i = item.shard / l->n_loops;
        /* The sender may have a newer map with more shards, or the child of a void split. */
        bool may_be_void = board->founding_shards && item.shard == board->n_groups;
        r.ok = (i < l->n || may_be_void || m->envelope.epoch > l->turn.epoch) &&
               (item.type == BUNDLE_BEAT || node_of_replica(item.from) == m->node);
        if (r.ok && i < l->n && shard_hear(l->shards[i], m->node, &item))
            l->due[i] = 0;
    }
    if (!r.ok)
        board->refused++;
}

/* Takes the mail. It follows its queries through the loop, so it cannot overtake them. */
static void cancel(struct loop *l, struct mail *m)
{
    for (size_t i = 0; i < l->n; i++) {
        if (m->flag || i == m->shard / l->n_loops)
            shard_cancel(l->shards[i], m);
    }
    turn_forward(&l->turn, MAIL_CANCEL_QUERY, m);
}

void loop_take(struct loop *l, struct mail *m)
{
    if (m->shard / l->n_loops >= l->n || m->kind == MAIL_BUNDLE)
        add_shards(l);
    if (m->kind == MAIL_CANCEL) {
        cancel(l, m);
        return;
    }
    if (m->kind == MAIL_BUNDLE) {
        take_bundle(l, m);
    } else if (m->kind == MAIL_NODE_LOST) {
        for (size_t i = 0; i < l->n; i++)
            shard_node_lost(l->shards[i], m->node);
        make_all_due(l);
    } else if (m->kind == MAIL_STOP) {
        l->turn.stopping_ms = l->turn.now;
        make_all_due(l);
    } else {
        size_t i = m->shard / l->n_loops;
        l->due[i] = 0;
        shard_take(l->shards[i], m);
        return;
    }
    mail_free(m);
}

static void beat(struct loop *l)
{
    l->beat_ms = l->turn.next_tick + l->turn.tick_ms;
    for (size_t i = 0; i < l->n; i++) {
        if (shard_beat(l->shards[i]))
            l->due[i] = 0;
    }
}

static size_t behind(const struct loop *l, size_t i)
{
    return i + 1 < l->n ? i + 1 : 0;
}

/* The shards take turns at long pages. */
static void step_shard(struct loop *l, size_t i)
{
    bool had_room = scans_may_begin(&l->turn);
    l->due[i] = shard_step(l->shards[i]);
    if (had_room && !scans_may_begin(&l->turn))
        l->first = behind(l, i);
}

msec_t loop_step(struct loop *l)
{
    struct turn *t = &l->turn;
    uint64_t saved_epoch = t->board->saved_epoch;
    if (l->epoch != t->epoch || l->saved_epoch != saved_epoch) {
        l->epoch = t->epoch;
        l->saved_epoch = saved_epoch;
        add_shards(l);
        make_all_due(l);
    }
    if (l->tables_news != t->board->tables_news) {
        l->tables_news = t->board->tables_news;
        make_all_due(l);
    }
    if (t->now >= l->beat_ms)
        beat(l);
    msec_t next = l->beat_ms;
    for (size_t left = l->n, i = l->first; left > 0; left--, i = behind(l, i)) {
        if (l->due[i] <= t->now && !t->out->fatal)
            step_shard(l, i);
        next = min_i64(next, l->due[i]);
    }
    return min_i64(next, turn_end(t));
}

const struct state *loop_state_of_shard_0(const struct loop *l)
{
    return shard_state(l->shards[0]);
}

bool loop_is_drained(const struct loop *l)
{
    bool is_drained = l->turn.stopping_ms != 0;
    for (size_t i = 0; i < l->n && is_drained; i++)
        is_drained = shard_is_drained(l->shards[i]);
    return is_drained;
}
