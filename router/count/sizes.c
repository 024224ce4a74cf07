/* The daily sizes of saved segments: from a count to a command, and from a reply to a table. */
#include "plain_table.h"

#include <base/iso_time.h>
#include <count/sizes.h>
#include <oneid/v1/sizes.pb-c.h>
#include <proto/generated.h>

enum { SEGMENT, DAY, MEMBERS, REDEFINED, COLUMNS };

static uint32_t definition_of(const struct catalogue *c, const struct catalogue_entry *e)
{
    return e->code == ERR_OK ? (uint32_t)catalogue_digest(c, segment_expr(e->segment)) : 0;
}

void sizes_pack(const struct catalogue *c, struct bytes name, int32_t day, uint64_t members,
                struct buf *out)
{
    const struct catalogue_entry *e = catalogue_find(c, name);
    if (!e)
        return;
    uint32_t definition = definition_of(c, e);
    Oneid__V1__SegmentSizes sizes = {GENERATED(segment_sizes),
                                     .name = binary_of_bytes(name),
                                     .n_days = 1,
                                     .days = &day,
                                     .n_members = 1,
                                     .members = &members,
                                     .n_definitions = 1,
                                     .definitions = &definition};
    Oneid__V1__SegmentSizes *one = &sizes;
    Oneid__V1__SizesList list = {GENERATED(sizes_list), .n_segments = 1, .segments = &one};
    generated_pack(&list.base, out);
}

/* --- reading --- */

static bool is_shown(const struct gather *g, struct permit_view *view, struct bytes name)
{
    return (g->name.len == 0 || bytes_equal(name, g->name)) && permit_segment(view, name);
}

static size_t count_shown(const struct gather *g)
{
    struct permit_view view = {.grant = g->grant, .catalogue = g->catalogue};
    size_t n = 0;
    for (size_t i = 0; i < g->catalogue->n; i++)
        n += is_shown(g, &view, segment_name(g->catalogue->entries[i].segment));
    return n;
}

enum error_code sizes_plan(struct gather *g)
{
    size_t n = count_shown(g);
    if (g->wanted > COMMAND_SIZES_DAYS)
        return error_set(&g->err, ERR_INVALID, "days: sizes are kept for %d days",
                         COMMAND_SIZES_DAYS);
    if (g->name.len > 0 && n == 0)
        return error_set(&g->err, ERR_NOT_FOUND, "%s", gather_not_found_text(g));
    if (n * g->wanted > SIZES_ROWS_MAX)
        return error_set(&g->err, ERR_TOO_LARGE,
                         "days: the table would pass %d rows; name a segment, or ask for %zu days",
                         SIZES_ROWS_MAX, SIZES_ROWS_MAX / n);
    return ERR_OK;
}

/* The rows begin with the first count. An earlier definition may have used data that a restricted
 * key does not see. */
static void add_rows(struct plain_table *t, const struct catalogue_entry *e,
                     const Oneid__V1__SegmentSizes *s)
{
    const struct gather *g = t->g;
    int32_t today = g->command.today, first = today - (int32_t)g->wanted;
    int32_t begun = s->n_days > 0 ? s->days[0] : today;
    bool hides = grant_hides(g->grant);
    uint32_t current = hides ? definition_of(g->catalogue, e) : 0;
    size_t at = 0;
    for (int32_t day = begun > first ? begun : first; day < today; day++) {
        while (at < s->n_days && s->days[at] < day)
            at++;
        bool is_known =
            at < s->n_days && s->days[at] == day && (!hides || s->definitions[at] == current);
        bool is_redefined = is_known && at > 0 && s->definitions[at] != s->definitions[at - 1];
        plain_table_add(t, SEGMENT, segment_name(e->segment));
        plain_table_add(t, DAY, bytes_of_str(iso_time_date(day).text));
        plain_table_add_number(t, MEMBERS, is_known ? s->members[at] : 0, is_known);
        plain_table_add(t, REDEFINED, bytes_of_str(is_redefined ? "1" : "0"));
    }
}

static const Oneid__V1__SegmentSizes *find_sizes(const Oneid__V1__SizesList *list,
                                                 struct bytes name)
{
    static const Oneid__V1__SegmentSizes NONE = {GENERATED(segment_sizes)};
    for (size_t i = 0; i < list->n_segments; i++) {
        const Oneid__V1__SegmentSizes *s = list->segments[i];
        if (bytes_equal(bytes_of_binary(s->name), name))
            return s->n_members == s->n_days && s->n_definitions == s->n_days ? s : &NONE;
    }
    return &NONE;
}

enum error_code sizes_take(struct gather *g, const struct reply *r)
{
    static const struct plain_column HEAD[COLUMNS] = {{"segment", PLAIN_KIND(TEXT)},
                                                      {"day", PLAIN_KIND(DATE)},
                                                      {"members", PLAIN_KIND(WHOLE)},
                                                      {"redefined", PLAIN_KIND(TRUTH)}};
    struct permit_view view = {.grant = g->grant, .catalogue = g->catalogue};
    struct plain_table t;
    const Oneid__V1__SizesList *list =
        generated_unpack(&oneid__v1__sizes_list__descriptor, r->content, &g->arena, &g->err);
    if (!list)
        return g->err.code;
    plain_table_open(&t, g, HEAD, COLUMNS, count_shown(g) * g->wanted);
    for (size_t i = 0; i < g->catalogue->n && !t.has_failed; i++) {
        const struct catalogue_entry *e = &g->catalogue->entries[i];
        if (is_shown(g, &view, segment_name(e->segment)))
            add_rows(&t, e, find_sizes(list, segment_name(e->segment)));
    }
    return plain_table_answer(&t, MEMBERS);
}
