/* The feeds of the cluster file that read a topic: their findings, their warnings and their list.
 */
#include "health_internal.h"

#include <base/coded.h>
#include <health/amounts.h>
#include <health/feed_sql.h>
#include <health/feed_state.h>
#include <health/status.h>
#include <formats/codes.h>

#include <inttypes.h>

struct feed_list {
    size_t n;
    const struct cluster_feed *feeds[CLUSTER_FEEDS_MAX];
    struct feed_summary sums[CLUSTER_FEEDS_MAX];
};

/* False: no router has told their states. */
static bool list_feeds(const struct cluster_status *v, struct feed_list *out)
{
    const struct oneid_bookmarks *all = NULL;
    for (size_t i = 0; i < v->n_routers && !all; i++)
        all = v->routers[i].bookmarks;
    out->n = 0;
    for (size_t i = 0; all && v->config && i < v->config->n_feeds; i++) {
        const struct cluster_feed *feed = &v->config->feeds[i];
        if (!feed->topic)
            continue;
        out->feeds[out->n] = feed;
        out->sums[out->n++] =
            feed_state_sum(feed_state_find(all, feed->name), status_generation(v));
    }
    return all != NULL;
}

void health_miss_feed(struct look *l, const char *name)
{
    struct finding *f = finding_add(l, FINDING_FEED_UNATTENDED);
    finding_says(f, CODED(feed_not_running, "no oneid-feed runs feed %s"), name);
    finding_remedy(
        f,
        CODED(start_feed,
              "oneidctl up, or systemctl start oneid-feed@%s; if one runs, its log says why"),
        name);
}

static void check_feed(struct look *l, const char *name, const struct feed_summary *s)
{
    struct finding *f;
    switch (s->condition) {
    case FEED_CONDITION_RUNS:
        break;
    case FEED_CONDITION_UNATTENDED:
        health_miss_feed(l, name);
        break;
    case FEED_CONDITION_STOPPED:
        f = finding_add(l, FINDING_FEED_STOPPED);
        finding_says(f,
                     CODED_AROUND(feed_partitions_stopped, (4),
                                  "feed %s has stopped %u of its %u partitions; %s"),
                     name, s->n_stopped, s->n_partitions, s->reason);
        finding_remedy(
            f, CODED(repair_stopped_feed,
                     "for a refused row, correct the mapping or the schema, or name a topic as "
                     "`rejects`, and restart the feed; after a restore or lost offsets, rewind "
                     "it: see docs/reference/feeds.md"));
        break;
    case FEED_CONDITION_FAILS:
        f = finding_add(l, FINDING_FEED_FAILS);
        finding_says(f, CODED_AROUND(feed_blocked, (2), "feed %s cannot go on: %s"), name,
                     s->reason);
        finding_remedy(f, CODED(check_feed_brokers,
                                "see its log; check the brokers, its topics and its options_file"));
        break;
    case FEED_CONDITION_LAGS:
        f = finding_add(l, FINDING_FEED_LAGS);
        finding_says(f,
                     CODED_AROUND(feed_behind, (2),
                                  "feed %s is up to %s behind, with at least %" PRIu64 " messages"),
                     name, amount_time(s->behind_ms).text, s->lag);
        finding_remedy(
            f, CODED(await_feed,
                     "wait if the number falls; else see the logs of its copies, or start more"));
        break;
    }
}

void health_check_feeds(struct look *l)
{
    struct feed_list list;
    if (l->v->skips_feeds || status_is_rehearsal(l->v) || !list_feeds(l->v, &list))
        return;
    for (size_t i = 0; i < list.n; i++)
        check_feed(l, list.feeds[i]->name, &list.sums[i]);
    health_check_sql_feeds(l);
}

struct concerned {
    char text[FEED_NAME_MAX + FEED_WARNING_DETAIL_SIZE + 4];
};

