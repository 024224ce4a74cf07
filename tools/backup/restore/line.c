#include <restore/line.h>

#include <base/alloc.h>
#include <base/iso_time.h>
#include <cluster/generation.h>

#include <inttypes.h>
#include <stdlib.h>

enum error_code line_open(struct line *l, struct spans all, int64_t chosen, struct error *err)
{
    *l = (struct line){.all = all,
                       .generations = lines_find(all.list, all.n, chosen),
                       .spans.list = alloc_or_abort((all.n + 1) * sizeof *all.list),
                       .chosen = chosen};
    for (size_t i = 0; i < all.n; i++) {
        struct archive_span s = all.list[i];
        const struct line_generation *g = lines_get(l->generations, s.generation);
        if (g->place != LINE_ON || s.base > g->until_ms || s.from_ms > g->until_ms)
            continue;
        s.to_ms = s.to_ms > g->until_ms ? g->until_ms : s.to_ms;
        l->spans.list[l->spans.n++] = s;
    }
    if (chosen == LINES_MAIN || lines_get(l->generations, (uint32_t)chosen))
        return ERR_OK;
    return error_set(err, ERR_NOT_FOUND,
                     "the archive has no backup of generation %" PRId64 "; see 'oneid-backup list'",
                     chosen);
}

void line_close(struct line *l)
{
    free(l->all.list);
    free(l->generations.list);
    free(l->spans.list);
}

struct spans line_spans_of(struct spans s, uint32_t generation)
{
    struct spans own = {s.list, 0};
    for (size_t i = 0; i < s.n && s.list[i].generation <= generation; i++) {
        if (s.list[i].generation == generation)
            own.n++;
        else
            own.list++;
    }
    return own;
}

static enum error_code check_decided(const struct line *l, uint32_t generation, msec_t at_ms,
                                     struct error *err)
{
    for (size_t i = 0; i < l->generations.n; i++) {
        const struct line_generation *g = &l->generations.list[i];
        if (g->place == LINE_UNDECIDED && g->rival == generation && at_ms >= g->first_ms)
            return error_set(err, ERR_CONFLICT,
                             "two clusters wrote to the archive from %s on, and either may be "
                             "production; see 'oneid-backup list', and give --generation %u or "
                             "--generation %u",
                             iso_time_local(g->first_ms).text, generation, g->generation);
    }
    return ERR_OK;
}

enum error_code line_choose(const struct line *l, msec_t at_ms, bool is_rewind,
                            const struct archive_span **out, struct error *err)
{
    const struct archive_span *other;
    bool has_chosen = l->chosen != LINES_MAIN;
    enum error_code rc =
        choice_of_span(has_chosen ? line_spans_of(l->spans, (uint32_t)l->chosen) : l->spans, at_ms,
                       is_rewind, out, err);
    if (rc != ERR_OK && has_chosen && at_ms)
        rc = choice_of_span(l->spans, at_ms, is_rewind, out, err);
    if (rc == ERR_OK)
        return check_decided(l, (*out)->generation, at_ms ? at_ms : choice_end_of(*out), err);
    if (!at_ms || choice_of_span(l->all, at_ms, is_rewind, &other, NULL) != ERR_OK)
        return rc;
    return error_set(err, ERR_CONFLICT,
                     "only another line of history has %s; see 'oneid-backup list' for a time of "
                     "this line, or give --generation %u",
                     iso_time_local(at_ms).text, other->generation);
}

bool line_has_erase(const struct line *l, uint32_t generation, msec_t at_ms)
{
    const struct line_generation *g = lines_get(l->generations, generation);
    if (g)
        return g->place == LINE_ON && at_ms <= g->until_ms;
    for (size_t i = 0; i < l->spans.n && l->spans.list[i].generation < generation; i++) {
        if (l->spans.list[i].to_ms > at_ms)
            return false;
    }
    return !generation_is_rehearsal(generation);
}
