#include <proto/ignored.h>

#include <base/arena_must.h>
#include <base/hash.h>
#include <cluster/schema.h>

#include <assert.h>
#include <string.h>

struct tally {
    uint64_t count;
    msec_t first_ms, last_ms;
};

struct row {
    uint64_t hash;
    struct tally tally;
    size_t len;
    char what[IGNORED_WHAT_MAX];
};

/* The first one has no name. It stays, and its rest takes the counts of sources that are gone. */
struct source {
    struct buf rows;
    struct tally all, rest;
    size_t len;
    char name[SOURCE_MAX_LEN];
};

static size_t n_sources(const struct ignored *g)
{
    return g->sources.len / sizeof(struct source);
}

static struct source *source_at(const struct ignored *g, size_t i)
{
    return (struct source *)(void *)g->sources.data + i;
}

static size_t n_rows(const struct source *s)
{
    return s->rows.len / sizeof(struct row);
}

static struct row *row_at(const struct source *s, size_t i)
{
    return (struct row *)(void *)s->rows.data + i;
}

void ignored_free(struct ignored *g)
{
    for (size_t i = 0; i < n_sources(g); i++)
        buf_free(&source_at(g, i)->rows);
    buf_free(&g->sources);
    g->n_rows = 0;
}

/* --- counting --- */

static void add_tally(struct tally *to, struct tally t)
{
    if (t.count == 0)
        return;
    if (to->count == 0 || t.first_ms < to->first_ms)
        to->first_ms = t.first_ms;
    if (to->count == 0 || t.last_ms > to->last_ms)
        to->last_ms = t.last_ms;
    to->count = t.count > UINT64_MAX - to->count ? UINT64_MAX : to->count + t.count;
}

/* Invented names are rare, so the rare go first. Before them goes what was not seen for a day, or
 * a past flood would keep its places. */
static bool goes_first(const struct tally *a, const struct tally *b, msec_t now_ms)
{
    msec_t yesterday_ms = now_ms - MSEC_PER_DAY;
    if (a->last_ms < yesterday_ms || b->last_ms < yesterday_ms || a->count == b->count)
        return a->last_ms < b->last_ms;
    return a->count < b->count;
}

static struct source *empty_weakest_source(struct ignored *g, msec_t now_ms)
{
    struct source *nameless = source_at(g, 0), *weakest = source_at(g, 1);
    for (size_t i = 2; i < n_sources(g); i++) {
        if (goes_first(&source_at(g, i)->all, &weakest->all, now_ms))
            weakest = source_at(g, i);
    }
    add_tally(&nameless->rest, weakest->all);
    g->n_rows -= n_rows(weakest);
    buf_free(&weakest->rows);
    *weakest = (struct source){0};
    return weakest;
}

static struct source *append_source(struct ignored *g)
{
    buf_put(&g->sources, &(struct source){0}, sizeof(struct source));
    return source_at(g, n_sources(g) - 1);
}

static struct source *source_of(struct ignored *g, struct bytes name, msec_t now_ms)
{
    if (ignored_is_empty(g))
        (void)append_source(g);
    for (size_t i = 0; i < n_sources(g); i++) {
        struct source *s = source_at(g, i);
        if (bytes_equal(bytes_of(s->name, s->len), name))
            return s;
    }
    struct source *s =
        n_sources(g) < IGNORED_SOURCES ? append_source(g) : empty_weakest_source(g, now_ms);
    s->len = name.len;
    memcpy(s->name, name.data, name.len);
    return s;
}

static void drop_weakest_row(struct ignored *g, struct source *s, msec_t now_ms)
{
    struct row *weakest = row_at(s, 0);
    for (size_t i = 1; i < n_rows(s); i++) {
        if (goes_first(&row_at(s, i)->tally, &weakest->tally, now_ms))
            weakest = row_at(s, i);
    }
    add_tally(&s->rest, weakest->tally);
    memmove(weakest, row_at(s, n_rows(s) - 1), sizeof *weakest);
    s->rows.len -= sizeof *weakest;
    g->n_rows--;
}

/* Only a source with more rows gives one up for `s`. */
static void make_room(struct ignored *g, struct source *s, msec_t now_ms)
{
    if (n_rows(s) < IGNORED_ROWS_OF_SOURCE && g->n_rows < IGNORED_ROWS)
        return;
    struct source *largest = s;
    for (size_t i = 0; i < n_sources(g); i++) {
        if (n_rows(source_at(g, i)) > n_rows(largest))
            largest = source_at(g, i);
    }
    drop_weakest_row(g, largest, now_ms);
}

static struct row *row_of(struct ignored *g, struct source *s, struct bytes what, msec_t now_ms)
{
    uint64_t hash = hash64(what);
    for (size_t i = 0, n = n_rows(s); i < n; i++) {
        struct row *r = row_at(s, i);
        if (r->hash == hash && bytes_equal(bytes_of(r->what, r->len), what))
            return r;
    }
    struct row fresh = {.hash = hash, .len = what.len};
    memcpy(fresh.what, what.data, what.len);
    make_room(g, s, now_ms);
    buf_put(&s->rows, &fresh, sizeof fresh);
    g->n_rows++;
    return row_at(s, n_rows(s) - 1);
}

