#include "copies.h"

#include "hosts.h"
#include "rollback.h"
#include "wrap.h"

#include <errno.h>

enum { UNTIL_HEALED_MS = 60000 };

static int read_at(void *node, enum copy_file f, uint64_t at, void *out, size_t len)
{
    const struct buf *file = &((struct sim_node *)node)->copy_files[f];

    if (at + len > file->len)
        return ENODATA;
    if (len > 0)
        memcpy(out, file->data + at, len);
    return 0;
}

/* A full disk takes a half. */
static int write_at(void *node, enum copy_file f, uint64_t at, struct bytes data)
{
    struct sim_node *n = node;
    struct buf *file = &n->copy_files[f];
    bool is_full = n->full_until > n->world->now;

    if (at > file->len)
        return ENOENT;
    file->len = at;
    buf_put(file, data.data, is_full ? data.len / 2 : data.len);
    return is_full ? ENOSPC : 0;
}

static int sync_file(void *node, enum copy_file f)
{
    struct sim_node *n = node;

    n->copy_synced[f] = n->copy_files[f].len;
    return 0;
}

static int cut(void *node, enum copy_file f, uint64_t len)
{
    struct sim_node *n = node;

    if (len < n->copy_files[f].len)
        n->copy_files[f].len = len;
    if (len < n->copy_synced[f])
        n->copy_synced[f] = len;
    return 0;
}

static int rename_file(void *node, enum copy_file from, enum copy_file to)
{
    struct sim_node *n = node;

    n->world->seen.rewritten_copies += from == COPY_FILE_NEXT;
    buf_free(&n->copy_files[to]);
    n->copy_files[to] = n->copy_files[from];
    n->copy_synced[to] = n->copy_synced[from];
    n->copy_files[from] = (struct buf){0};
    n->copy_synced[from] = 0;
    return 0;
}

struct table_copy *copies_open(struct sim_node *n, folder_id folder)
{
    struct copy_disk disk = {n, read_at, write_at, sync_file, cut, rename_file};

    return n->world->plan.has_tables ? table_copy_open(disk, folder) : NULL;
}

void copies_close(struct sim_node *n)
{
    table_copy_close(n->copy);
    n->copy = NULL;
    for (enum copy_file f = 0; f < COPY_FILES; f++)
        cut(n, f, n->copy_synced[f]);
}

void copies_wipe(struct sim_node *n)
{
    for (enum copy_file f = 0; f < COPY_FILES; f++) {
        buf_free(&n->copy_files[f]);
        n->copy_synced[f] = 0;
    }
}

/* Any number of copies may go, as long as shard 0 has the versions. Where they expire, one node
 * stays away instead, and misses changes. */
void copies_strike(struct world *w)
{
    struct sim_node *n = &w->nodes[world_between(w, 0, w->plan.n_nodes - 1)];
    struct buf *file = &n->copy_files[COPY_FILE_NOW];

    if (w->plan.expires_tables && w->plan.n_replicas > 1 && file->len > 0 &&
        w->seen.long_absences == 0 && n->up && !rollback_is_under_way()) {
        w->seen.long_absences++;
        hosts_crash(n, UNTIL_HEALED_MS);
    }
    if (w->plan.expires_tables || file->len == 0 || !world_chance(w, 80))
        return;
    world_trace(w, "n%u loses tables", n->number);
    w->seen.lost_copies++;
    if (world_chance(w, 500))
        file->data[rng_below(&w->rng, file->len)] ^= 1;
    else
        cut(n, COPY_FILE_NOW, world_chance(w, 500) ? 0 : rng_below(&w->rng, file->len));
    if (w->plan.crash && world_chance(w, 600) && !rollback_is_under_way())
        hosts_crash(n, world_between(w, 0, 500));
}

WRAP(const struct lookup *, table_copy_get, struct table_copy *c, uint64_t version)
{
    bool takes_newest = the_world.mutation == MUTATION_NEWEST_TABLES && version > 0;

    return __real_table_copy_get(c, takes_newest ? table_copy_range(c).newest : version);
}
