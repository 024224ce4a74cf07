#include <follow/admission.h>

#include <archive/lines.h>
#include <base/alloc.h>
#include <base/iso_time.h>
#include <cluster/generation.h>
#include <core/membership/members.h>
#include <oneid/v1/status.pb-c.h>
#include <proto/generated.h>

#include <poll.h>
#include <stdlib.h>

enum {
    ASK_MS = 2000,
    LOOK_MS = 500,
    /* A following backup of another cluster shows itself within its period and the slack. */
    PERIOD_MIN_MS = 5000,
    PERIOD_MAX_MS = 60000,
    SLACK_MS = 2000
};

static enum error_code check_kind(struct archive *a, uint32_t generation, bool *has_others,
                                  struct error *err)
{
    uint32_t lowest, highest;
    enum error_code rc = archive_get_generations(a, generation, &lowest, &highest, err);
    *has_others = lowest != highest;
    if (rc != ERR_OK || generation_is_rehearsal(lowest) == generation_is_rehearsal(highest))
        return rc;
    return error_set(err, ERR_MISMATCH,
                     generation_is_rehearsal(generation)
                         ? "this cluster is a rehearsal, and cannot write to an archive of "
                           "production; give it a URL of its own"
                         : "the archive has the backups of a rehearsal; use another URL");
}

enum error_code admission_check_kind(struct archive *a, uint32_t generation, struct error *err)
{
    bool has_others;
    return check_kind(a, generation, &has_others, err);
}

/* A node has numbered its folder with the second of its first start. */
static msec_t first_start_ms(const Oneid__V1__StatusNode *node)
{
    msec_t numbered_ms = generation_time_ms((uint32_t)(node->folder >> FOLDER_RANDOM_BITS) + 1);
    msec_t serving_ms = node->wall_ms - node->up_ms;
    return serving_ms < numbered_ms ? serving_ms : numbered_ms;
}

/* The generation has only the time of the plan, after which the original may have served on. */
static msec_t ask_for_start(const struct nodes_access *access, const struct cluster_map *map)
{
    struct nodes *n = zalloc_or_abort(sizeof *n);
    struct arena arena = {0};
    struct error why;
    msec_t earliest = INT64_MAX, planned = generation_time_ms(generation_of_epoch(map->epoch));
    n->access = access;
    nodes_connect(n, map, 0);
    struct nodes_question *list = zalloc_or_abort((n->n + 1) * sizeof *list);
    for (size_t i = 0; i < n->n; i++)
        list[i] = (struct nodes_question){.node = n->links[i].node, .request.type = MESSAGE_STATUS};
    nodes_ask(n, list, n->n, ASK_MS, ASK_MS);
    for (struct nodes_question *q = list; q < list + n->n; q++) {
        const Oneid__V1__StatusNode *node =
            q->error.code != ERR_OK ? NULL
                                    : generated_unpack(&oneid__v1__status_node__descriptor,
                                                       q->answer.body, &arena, &why);
        if (node && generation_of_epoch(node->map_epoch) == generation_of_epoch(map->epoch) &&
            first_start_ms(node) < earliest)
            earliest = first_start_ms(node);
        frame_close(&q->frame);
    }
    arena_close(&arena);
    free(list);
    nodes_close(n);
    free(n);
    return earliest > planned ? earliest : planned;
}

static enum error_code refuse(enum line_admission why, const struct line_generation *other,
                              struct error *err)
{
    struct iso_text last = iso_time_stamp(other->last_ms, ISO_SECONDS);
    if (why == LINE_REPLACED)
        return error_set(err, ERR_MISMATCH,
                         "a restore has replaced this cluster: generation %u has the archive, and "
                         "wrote at %s. Stop this cluster, or give it another URL",
                         other->generation, last.text);
    if (why == LINE_NIGHTLY)
        return error_set(err, ERR_MISMATCH,
                         "the original, generation %u, backed up here at %s, while this copy ran. "
                         "Use another URL, and --rehearse for drills. If the original is gone, "
                         "this URL is free 26 hours after that time",
                         other->generation, last.text);
    return error_set(err, ERR_MISMATCH,
                     "another cluster, generation %u, still backs up to this archive. Use another "
                     "URL, and --rehearse for drills. If this cluster replaces it, stop that one "
                     "and its backup first",
                     other->generation);
}

/* `before`: an earlier look, or empty. Sets `*must_watch` if a later one may refuse. A damaged last
 * base hides the others, and must not keep a new one from being taken. */
static enum error_code look(struct archive *a, struct line_writer *w, struct lines *before,
                            bool *must_watch, struct error *err)
{
    struct archive_span *spans;
    size_t n;
    *must_watch = false;
    enum error_code rc = archive_list(a, &spans, &n, err);
    if (rc != ERR_OK)
        return error_is_retryable(rc) || rc == ERR_CANCELLED ? rc : ERR_OK;
    struct lines now = lines_find(spans, n, LINES_MAIN);
    w->now_ms = clock_wall_ms();
    for (const struct line_generation *g = now.list; rc == ERR_OK && g < now.list + now.n; g++) {
        const struct line_generation *was = lines_get(*before, g->generation);
        enum line_admission verdict =
            g->generation == w->generation ? LINE_ADMITTED : lines_admit(spans, n, now, w, g);
        *must_watch |= verdict == LINE_WATCH;
        if (verdict > LINE_WATCH || (verdict == LINE_WATCH && was && g->last_ms > was->last_ms))
            rc = refuse(verdict, g, err);
    }
    free(spans);
    free(before->list);
    *before = now;
    return rc;
}

enum error_code admission_check(struct archive *a, const struct nodes_access *access,
                                const struct cluster_map *map, msec_t every_ms, struct error *err)
{
    struct line_writer w = {.generation = generation_of_epoch(map->epoch)};
    struct lines seen = {0};
    bool goes_on;
    enum error_code rc = check_kind(a, w.generation, &goes_on, err);
    if (rc != ERR_OK || !goes_on)
        return rc;
    w.started_ms = ask_for_start(access, map);
    msec_t period_ms = every_ms < PERIOD_MIN_MS   ? PERIOD_MIN_MS
                       : every_ms > PERIOD_MAX_MS ? PERIOD_MAX_MS
                                                  : every_ms;
    rc = look(a, &w, &seen, &goes_on, err);
    for (msec_t end_ms = clock_mono_ms() + period_ms + SLACK_MS; rc == ERR_OK && goes_on;) {
        (void)poll(NULL, 0, LOOK_MS);
        bool is_last = clock_mono_ms() >= end_ms;
        rc = *access->is_stopped ? error_set(err, ERR_CANCELLED, "stopped")
                                 : look(a, &w, &seen, &goes_on, err);
        goes_on = goes_on && !is_last;
    }
    free(seen.list);
    return rc;
}