static struct concerned name_concerned(const char *feed, const char *detail)
{
    struct concerned c;
    (void)snprintf(c.text, sizeof c.text, "%.*s%s%.*s%s", FEED_NAME_MAX, feed,
                   detail[0] ? " (" : "", FEED_WARNING_DETAIL_SIZE - 1, detail,
                   detail[0] ? ")" : "");
    return c;
}

void health_warn_of_feeds(const struct cluster_status *v, struct findings *f)
{
    struct feed_list list;
    char text[FEED_NAME_MAX + 64];
    if (v->skips_feeds || status_is_rehearsal(v) || !list_feeds(v, &list))
        return;
    health_warn_of_sql_feeds(v, f);
    for (size_t i = 0; i < list.n; i++) {
        const struct feed_summary *s = &list.sums[i];
        if (s->refused > 0 && s->refused_age_ms < MSEC_PER_DAY)
            warning_add(f, WARNING_FEED_REFUSES, bytes_of_str(list.feeds[i]->name));
        for (int k = 0; k < FEED_WARNINGS; k++) {
            if (s->warns[k])
                warning_add(f, (enum warning_kind)(WARNING_OF_FEEDS + k),
                            bytes_of_str(name_concerned(list.feeds[i]->name, s->details[k]).text));
        }
        if (s->rewind_ms == 0)
            continue;
        (void)snprintf(text, sizeof text, CODED(feed_since, "%s since %s"), list.feeds[i]->name,
                       feed_rewind_text(s->rewind_ms).text);
        warning_add(f, WARNING_FEED_NOT_REWOUND, bytes_of_str(text));
    }
}

static void emit_warnings(struct emit *e, const char *feed, const struct feed_summary *s)
{
    char text[512];
    size_t n = 0;
    for (enum feed_warning k = 0; k < FEED_WARNINGS; k++) {
        const struct warning_words *words = warning_of_feeds(k);
        if (!s->warns[k])
            continue;
        if (n++ == 0)
            emit_array(e, "warnings");
        (void)snprintf(text, sizeof text, "%s%s", words->text,
                       name_concerned(feed, s->details[k]).text);
        emit_object(e, NULL);
        emit_string(e, "warning", words->name);
        codes_emit_string(e, "text", text);
        codes_emit_string(e, "remedy", words->remedy);
        emit_end(e);
    }
    if (n > 0)
        emit_end(e);
}

static void emit_feed(struct emit *e, const struct cluster_feed *feed, const struct feed_summary *s)
{
    emit_object(e, NULL);
    emit_string(e, "name", feed->name);
    emit_string(e, "topic", feed->topic);
    emit_string(e, "format", FEED_FORMAT_NAMES[feed->format]);
    if (feed->rejects)
        emit_string(e, "rejects", feed->rejects);
    emit_string(e, "state", feed_condition_name(s->condition));
    codes_emit_string(e, "reason", s->reason);
    emit_unsigned(e, "partitions", s->n_partitions);
    emit_unsigned(e, "stopped", s->n_stopped);
    if (s->n_partitions > 0 && s->condition != FEED_CONDITION_FAILS) {
        emit_unsigned(e, "lag", s->lag);
        emit_integer(e, "behind_ms", s->behind_ms);
    }
    emit_unsigned(e, "rows", s->rows);
    emit_unsigned(e, "refused", s->refused);
    if (s->refused > 0)
        emit_integer(e, "refused_age_ms", s->refused_age_ms);
    if (s->rewind_ms > 0)
        emit_string(e, "rewind", feed_rewind_text(s->rewind_ms).text);
    if (s->changed_ms > 0)
        emit_integer(e, "last_change_ms", s->changed_ms);
    emit_warnings(e, feed->name, s);
    emit_end(e);
}

bool health_emit_feeds(struct emit *e, const struct cluster_status *v)
{
    struct feed_list list;
    if (!list_feeds(v, &list))
        return false;
    emit_object(e, NULL);
    emit_array(e, "feeds");
    for (size_t i = 0; i < list.n; i++)
        emit_feed(e, list.feeds[i], &list.sums[i]);
    emit_end(e);
    feed_sql_emit_all(e, v, false);
    emit_end(e);
    return true;
}
