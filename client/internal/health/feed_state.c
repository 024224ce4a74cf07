#include <health/feed_state.h>

#include "feed_intake.h"

#include <base/coded.h>
#include <base/alloc.h>
#include <oneid/v1/feeds.pb-c.h>
#include <proto/bookmark.h>
#include <proto/generated.h>

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    ARENA_LIMIT = 4 << 20,
    PARTITIONS_MAX = 640, /* with REASONS_MAX reasons, they fit a bookmark */
    REASONS_MAX = 16,
    REWIND_MARGIN_MS = 600000 /* for clocks, and for messages whose times are out of order */
};

/* Any writer can set a bookmark. Sums of such times cannot overflow. */
static msec_t bounded(uint64_t ms)
{
    const uint64_t max = UINT64_C(1) << 47;
    return (msec_t)(ms < max ? ms : max);
}

static uint64_t aged(uint64_t age_ms, const struct oneid_bookmark *b)
{
    return (uint64_t)(bounded(age_ms) + (b->age_ms > 0 ? b->age_ms : 0));
}

/* A restored bookmark tells how far the feed had come at the restored time. */
static void note_restore(Oneid__V1__FeedState *s)
{
    uint64_t from = s->rewind_ms ? s->rewind_ms : UINT64_MAX;
    for (size_t i = 0; i < s->n_partitions; i++) {
        uint64_t settled = s->partitions[i]->settled_ms;
        uint64_t safe = settled > REWIND_MARGIN_MS ? settled - REWIND_MARGIN_MS : 1;
        from = safe < from ? safe : from;
    }
    s->rewind_ms = from == UINT64_MAX ? 1 : from;
}

/* The state with the ages of now. False: there is none, and `out` is empty. */
static bool take(const struct oneid_bookmark *b, uint32_t generation, struct arena *arena,
                 Oneid__V1__FeedState *out)
{
    struct error err;
    const Oneid__V1__FeedState *s =
        b ? generated_unpack(&oneid__v1__feed_state__descriptor,
                             bytes_of(b->value.data, b->value.len), arena, &err)
          : NULL;
    *out = (Oneid__V1__FeedState){GENERATED(feed_state), .generation = generation};
    if (!s)
        return false;
    *out = *s;
    out->base.n_unknown_fields = 0;
    out->refused_age_ms = aged(s->refused_age_ms, b);
    out->trouble_age_ms = aged(s->trouble_age_ms, b);
    for (size_t i = 0; i < s->n_partitions; i++) {
        s->partitions[i]->base.n_unknown_fields = 0;
        s->partitions[i]->age_ms = aged(s->partitions[i]->age_ms, b);
    }
    if (s->generation != generation)
        note_restore(out);
    out->generation = generation;
    return true;
}

/* Ends at a whole character. */
static ProtobufCBinaryData shortened(struct bytes text)
{
    if (text.len >= FEED_STATE_REASON_SIZE) {
        text.len = FEED_STATE_REASON_SIZE - 1;
        while (text.len > 0 && (text.data[text.len] & 0xC0) == 0x80)
            text.len--;
    }
    return binary_of_bytes(text);
}

static void update(Oneid__V1__FeedPartition *p, const struct feed_partition_report *r,
                   msec_t now_ms)
{
    p->stopped = binary_of_bytes(bytes_of_str(r->stopped));
    if (r->lag > 0 ? r->oldest_ms > 0 : p->stopped.len == 0) /* lost offsets show no lag */
        p->settled_ms = (uint64_t)(r->lag && r->oldest_ms < now_ms ? r->oldest_ms : now_ms);
    msec_t behind_ms = p->settled_ms ? now_ms - bounded(p->settled_ms) : 0;
    p->behind_ms = behind_ms > 0 ? (uint64_t)behind_ms : 0;
    p->lag = r->lag;
    p->age_ms = 0;
}

