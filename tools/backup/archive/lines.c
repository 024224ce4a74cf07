#include <archive/lines.h>

#include <base/alloc.h>

#include <stdlib.h>

static const msec_t HOUR_MS = 3600000;
/* No drill runs for so long while production is silent. */
static const msec_t SETTLED_MS = 7 * (msec_t)MSEC_PER_DAY;

enum {
    RECENT_MS = 600000, /* a following backup may be so far behind */
    NIGHT_HOURS_MIN = 20,
    NIGHT_HOURS_MAX = 26,
    /* A single run of release 0.3 shows only by ending soon after its last copy. */
    RUN_END_MS = 2000,
    RUN_BYTES_PER_MS = 5000
};

/* The id of a salvage is a time of the salvaging machine, which may be ahead of the cluster's. */
static msec_t first_of(const struct archive_span *s)
{
    return s->from_ms > s->base ? s->from_ms : s->base;
}

static msec_t last_of(const struct archive_span *s)
{
    if (s->is_salvage)
        return s->from_ms;
    return s->to_ms > first_of(s) ? s->to_ms : first_of(s);
}

static struct lines list_generations(const struct archive_span *spans, size_t n)
{
    struct lines l = {.list = alloc_or_abort((n + 1) * sizeof *l.list)};
    for (const struct archive_span *s = spans; s < spans + n; s++) {
        if (l.n == 0 || l.list[l.n - 1].generation != s->generation)
            l.list[l.n++] = (struct line_generation){
                .generation = s->generation, .first_ms = first_of(s), .until_ms = LINES_NO_END};
        struct line_generation *g = &l.list[l.n - 1];
        g->first_ms = first_of(s) < g->first_ms ? first_of(s) : g->first_ms;
        g->last_ms = last_of(s) > g->last_ms ? last_of(s) : g->last_ms;
    }
    return l;
}

const struct line_generation *lines_get(struct lines l, uint32_t generation)
{
    for (size_t i = 0; i < l.n; i++) {
        if (l.list[i].generation == generation)
            return &l.list[i];
    }
    return NULL;
}

/* --- rivals --- */

static bool is_alone_from(const struct archive_span *spans, size_t n,
                          const struct line_generation *g, msec_t from_ms)
{
    if (from_ms < g->first_ms || from_ms + SETTLED_MS > g->last_ms)
        return false;
    for (const struct archive_span *s = spans; s < spans + n; s++) {
        if (s->generation != g->generation && last_of(s) > from_ms &&
            first_of(s) < from_ms + SETTLED_MS)
            return false;
    }
    return true;
}

/* Was it ever the only writer for SETTLED_MS? */
static bool has_settled(const struct archive_span *spans, size_t n, const struct line_generation *g)
{
    bool is_found = is_alone_from(spans, n, g, g->first_ms);
    for (size_t i = 0; i < n && !is_found; i++)
        is_found = is_alone_from(spans, n, g, last_of(&spans[i]));
    return is_found;
}

/* The place of the younger one. A copy that ends before its original was a drill, unless it had
 * settled: then the original may have come back by mistake. A copy that outlasts its original has
 * replaced it, or was forgotten. */
static enum line_place judge(const struct archive_span *spans, size_t n,
                             const struct line_generation *elder,
                             const struct line_generation *younger)
{
    bool is_settled = has_settled(spans, n, younger);
    if (younger->last_ms > elder->last_ms)
        return is_settled ? LINE_ON : LINE_UNDECIDED;
    return is_settled && elder->last_ms < younger->last_ms + SETTLED_MS ? LINE_UNDECIDED
                                                                        : LINE_SIDE;
}

static void take_over(struct lines l, const struct line_generation *winner)
{
    for (struct line_generation *g = l.list; g < winner; g++) {
        if (g->place != LINE_ON || g->last_ms <= winner->first_ms)
            continue;
        g->until_ms = winner->first_ms < g->until_ms ? winner->first_ms : g->until_ms;
        g->rival = winner->generation;
        if (g->first_ms > g->until_ms)
            g->place = LINE_SIDE;
    }
}

/* `usual` is empty, or the main line if `chosen` is a side line of it. Its later generations have
 * replaced the rival of `chosen`. */
static struct lines place_all(const struct archive_span *spans, size_t n, int64_t chosen,
                              struct lines usual)
{
    struct lines l = list_generations(spans, n);
    const struct line_generation *holder = l.list;
    const struct line_generation *wanted = chosen < 0 ? NULL : lines_get(l, (uint32_t)chosen);
    for (size_t i = 1; i < l.n; i++) {
        struct line_generation *g = &l.list[i];
        bool is_of_main = usual.n > 0 && usual.list[i].place == LINE_ON;
        if (wanted && g > wanted && (is_of_main || wanted->last_ms > g->first_ms))
            g->place = LINE_SIDE;
        else if (g != wanted && holder->last_ms > g->first_ms)
            g->place = judge(spans, n, holder, g);
        if (g->place != LINE_ON) {
            g->rival = holder->generation;
            continue;
        }
        take_over(l, g);
        holder = g;
    }
    return l;
}

struct lines lines_find(const struct archive_span *spans, size_t n, int64_t chosen)
{
    struct lines usual = place_all(spans, n, LINES_MAIN, (struct lines){0});
    const struct line_generation *g = chosen < 0 ? NULL : lines_get(usual, (uint32_t)chosen);
    if (!g)
        return usual;
    struct lines l = place_all(spans, n, chosen, g->place == LINE_SIDE ? usual : (struct lines){0});
    free(usual.list);
    return l;
}

/* --- writers --- */

static bool ends_with_single_run(const struct archive_span *spans, size_t n,
                                 const struct line_generation *g)
{
    const struct archive_span *last = NULL;
    for (const struct archive_span *s = spans; s < spans + n; s++)
        last = s->generation == g->generation ? s : last;
    if (!last || last->is_salvage)
        return false;
    if (last->writer != ARCHIVE_WRITER_UNKNOWN)
        return last->writer == ARCHIVE_WRITER_SINGLE;
    return g->last_ms - first_of(last) <= RUN_END_MS + (msec_t)(last->bytes / RUN_BYTES_PER_MS);
}

enum line_admission lines_admit(const struct archive_span *spans, size_t n, struct lines l,
                                const struct line_writer *w, const struct line_generation *other)
{
    const struct line_generation *own = lines_get(l, w->generation);
    bool is_on_line = own && own->place == LINE_ON, is_younger = other->generation > w->generation;
    msec_t silent_ms = w->now_ms - other->last_ms;
    if (is_on_line && (own->last_ms >= other->last_ms || (is_younger && other->place != LINE_ON)))
        return LINE_ADMITTED;
    if (other->place == LINE_ON && is_younger &&
        other->last_ms - other->first_ms >= NIGHT_HOURS_MIN * HOUR_MS)
        return LINE_REPLACED;
    if (other->place == LINE_ON && !is_younger && other->last_ms > w->started_ms &&
        silent_ms < NIGHT_HOURS_MAX * HOUR_MS && ends_with_single_run(spans, n, other))
        return LINE_NIGHTLY;
    return silent_ms < RECENT_MS ? LINE_WATCH : LINE_ADMITTED;
}
