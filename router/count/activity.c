/* The cluster's daily activity: from the reply of shard 0 to a table of what the key may see. */
#include "plain_table.h"

#include <base/hash.h>
#include <base/iso_time.h>
#include <proto/activity.h>

#include <stdlib.h>
#include <string.h>

enum { ROWS_MAX = 20000 };
enum { DAY, CHANNEL, EVENTS, NEW_MEMBERS, MERGES, INCOMPLETE, COLUMNS };

enum error_code activity_plan(struct gather *g)
{
    if (rules_require(g->catalogue->rules, RULES_ACTIVITY, "daily activity", &g->err) != ERR_OK)
        return g->err.code;
    if (g->wanted > ACTIVITY_DAYS)
        return error_set(&g->err, ERR_INVALID, "days: activity is kept for %d days", ACTIVITY_DAYS);
    return ERR_OK;
}

/* A channel over all days of the table. */
struct channel {
    struct bytes name;
    uint64_t weight;
    size_t n_rows;
    bool is_shown;
};

struct reading {
    struct gather *g;
    const Oneid__V1__ActivityDay *days[ACTIVITY_DAYS]; /* from the first; NULL: nothing counted */
    int32_t first_day, first_whole_day;
    bool sees_events;
    struct channel **slots; /* a hash table; NULL: the key sees no channels */
    size_t n_slots;
    struct plain_table table;
};

/* The sum of all events would give away the number of the hidden ones. */
static bool sees_all_events(const struct gather *g)
{
    const struct schema *schema = &g->catalogue->schema->config->schema;
    for (size_t i = 0; i < schema->n_events; i++) {
        if (!grant_may_see(g->grant, DATUM_EVENT, bytes_of_str(schema->events[i].name)))
            return false;
    }
    return true;
}

static struct activity_figures visible(const struct reading *r, const Oneid__V1__ActivityDay *d,
                                       size_t i)
{
    struct activity_figures f = activity_figures_at(d, i);
    f.events = r->sees_events ? f.events : 0;
    return f;
}

/* --- the channels that get rows of their own --- */

static struct channel **slot_of(const struct reading *r, ProtobufCBinaryData name)
{
    size_t at = hash64(bytes_of_binary(name)) % r->n_slots;
    while (r->slots[at] && !bytes_equal(r->slots[at]->name, bytes_of_binary(name)))
        at = (at + 1) % r->n_slots;
    return &r->slots[at];
}

static bool weigh_day(struct reading *r, const Oneid__V1__ActivityDay *d, struct channel **all,
                      size_t *n)
{
    for (size_t i = 0; d && i < d->n_channels; i++) {
        struct activity_figures f = visible(r, d, i);
        if (d->channels[i].len == 0 || activity_is_zero(f))
            continue;
        struct channel **slot = slot_of(r, d->channels[i]);
        if (!*slot) {
            *slot = all[(*n)++] = arena_alloc(&r->g->arena, sizeof **slot);
            if (!*slot)
                return false;
            **slot = (struct channel){.name = bytes_of_binary(d->channels[i])};
        }
        (*slot)->weight += f.events + f.new_members + f.merges;
        (*slot)->n_rows++;
    }
    return true;
}

static int by_weight(const void *left, const void *right)
{
    const struct channel *a = *(struct channel *const *)left, *b = *(struct channel *const *)right;
    if (a->weight != b->weight)
        return a->weight < b->weight ? 1 : -1;
    return bytes_compare(a->name, b->name);
}

/* A channel is shown on all its days or on none, so that its sum is whole. False: no memory. */
static bool choose_channels(struct reading *r, size_t n_rows)
{
    struct channel **all = arena_alloc(&r->g->arena, (n_rows + 1) * sizeof(void *));
    size_t n = 0, room = ROWS_MAX - r->g->wanted;
    r->n_slots = 2 * n_rows + 1;
    r->slots = arena_alloc(&r->g->arena, r->n_slots * sizeof(void *));
    if (!all || !r->slots)
        return false;
    memset((void *)r->slots, 0, r->n_slots * sizeof(void *));
    for (size_t k = 0; k < r->g->wanted; k++) {
        if (!weigh_day(r, r->days[k], all, &n))
            return false;
    }
    qsort((void *)all, n, sizeof(void *), by_weight);
    for (size_t i = 0; i < n && all[i]->n_rows <= room; i++) {
        all[i]->is_shown = true;
        room -= all[i]->n_rows;
    }
    return true;
}

/* --- rows --- */

static void add_row(struct reading *r, int32_t day, struct bytes channel, struct activity_figures f)
{
    struct plain_table *t = &r->table;
    bool is_whole = day >= r->first_whole_day, is_known = is_whole || !activity_is_zero(f);
    plain_table_add(t, DAY, bytes_of_str(iso_time_date(day).text));
    plain_table_add(t, CHANNEL, channel);
    plain_table_add_number(t, EVENTS, f.events, is_known && r->sees_events);
    plain_table_add_number(t, NEW_MEMBERS, f.new_members, is_known);
    plain_table_add_number(t, MERGES, f.merges, is_known);
    plain_table_add(t, INCOMPLETE, bytes_of_str(is_whole ? "0" : "1"));
}

/* Each day has a row, and that of the others comes last. */
static void add_day(struct reading *r, int32_t day)
{
    const Oneid__V1__ActivityDay *d = r->days[day - r->first_day];
    struct activity_figures others = {0};
    bool has_row = false;
    for (size_t i = 0; d && i < d->n_channels; i++) {
        struct activity_figures f = visible(r, d, i);
        const struct channel *c = r->slots ? *slot_of(r, d->channels[i]) : NULL;
        if (c && c->is_shown && !activity_is_zero(f)) {
            add_row(r, day, c->name, f);
            has_row = true;
        } else {
            activity_sum(&others, f);
        }
    }
    if (!has_row || !activity_is_zero(others))
        add_row(r, day, bytes_of_str(""), others);
}

enum error_code activity_take(struct gather *g, const struct reply *reply)
{
    static const struct plain_column HEAD[COLUMNS] = {
        {"day", PLAIN_KIND(DATE)},     {"channel", PLAIN_KIND(TEXT)},
        {"events", PLAIN_KIND(WHOLE)}, {"new_members", PLAIN_KIND(WHOLE)},
        {"merges", PLAIN_KIND(WHOLE)}, {"incomplete", PLAIN_KIND(TRUTH)}};
    const Oneid__V1__ActivityList *list = activity_unpack(reply->content, &g->arena, &g->err);
    if (!list)
        return g->err.code;
    int32_t today = g->command.today;
    struct reading r = {.g = g,
                        .first_day = today - (int32_t)g->wanted + 1,
                        .first_whole_day = list->first_whole_day,
                        .sees_events = !grant_hides(g->grant) || sees_all_events(g)};
    size_t n_rows = g->wanted;
    for (size_t i = 0; i < list->n_days; i++) {
        const Oneid__V1__ActivityDay *d = list->days[i];
        if (d->day < r.first_day || d->day > today)
            continue;
        r.days[d->day - r.first_day] = d;
        n_rows += d->n_channels;
    }
    if (grant_may_see(g->grant, DATUM_CHANNELS, bytes_of_str("")) && !choose_channels(&r, n_rows))
        return error_set(&g->err, ERR_NOMEM, "answer");
    plain_table_open(&r.table, g, HEAD, COLUMNS, n_rows < ROWS_MAX ? n_rows : ROWS_MAX);
    for (int32_t day = r.first_day; day <= today; day++)
        add_day(&r, day);
    return plain_table_answer(&r.table, EVENTS);
}
