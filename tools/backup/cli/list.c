/* list: the times that an archive restores, and its bases. */
#include "options.h"

#include <base/alloc.h>
#include <base/emit.h>
#include <base/iso_time.h>
#include <cluster/generation.h>

#include <inttypes.h>
#include <stdlib.h>

struct range {
    uint32_t generation;
    msec_t from_ms, to_ms;
};

struct listing {
    struct archive_span *spans;
    size_t n_spans;
    struct range *ranges;
    size_t n_ranges;
    struct lines lines;
};

struct cell {
    char text[64];
};

static bool is_restorable(const struct archive_span *s)
{
    return s->to_ms >= s->from_ms;
}

static int compare_ranges(const void *pa, const void *pb)
{
    const struct range *a = pa, *b = pb;
    if (a->generation != b->generation)
        return a->generation < b->generation ? -1 : 1;
    return (a->from_ms > b->from_ms) - (a->from_ms < b->from_ms);
}

/* Generations stay apart: each has a history of its own. */
static void merge_ranges(struct listing *l)
{
    struct range *all = l->ranges = alloc_or_abort((l->n_spans + 1) * sizeof *all);
    size_t n = 0;
    for (const struct archive_span *s = l->spans; s < l->spans + l->n_spans; s++)
        if (is_restorable(s))
            all[n++] = (struct range){s->generation, s->from_ms, s->to_ms};
    qsort(all, n, sizeof *all, compare_ranges);
    for (size_t i = 0; i < n; i++) {
        struct range *last = l->n_ranges ? &all[l->n_ranges - 1] : NULL;
        if (!last || last->generation != all[i].generation || last->to_ms + 1 < all[i].from_ms)
            all[l->n_ranges++] = all[i];
        else if (last->to_ms < all[i].to_ms)
            last->to_ms = all[i].to_ms;
    }
}

static struct cell size_text(uint64_t bytes)
{
    struct cell c;
    int shift = bytes >> 30 ? 30 : bytes >> 20 ? 20 : 10;
    (void)snprintf(c.text, sizeof c.text, "%.1f %ciB", (double)bytes / (1 << shift),
                   "KMG"[shift / 10 - 1]);
    return c;
}

static const char *place_name(const struct line_generation *g)
{
    return g->place == LINE_ON ? "main" : g->place == LINE_SIDE ? "side" : "undecided";
}

static bool is_one_plain_line(struct lines l)
{
    for (const struct line_generation *g = l.list; g < l.list + l.n; g++) {
        if (g->place != LINE_ON || g->until_ms != LINES_NO_END ||
            generation_is_rehearsal(g->generation))
            return false;
    }
    return true;
}

static void print_line(const struct line_generation *g)
{
    (void)printf("  %s", place_name(g));
    if (g->place != LINE_ON)
        (void)printf(": wrote beside generation %u", g->rival);
    else if (g->until_ms != LINES_NO_END)
        (void)printf(" until %s, then side", iso_time_local(g->until_ms).text);
    (void)printf("%s", generation_is_rehearsal(g->generation) ? ", a rehearsal" : "");
}

static void print_text(const struct options *o, const struct archive *a, const struct listing *l)
{
    bool has_lines = !is_one_plain_line(l->lines);
    (void)printf("archive of cluster %s, %s; times in %s\n\n", archive_cluster(a),
                 archive_is_encrypted(a) ? "encrypted" : "not encrypted", o->config->timezone);
    if (l->n_ranges == 0)
        (void)printf("no time can be restored\n");
    else
        (void)printf("%-10s  %-29s  %-*s%s\n", "generation", "restorable from", has_lines ? 31 : 0,
                     "to", has_lines ? "line" : "");
    for (const struct range *r = l->ranges; r < l->ranges + l->n_ranges; r++) {
        (void)printf("%-10" PRIu32 "  %s  %s", r->generation, iso_time_local(r->from_ms).text,
                     iso_time_local(r->to_ms).text);
        if (has_lines)
            print_line(lines_get(l->lines, r->generation));
        (void)putchar('\n');
    }
    if (l->n_spans)
        (void)printf("\n%-10s  %-29s  %10s  %10s\n", "generation", "shards copied at", "size",
                     "stored");
    for (const struct archive_span *s = l->spans; s < l->spans + l->n_spans; s++)
        (void)printf("%-10" PRIu32 "  %s  %10s  %10s%s\n", s->generation,
                     iso_time_local(s->base).text, size_text(s->bytes).text,
                     size_text(s->stored_bytes).text,
                     s->is_damaged      ? "  damaged: see verify"
                     : s->is_salvage    ? "  salvage"
                     : is_restorable(s) ? ""
                                        : "  its logs are missing");
}

