/* The daily sizes of saved segments: rows 'n' name, at shard 0. A router counts the whole cluster
 * (router/core/day_count.h), so a stored size is never a partial sum. The first count of a day
 * stays.
 */
#include "machine_internal.h"

#include <oneid/v1/sizes.pb-c.h>
#include <proto/generated.h>

enum { ROW_VERSION = 1 };

static struct bytes key_of(struct machine *m, struct bytes name)
{
    buf_reset(&m->key);
    buf_put_u8(&m->key, KIND_SIZES);
    buf_put(&m->key, name.data, name.len);
    return buf_bytes(&m->key);
}

static bool has_days(const Oneid__V1__SegmentSizes *s, size_t n)
{
    return s->n_days == n && s->n_members == n && s->n_definitions == n;
}

/* In the scratch arena. NULL: there are none, or the row is damaged. */
static Oneid__V1__SegmentSizes *get(struct machine *m, struct bytes name)
{
    struct bytes row;
    struct error err;
    Oneid__V1__SegmentSizes *s = NULL;
    if (!store_get(m->o.store, key_of(m, name), &row))
        return NULL;
    if (row.len > 0 && machine_knows_row(m, row, ROW_VERSION, "sizes of a segment"))
        s = generated_unpack(&oneid__v1__segment_sizes__descriptor,
                             bytes_of(row.data + 1, row.len - 1), &m->scratch, &err);
    if (s && s->n_days > 0 && has_days(s, s->n_days))
        return s;
    machine_damaged(m, "sizes of a segment");
    return NULL;
}

/* Keeps the last size before `day`, which tells whether the next one is of a new definition. */
static void drop_before(Oneid__V1__SegmentSizes *s, int64_t day)
{
    size_t n = 0;
    while (n + 1 < s->n_days && s->days[n + 1] < day)
        n++;
    s->days += n;
    s->members += n;
    s->definitions += n;
    s->n_members = s->n_definitions = s->n_days -= n;
}

static void *appended(struct machine *m, const void *items, size_t n, const void *item, size_t size)
{
    uint8_t *all = arena_must(&m->scratch, (n + 1) * size);
    if (n > 0)
        memcpy(all, items, n * size);
    memcpy(all + n * size, item, size);
    return all;
}

static void add_day(struct machine *m, const Oneid__V1__SegmentSizes *day)
{
    struct bytes name = bytes_of_binary(day->name);
    const Oneid__V1__SegmentSizes *stored = get(m, name);
    Oneid__V1__SegmentSizes s = {GENERATED(segment_sizes)};
    if (stored)
        s = *stored;
    size_t n = s.n_days;
    if (n > 0 && s.days[n - 1] >= day->days[0])
        return;
    s.days = appended(m, s.days, n, day->days, sizeof *s.days);
    s.members = appended(m, s.members, n, day->members, sizeof *s.members);
    s.definitions = appended(m, s.definitions, n, day->definitions, sizeof *s.definitions);
    s.n_days = s.n_members = s.n_definitions = n + 1;
    drop_before(&s, (int64_t)day->days[0] - COMMAND_SIZES_DAYS);
    buf_reset(&m->row);
    buf_put_u8(&m->row, ROW_VERSION);
    generated_pack(&s.base, &m->row);
    store_put(m->o.store, key_of(m, name), buf_bytes(&m->row));
}

void sizes_add(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    (void)arena;
    struct error err;
    if (m->o.shard != SEGMENTS_AUTHORITY) {
        *out = (struct reply){.status = REPLY_WRONG_SHARD};
        return;
    }
    const Oneid__V1__SizesList *list =
        generated_unpack(&oneid__v1__sizes_list__descriptor, c->content, &m->scratch, &err);
    if (!list) {
        reply_fail(out, ERR_MALFORMED, "the sizes cannot be read");
        return;
    }
    for (size_t i = 0; i < list->n_segments; i++) {
        const Oneid__V1__SegmentSizes *s = list->segments[i];
        if (has_days(s, 1) && s->days[0] <= m->today &&
            catalogue_find(m->catalogue, bytes_of_binary(s->name)))
            add_day(m, s);
    }
    *out = (struct reply){.status = REPLY_OK};
}

void sizes_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                struct reply *out)
{
    (void)now_ms;
    const struct catalogue *all = m->catalogue;
    Oneid__V1__SizesList list = {
        GENERATED(sizes_list), .segments = arena_must(&m->scratch, (all->n + 1) * sizeof(void *))};
    for (size_t i = 0; i < all->n; i++) {
        struct bytes name = segment_name(all->entries[i].segment);
        bool is_asked = c->name.len == 0 || bytes_equal(name, c->name);
        Oneid__V1__SegmentSizes *s = is_asked ? get(m, name) : NULL;
        if (!s)
            continue;
        drop_before(s, (int64_t)c->today - c->limit);
        s->name = binary_of_bytes(name);
        list.segments[list.n_segments++] = s;
    }
    buf_reset(&m->row);
    generated_pack(&list.base, &m->row);
    reply_copy(out, &out->content, &m->row, arena);
}

void sizes_adopt(struct machine *m, const struct catalogue *next)
{
    struct bytes row;
    for (size_t i = 0; m->o.shard == SEGMENTS_AUTHORITY && i < m->catalogue->n; i++) {
        struct bytes name = segment_name(m->catalogue->entries[i].segment);
        if (!catalogue_find(next, name) && store_get(m->o.store, key_of(m, name), &row))
            store_del(m->o.store, key_of(m, name));
    }
}
