#include "archives.h"

#include <cluster/generation.h>
#include <profiles/split.h>

enum {
    GIVEN_UP_MS = 26 * 3600000, /* an archive that is silent for so much longer than another */
    PUT_OFF_MS = 12 * 3600000   /* a prune that has been due for so long counts as failed */
};

/* A restored state has the marks of the cluster that it came from. */
static size_t count_valid(const struct group *g, const struct machine_archives *all)
{
    return all->generation == generation_of_epoch(g->turn->epoch) ? all->n : 0;
}

uint64_t archives_forked_at(const struct group *g, const struct state *s)
{
    const struct machine_mirror *mirror = machine_mirror(s->machine);
    bool is_current = generation_of_epoch(mirror->split) == generation_of_epoch(g->turn->epoch);
    return is_current ? mirror->forked_at : 0;
}

/* The archive's last entry stays too: the archiver recognises its log by that. A child has its
 * parent's marks at first, and is needed from its fork on. 0: nothing. */
static uint64_t first_needed(const struct group *g, const struct state *s,
                             const struct machine_archive *mark)
{
    uint64_t forked_at = archives_forked_at(g, s);
    uint64_t index = mark->index > forked_at ? mark->index : forked_at;
    struct replica_status st;
    replica_get_status(g->replica, &st);
    if (index + 1 < st.first)
        return 0;
    return index > st.first ? index : st.first;
}

void archives_step(struct archives *a, const struct state *s)
{
    struct group *g = a->group;
    const struct machine_archives *all = machine_archives(s->machine);
    g->kept_from = 0;
    g->archived = UINT64_MAX;
    for (size_t i = 0; i < count_valid(g, all); i++) {
        const struct machine_archive *mark = &all->list[i];
        if (a->marks[i].heard_ms != mark->heard_ms) {
            a->marks[i].heard_ms = mark->heard_ms;
            a->marks[i].seen_ms = g->turn->now;
        }
        if (!mark->is_holding || g->turn->now - a->marks[i].seen_ms >= PACE_AWAY_MS)
            continue;
        g->archived = mark->index < g->archived ? mark->index : g->archived;
        uint64_t from = first_needed(g, s, mark);
        if (from != 0 && (g->kept_from == 0 || from < g->kept_from))
            g->kept_from = from;
    }
    replica_keep_from(g->replica, g->kept_from);
}

struct machine_archive archives_newest(const struct group *g, const struct state *s)
{
    const struct machine_archives *all = machine_archives(s->machine);
    struct machine_archive newest = {0};
    for (size_t i = 0; i < count_valid(g, all); i++) {
        if (all->list[i].restorable_ms > newest.restorable_ms)
            newest = all->list[i];
    }
    return newest;
}

struct archives_troubles archives_troubles(const struct group *g, const struct state *s)
{
    const struct machine_archives *all = machine_archives(s->machine);
    const struct machine_archive *end = all->list + count_valid(g, all);
    struct archives_troubles found = {0};
    msec_t last_ms = 0;
    for (const struct machine_archive *a = all->list; a < end; a++)
        last_ms = a->heard_ms > last_ms ? a->heard_ms : last_ms;
    for (const struct machine_archive *a = all->list; a < end; a++) {
        if (last_ms - a->heard_ms >= GIVEN_UP_MS)
            continue;
        msec_t replaced_ms = machine_archive_replaced_ms(all, a);
        found.replaced_ms = replaced_ms > found.replaced_ms ? replaced_ms : found.replaced_ms;
        found.deletion_fails |=
            a->has_failed || (a->due_ms != 0 && a->heard_ms - a->due_ms >= PUT_OFF_MS);
    }
    return found;
}