static void emit_time(struct emit *e, const char *key, msec_t ms)
{
    emit_string(e, key, iso_time_stamp(ms, ISO_MILLISECONDS).text);
}

static void emit_range(struct emit *e, msec_t from_ms, msec_t to_ms)
{
    emit_time(e, "from", from_ms);
    emit_time(e, "to", to_ms);
    emit_integer(e, "from_ms", from_ms);
    emit_integer(e, "to_ms", to_ms);
}

static void emit_lines(struct emit *e, struct lines l)
{
    emit_array(e, "generations");
    for (const struct line_generation *g = l.list; g < l.list + l.n; g++) {
        emit_object(e, NULL);
        emit_unsigned(e, "generation", g->generation);
        emit_string(e, "line", place_name(g));
        if (g->place != LINE_ON || g->until_ms != LINES_NO_END)
            emit_unsigned(e, "rival", g->rival);
        if (g->place == LINE_ON && g->until_ms != LINES_NO_END)
            emit_time(e, "until", g->until_ms);
        emit_bool(e, "rehearsal", generation_is_rehearsal(g->generation));
        emit_end(e);
    }
    emit_end(e);
}

static void print_json(const struct archive *a, const struct listing *l)
{
    struct emit e = emit_begin(stdout);
    emit_string(&e, "cluster", archive_cluster(a));
    emit_bool(&e, "encrypted", archive_is_encrypted(a));
    emit_array(&e, "ranges");
    for (const struct range *r = l->ranges; r < l->ranges + l->n_ranges; r++) {
        emit_object(&e, NULL);
        emit_unsigned(&e, "generation", r->generation);
        emit_range(&e, r->from_ms, r->to_ms);
        emit_end(&e);
    }
    emit_end(&e);
    emit_lines(&e, l->lines);
    emit_array(&e, "bases");
    for (const struct archive_span *s = l->spans; s < l->spans + l->n_spans; s++) {
        emit_object(&e, NULL);
        emit_unsigned(&e, "generation", s->generation);
        emit_time(&e, "begun", s->base);
        emit_bool(&e, "salvage", s->is_salvage);
        emit_bool(&e, "damaged", s->is_damaged);
        emit_unsigned(&e, "bytes", s->bytes);
        emit_unsigned(&e, "stored_bytes", s->stored_bytes);
        emit_bool(&e, "restorable", is_restorable(s));
        if (is_restorable(s))
            emit_range(&e, s->from_ms, s->to_ms);
        emit_end(&e);
    }
    emit_end(&e);
    emit_end(&e);
}

enum error_code list_command(const struct options *o, struct error *err)
{
    struct archive *a;
    struct listing l = {0};
    enum error_code rc = options_open_archive(o, false, &a, err);
    if (!rc)
        rc = archive_list(a, &l.spans, &l.n_spans, err);
    if (!rc) {
        merge_ranges(&l);
        l.lines = lines_find(l.spans, l.n_spans, LINES_MAIN);
        if (o->is_json)
            print_json(a, &l);
        else
            print_text(o, a, &l);
    }
    free(l.spans);
    free(l.ranges);
    free(l.lines.list);
    archive_close(a);
    return rc;
}