/* The worst first, so that a cut leaves out the partitions that are well. */
static int compare_partitions(const void *left, const void *right)
{
    const Oneid__V1__FeedPartition *a = *(Oneid__V1__FeedPartition *const *)left,
                                   *b = *(Oneid__V1__FeedPartition *const *)right;
    if (!a->stopped.len != !b->stopped.len)
        return a->stopped.len ? -1 : 1;
    if (a->behind_ms != b->behind_ms)
        return a->behind_ms > b->behind_ms ? -1 : 1;
    return (a->id > b->id) - (a->id < b->id);
}

static void fit(Oneid__V1__FeedState *s)
{
    qsort((void *)s->partitions, s->n_partitions, sizeof(void *), compare_partitions);
    if (s->n_partitions > PARTITIONS_MAX)
        s->n_partitions = PARTITIONS_MAX;
    for (size_t i = 0; i < s->n_partitions; i++) {
        Oneid__V1__FeedPartition *p = s->partitions[i];
        bool keeps = i < REASONS_MAX || p->stopped.len == 0;
        p->stopped = shortened(keeps ? bytes_of_binary(p->stopped) : bytes_of_str("?"));
    }
    s->trouble = shortened(bytes_of_binary(s->trouble));
}

/* A rewind forgets silent partitions, because a topic that was made anew may have fewer. */
static void merge_partitions(Oneid__V1__FeedState *s, const struct feed_report *r,
                             Oneid__V1__FeedPartition **all, Oneid__V1__FeedPartition *added)
{
    size_t n = 0;
    for (size_t i = 0; i < s->n_partitions; i++) {
        if (!r->rewound_ms || s->partitions[i]->age_ms < FEED_STATE_STALE_MS)
            all[n++] = s->partitions[i];
    }
    for (size_t i = 0; i < r->n_partitions; i++) {
        uint32_t id = r->partitions[i].id;
        size_t at = 0;
        while (at < n && all[at]->id != id)
            at++;
        if (at == n) {
            added[i] = (Oneid__V1__FeedPartition){GENERATED(feed_partition), .id = id};
            all[n++] = &added[i];
        }
        update(all[at], &r->partitions[i], r->now_ms);
    }
    s->partitions = all;
    s->n_partitions = n;
}

/* A copy that is well does not hide the trouble that another one keeps reporting. */
static void merge_trouble(Oneid__V1__FeedState *s, struct bytes trouble)
{
    if (trouble.len > 0 || s->trouble_age_ms > FEED_STATE_EVERY_MS * 3 / 2) {
        s->trouble = binary_of_bytes(trouble);
        s->trouble_age_ms = 0;
    }
}

static void merge_rewind(Oneid__V1__FeedState *s, uint64_t to_ms)
{
    s->rewind_ms = 0;
    for (size_t i = 0; i < s->n_partitions; i++) {
        if (s->partitions[i]->settled_ms > to_ms)
            s->partitions[i]->settled_ms = to_ms;
    }
}

void feed_state_merge(const struct oneid_bookmark *stored, const struct feed_report *r,
                      struct buf *out)
{
    struct arena arena;
    Oneid__V1__FeedState s;
    size_t len = out->len;
    arena_init(&arena, ARENA_LIMIT);
    (void)take(stored, r->generation, &arena, &s);
    void *all = zalloc_or_abort((s.n_partitions + r->n_partitions + 1) * sizeof(void *));
    Oneid__V1__FeedPartition *added = zalloc_or_abort((r->n_partitions + 1) * sizeof *added);
    merge_partitions(&s, r, (Oneid__V1__FeedPartition **)all, added);
    merge_trouble(&s, bytes_of_str(r->trouble));
    if (r->rewound_ms > 0)
        merge_rewind(&s, (uint64_t)r->rewound_ms);
    s.rows += r->rows;
    s.refused += r->refused;
    if (r->refused > 0)
        s.refused_age_ms = 0;
    struct feed_intake_message merged;
    feed_intake_merge(s.intake, r, &merged);
    s.intake = &merged.intake;
    fit(&s);
    generated_pack(&s.base, out);
    assert(out->len - len <= BOOKMARK_VALUE_MAX);
    free(added);
    free(all);
    arena_close(&arena);
}

