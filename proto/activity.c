#include <proto/activity.h>

#include <cluster/schema.h>

#include <string.h>

/* A day has them in the order of their names. */
struct channel {
    struct activity_figures figures;
    uint8_t len;
    char name[SOURCE_MAX_LEN];
};

static size_t n_channels(const struct activity_day *d)
{
    return d->channels.len / sizeof(struct channel);
}

static struct channel *channel_at(const struct activity_day *d, size_t i)
{
    return (struct channel *)(void *)d->channels.data + i;
}

static struct bytes name_of(const struct channel *c)
{
    return bytes_of(c->name, c->len);
}

/* --- a day --- */

void activity_sum(struct activity_figures *to, struct activity_figures f)
{
    to->events += f.events;
    to->new_members += f.new_members;
    to->merges += f.merges;
}

/* If the day lacks the channel, `at` is where it belongs. */
static bool find(const struct activity_day *d, struct bytes name, size_t *at)
{
    size_t low = 0, high = n_channels(d);
    while (low < high) {
        *at = low + (high - low) / 2;
        int order = bytes_compare(name, name_of(channel_at(d, *at)));
        if (order == 0)
            return true;
        if (order < 0)
            high = *at;
        else
            low = *at + 1;
    }
    *at = low;
    return false;
}

static void insert(struct activity_day *d, size_t at, struct bytes name)
{
    struct channel fresh = {.len = (uint8_t)name.len};
    size_t behind = n_channels(d) - at;
    if (name.len > 0)
        memcpy(fresh.name, name.data, name.len);
    buf_put(&d->channels, &fresh, sizeof fresh);
    memmove(channel_at(d, at + 1), channel_at(d, at), behind * sizeof fresh);
    *channel_at(d, at) = fresh;
}

static void add(struct activity_day *d, struct bytes name, struct activity_figures f)
{
    size_t at = 0;
    if (n_channels(d) == 0)
        insert(d, 0, bytes_of_str(""));
    if (!find(d, name, &at)) {
        if (n_channels(d) <= ACTIVITY_CHANNELS && name.len <= SOURCE_MAX_LEN)
            insert(d, at, name);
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

void activity_day_merge(struct activity_day *d, const Oneid__V1__ActivityDay *from)
{
    for (size_t i = 0; i < from->n_channels; i++)
        add(d, bytes_of_binary(from->channels[i]), activity_figures_at(from, i));
}

void activity_day_take(struct activity_day *d, struct buf *out)
{
    enum { MOST = ACTIVITY_CHANNELS + 1 };
    ProtobufCBinaryData names[MOST];
    uint64_t events[MOST], new_members[MOST], merges[MOST];
    size_t n = n_channels(d);
    for (size_t i = 0; i < n; i++) {
        const struct channel *c = channel_at(d, i);
        names[i] = binary_of_bytes(name_of(c));
        events[i] = c->figures.events;
        new_members[i] = c->figures.new_members;
        merges[i] = c->figures.merges;
    }
    Oneid__V1__ActivityDay day = {GENERATED(activity_day), .day = d->day,
                                  .channels = names,       .events = events,
                                  .merges = merges,        .new_members = new_members};
    day.n_channels = day.n_events = day.n_new_members = day.n_merges = n;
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
        if (d->n_events != n || d->n_new_members != n || d->n_merges != n) {
            (void)error_set(err, ERR_MALFORMED, "the lists of a day differ in length");
            return NULL;
        }
    }
    return list;
}

/* --- the ledger --- */

void activity_note(struct activity_ledger *l, int32_t today, int32_t day, struct bytes channel,
                   struct activity_figures f)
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
    add(d, channel, f);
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
