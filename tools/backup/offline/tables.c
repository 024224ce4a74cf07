#include "tables.h"

#include <base/order.h>
#include <state/tables.h>

void offline_tables_fill(struct offline *o, struct offline_shard *s)
{
    if (!o->tables || o->tables->is_whole || s != &o->shards[0])
        return;
    struct buf page = {0};
    while (s->tables_error.code == ERR_OK) {
        struct copy_range own = table_copy_range(o->tables->copy);
        buf_reset(&page);
        if (!state_tables_page(s->machine, &own, &page))
            break;
        (void)table_copy_take(o->tables->copy, 0, buf_bytes(&page), &s->tables_error);
    }
    buf_free(&page);
}

/* A cut has all its versions. But shard 0's log may end before another's, as after a salvage. */
void offline_tables_give(struct offline *o, struct offline_shard *s)
{
    uint64_t version = machine_tables_version(s->machine);
    offline_tables_fill(o, s);
    if (!o->tables || version == lookup_version(machine_tables(s->machine)) ||
        s->tables_error.code != ERR_OK)
        return;
    if (!o->tables->is_whole && s != &o->shards[0]) {
        o->tables->is_missed = true;
        (void)error_set(&s->tables_error, ERR_UNAVAILABLE, "shard 0 must be replayed first");
        return;
    }
    struct table_copy *copy = o->tables->copy;
    if (table_copy_ask(copy, version) != COPY_HAS) {
        struct copy_range range = table_copy_range(copy);
        version = min_u64(max_u64(version, range.oldest), range.newest);
        s->has_other_tables = true;
    }
    const struct lookup *rows = table_copy_get(copy, version);
    if (!rows)
        (void)error_set(&s->tables_error, ERR_IO, "the copy of the look-up tables is damaged");
    machine_set_tables(s->machine, rows);
    lookup_release(rows);
}