const struct oneid_bookmark *feed_state_find(const struct oneid_bookmarks *all, const char *feed)
{
    size_t len = strlen(FEED_BOOKMARK_PREFIX);
    for (size_t i = 0; i < all->n_bookmarks; i++) {
        const char *name = all->bookmarks[i]->name;
        if (strncmp(name, FEED_BOOKMARK_PREFIX, len) == 0 && strcmp(name + len, feed) == 0)
            return all->bookmarks[i];
    }
    return NULL;
}

/* Terminals show it, so control characters go. Columns may have Chinese names. */
static void add_reason(struct feed_summary *sum, ProtobufCBinaryData reason)
{
    char *to = sum->reason + strlen(sum->reason);
    reason = shortened(bytes_of_binary(reason));
    for (size_t i = 0; i < reason.len; i++)
        to[i] = (char)(reason.data[i] < ' ' || reason.data[i] == 0x7F ? '?' : reason.data[i]);
}

static void sum_partition(struct feed_summary *sum, const Oneid__V1__FeedPartition *p)
{
    bool is_silent = p->age_ms >= FEED_STATE_STALE_MS;
    msec_t behind_ms = bounded(p->behind_ms) + (is_silent ? bounded(p->age_ms) : 0);
    if (behind_ms > sum->behind_ms)
        sum->behind_ms = behind_ms;
    sum->lag += p->lag;
    if (is_silent)
        return;
    sum->n_partitions++;
    if (p->stopped.len > 0 && sum->n_stopped++ == 0) {
        (void)snprintf(sum->reason, sizeof sum->reason, CODED(at_partition, "partition %u: "),
                       p->id);
        add_reason(sum, p->stopped);
    }
}

static void sum_attended(struct feed_summary *sum, const Oneid__V1__FeedState *s)
{
    for (size_t i = 0; i < s->n_partitions; i++)
        sum_partition(sum, s->partitions[i]);
    sum->condition = sum->n_stopped > 0                    ? FEED_CONDITION_STOPPED
                     : s->trouble.len > 0                  ? FEED_CONDITION_FAILS
                     : sum->behind_ms > FEED_STATE_LAGS_MS ? FEED_CONDITION_LAGS
                                                           : FEED_CONDITION_RUNS;
    if (sum->condition == FEED_CONDITION_FAILS)
        add_reason(sum, s->trouble);
}

struct feed_summary feed_state_sum(const struct oneid_bookmark *stored, uint32_t generation)
{
    struct arena arena;
    Oneid__V1__FeedState s;
    arena_init(&arena, ARENA_LIMIT);
    bool is_attended = take(stored, generation, &arena, &s) && stored->age_ms < FEED_STATE_STALE_MS;
    struct feed_summary sum = {.condition = FEED_CONDITION_UNATTENDED,
                               .rows = s.rows,
                               .refused = s.refused,
                               .refused_age_ms = bounded(s.refused_age_ms),
                               .rewind_ms = bounded(s.rewind_ms)};
    if (is_attended)
        sum_attended(&sum, &s);
    if (stored && s.intake)
        feed_intake_judge(s.intake, stored->age_ms, &sum);
    arena_close(&arena);
    return sum;
}

const char *feed_condition_name(enum feed_condition c)
{
    static const char *const NAMES[] = {"unattended", "stopped", "fails", "lags", "runs"};
    return NAMES[c];
}

struct iso_text feed_rewind_text(msec_t ms)
{
    return ms > 1 ? iso_time_stamp(ms, ISO_SECONDS) : (struct iso_text){"start"};
}
