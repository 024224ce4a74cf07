/* Reads a given level together with its last day. A level alone has no end. */
#include <formats/csv_level.h>

#include "csv_cell.h"
#include "csv_internal.h"
#include "csv_names.h"

#include <strings.h>

/* Each row has the stems of one level. */
static const char *const USUAL[] = {"bronze|铜|青铜|",     "silver|银|白银|",  "gold|金|黄金|",
                                    "platinum|白金|铂金|", "diamond|钻|钻石|", "black|黑|"};

bool csv_level_is_head(struct bytes head)
{
    struct csv_name name;
    csv_name_read(head, &name);
    struct bytes bare = bytes_of_str(name.text);
    if (!csv_cell_take(&bare, "membership"))
        bare = bytes_of_str(name.text + name.bare);
    return csv_cell_is_among(bare, "level|levelname|tier|viplevel|viptier|loyaltytier|"
                                   "等级|级别|等级名称|当前等级|卡等级|卡级别|vip等级|免费等级|");
}

static struct bytes stem_of(struct bytes word)
{
    (void)(csv_cell_take_last(&word, "会员") || csv_cell_take_last(&word, " member"));
    (void)csv_cell_take_last(&word, "卡");
    return csv_cell_trim(word);
}

bool csv_level_is_same(struct bytes a, struct bytes b)
{
    a = stem_of(a);
    b = stem_of(b);
    for (size_t i = 0; i < sizeof USUAL / sizeof *USUAL; i++) {
        if (csv_cell_is_among(a, USUAL[i]))
            return csv_cell_is_among(b, USUAL[i]);
    }
    return a.len > 0 && a.len == b.len &&
           strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0;
}

const char *csv_level_of(const struct schema *s, struct bytes word)
{
    const char *found = NULL;
    size_t n = 0;
    for (size_t i = 0; i < s->n_levels; i++) {
        const char *name = s->levels[i].name;
        if (bytes_equal(word, bytes_of_str(name)))
            return name;
        if (csv_level_is_same(word, bytes_of_str(name))) {
            found = name;
            n++;
        }
    }
    if (n > 0)
        return n == 1 ? found : NULL;
    return csv_cell_is_among(stem_of(word), "none|regular|普通|普|注册|非|无|无等级|") ? "" : NULL;
}

bool csv_level_is_in(const struct schema *s, const struct column *c, bool is_end)
{
    if (c && c->role == COLUMN_GRANT)
        return strcmp(c->target, is_end ? "until" : "level") == 0;
    return c && c->role == COLUMN_TRAIT && csv_level_trait(s) &&
           c->trait == (is_end ? s->level_rules->given_until : s->level_rules->given);
}

void csv_level_bind(struct csv_events *e)
{
    const struct schema *s = e->map->schema;
    e->level = csv_place_of(e, COLUMN_GRANT, "level");
    e->level_until = csv_place_of(e, COLUMN_GRANT, "until");
    if (e->level < e->n_places)
        return;
    if (csv_level_trait(s) && !e->map->is_verbatim)
        e->level = csv_place_of(e, COLUMN_TRAIT, s->level_rules->given->name);
    if (e->level < e->n_places)
        e->level_until = csv_place_of(e, COLUMN_TRAIT, s->level_rules->given_until->name);
}

static bool is_endless(struct bytes text)
{
    (void)csv_cell_take_last(&text, "有效");
    return csv_cell_is_among(text, "永久|长期|终身|不限|无限期|permanent|lifetime|never|") ||
           csv_cell_take(&text, "9999");
}

/* A spreadsheet's error, or a database's zero, hides an end. It does not say that there is none.
 * For a grant, NULL and - hide one too. */
static const char *read_end(struct csv_events *e, const struct csv_row *rows, struct oneid_str *day)
{
    struct bytes end = csv_first_value(e, rows, e->level_until);
    if (e->level_until == e->n_places || is_endless(end))
        return NULL;
    const char *why = csv_read_optional_time(e, end, true, day);
    if (why || day->len > 0)
        return why;
    struct bytes cell = csv_cell_text(rows->cells[e->level_until], false);
    bool is_filler =
        cell.len > 0 && (cell.data[0] == '#' || csv_role_at(e, e->level) == COLUMN_GRANT);
    bool is_lost = end.len > 0 ? !csv_cell_is_no_value(end) || end.data[0] == '0'
                               : is_filler && !csv_listed(e, rows, e->level_until);
    return is_lost ? CODED(level_end_lost, "this is no last day of a level; write the day, or "
                                           "empty the cell for a level without an end")
                   : NULL;
}

static void put(struct csv_events *e, const struct schema_trait *t, struct oneid_str text)
{
    struct oneid_value v = {.name = t->name, .type = ONEID_TEXT, .text = text};
    buf_put(&e->traits, &v, sizeof v);
}

bool csv_level_read(struct csv_events *e, const struct csv_row *rows, struct complaint *why)
{
    const struct schema *s = e->map->schema;
    struct bytes word = csv_first_value(e, rows, e->level);
    struct oneid_str day = {0};
    const bool is_emptied = word.len == 0 && rows->before && !csv_update_skips(e, rows, e->level);
    if ((word.len == 0 && !is_emptied) || envelope_is_gone(rows) ||
        (rows->before && csv_update_skips(e, rows, e->level) &&
         (e->level_until == e->n_places || csv_update_skips(e, rows, e->level_until))))
        return true;
    const char *level = is_emptied ? "" : csv_level_of(s, word);
    if (!level)
        return csv_refuse_cell(
            e, e->level,
            CODED(level_cell_unclear,
                  "the schema has no such level; translate the word under 'values'"),
            why);
    const char *bad_day = level[0] ? read_end(e, rows, &day) : NULL;
    if (bad_day)
        return csv_refuse_cell(e, e->level_until, bad_day, why);
    if (csv_role_at(e, e->level) == COLUMN_GRANT) {
        e->out.event.grant_level = oneid_str_of(level[0] ? level : "none");
        e->out.event.grant_until = day;
        e->out.event.grant_replaces = true;
        return true;
    }
    put(e, s->level_rules->given, oneid_str_of(level[0] ? level : "none"));
    if (day.len > 0)
        put(e, s->level_rules->given_until, day);
    return true;
}
