/* stats: counts and sizes of the cluster and its shards. */
#include "commands.h"
#include "session.h"

#include <base/grid.h>

#include <inttypes.h>
#include <stdio.h>

static struct oneid_shard sum_of(const struct oneid_figures *f)
{
    struct oneid_shard t = {0};
    for (size_t i = 0; i < f->n_shards; i++) {
        const struct oneid_shard *s = f->shards[i];
        t.profiles += s->profiles;
        t.identities += s->identities;
        t.events += s->events;
        t.merges += s->merges;
        t.refused += s->refused;
        t.duplicates += s->duplicates;
        t.merging += s->merging;
        t.tombstones += s->tombstones;
        t.dedup_cut += s->dedup_cut;
        t.counted_apart += s->counted_apart;
        t.disk_bytes += s->disk_bytes;
        t.memtable_bytes += s->memtable_bytes;
        t.index_bytes += s->index_bytes;
        t.index_members += s->index_members;
        t.is_pruning |= s->is_pruning;
    }
    return t;
}

static double bytes_a_member(const struct oneid_shard *s)
{
    return s->index_members ? (double)s->index_bytes / (double)s->index_members : 0;
}

static void emit_counts(struct emit *e, const struct oneid_shard *s)
{
    emit_unsigned(e, "profiles", s->profiles);
    emit_unsigned(e, "identities", s->identities);
    emit_unsigned(e, "events", s->events);
    emit_unsigned(e, "merges", s->merges);
    emit_unsigned(e, "refused", s->refused);
    emit_unsigned(e, "duplicates", s->duplicates);
    emit_unsigned(e, "merging", s->merging);
    emit_unsigned(e, "tombstones", s->tombstones);
    emit_unsigned(e, "dedup_cut", s->dedup_cut);
    emit_unsigned(e, "counted_apart", s->counted_apart);
    emit_unsigned(e, "disk_bytes", s->disk_bytes);
    emit_unsigned(e, "memtable_bytes", s->memtable_bytes);
    emit_unsigned(e, "index_bytes", s->index_bytes);
    emit_unsigned(e, "index_members", s->index_members);
    emit_real(e, "index_bytes_a_member", (double)(uint64_t)(bytes_a_member(s) * 10) / 10);
    emit_bool(e, "pruning", s->is_pruning);
}

static void emit_stats(const struct oneid_figures *f, bool partial)
{
    struct oneid_shard sum = sum_of(f);
    struct emit e = emit_begin(stdout);
    emit_counts(&e, &sum);
    emit_unsigned(&e, "in_flight_merges", f->in_flight_merges);
    emit_unsigned(&e, "map_epoch", f->map_epoch);
    emit_bool(&e, "partial", partial);
    emit_array(&e, "shards");
    for (size_t i = 0; i < f->n_shards; i++) {
        emit_object(&e, NULL);
        emit_unsigned(&e, "shard", f->shards[i]->shard);
        emit_unsigned(&e, "node", f->shards[i]->node);
        emit_bool(&e, "reachable", f->shards[i]->reachable);
        emit_counts(&e, f->shards[i]);
        emit_unsigned(&e, "applied", f->shards[i]->applied);
        emit_unsigned(&e, "catalogue", f->shards[i]->catalogue);
        emit_string(&e, "kernels", f->shards[i]->kernels);
        emit_end(&e);
    }
    emit_end(&e);
    emit_end(&e);
}

static void show_counts(FILE *rows, const struct oneid_shard *s)
{
    (void)fprintf(rows,
                  "%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64
                  "\t%" PRIu64 "\t%.1f\t%s\n",
                  s->profiles, s->identities, s->events, s->merges, s->refused, s->duplicates,
                  s->merging, (double)s->disk_bytes / (1 << 20), s->is_pruning ? "pruning" : "");
}

/* The segment index: its memory, and the instruction sets that nodes count with. */
static void show_index(const struct oneid_figures *f, const struct oneid_shard *sum)
{
    (void)printf("\nsegment index: %" PRIu64 " members, %.1f MiB, %.1f bytes a member\n",
                 sum->index_members, (double)sum->index_bytes / (1 << 20), bytes_a_member(sum));
    for (size_t i = 0; i < f->n_shards; i++) {
        const struct oneid_shard *s = f->shards[i];
        bool first = s->reachable;
        for (size_t k = 0; k < i && first; k++)
            first = f->shards[k]->node != s->node;
        if (first)
            (void)printf("node %u counts with %s\n", s->node, s->kernels);
    }
}

static void show_stats(const struct oneid_figures *f)
{
    struct oneid_shard sum = sum_of(f);
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "<8 >12 >12 >12 >10 >9 >10 >8 >9  ");
    (void)fputs(
        "shard\tprofiles\tidentities\tevents\tmerges\trefused\tduplicates\tmerging\tdisk MiB\t\n",
        rows);
    for (size_t i = 0; i < f->n_shards; i++) {
        (void)fprintf(rows, "%u\t", f->shards[i]->shard);
        if (f->shards[i]->reachable)
            show_counts(rows, f->shards[i]);
        else
            (void)fprintf(rows, "node %u does not answer\n", f->shards[i]->node);
    }
    (void)fputs("all\t", rows);
    show_counts(rows, &sum);
    grid_end(&g);
    if (sum.is_pruning)
        (void)printf("profiles and identities are estimates while shards prune after a split\n");
    show_index(f, &sum);
    if (sum.dedup_cut)
        (void)printf("message ids dropped inside their window: %" PRIu64 "\n", sum.dedup_cut);
    if (sum.counted_apart)
        (void)printf("messages that count for two people who turned out to be one: %" PRIu64 "\n",
                     sum.counted_apart);
}

static int run_stats(const struct options *o)
{
    struct session s;
    int rc = session_open(&s, o);
    if (rc == EXIT_OK) {
        struct oneid_result *r = session_wait(oneid_stats(s.client, 0));
        const struct oneid_figures *f = oneid_result_figures(r);
        if (f && o->json)
            emit_stats(f, oneid_result_is_partial(r));
        else if (f)
            show_stats(f);
        rc = result_check(r);
        oneid_result_free(r);
    }
    session_close(&s);
    return rc;
}

COMMAND(STATS_COMMAND, "stats", "", "Show counts for the cluster and each shard", .run = run_stats);
