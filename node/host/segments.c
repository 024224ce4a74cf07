/* What the shard thread does for the schema and the saved segments: index and query threads get
 * each new catalogue, and the log gets the first schema and each new day. */
#include "parts.h"

#include <base/clock.h>
#include <segment/catalogue.h>

#include <assert.h>
#include <time.h>

enum { DAY_RETRY_MS = 1000, NAP_NS = 1000000 };

static void must(int rc)
{
    assert(rc == 0);
    (void)rc;
}

/* The process counts days in the schema's time zone from here on. False: it is not the newest. */
static bool take_newest(struct shard *s, const struct schema_version *v)
{
    struct host_schema *h = &s->shared->schema;
    struct error err;
    must(pthread_mutex_lock(&h->lock));
    bool is = v->number > h->number;
    if (is) {
        h->number = v->number;
        h->digest = hash64(schema_version_text(v));
    }
    if (is && clock_set_timezone(v->config->timezone) != 0) {
        (void)error_set(&err, ERR_CONFIG,
                        "this system lacks the cluster's time zone %s: install tzdata",
                        v->config->timezone);
        host_fatal(s->shared, "unknown_timezone", s->id, &err);
    }
    must(pthread_mutex_unlock(&h->lock));
    return is;
}

/* Logs another schema than the cluster file's once, whichever shard has it first. */
static void note_schema(struct shard *s, const struct schema_version *v)
{
    struct host_shared *h = s->shared;
    if (!v || !take_newest(s, v) || bytes_equal(schema_version_text(v), h->config->schema_text))
        return;
    log_event(h->log, LOG_LEVEL_WARN, "other_schema",
              "version=%u text=\"%s has another schema than the cluster, which goes by its own: "
              "see 'oneidctl schema diff'\"",
              v->number, h->config->path);
}

uint64_t host_schema_digest(struct host_shared *h)
{
    must(pthread_mutex_lock(&h->schema.lock));
    uint64_t digest = h->schema.digest;
    must(pthread_mutex_unlock(&h->schema.lock));
    return digest;
}

void shard_open_segments(struct shard *s)
{
    must(pthread_mutex_init(&s->catalogue_lock, NULL));
    s->catalogue = catalogue_keep(machine_catalogue(s->machine));
    note_schema(s, s->catalogue->schema);
}

void shard_close_segments(struct shard *s)
{
    if (!s->catalogue)
        return;
    catalogue_drop(s->catalogue);
    s->catalogue = NULL;
    must(pthread_mutex_destroy(&s->catalogue_lock));
}

/* The windows that saved segments look through are kept at write time. Those beyond the bound, and
 * those of segments that name them first, are added up when they are asked for. */
static void set_windows(struct shard *s)
{
    struct index_window windows[INDEX_WINDOWS_MAX];
    const struct catalogue *c = s->catalogue;
    size_t n = 0;
    for (size_t i = 0; i < c->n; i++) {
        if (c->entries[i].code == ERR_OK)
            n = index_windows_of(segment_expr(c->entries[i].segment), windows, n,
                                 INDEX_WINDOWS_MAX);
    }
    struct error err;
    if (index_set_windows(s->index, windows, n, &err) != ERR_OK)
        log_event(s->shared->log, LOG_LEVEL_WARN, "windows_not_kept", "shard=%u text=\"%s\"", s->id,
                  err.msg);
}

void shard_start_index(struct shard *s)
{
    set_windows(s);
}

/* Queries that run have their deadlines; new ones wait until the index is ready. */
static void follow_schema(struct shard *s)
{
    enum index_followed done;
    while ((done = index_follow_schema(s->index, machine_schema(s->machine))) == INDEX_IN_USE)
        (void)nanosleep(&(struct timespec){.tv_nsec = NAP_NS}, NULL);
    if (done != INDEX_EMPTIED)
        return;
    s->watch_generation = 0;
    s->index_today = 0;
    shard_fill_index(s, "the schema changed");
}

void shard_follow_machine(struct shard *s)
{
    struct catalogue *now = machine_catalogue(s->machine), *was = s->catalogue;
    if (now == was)
        return;
    if (now->schema != was->schema) {
        follow_schema(s);
        note_schema(s, now->schema);
    }
    (void)catalogue_keep(now);
    must(pthread_mutex_lock(&s->catalogue_lock));
    s->catalogue = now;
    must(pthread_mutex_unlock(&s->catalogue_lock));
    catalogue_drop(was);
    set_windows(s);
}

struct catalogue *shard_catalogue(struct shard *s)
{
    must(pthread_mutex_lock(&s->catalogue_lock));
    struct catalogue *c = catalogue_keep(s->catalogue);
    must(pthread_mutex_unlock(&s->catalogue_lock));
    return c;
}

bool shard_has_new_day(struct shard *s, struct command *out)
{
    *out = (struct command){.type = COMMAND_DAY, .today = clock_day_of_ms(shard_time_ms(s))};
    return s->catalogue->schema && out->today > machine_today(s->machine);
}

bool shard_wants_day(struct shard *s, msec_t now, struct command *out)
{
    if (!s->leader || s->stopping || !s->catalogue->schema || now < s->next_day_ms)
        return false;
    s->next_day_ms = now + DAY_RETRY_MS; /* looks at the calendar again then, too */
    return shard_has_new_day(s, out);
}

bool shard_wants_schema(const struct shard *s, struct command *out)
{
    *out = (struct command){.type = COMMAND_SCHEMA, .content = s->shared->config->schema_text};
    return s->id == 0 && s->leader && !s->stopping && !s->catalogue->schema && s->n_flying == 0;
}
