#include <restore/choice.h>

#include <base/iso_time.h>
#include <cluster/generation.h>

static const msec_t YEAR_2020_MS = INT64_C(1577836800000);

static bool is_restorable(const struct archive_span *s)
{
    return !s->is_salvage && s->from_ms <= s->to_ms;
}

msec_t choice_end_of(const struct archive_span *s)
{
    return s->is_salvage ? s->base : s->to_ms;
}

/* Of two bases with the same end, the later one has less to replay. */
static const struct archive_span *find_newest(struct spans s, bool is_rewind)
{
    const struct archive_span *best = NULL;
    for (const struct archive_span *p = s.list; p < s.list + s.n; p++) {
        bool fits = is_restorable(p) || (p->is_salvage && !is_rewind);
        if (fits && (!best || choice_end_of(p) >= choice_end_of(best)))
            best = p;
    }
    return best;
}

static enum error_code refuse_time(struct spans s, msec_t at_ms, struct error *err)
{
    msec_t before = 0, after = 0;
    for (const struct archive_span *p = s.list; p < s.list + s.n; p++) {
        if (is_restorable(p) && p->to_ms < at_ms && p->to_ms > before)
            before = p->to_ms;
        if (is_restorable(p) && p->from_ms > at_ms && (!after || p->from_ms < after))
            after = p->from_ms;
    }
    return error_set(err, ERR_NOT_FOUND,
                     "the archive cannot restore %s; its nearest earlier time is %s, and its "
                     "nearest later one %s; see 'oneid-backup list'",
                     iso_time_local(at_ms).text, before ? iso_time_local(before).text : "none",
                     after ? iso_time_local(after).text : "none");
}

enum error_code choice_of_span(struct spans s, msec_t at_ms, bool is_rewind,
                               const struct archive_span **out, struct error *err)
{
    *out = find_newest(s, is_rewind || at_ms);
    if (!*out)
        return error_set(err, ERR_NOT_FOUND, "the archive has no finished backup%s",
                         find_newest(s, false) ? ", only a salvage: leave out --at and --rewind"
                                               : "; 'oneid-backup run' makes one");
    if (!at_ms)
        return ERR_OK;
    *out = NULL;
    for (const struct archive_span *p = s.list; p < s.list + s.n; p++) {
        if (is_restorable(p) && p->from_ms <= at_ms && at_ms <= p->to_ms)
            *out = p;
    }
    return *out ? ERR_OK : refuse_time(s, at_ms, err);
}

const struct archive_span *choice_newest(struct spans s, uint32_t generation, bool is_salvage)
{
    const struct archive_span *newest = NULL;
    for (const struct archive_span *p = s.list; p < s.list + s.n; p++) {
        if (p->generation == generation && p->is_salvage == is_salvage)
            newest = p;
    }
    return newest;
}

uint32_t choice_of_generation(struct spans s, msec_t now_ms)
{
    uint32_t seconds = now_ms > YEAR_2020_MS ? (uint32_t)((now_ms - YEAR_2020_MS) / 1000) : 0;
    uint32_t newest = s.n > 0 ? s.list[s.n - 1].generation : 0;
    seconds = (seconds & ~GENERATION_REHEARSAL) | (newest & GENERATION_REHEARSAL);
    return seconds > newest ? seconds : newest + 1;
}

uint32_t choice_of_replicas(const struct cluster_map *archived, const struct cluster_config *c)
{
    bool is_file_stale = false;
    for (const struct node_task *t = archived->tasks; t < archived->tasks + archived->n_tasks; t++)
        is_file_stale |= t->kind == NODE_TASK_RESHAPE && t->replicas_before == c->n_replicas &&
                         t->replicas_after < t->replicas_before;
    if (c->n_replicas > archived->n_replicas && !is_file_stale)
        return c->n_replicas;
    uint32_t most = ((uint32_t)c->n_nodes - 1) | 1;
    return archived->n_replicas < most ? archived->n_replicas : most;
}
