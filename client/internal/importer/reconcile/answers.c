/* Stops and choices for the columns of consents, opt-outs, calendars and given levels. */
#include "reconcile_internal.h"

#include <base/coded.h>
#include <formats/clause.h>
#include <formats/csv_level.h>

enum { CONSENTS_OFFERED = 8 };

/* Beside an opt-out that is read, its reason or its campaign needs no stop. Beside a consent, any
 * text in a skipped column of opt-outs needs one. */
void answers_open(struct reconcile *r)
{
    bool reads_optouts = column_map_find(r->map, COLUMN_OPTOUT);
    bool reads_consents = column_map_find(r->map, COLUMN_CONSENT);
    for (struct evidence *c = r->columns; c < r->end; c++) {
        if (reads_optouts && c->is_skipped && (c->hints & CSV_NAME_OPT_OUT) &&
            !(c->hints & CSV_NAME_FLAG) && csv_look_is_circumstance(c->name))
            c->hints = CSV_NAME_THING | CSV_NAME_DETAIL;
        c->has_answers |= c->is_enum && !r->map->is_verbatim &&
                          c->column->trait == csv_level_trait(r->map->schema);
        c->may_withdraw = reads_consents && c->is_skipped && (c->hints & CSV_NAME_OPT_OUT);
    }
}

/* Of a column with `has_answers`. */
static bool has_levels(const struct evidence *c)
{
    return c->is_enum || role_of(c) == COLUMN_GRANT;
}

/* Any text withdraws. But a code, or a word under a name that asks for yes or no, may be a no. */
bool answers_is_unknown(const struct reconcile *r, const struct evidence *c, struct bytes text)
{
    enum { CODE_MAX = 2 }; /* bytes */
    if (has_levels(c))
        return text.len > 0 && !csv_level_of(r->map->schema, text);
    if (csv_answer_of(role_of(c), text) != CSV_ANSWER_UNKNOWN)
        return false;
    return role_of(c) != COLUMN_OPTOUT ||
           ((text.len <= CODE_MAX || (c->hints & (CSV_NAME_FLAG | CSV_NAME_STATE))) &&
            csv_look_cell_seconds(text, &r->map->notation) == 0);
}

static void choose_word(struct reconcile *r, const struct evidence *c, struct bytes value,
                        const char *word)
{
    if (value.len > COLUMN_NAME_MAX || c->column->constant) /* `values` cannot name it */
        return;
    stop_choose(r, word[0] ? "translate" : "no_value", NULL);
    stop_edit_value(r, c, value, word);
}

static void ask_level(struct reconcile *r, const struct evidence *c, const struct value *v)
{
    const struct schema *s = r->map->schema;
    stop_begin(r, "unknown_level", c, v->text, &v->unknown,
               "has a level that the schema lacks; say which level it is");
    for (size_t i = 0; i < s->n_levels; i++)
        choose_word(r, c, v->text, s->levels[i].name);
    choose_word(r, c, v->text, "none");
    stop_end(r, false);
}

/* The mapped column of levels, or of their last days. NULL: there is none. */
static const struct evidence *find_mapped(const struct reconcile *r, bool is_end)
{
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (csv_level_is_in(r->map->schema, c->column, is_end))
            return c;
    }
    return NULL;
}

static void offer_grants(struct reconcile *r, const struct evidence *level)
{
    const struct evidence *end = NULL;
    for (const struct evidence *c = r->columns; c < r->end; c++) {
        if (c->is_skipped &&
            csv_level_end_rank(c->name) > (end ? csv_level_end_rank(end->name) : 0))
            end = c;
    }
    stop_choose(r, "use_column", level);
    if (end)
        stop_edit_role(r, end, "grant until");
    stop_edit_role(r, level, "grant level");
}

static bool may_name_end(const struct evidence *c)
{
    static const char *const WORDS[] = {"止",   "到期", "失效", "过期", "有效", "结束",
                                        "xpir", "ntil", "End",  "_end", " end"};
    bool may =
        csv_level_end_rank(c->name) > 0 || strncmp((const char *)c->name.data, "end", 3) == 0;
    for (size_t i = 0; i < sizeof WORDS / sizeof *WORDS; i++)
        may |= strstr((const char *)c->name.data, WORDS[i]) != NULL;
    return may;
}

/* The levels never end, though the file has a date that may be their last day. */
static void judge_level_end(struct reconcile *r, const struct evidence *c)
{
    const struct schema *s = r->map->schema;
    const struct evidence *level = find_mapped(r, false);
    if (!level || find_mapped(r, true) || cells_filled(c) == 0 ||
        !cells_are(c, CSV_KIND_DAY, CSV_KIND_MOMENT))
        return;
    if (!may_name_end(c) && c->latest / 86400 <= r->standing.today + 1)
        return; /* a day of joining, or of a visit */
    stop_begin(r, "skipped_level_end", c, (struct bytes){0}, &r->outcomes[RECONCILED_COUNTED],
               "is skipped, so the levels never end; map it if it has their last days");
    stop_choose_column(r, "use_column", c,
                       role_of(level) == COLUMN_GRANT
                           ? "grant until"
                           : reconcile_print(r, "trait %s", s->level_rules->given_until->name),
                       NULL);
    stop_end(r, true);
}

