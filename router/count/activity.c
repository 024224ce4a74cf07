/* The cluster's daily activity: from the figures of shard 0, and the names that members have for
 * their channels, to a table of what the key may see. */
#include "plain_table.h"

#include <base/iso_time.h>
#include <proto/activity.h>

#include <stdlib.h>

enum { ROWS_MAX = 20000 };
enum { DAY, CHANNEL, EVENTS, NEW_MEMBERS, MERGES, INCOMPLETE, COLUMNS };

enum error_code activity_plan(struct gather *g)
{
    if (g->wanted > ACTIVITY_DAYS)
        return error_set(&g->err, ERR_INVALID, "days: activity is kept for %d days", ACTIVITY_DAYS);
    return ERR_OK;
}

/* A channel over all days of the table. */
struct channel {
    uint64_t hash;
    struct bytes name; /* empty: no shard has told it */
    uint64_t weight;
    size_t n_rows;
    bool is_chosen;
};

struct activity_reading {
    struct gather *g;
    const Oneid__V1__ActivityDay *days[ACTIVITY_DAYS]; /* from the first; NULL: nothing counted */
    int32_t first_day, first_whole_day;
    bool sees_events;
    struct channel **slots; /* a hash table; NULL: the key sees no channels */
    size_t n_slots;
    size_t n_rows;    /* at most */
    size_t n_unnamed; /* of the chosen channels */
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

static struct activity_figures visible(const struct activity_reading *r,
                                       const Oneid__V1__ActivityDay *d, size_t i)
{
    struct activity_figures f = activity_figures_at(d, i);
    f.events = r->sees_events ? f.events : 0;
    return f;
}

/* --- the channels that get rows of their own --- */

static struct channel **slot_of(const struct activity_reading *r, uint64_t hash)
{
    size_t at = hash % r->n_slots;
    while (r->slots[at] && r->slots[at]->hash != hash)
        at = (at + 1) % r->n_slots;
    return &r->slots[at];
}

static bool weigh_day(struct activity_reading *r, const Oneid__V1__ActivityDay *d,
                      struct channel **all, size_t *n)
{
    for (size_t i = 0; d && i < d->n_channels; i++) {
        struct activity_figures f = visible(r, d, i);
        if (d->channels[i] == 0 || activity_is_zero(f))
            continue;
        struct channel **slot = slot_of(r, d->channels[i]);
        if (!*slot) {
            *slot = all[(*n)++] = arena_alloc(&r->g->arena, sizeof **slot);
            if (!*slot)
                return false;
            **slot = (struct channel){.hash = d->channels[i]};
        }
        (*slot)->weight += f.events + f.new_members + f.merges;
        (*slot)->n_rows++;
    }
    return true;
}

static int by_hash(const void *left, const void *right)
{
    const struct channel *a = *(struct channel *const *)left, *b = *(struct channel *const *)right;
    return (a->hash > b->hash) - (a->hash < b->hash);
}

static int by_weight(const void *left, const void *right)
{
    const struct channel *a = *(struct channel *const *)left, *b = *(struct channel *const *)right;
    if (a->weight != b->weight)
        return a->weight < b->weight ? 1 : -1;
    return by_hash(left, right);
}

/* False: no memory. */
static bool plan_names(struct gather *g, struct channel **chosen, size_t n)
{
    uint8_t *hashes = arena_alloc(&g->arena, (n + 1) * sizeof(uint64_t));
    if (!hashes)
        return false;
    qsort((void *)chosen, n, sizeof(void *), by_hash);
    for (size_t i = 0; i < n; i++)
        bytes_store_u64(hashes + i * sizeof(uint64_t), chosen[i]->hash);
    g->query = true;
    g->command.type = COMMAND_CHANNELS;
    g->command.content = bytes_of(hashes, n * sizeof(uint64_t));
    g->command.version = g->catalogue && g->catalogue->schema ? g->catalogue->schema->number : 0;
    return true;
}

/* A channel is shown on all its days or on none, so that its sum is whole. False: no memory. */
static bool choose_channels(struct activity_reading *r)
{
    struct channel **all = arena_alloc(&r->g->arena, (r->n_rows + 1) * sizeof(void *));
    size_t n = 0, room = ROWS_MAX - r->g->wanted;
    r->n_slots = 2 * r->n_rows + 1;
    r->slots = arena_zalloc(&r->g->arena, r->n_slots * sizeof(void *));
    if (!all || !r->slots)
        return false;
    for (size_t k = 0; k < r->g->wanted; k++) {
        if (!weigh_day(r, r->days[k], all, &n))
            return false;
    }
    qsort((void *)all, n, sizeof(void *), by_weight);
    for (size_t i = 0; i < n && all[i]->n_rows <= room; i++) {
        all[i]->is_chosen = true;
        room -= all[i]->n_rows;
        r->n_unnamed++;
    }
    return plan_names(r->g, all, r->n_unnamed);
}

/* --- replies --- */

static enum error_code take_figures(struct gather *g, const struct reply *reply)
{
    const Oneid__V1__ActivityList *list = activity_unpack(reply->content, &g->arena, &g->err);
    if (!list)
        return g->err.code;
    struct activity_reading *r = g->activity = arena_alloc(&g->arena, sizeof *r);
    if (!r)
        return error_set(&g->err, ERR_NOMEM, "answer");
    *r = (struct activity_reading){.g = g,
                                   .first_day = g->command.today - (int32_t)g->wanted + 1,
                                   .first_whole_day = list->first_whole_day,
                                   .sees_events = !grant_hides(g->grant) || sees_all_events(g),
                                   .n_rows = g->wanted};
    for (size_t i = 0; i < list->n_days; i++) {
        const Oneid__V1__ActivityDay *d = list->days[i];
        if (d->day < r->first_day || d->day > g->command.today)
            continue;
        r->days[d->day - r->first_day] = d;
        r->n_rows += d->n_channels;
    }
    if (grant_may_see(g->grant, DATUM_CHANNELS, bytes_of_str("")) && !choose_channels(r))
        return error_set(&g->err, ERR_NOMEM, "answer");
    return ERR_OK;
}

static enum error_code take_names(struct activity_reading *r, const struct reply *reply)
{
    for (size_t i = 0; i < reply->n_counts; i++) {
        struct bytes name = reply->counts[i].value;
        struct channel *c = *slot_of(r, activity_channel_hash(name));
        if (!c || !c->is_chosen || c->name.len > 0)
            continue;
        c->name = arena_copy(&r->g->arena, name);
        if (c->name.len != name.len)
            return error_set(&r->g->err, ERR_NOMEM, "answer");
        r->n_unnamed--;
    }
    return ERR_OK;
}

enum error_code activity_take(struct gather *g, const struct reply *reply)
{
    return g->activity ? take_names(g->activity, reply) : take_figures(g, reply);
}

bool activity_lacks_names(const struct gather *g)
{
    return g->activity->n_unnamed > 0;
}

/* --- rows --- */

static void add_row(struct activity_reading *r, int32_t day, struct bytes channel,
                    struct activity_figures f)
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

struct named_figures {
    struct bytes name;
    struct activity_figures figures;
};

static int by_name(const void *left, const void *right)
{
    const struct named_figures *a = left, *b = right;
    return bytes_compare(a->name, b->name);
}

/* Each day has a row, and that of the others comes last. */
static void add_day(struct activity_reading *r, int32_t day)
{
    const Oneid__V1__ActivityDay *d = r->days[day - r->first_day];
    struct named_figures named[ACTIVITY_CHANNELS + 1];
    struct activity_figures others = {0};
    size_t n = 0;
    for (size_t i = 0; d && i < d->n_channels; i++) {
        struct activity_figures f = visible(r, d, i);
        const struct channel *c = r->slots ? *slot_of(r, d->channels[i]) : NULL;
        if (c && c->name.len > 0 && !activity_is_zero(f))
            named[n++] = (struct named_figures){c->name, f};
        else
            activity_sum(&others, f);
    }
    qsort(named, n, sizeof *named, by_name);
    for (size_t i = 0; i < n; i++)
        add_row(r, day, named[i].name, named[i].figures);
    if (n == 0 || !activity_is_zero(others))
        add_row(r, day, bytes_of_str(""), others);
}

enum error_code activity_answer(struct gather *g)
{
    static const struct plain_column HEAD[COLUMNS] = {
        {"day", PLAIN_KIND(DATE)},     {"channel", PLAIN_KIND(TEXT)},
        {"events", PLAIN_KIND(WHOLE)}, {"new_members", PLAIN_KIND(WHOLE)},
        {"merges", PLAIN_KIND(WHOLE)}, {"incomplete", PLAIN_KIND(TRUTH)}};
    struct activity_reading *r = g->activity;
    plain_table_open(&r->table, g, HEAD, COLUMNS, r->n_rows < ROWS_MAX ? r->n_rows : ROWS_MAX);
    for (int32_t day = r->first_day; day <= g->command.today; day++)
        add_day(r, day);
    return plain_table_answer(&r->table, EVENTS);
}
