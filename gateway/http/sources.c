#include "sources.h"

#include <base/alloc.h>
#include <metrics/metrics.h>

#include <stdio.h>
#include <stdlib.h>

enum { UNIT = 1000 };

static struct source **all_of(const struct sources *s)
{
    return (struct source **)(void *)s->all.data;
}

static size_t count(const struct sources *s)
{
    return s->all.len / sizeof(struct source *);
}

/* The place where the hash is or belongs. Timing tells about hashes only, not about keys. */
static size_t place_of(const struct sources *s, const uint8_t *hash, bool *found)
{
    size_t low = 0, high = count(s);
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (memcmp(all_of(s)[middle]->config.hash, hash, SOURCE_HASH_SIZE) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    *found = low < count(s) && memcmp(all_of(s)[low]->config.hash, hash, SOURCE_HASH_SIZE) == 0;
    return low;
}

void sources_set(struct sources *s, const struct cluster_source *list, size_t n)
{
    for (size_t i = 0; i < count(s); i++)
        all_of(s)[i]->config.rights = 0;
    for (size_t i = 0; i < n; i++) {
        bool found;
        size_t at = place_of(s, list[i].hash, &found), after = count(s) - at;
        if (!found) {
            (void)buf_reserve(&s->all, sizeof(struct source *));
            s->all.len += sizeof(struct source *);
            memmove(all_of(s) + at + 1, all_of(s) + at, after * sizeof(struct source *));
            all_of(s)[at] = zalloc_or_abort(sizeof(struct source));
        }
        struct source *source = all_of(s)[at];
        if (source->config.rate != list[i].rate)
            source->credit = (int64_t)list[i].rate * UNIT;
        source->config = list[i];
    }
}

void sources_close(struct sources *s)
{
    for (size_t i = 0; i < count(s); i++)
        free(all_of(s)[i]);
    buf_free(&s->all);
}

struct source *sources_find(const struct sources *s, struct bytes key)
{
    uint8_t hash[SOURCE_HASH_SIZE];
    bool found;
    if (key.len == 0)
        return NULL;
    source_key_hash(key, hash);
    size_t at = place_of(s, hash, &found);
    return found && all_of(s)[at]->config.rights ? all_of(s)[at] : NULL;
}

unsigned source_wait_seconds(struct source *s, msec_t now)
{
    int64_t rate = s->config.rate, second = rate * UNIT;
    if (rate == 0)
        return 0;
    s->credit += (now - s->credited_at < MSEC_PER_DAY ? now - s->credited_at : MSEC_PER_DAY) * rate;
    s->credit = s->credit < second ? s->credit : second;
    s->credited_at = now;
    return s->credit >= UNIT ? 0 : (unsigned)((UNIT - s->credit + second - 1) / second);
}

void source_charge(struct source *s, size_t units)
{
    if (s->config.rate)
        s->credit -= (int64_t)units * UNIT;
}

/* Keys of one name share a sample. */
static void put_family(const struct sources *s, const char *name, bool throttled, struct buf *out)
{
    for (size_t i = 0; i < count(s); i++) {
        const char *source = all_of(s)[i]->config.name;
        uint64_t sum = 0;
        bool is_first = true;
        for (size_t j = 0; j < count(s) && is_first; j++) {
            const struct source *other = all_of(s)[j];
            if (strcmp(other->config.name, source) != 0)
                continue;
            is_first = j >= i;
            sum += throttled ? other->throttled : other->requests;
        }
        char labels[SOURCE_NAME_MAX + 16];
        (void)snprintf(labels, sizeof labels, "source=\"%s\"", source);
        if (is_first)
            metrics_value(out, name, labels, sum);
    }
}

void sources_metrics(const struct sources *s, struct buf *out)
{
    static const char REQUESTS[] = "oneid_gateway_source_requests_total",
                      THROTTLED[] = "oneid_gateway_source_throttled_total";
    metrics_family(out, REQUESTS, METRIC_COUNTER, "Requests with a valid key.");
    put_family(s, REQUESTS, false, out);
    metrics_family(out, THROTTLED, METRIC_COUNTER, "Requests over a source's rate or share.");
    put_family(s, THROTTLED, true, out);
}
