/* Finds the columns of levels and their last days in a list of people. */
#include "csv_cell.h"
#include "csv_guess.h"

#include <base/coded.h>
#include <formats/csv_level.h>

#include <jansson.h>

/* Points expire too, so any but the usual names must speak of the level. */
int csv_level_end_rank(struct bytes head)
{
    struct csv_name name;
    if (guess_head_mentions(head, "level|tier|等级|级别|保级|") &&
        guess_head_mentions(head, "expir|until|end|有效期|到期|过期|失效|截止|") &&
        !guess_head_mentions(head, "start|from|spend|开始|起|"))
        return 2;
    csv_name_read(head, &name);
    return csv_cell_is_among(bytes_of_str(name.text),
                             "有效期至|到期时间|到期日期|会员有效期|卡有效期|");
}

static bool is_until_head(struct bytes head)
{
    return csv_level_end_rank(head) == 2;
}

static bool is_plain_until_head(struct bytes head)
{
    return csv_level_end_rank(head) == 1;
}

/* NULL: there is none. */
static struct proposal *find(struct guess *g, const struct schema_trait *t, guess_cell_cb is_head)
{
    struct proposal *p = t ? guess_with_role(g, COLUMN_TRAIT, t->name) : NULL;
    for (size_t i = 0; !p && i < g->n_columns; i++) {
        if (proposal_is_free(&g->columns[i]) && is_head(g->head->cells[i]))
            p = &g->columns[i];
    }
    return p;
}

/* `t` NULL: the column is this part of a grant. */
static struct column column_of(const struct schema_trait *t, const char *part)
{
    return t ? (struct column){.role = COLUMN_TRAIT, .target = t->name, .trait = t}
             : (struct column){.role = COLUMN_GRANT, .target = part};
}

/* NULL: no level has such a label, or several have. */
static const char *find_labelled(const struct schema *s, const json_t *labels, struct bytes word)
{
    const char *found = NULL;
    for (size_t i = 0; i < s->n_levels; i++) {
        char key[sizeof "level." + NAME_MAX_LEN];
        (void)snprintf(key, sizeof key, "level.%s", s->levels[i].name);
        const json_t *label = json_object_get(labels, key);
        if (!csv_level_is_same(word,
                               bytes_of_str(json_string_value(json_object_get(label, "zh")))) &&
            !csv_level_is_same(word, bytes_of_str(json_string_value(json_object_get(label, "en")))))
            continue;
        if (found)
            return NULL;
        found = s->levels[i].name;
    }
    return found;
}

/* A list without levels may have the growth points that decided them in the old system. */
static void note_growth(struct guess *g)
{
    if (guess_find_role(g, COLUMN_BALANCE, g->schema->level_by->name))
        return;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (csv_name_means(&p->name, "growth") && p->column.role == COLUMN_BALANCE)
            p->note = CODED(growth_gives_no_level,
                            "the levels do not read this counter, so it gives nobody a level; "
                            "import the orders, or a column of levels");
    }
}

void guess_levels(struct guess *g)
{
    if (g->schema->n_levels == 0)
        return;
    const struct schema_trait *given = csv_level_trait(g->schema);
    /* An export's earned levels must not become given ones. */
    if (g->is_export &&
        !(g->is_for_excel && given && guess_with_role(g, COLUMN_TRAIT, given->name)))
        return;
    struct proposal *p = find(g, given, csv_level_is_head);
    struct bytes words[WORDS_MAX];
    if (!p) {
        note_growth(g);
        return;
    }
    p->column = column_of(given, "level");
    const struct schema_trait *until = given ? g->schema->level_rules->given_until : NULL;
    struct proposal *end = find(g, until, is_until_head);
    end = end ? end : find(g, until, is_plain_until_head);
    if (end)
        end->column = column_of(until, "until");
    else
        p->note = CODED(levels_never_end, "without a column of last days, these levels never end");
    json_t *labels = json_loadb((const char *)g->labels.data, g->labels.len, 0, NULL);
    for (size_t i = 0, n = guess_words(g, p, words); i < n; i++) {
        const char *level = find_labelled(g->schema, labels, words[i]);
        if (level && levels_rank_of_name(g->schema, words[i]) == 0)
            guess_translate(p, words[i], level);
    }
    json_decref(labels);
}
