#include <core/turn/folds.h>

#include <assert.h>

enum { LOOPS_A_THREAD = 4 }; /* one checkpoint thread keeps up with about six busy loops */

unsigned folds_at_once(unsigned n_loops)
{
    return (n_loops + LOOPS_A_THREAD - 1) / LOOPS_A_THREAD;
}

bool folds_begin(struct folds *f, unsigned n_loops, struct folds_need need)
{
    struct folds_need all = {f->taken.disk_bytes + need.disk_bytes,
                             f->taken.table_bytes + need.table_bytes};
    if (f->n > 0) {
        if (f->n >= folds_at_once(n_loops) || f->room.disk_bytes == 0)
            return false;
        /* Otherwise small shards could overlap for ever, and keep a large one out. */
        f->is_closed |=
            all.disk_bytes > f->room.disk_bytes || all.table_bytes > f->room.table_bytes;
        if (f->is_closed)
            return false;
    }
    f->n++;
    f->taken = all;
    return true;
}

void folds_end(struct folds *f, struct folds_need need)
{
    assert(f->n > 0 && f->taken.disk_bytes >= need.disk_bytes &&
           f->taken.table_bytes >= need.table_bytes);
    f->taken.disk_bytes -= need.disk_bytes;
    f->taken.table_bytes -= need.table_bytes;
    if (--f->n == 0)
        *f = (struct folds){0};
}
