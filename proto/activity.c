#include <proto/activity.h>

#include <base/hash.h>

#include <string.h>

enum { DAY_CHANNELS_MAX = ACTIVITY_CHANNELS + 1 }; /* with the one for all others */
/* A day with so many rows tells no further import apart, which leaves room for channels. */
enum { IMPORTED_MAX = ACTIVITY_CHANNELS / 2 };

/* A day has them in the order of their hashes, and then of their imports. */
struct channel {
    uint64_t hash;
    uint32_t import;
    struct activity_figures figures;
};

static size_t n_channels(const struct activity_day *d)
{
    return d->channels.len / sizeof(struct channel);
}

static struct channel *channel_at(const struct activity_day *d, size_t i)
{
    return (struct channel *)(void *)d->channels.data + i;
}

uint64_t activity_channel_hash(struct bytes name)
{
    return name.len > 0 ? hash64(name) : 0;
}

/* --- a day --- */

void activity_sum(struct activity_figures *to, struct activity_figures f)
{
    to->events += f.events;
    to->new_members += f.new_members;
    to->merges += f.merges;
}

/* If the day lacks the channel, `at` is where it belongs. */
static bool find(const struct activity_day *d, uint64_t hash, uint32_t import, size_t *at)
{
    size_t low = 0, high = n_channels(d);
    while (low < high) {
        *at = low + (high - low) / 2;
        const struct channel *c = channel_at(d, *at);
        if (hash == c->hash && import == c->import)
            return true;
        if (hash < c->hash || (hash == c->hash && import < c->import))
            high = *at;
        else
            low = *at + 1;
    }
    *at = low;
    return false;
}

static void insert(struct activity_day *d, size_t at, uint64_t hash, uint32_t import)
{
    struct channel fresh = {.hash = hash, .import = import};
    size_t behind = n_channels(d) - at;
    buf_put(&d->channels, &fresh, sizeof fresh);
    memmove(channel_at(d, at + 1), channel_at(d, at), behind * sizeof fresh);
    *channel_at(d, at) = fresh;
}

static void add(struct activity_day *d, uint64_t hash, uint32_t import, struct activity_figures f)
{
    size_t at = 0;
    if (n_channels(d) == 0)
        insert(d, 0, 0, 0);
    if (import && n_channels(d) >= IMPORTED_MAX && !find(d, hash, import, &at))
        import = 0;
    if (!find(d, hash, import, &at)) {
        if (n_channels(d) < DAY_CHANNELS_MAX)
            insert(d, at, hash, import);
        else
            at = 0;
    }
    activity_sum(&channel_at(d, at)->figures, f);
}

struct activity_figures activity_figures_at(const Oneid__V1__ActivityDay *d, size_t channel)
{
    return (struct activity_figures){d->events[channel], d->new_members[channel],
                                     d->merges[channel]};
}

void activity_day_sift(struct activity_day *d, const Oneid__V1__ActivityDay *from,
                       bool (*keeps)(const void *ctx, uint32_t *import), const void *ctx)
{
    for (size_t i = 0; i < from->n_channels; i++) {
        uint32_t import = from->n_imports ? from->imports[i] : 0;
        if (!import || keeps(ctx, &import))
            add(d, from->channels[i], import, activity_figures_at(from, i));
    }
}

void activity_day_take(struct activity_day *d, struct buf *out)
{
    uint64_t hashes[DAY_CHANNELS_MAX], events[DAY_CHANNELS_MAX];
    uint64_t new_members[DAY_CHANNELS_MAX], merges[DAY_CHANNELS_MAX];
    uint32_t imports[DAY_CHANNELS_MAX], any_import = 0;
    size_t n = n_channels(d);
    for (size_t i = 0; i < n; i++) {
        const struct channel *c = channel_at(d, i);
        any_import |= imports[i] = c->import;
        hashes[i] = c->hash;
        events[i] = c->figures.events;
        new_members[i] = c->figures.new_members;
        merges[i] = c->figures.merges;
    }
    Oneid__V1__ActivityDay day = {GENERATED(activity_day), .day = d->day,
                                  .channels = hashes,      .events = events,
                                  .merges = merges,        .new_members = new_members};
    day.n_channels = day.n_events = day.n_new_members = day.n_merges = n;
    day.imports = imports;
    day.n_imports = any_import ? n : 0;
    Oneid__V1__ActivityDay *one = &day;
    Oneid__V1__ActivityList list = {GENERATED(activity_list), .n_days = 1, .days = &one};
    generated_pack(&list.base, out);
    buf_free(&d->channels);
}

Oneid__V1__ActivityList *activity_unpack(struct bytes packed, struct arena *arena,
                                         struct error *err)
{
    Oneid__V1__ActivityList *list =
        generated_unpack(&oneid__v1__activity_list__descriptor, packed, arena, err);
    for (size_t i = 0; list && i < list->n_days; i++) {
        const Oneid__V1__ActivityDay *d = list->days[i];
        size_t n = d->n_channels;
        if (n > DAY_CHANNELS_MAX || d->n_events != n || d->n_new_members != n || d->n_merges != n ||
            (d->n_imports != 0 && d->n_imports != n)) {
            (void)error_set(err, ERR_MALFORMED, "the lists of a day have wrong lengths");
            return NULL;
        }
    }
    return list;
}

/* --- the ledger --- */

void activity_note_import(struct activity_ledger *l, int32_t today, int32_t day,
                          struct bytes channel, uint32_t import, struct activity_figures f)
{
    if (day <= today - ACTIVITY_DAYS || activity_is_zero(f))
        return;
    if (day > today)
        day = today;
    struct activity_day *d = &l->days[activity_place(day)];
    l->n_days += n_channels(d) == 0;
    if (d->day != day)
        buf_reset(&d->channels);
    d->day = day;
    add(d, activity_channel_hash(channel), import, f);
}

void activity_seal(struct activity_ledger *l, struct buf *out)
{
    size_t days = 0, rows = 0;
    while (l->n_days > 0 && days < ACTIVITY_REPORT_DAYS && rows < ACTIVITY_REPORT_ROWS) {
        struct activity_day *d = &l->days[l->next];
        l->next = (l->next + 1) % ACTIVITY_PLACES;
        if (n_channels(d) == 0)
            continue;
        days++;
        rows += n_channels(d);
        l->n_days--;
        activity_day_take(d, out);
    }
}

void activity_ledger_free(struct activity_ledger *l)
{
    for (size_t i = 0; i < ACTIVITY_PLACES; i++)
        buf_free(&l->days[i].channels);
    l->n_days = 0;
}
