#include "ignored.h"

#include <base/hash.h>

#include <string.h>

static size_t least_recent(const struct ignored *g)
{
    size_t oldest = 0;
    for (size_t i = 1; i < g->n; i++) {
        if (g->rows[i].last_ms < g->rows[oldest].last_ms)
            oldest = i;
    }
    return oldest;
}

static uint16_t keep(char *to, size_t room, struct bytes from)
{
    size_t len = from.len;
    if (len > room) {
        len = room;
        while (len > 0 && (from.data[len] & 0xC0) == 0x80) /* not within a character */
            len--;
    }
    if (len > 0)
        memcpy(to, from.data, len);
    return (uint16_t)len;
}

static struct ignored_row *row_of(struct ignored *g, struct bytes source, struct bytes what)
{
    uint64_t hash = hash64_seed(what, hash64(source));
    size_t at = 0;
    while (at < g->n && g->hashes[at] != hash)
        at++;
    if (at < g->n)
        return &g->rows[at];
    if (g->n < IGNORED_ROWS) {
        g->n++;
    } else {
        at = least_recent(g);
        g->others += g->rows[at].count;
    }
    struct ignored_row *row = &g->rows[at];
    g->hashes[at] = hash;
    row->count = 0;
    row->source_len = keep(row->source, sizeof row->source, source);
    row->what_len = keep(row->what, sizeof row->what, what);
    return row;
}

void ignored_note(struct ignored *g, struct bytes source, struct bytes what, msec_t now_ms)
{
    struct ignored_row *row = row_of(g, source, what);
    row->count++;
    row->last_ms = now_ms;
}

size_t ignored_list(const struct ignored *g, Oneid__V1__StatusIgnored out[IGNORED_ROWS])
{
    for (size_t i = 0; i < g->n; i++) {
        const struct ignored_row *row = &g->rows[i];
        out[i] = (Oneid__V1__StatusIgnored){
            GENERATED(status_ignored),
            .source = binary_of_bytes(bytes_of(row->source, row->source_len)),
            .what = binary_of_bytes(bytes_of(row->what, row->what_len)), .count = row->count,
            .last_ms = row->last_ms};
    }
    return g->n;
}
