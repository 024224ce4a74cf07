#include "explain.h"

#include "session.h"
#include "show.h"

#include <base/grid.h>

#include <inttypes.h>
#include <stdio.h>

enum { TERM_BYTES = 44 };

static double ms_of(uint64_t ns)
{
    return (double)ns / 1e6;
}

static const struct oneid_shard_plan *slowest(const struct oneid_plan *plan)
{
    const struct oneid_shard_plan *s = NULL;
    for (size_t i = 0; i < plan->n_shards; i++) {
        if (!s || plan->shards[i]->ns > s->ns)
            s = plan->shards[i];
    }
    return s;
}

/* --- JSON --- */

static void emit_terms(struct emit *e, const struct oneid_shard_plan *s)
{
    emit_array(e, "terms");
    for (size_t i = 0; i < s->n_terms; i++) {
        const struct oneid_term *t = s->terms[i];
        emit_object(e, NULL);
        emit_text(e, "term", bytes_of_str_of(t->term));
        emit_unsigned(e, "depth", t->depth);
        emit_text(e, "strategy", bytes_of_str_of(t->strategy));
        emit_unsigned(e, "estimate", t->estimate);
        emit_unsigned(e, "chunks", t->chunks);
        emit_unsigned(e, "skipped", t->skipped);
        emit_unsigned(e, "emptied", t->emptied);
        emit_unsigned(e, "decided", t->decided);
        emit_unsigned(e, "probed", t->probed);
        emit_unsigned(e, "ns", t->ns);
        emit_end(e);
    }
    emit_end(e);
}

static void emit_explain(const struct oneid_result *r, const struct oneid_plan *plan)
{
    struct emit e = emit_begin(stdout);
    emit_unsigned(&e, "count", result_totals(r).count);
    emit_unsigned(&e, "population", result_totals(r).population);
    emit_unsigned(&e, "in_flight_merges", result_totals(r).in_flight_merges);
    emit_bool(&e, "partial", oneid_result_is_partial(r));
    segments_emit_notes(&e, r);
    emit_unsigned(&e, "router_ns", plan->router_ns);
    emit_array(&e, "shards");
    for (size_t i = 0; i < plan->n_shards; i++) {
        const struct oneid_shard_plan *s = plan->shards[i];
        emit_object(&e, NULL);
        emit_unsigned(&e, "shard", s->shard);
        emit_unsigned(&e, "count", s->count);
        emit_unsigned(&e, "in_flight_merges", s->in_flight_merges);
        emit_unsigned(&e, "ns", s->ns);
        emit_terms(&e, s);
        emit_end(&e);
    }
    emit_end(&e);
    emit_end(&e);
}

/* --- for people --- */

/* The term, indented; a long one is cut. */
static void show_term(FILE *rows, const struct oneid_term *t)
{
    int indent = (int)(t->depth < 16 ? t->depth : 16) * 2;
    size_t room = (size_t)(TERM_BYTES - indent), len = t->term.len < room ? t->term.len : room;
    while (len < t->term.len && len > 0 && ((unsigned char)t->term.data[len] & 0xC0) == 0x80)
        len--;
    (void)fprintf(rows, "%*s", indent, "");
    show_text(rows, (struct oneid_str){t->term.data, len});
}

static void show_shard(const struct oneid_shard_plan *s)
{
    (void)printf("\nshard %u: %" PRIu64 " members, %.3f ms\n", s->shard, s->count, ms_of(s->ns));
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "  <44  <16 >12 >7 >7 >7 >7 >9");
    (void)fputs("term\tstrategy\testimate\tchunks\tskipped\temptied\tprobed\tms\t\n", rows);
    for (size_t i = 0; i < s->n_terms; i++) {
        const struct oneid_term *t = s->terms[i];
        show_term(rows, t);
        (void)fprintf(rows,
                      "\t%.*s\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64 "\t%" PRIu64
                      "\t%.3f\t\n",
                      (int)t->strategy.len, t->strategy.data, t->estimate, t->chunks, t->skipped,
                      t->emptied, t->probed, ms_of(t->ns));
    }
    grid_end(&g);
}

void explain_print(const struct options *o, const struct oneid_result *r,
                   const struct oneid_plan *plan)
{
    if (o->json) {
        emit_explain(r, plan);
        return;
    }
    const struct oneid_shard_plan *s = slowest(plan);
    (void)printf("%" PRIu64 " of %" PRIu64 " members, at most %" PRIu64 " more or fewer\n",
                 result_totals(r).count, result_totals(r).population,
                 result_totals(r).in_flight_merges);
    (void)printf("router %.3f ms", ms_of(plan->router_ns));
    if (s)
        (void)printf(", slowest shard %u with %.3f ms", s->shard, ms_of(s->ns));
    (void)printf("\n");
    for (size_t i = 0; i < plan->n_shards; i++)
        show_shard(plan->shards[i]);
}
