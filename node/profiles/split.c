#include <profiles/split.h>

#include "machine_internal.h"

const struct machine_split *machine_split(const struct machine *m)
{
    static const struct machine_split none;
    (void)m;
    return &none;
}

const struct machine_mirror *machine_mirror(const struct machine *m)
{
    static const struct machine_mirror none;
    (void)m;
    return &none;
}

void machine_mirror_begin(struct store *s, uint64_t split, shard_id parent, uint64_t applied)
{
    (void)s, (void)split, (void)parent, (void)applied;
}

void machine_mirror_applied(struct machine *m, uint64_t index)
{
    (void)m, (void)index;
}

bool machine_find_foreign(const struct machine_options *o, struct buf *place, struct buf *out)
{
    (void)o, (void)place, (void)out;
    return true;
}

void split_step(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    (void)m, (void)c, (void)arena;
    reply_fail(out, ERR_INVALID, "this shard cannot split");
}

void prune_step(struct machine *m, const struct command *c, struct arena *arena, struct reply *out)
{
    split_step(m, c, arena, out);
}

void mirror_ignore(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    (void)m, (void)c, (void)arena;
    *out = (struct reply){.status = REPLY_OK};
}
