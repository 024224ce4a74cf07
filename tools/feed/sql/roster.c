#include "roster.h"

#include "sql_lease.h"

#include <base/arena_must.h>
#include <base/hash.h>

#include <inttypes.h>

const struct cluster_feed_table *roster_find_declared(const struct cluster_feed *feed,
                                                      const char *name)
{
    for (size_t i = 0; i < feed->n_queries; i++) {
        if (strcmp(feed->queries[i].name, name) == 0)
            return &feed->queries[i];
    }
    return NULL;
}

const Oneid__V1__SentQuery *roster_find_listed(const Oneid__V1__SentQueries *all, const char *feed,
                                               const char *name)
{
    for (size_t i = 0; i < all->n_queries; i++) {
        if (strcmp(all->queries[i]->feed, feed) == 0 && strcmp(all->queries[i]->name, name) == 0)
            return all->queries[i];
    }
    return NULL;
}

Oneid__Feed__QueryProgress *roster_find_progress(const Oneid__Feed__Progress *p, uint32_t number)
{
    for (size_t i = 0; i < p->n_queries; i++) {
        if (p->queries[i]->number == number)
            return p->queries[i];
    }
    return NULL;
}

/* Keeps the progress of an undeclared query while the list has it, because it may be renamed. */
static void prune(struct tracker_shared *s, const Oneid__V1__SentQueries *all,
                  Oneid__Feed__Progress *progress)
{
    size_t kept = 0;
    for (size_t i = 0; i < progress->n_queries; i++) {
        Oneid__Feed__QueryProgress *p = progress->queries[i];
        size_t at = 0;
        while (at < all->n_queries && all->queries[at]->number != p->number)
            at++;
        if (at == all->n_queries || strcmp(all->queries[at]->feed, s->feed->name) != 0)
            continue;
        progress->queries[kept++] = p;
        if (p->is_declared && !roster_find_declared(s->feed, all->queries[at]->name)) {
            p->is_declared = false;
            s->must_store = true;
        }
    }
    progress->n_queries = kept;
}

/* A query of this feed that is no longer declared, or one of a feed that has read the same database
 * and has left the cluster file. */
static enum error_code is_former(struct tracker_shared *s, const Oneid__V1__SentQuery *q,
                                 uint64_t database, bool *out, struct error *err)
{
    Oneid__Feed__Lease *lease;
    *out = strcmp(q->feed, s->feed->name) == 0 && !roster_find_declared(s->feed, q->name);
    if (cluster_find_feed(s->config, q->feed))
        return ERR_OK;
    if (sql_lease_read(&(struct sql_lease){.client = s->client, .feed = q->feed}, &s->arena, &lease,
                       err))
        return err->code;
    *out = lease->progress->database == database;
    return ERR_OK;
}

static enum error_code look_for_former(struct tracker_shared *s, const Oneid__V1__SentQueries *all,
                                       uint64_t database, struct error *wait, struct error *err)
{
    for (size_t i = 0; i < all->n_queries && !wait->code; i++) {
        const Oneid__V1__SentQuery *q = all->queries[i];
        bool is_candidate, is_own = strcmp(q->feed, s->feed->name) == 0;
        struct sent_counts counts = {0};
        char name[2 * (SENT_QUERY_NAME_MAX + 1)];
        if (is_former(s, q, database, &is_candidate, err) ||
            (is_candidate && sent_rows_count(s->client, q->number, &counts, err)))
            return err->code;
        (void)snprintf(name, sizeof name, "%s%s%s", is_own ? "" : q->feed, is_own ? "" : "/",
                       q->name);
        if (tracker_known(&counts) > 0 && !is_own && roster_find_declared(s->feed, q->name) &&
            !roster_find_listed(all, s->feed->name, q->name))
            (void)error_set(
                wait, ERR_CONFLICT,
                CODED(sql_former_feed,
                      "it waits, because the feed may have been renamed; run oneid-feed "
                      "--rename %s=%s and likewise for each query, or else --forget or "
                      "--remove"),
                name, q->name);
        else if (tracker_known(&counts) > 0)
            (void)error_set(wait, ERR_CONFLICT,
                            CODED(sql_former_query,
                                  "it waits, because it may be the former query '%s' with %" PRIu64
                                  " rows; give that name as OLD to oneid-feed --rename OLD=NEW, "
                                  "--forget OLD or --remove OLD"),
                            name, tracker_known(&counts));
    }
    return ERR_OK;
}

static Oneid__Feed__QueryProgress *add_progress(Oneid__Feed__Progress *p, struct arena *arena)
{
    Oneid__Feed__QueryProgress **all = arena_must(arena, (p->n_queries + 1) * sizeof(void *));
    for (size_t i = 0; i < p->n_queries; i++)
        all[i] = p->queries[i];
    p->queries = all;
    return all[p->n_queries++] = arena_must(arena, sizeof **all);
}

/* A query without rows starts anew, as after --remove. */
static enum error_code assign(struct tracker *t, Oneid__Feed__Progress *progress,
                              struct arena *arena, struct error *err)
{
    struct tracker_shared *s = t->shared;
    uint32_t number;
    if (sent_rows_open_query(s->client, s->feed->name, t->report->name, &number, err) ||
        sent_rows_count(s->client, number, &t->work.counts, err))
        return err->code;
    Oneid__Feed__QueryProgress *p = roster_find_progress(progress, number);
    bool has_rows = tracker_known(&t->work.counts) > 0;
    if (!p || (!p->is_declared && !has_rows)) {
        oneid__feed__query_progress__init(p = p ? p : add_progress(progress, arena));
        p->number = number;
        p->started_ms = clock_wall_ms();
    }
    p->is_declared = s->must_store = true;
    t->work.progress = p;
    t->work.state = state_resume(p, t->file.hash, has_rows);
    if (t->work.state.stage != STAGE_FOLLOWS) /* another file was compared */
        oneid__v1__feed_read_back__init(&t->report->read);
    return ERR_OK;
}

enum error_code roster_assign(struct tracker *trackers, Oneid__Feed__Progress *progress,
                              struct arena *arena, struct error *wait, struct error *err)
{
    struct tracker_shared *s = trackers->shared;
    const struct cluster_database *d = s->feed->database;
    const Oneid__V1__SentQueries *all;
    *wait = (struct error){0};
    progress->database =
        hash64_seed(bytes_of_str(d->name), hash64_seed(bytes_of_str(d->host), d->port));
    if (sent_rows_list_queries(s->client, &s->arena, &all, err) ||
        look_for_former(s, all, progress->database, wait, err))
        return err->code;
    prune(s, all, progress);
    for (struct tracker *t = trackers; t < trackers + s->feed->n_queries; t++) {
        bool may_start = !wait->code || roster_find_listed(all, s->feed->name, t->report->name);
        if (!t->work.progress && may_start && assign(t, progress, arena, err))
            return err->code;
    }
    return ERR_OK;
}