void answers_judge_levels(struct reconcile *r, const struct evidence *c)
{
    const struct schema *s = r->map->schema;
    struct share lost = {0};
    if (!c->is_skipped || r->has_events || r->map->is_verbatim || s->n_levels == 0)
        return;
    judge_level_end(r, c);
    if (csv_level_trait(s) || find_mapped(r, false) || !csv_level_is_head(c->name))
        return;
    for (size_t i = 0; i < c->n_values; i++) {
        const char *level = csv_level_of(s, c->values[i]->text);
        if (!level || level[0])
            share_add(&lost, c->values[i]->all.rows, 0, c->values[i]->all.line);
    }
    if (lost.rows == 0)
        return;
    stop_begin(r, "skipped_level", c, (struct bytes){0}, &lost,
               "is skipped, so these members do not get their levels; map it as 'grant level'");
    offer_grants(r, c);
    stop_end(r, true);
}

/* The guess makes these tags while the schema lacks the consent. NULL: it still does. */
static const char *role_for_tag(struct reconcile *r, const char *tag)
{
    const struct schema *s = r->map->schema;
    const bool is_opt_out = strcmp(tag, "opted_out") == 0;
    const char *name = is_opt_out                       ? "marketing"
                       : strcmp(tag, "sms") == 0        ? "marketing.sms"
                       : strcmp(tag, "newsletter") == 0 ? "marketing.email"
                                                        : "";
    for (size_t k = 0; k < s->n_consents; k++) {
        if (strcmp(s->consents[k].name, name) == 0)
            return reconcile_print(r, "%s %s", is_opt_out ? "optout" : "consent", name);
    }
    return NULL;
}

void answers_judge_tag(struct reconcile *r, const struct evidence *c)
{
    const char *role = role_of(c) == COLUMN_TAG ? role_for_tag(r, c->column->target) : NULL;
    if (!role || r->map->is_verbatim || cells_filled(c) == 0)
        return;
    stop_begin(r, "consent_as_tag", c, (struct bytes){0}, &r->outcomes[RECONCILED_COUNTED],
               "is only a tag, so a no in it stops no message; map it as a consent");
    stop_choose_column(r, "use_column", c, role, NULL);
    stop_end(r, true);
}

/* A row whose identities are all empty is a guest's, and has nobody to stop writing to. */
void answers_note_unsent(struct reconcile *r, const struct csv_row *rows,
                         const struct complaint *why)
{
    if (rows->is_footer || csv_row_is_item(rows) ||
        !(column_map_find(r->map, COLUMN_CONSENT) || column_map_find(r->map, COLUMN_OPTOUT)))
        return;
    const struct oneid_event *no = why ? NULL : csv_events_read_opt_out(r->events, rows);
    bool is_lost = rows->n_cells == 0;
    if (!is_lost && (why ? clause_find(bytes_of_str(why->reason), CODE(opt_out_lost), NULL)
                         : no && no->n_ids == 0)) {
        for (const struct evidence *c = r->columns; c < r->end; c++)
            is_lost |= role_of(c) == COLUMN_ID && cell_of(r, rows, c).len > 0;
    }
    if (is_lost)
        share_add(&r->lost_opt_outs, 1, 0, rows->line);
}

void answers_judge_refusals(struct reconcile *r)
{
    const struct evidence *c = r->columns;
    while (c < r->end && role_of(c) != COLUMN_CONSENT && role_of(c) != COLUMN_OPTOUT)
        c++;
    if (r->lost_opt_outs.rows == 0)
        return;
    stop_begin(r, "lost_opt_out", c, (struct bytes){0}, &r->lost_opt_outs,
               "may have an opt-out that would be lost, because its row or its identity cannot be "
               "read; correct the row");
    stop_end(r, true);
}

void answers_judge(struct reconcile *r, const struct evidence *c)
{
    bool is_calendar = role_of(c) == COLUMN_CALENDAR;
    for (size_t i = 0, n = 0; i < c->n_values && n < FEW_VALUES; i++) {
        const struct value *v = c->values[i];
        if (v->unknown.rows == 0)
            continue;
        n++;
        if (has_levels(c)) {
            ask_level(r, c, v);
            continue;
        }
        stop_begin(
            r, "unknown_word", c, v->text, &v->unknown,
            is_calendar ? "has a word that is not understood; say whether it means lunar or solar"
            : role_of(c) == COLUMN_OPTOUT
                ? "has a word that is not understood; say yes if such people have opted out"
                : "has a word that is not understood; say yes if such people have consented");
        choose_word(r, c, v->text, is_calendar ? "solar" : "no");
        choose_word(r, c, v->text, is_calendar ? "lunar" : "yes");
        if (role_of(c) == COLUMN_CONSENT)
            choose_word(r, c, v->text, "");
        stop_end(r, true);
    }
}

/* As `optout`, a column cannot give a consent by mistake. */
void answers_choose_consents(struct reconcile *r, const struct evidence *c)
{
    const struct schema *s = r->map->schema;
    bool are_times = cells_are(c, CSV_KIND_DAY, CSV_KIND_MOMENT);
    if (!c->is_skipped || (c->has_more && !are_times) || (c->hints & CSV_NAME_REMARK))
        return;
    for (size_t k = 0; k < s->n_consents && k < CONSENTS_OFFERED; k++) {
        stop_choose_column(r, "use_column", c, reconcile_print(r, "optout %s", s->consents[k].name),
                           NULL);
        for (size_t i = 0; !are_times && i < c->n_values; i++)
            stop_edit_value(r, c, c->values[i]->text,
                            c->values[i]->doubt == DOUBT_OPT_OUT ? "yes" : "no");
    }
}