static struct bytes cut(struct bytes text, size_t most)
{
    if (text.len <= most)
        return text;
    while (most > 0 && (text.data[most] & 0xC0) == 0x80) /* not within a character */
        most--;
    return bytes_of(text.data, most);
}

static void add(struct ignored *g, struct bytes source, struct bytes what, struct tally t)
{
    if (t.count == 0)
        return;
    struct source *s = source_of(g, cut(source, SOURCE_MAX_LEN), t.last_ms);
    what = cut(what, IGNORED_WHAT_MAX);
    add_tally(&s->all, t);
    add_tally(what.len ? &row_of(g, s, what, t.last_ms)->tally : &s->rest, t);
}

void ignored_note(struct ignored *g, struct bytes source, struct bytes what, uint64_t count,
                  msec_t now_ms)
{
    add(g, source, what, (struct tally){count, now_ms, now_ms});
}

void ignored_note_refusal(struct ignored *g, struct bytes source, struct bytes reason,
                          msec_t now_ms)
{
    char text[IGNORED_WHAT_MAX] = "refused: ";
    size_t len = strlen(text);
    reason = cut(reason, sizeof text - len);
    if (reason.len > 0)
        memcpy(text + len, reason.data, reason.len);
    ignored_note(g, source, bytes_of(text, len + reason.len), 1, now_ms);
}

void ignored_add(struct ignored *g, const Oneid__V1__StatusIgnored *row)
{
    add(g, bytes_of_binary(row->source), bytes_of_binary(row->what),
        (struct tally){row->count, row->first_ms, row->last_ms});
}

void ignored_merge(struct ignored *g, const struct ignored *from)
{
    struct arena arena = {0};
    Oneid__V1__IgnoredList list = ignored_rows(from, &arena);
    for (size_t i = 0; i < list.n_rows; i++)
        ignored_add(g, list.rows[i]);
    arena_close(&arena);
}

/* --- messages --- */

static Oneid__V1__StatusIgnored *message_of(const struct source *s, struct bytes what,
                                            struct tally t, struct arena *arena)
{
    Oneid__V1__StatusIgnored *row = arena_must(arena, sizeof *row);
    *row = (Oneid__V1__StatusIgnored){
        GENERATED(status_ignored),     .source = binary_of_bytes(bytes_of(s->name, s->len)),
        .what = binary_of_bytes(what), .count = t.count,
        .first_ms = t.first_ms,        .last_ms = t.last_ms};
    return row;
}

Oneid__V1__IgnoredList ignored_rows(const struct ignored *g, struct arena *arena)
{
    Oneid__V1__IgnoredList list = {
        GENERATED(ignored_list), .rows = arena_must(arena, (g->n_rows + n_sources(g) + 1) *
                                                               sizeof(Oneid__V1__StatusIgnored *))};
    for (size_t i = 0; i < n_sources(g); i++) {
        const struct source *s = source_at(g, i);
        for (size_t k = 0; k < n_rows(s); k++) {
            const struct row *r = row_at(s, k);
            list.rows[list.n_rows++] = message_of(s, bytes_of(r->what, r->len), r->tally, arena);
        }
        if (s->rest.count > 0)
            list.rows[list.n_rows++] = message_of(s, bytes_of_str(""), s->rest, arena);
    }
    return list;
}

Oneid__V1__IgnoredList *ignored_unpack(struct bytes packed, struct arena *arena, struct error *err)
{
    Oneid__V1__IgnoredList *list =
        generated_unpack(&oneid__v1__ignored_list__descriptor, packed, arena, err);
    if (!list ||
        (list->n_rows <= IGNORED_ROWS + IGNORED_SOURCES && list->n_senders <= IGNORED_SENDERS))
        return list;
    (void)error_set(err, ERR_MALFORMED, "the list has too many rows or senders");
    return NULL;
}

size_t ignored_admit_sender(Oneid__V1__IgnoredSender *const *known, size_t n_known,
                            Oneid__V1__IgnoredSender *sender,
                            Oneid__V1__IgnoredSender *out[IGNORED_SENDERS])
{
    size_t n = 0;
    out[n++] = sender;
    for (size_t i = 0; i < n_known; i++) {
        if (known[i]->id == sender->id && known[i]->number >= sender->number)
            return 0;
        if (known[i]->id != sender->id && n < IGNORED_SENDERS)
            out[n++] = known[i];
    }
    return n;
}

/* --- the outbox --- */

void ignored_seal(struct ignored_outbox *o)
{
    assert(o->report.len == 0);
    struct arena arena = {0};
    Oneid__V1__IgnoredSender self = {GENERATED(ignored_sender), .id = o->sender,
                                     .number = ++o->number};
    Oneid__V1__IgnoredSender *senders[] = {&self};
    Oneid__V1__IgnoredList list = ignored_rows(&o->open, &arena);
    list.senders = senders;
    list.n_senders = 1;
    generated_pack(&list.base, &o->report);
    arena_close(&arena);
    ignored_free(&o->open);
}

void ignored_confirm(struct ignored_outbox *o)
{
    buf_free(&o->report);
}

void ignored_outbox_free(struct ignored_outbox *o)
{
    ignored_free(&o->open);
    buf_free(&o->report);
}
