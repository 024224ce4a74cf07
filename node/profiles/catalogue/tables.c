#include "tables.h"
#include <profiles/tables.h>
void tables_write(struct machine *m, const struct command *c, struct arena *arena,
                  struct reply *out)
{
    (void)m, (void)c, (void)arena;
    reply_fail(out, ERR_CONFLICT, "this shard has no tables");
}
void tables_upkeep(struct machine *m, const struct command *c, struct arena *arena,
                   struct reply *out)
{
    (void)m, (void)c, (void)arena;
    reply_fail(out, ERR_CONFLICT, "this shard has no tables");
}
void tables_read(struct machine *m, msec_t now_ms, const struct command *c, struct arena *arena,
                 struct reply *out)
{
    (void)now_ms;
    tables_write(m, c, arena, out);
}
void tables_read_sizes(struct machine *m, msec_t now_ms, const struct command *c,
                       struct arena *arena, struct reply *out)
{
    (void)now_ms;
    tables_write(m, c, arena, out);
}
void tables_read_changes(struct machine *m, msec_t now_ms, const struct command *c,
                         struct arena *arena, struct reply *out)
{
    (void)now_ms;
    tables_write(m, c, arena, out);
}
uint64_t machine_table_version(struct machine *m)
{
    (void)m;
    return 0;
}
bool machine_table_changes(struct machine *m, const Oneid__V1__TableSync *q, struct buf *out)
{
    (void)m, (void)q, (void)out;
    return false;
}
