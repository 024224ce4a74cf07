#include <core/turn/board.h>

#include <base/alloc.h>
#include <base/order.h>

#include <stddef.h>
#include <stdlib.h>

static const msec_t TIME_UNKNOWN = INT64_MIN;

struct board_map {
    struct cluster_map map; /* first: holders know only its address */
    _Atomic unsigned refs;
};

static void lock(struct board *b)
{
    (void)pthread_mutex_lock(&b->lock);
}

static void unlock(struct board *b)
{
    (void)pthread_mutex_unlock(&b->lock);
}

void board_init(struct board *b)
{
    (void)pthread_mutex_init(&b->lock, NULL);
    b->shards = zalloc_or_abort(CLUSTER_SHARDS_MAX * sizeof *b->shards);
    b->n_groups = b->slots->n_shards;
    b->queues = queues_open(b->queue_bytes);
    b->time_ahead = TIME_UNKNOWN;
    b->yield_pace = b->yield.pace = YIELD_FULL;
    b->pace.deadline_ms = (msec_t)b->config->scrub_seconds * 1000;
}

static void release(struct board_map *m)
{
    if (m && atomic_fetch_sub_explicit(&m->refs, 1, memory_order_acq_rel) == 1)
        free(m);
}

void board_close(struct board *b)
{
    release(b->map);
    free(b->shards);
    queues_close(b->queues);
    (void)pthread_mutex_destroy(&b->lock);
}

bool board_lacks_room(const struct board *b, msec_t now)
{
    enum { RETRIES_MS = 3000 }; /* a failed checkpoint is repeated each second */
    msec_t failed_ms = b->no_room_ms;
    return b->disk_full || (failed_ms && now - failed_ms < RETRIES_MS);
}

void board_put_map(struct board *b, const struct cluster_map *map)
{
    struct board_map *next = alloc_or_abort(sizeof *next);
    atomic_init(&next->refs, 1);
    next->map = *map;
    lock(b);
    struct board_map *was = b->map;
    b->map = next;
    if (cluster_map_groups(map) > b->n_groups)
        b->n_groups = cluster_map_groups(map);
    b->founding_shards = map->founding_shards;
    b->epoch = map->epoch;
    unlock(b);
    release(was);
}

const struct cluster_map *board_hold_map(struct board *b)
{
    lock(b);
    struct board_map *m = b->map;
    if (m)
        atomic_fetch_add_explicit(&m->refs, 1, memory_order_relaxed);
    unlock(b);
    return m ? &m->map : NULL;
}

void board_release_map(const struct cluster_map *map)
{
    union {
        const struct cluster_map *held;
        struct board_map *whole;
    } at = {map};
    release(at.whole);
}

void board_put_members(struct board *b, const struct members *m)
{
    lock(b);
    b->folder = members_self(m)->folder;
    memcpy(&b->members, m, offsetof(struct members, list) + m->n * sizeof *m->list);
    unlock(b);
}

void board_read_members(struct board *b, struct members *out)
{
    lock(b);
    *out = b->members;
    unlock(b);
}

folder_id board_folder_of(struct board *b, node_id node)
{
    lock(b);
    const struct member *m = members_find(&b->members, node);
    folder_id folder = m ? m->folder : 0;
    unlock(b);
    return folder;
}

folder_id board_founder_of(struct board *b, node_id node)
{
    lock(b);
    const struct member *m = members_find(&b->members, node);
    folder_id folder = m && b->members.state == MEMBERS_FOUNDER ? m->founder : 0;
    unlock(b);
    return folder;
}

msec_t board_heard_ms(struct board *b, node_id node)
{
    lock(b);
    const struct member *m = members_find(&b->members, node);
    msec_t heard_ms = m ? m->heard_ms : 0;
    unlock(b);
    return heard_ms;
}

uint64_t board_tables_of(struct board *b, node_id node)
{
    lock(b);
    const struct member *m = members_find(&b->members, node);
    uint64_t newest = m ? m->tables_newest : 0;
    unlock(b);
    return newest;
}

void board_hear_of_tables(struct board *b, uint64_t oldest, uint64_t newest)
{
    if (oldest <= b->tables_oldest && newest <= b->tables_newest)
        return;
    lock(b);
    b->tables_oldest = max_u64(b->tables_oldest, oldest);
    b->tables_newest = max_u64(b->tables_newest, newest);
    unlock(b);
}

void board_put_split_end(struct board *b, struct split_end end)
{
    if (end.id <= b->ended_split)
        return;
    lock(b);
    if (end.id > b->split_end.id) {
        b->split_end = end;
        b->ended_split = end.id;
    }
    unlock(b);
}

struct split_end board_split_end(struct board *b)
{
    lock(b);
    struct split_end end = b->split_end;
    unlock(b);
    return end;
}

msec_t board_time_ms(struct board *b, msec_t now)
{
    msec_t ahead = b->time_ahead;
    return ahead == TIME_UNKNOWN ? 0 : now + ahead;
}

static void copy_report(struct shard_report *to, const struct shard_report *from)
{
    memcpy(to, from,
           offsetof(struct shard_report, members) + from->status.n_members * sizeof *from->members);
}

void board_put_report(struct board *b, shard_id shard, msec_t now, const struct shard_report *r)
{
    lock(b);
    b->shards[shard].reported_ms = r ? now : 0;
    if (r)
        copy_report(&b->shards[shard].report, r);
    unlock(b);
}

bool board_read_report(struct board *b, shard_id shard, msec_t now, struct shard_report *out)
{
    lock(b);
    msec_t reported_ms = b->shards[shard].reported_ms;
    copy_report(out, &b->shards[shard].report);
    unlock(b);
    out->status.said_ms = now > reported_ms ? now - reported_ms : 0;
    for (size_t i = 0; i < out->status.n_marks; i++)
        out->mark_list[i] = &out->marks[i];
    for (size_t i = 0; i < out->status.n_members; i++)
        out->member_list[i] = &out->members[i];
    out->status.marks = out->mark_list;
    out->status.members = out->member_list;
    out->status.damage = binary_of_bytes(bytes_of_str(out->damage));
    return reported_ms != 0;
}

void board_hear_waits(struct board *b, struct yield_count waits, msec_t now)
{
    lock(b);
    yield_hear(&b->yield, waits, now);
    b->yield_pace = b->yield.pace;
    unlock(b);
}

bool board_take_scrub_turn(struct board *b, msec_t since, msec_t now)
{
    lock(b);
    bool is_taken = pace_take(&b->pace, since, now);
    unlock(b);
    return is_taken;
}

void board_give_scrub_turn(struct board *b)
{
    lock(b);
    pace_give(&b->pace);
    unlock(b);
}

void board_charge_scrub(struct board *b, msec_t work_ms, msec_t now)
{
    lock(b);
    pace_charge(&b->pace, work_ms, now);
    unlock(b);
}

bool board_begin_fold(struct board *b, struct folds_need need)
{
    lock(b);
    bool may = folds_begin(&b->folds, b->n_loops, need);
    unlock(b);
    return may;
}

void board_end_fold(struct board *b, struct folds_need need)
{
    lock(b);
    folds_end(&b->folds, need);
    unlock(b);
}

void board_put_fold_room(struct board *b, struct folds_need room)
{
    lock(b);
    b->folds.room = room;
    unlock(b);
}
