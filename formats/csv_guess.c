/* Proposes a mapping from the names and a sample of the values. In doubt it skips a column and
 * says why: a wrong identity merges people, and a wrong counter cannot be taken back. */
#include "csv_guess.h"

#include "csv_cell.h"
#include "csv_names.h"

#include <base/hash.h>

#include <ctype.h>
#include <stdlib.h>

static const enum column_role NAMED_ROLES[] = {COLUMN_TAGS, COLUMN_EVENT, COLUMN_TIME,
                                               COLUMN_MESSAGE_ID, COLUMN_SOURCE};

/* --- names --- */

/* A name of the schema itself wins over a synonym. */
static bool find_in_schema(const struct schema *s, struct bytes name, struct column *c)
{
    c->ns = schema_namespace_by_name(s, name);
    c->trait = c->ns ? NULL : schema_trait_by_name(s, name);
    for (size_t i = 0; !c->ns && !c->trait && i < s->n_namespaces; i++)
        c->ns = csv_name_means(name, s->namespaces[i].name) ? &s->namespaces[i] : NULL;
    for (size_t i = 0; !c->ns && !c->trait && i < s->n_traits; i++)
        c->trait = csv_name_means(name, s->traits[i].name) ? &s->traits[i] : NULL;
    if (c->ns) {
        c->role = COLUMN_ID;
        c->target = c->ns->name;
    } else if (c->trait) {
        c->role = c->trait->merge == MERGE_SUM ? COLUMN_BALANCE : COLUMN_TRAIT;
        c->target = c->trait->name;
    }
    return c->ns || c->trait;
}

static struct column column_of_name(const struct schema *s, struct bytes name)
{
    struct column c = {.target = ""};
    if (find_in_schema(s, name, &c))
        return c;
    for (size_t i = 0; i < sizeof NAMED_ROLES / sizeof *NAMED_ROLES; i++) {
        if (csv_name_means(name, column_role_name(NAMED_ROLES[i])))
            c.role = NAMED_ROLES[i];
    }
    for (const struct schema_trait *t = s->traits; t < s->traits + s->n_traits; t++) {
        if (t->merge == MERGE_SUM && csv_name_is_change(name, t->name))
            c = (struct column){.role = COLUMN_ADD, .target = t->name, .trait = t};
    }
    return c;
}

static const struct schema_field *field_of_name(const struct schema_event *e, struct bytes name)
{
    for (size_t i = 0; i < e->n_fields; i++) {
        if (csv_name_means(name, e->fields[i].name))
            return &e->fields[i];
    }
    for (size_t i = 0; i < e->n_texts; i++) {
        if (e->texts[i].id != e->key && csv_name_means(name, e->texts[i].name))
            return &e->texts[i];
    }
    return NULL;
}

bool csv_is_familiar(const void *schema, struct bytes name)
{
    return column_of_name(schema, name).role != COLUMN_SKIP || csv_name_means(name, "one_id");
}

static void skip(struct proposal *p, const char *note)
{
    p->column = (struct column){.target = ""};
    p->note = note;
}

const struct column *guess_find_role(const struct guess *g, enum column_role role,
                                     const char *target)
{
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (p->column.role == role && (!target || strcmp(p->column.target, target) == 0))
            return &p->column;
    }
    return NULL;
}

static void name_column(struct guess *g, size_t i)
{
    struct bytes name = g->head->cells[i];
    struct proposal *p = &g->columns[i];
    struct column c = column_of_name(g->schema, name);
    bool is_twice = false;
    p->is_repeat = name.len == 0 || name.len > COLUMN_NAME_MAX;
    for (size_t k = 0; k < g->head->n_cells; k++) {
        is_twice |= k != i && bytes_equal(name, g->head->cells[k]);
        p->is_repeat |= k < i && is_twice;
    }
    bool is_taken = c.role != COLUMN_ID && c.role != COLUMN_TAGS && c.role != COLUMN_SKIP &&
                    (guess_find_role(g, c.role, c.target) ||
                     (c.trait && (guess_find_role(g, COLUMN_ADD, c.target) ||
                                  guess_find_role(g, COLUMN_BALANCE, c.target))));
    p->column = c;
    if (is_twice || p->is_repeat)
        skip(p, "two columns have this name; rename one");
    else if (is_taken)
        skip(p, "an earlier column goes to the same place");
    else if (c.ns && !bytes_equal(name, bytes_of_str(c.target)) && csv_name_is_third_party(name))
        skip(p, "it may be somebody else's");
    g->n_columns = i + 1;
}

/* --- the event --- */

static size_t score_event(const struct guess *g, const struct schema_event *e)
{
    bool is_order = strcmp(e->name, "order") == 0 || strcmp(e->name, "purchase") == 0;
    size_t score = 0;
    for (size_t i = 0; i < g->n_columns; i++) {
        struct bytes name = g->head->cells[i];
        score += proposal_is_free(&g->columns[i]) && field_of_name(e, name);
        score += e->key && csv_name_means(name, schema_any_field_by_id(e, e->key)->name);
        score += is_order && csv_name_means(name, "order");
    }
    return score;
}

static void take_fields(struct guess *g, const struct schema_event *e)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct schema_field *f = field_of_name(e, g->head->cells[i]);
        if (f && proposal_is_free(&g->columns[i]) && !guess_find_role(g, COLUMN_FIELD, f->name))
            g->columns[i].column = (struct column){.role = COLUMN_FIELD, .target = f->name};
    }
}

/* Without a time, old orders would count for today. */
static void choose_event(struct guess *g)
{
    const struct schema *s = g->schema;
    bool has_column = guess_find_role(g, COLUMN_EVENT, NULL),
         has_time = guess_find_role(g, COLUMN_TIME, NULL);
    size_t best = 0;
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        if (e->parent)
            continue;
        if (has_column) {
            take_fields(g, e);
        } else if (has_time && score_event(g, e) > best) {
            best = score_event(g, e);
            g->event = e;
        }
    }
    if (g->event)
        take_fields(g, g->event);
    g->has_events = has_column || g->event || (has_time && guess_find_role(g, COLUMN_ADD, NULL));
}

/* --- identities --- */

/* 0: the cell is not a value of the namespace. `ns` NULL: any text is. */
static uint64_t hash_cell(struct guess *g, size_t row, size_t i, const struct schema_namespace *ns)
{
    struct bytes value = g->rows[row][i];
    arena_reset(&g->scratch);
    if (value.len == 0 || (ns && schema_normalize(ns, value, &g->scratch, &value) != IDENTITY_OK))
        return 0;
    return hash64(value) | 1;
}

static int compare_pairs(const void *a, const void *b)
{
    const struct pair *x = a, *y = b;
    if (x->value != y->value)
        return x->value < y->value ? -1 : 1;
    return (x->owner > y->owner) - (x->owner < y->owner);
}

struct spread {
    size_t rows;
    size_t values, shared; /* distinct values; those of them with several owners */
    size_t most;           /* owners of one value */
};

/* The lines of one order count as one row. */
static bool is_further_line(const struct guess *g, size_t row)
{
    size_t i = g->key ? (size_t)(g->key - g->columns) : 0;
    return g->key && row > 0 && g->rows[row][i].len > 0 &&
           bytes_equal(g->rows[row][i], g->rows[row - 1][i]);
}

/* The owners of column `i` are the values of column `by`; if that is `i`, the rows. */
static struct spread measure(struct guess *g, size_t i, size_t by)
{
    struct spread s = {0};
    size_t n = 0, owners = 0;
    for (size_t r = 0; r < g->n_rows; r++) {
        struct pair p = {hash_cell(g, r, i, g->columns[i].column.ns),
                         by == i ? r + 1 : hash_cell(g, r, by, g->columns[by].column.ns)};
        if (is_further_line(g, r))
            continue;
        s.rows++;
        if (p.value && p.owner)
            g->pairs[n++] = p;
    }
    qsort(g->pairs, n, sizeof *g->pairs, compare_pairs);
    for (size_t k = 0; k < n; k++) {
        bool is_new = k == 0 || g->pairs[k].value != g->pairs[k - 1].value;
        if (!is_new && g->pairs[k].owner == g->pairs[k - 1].owner)
            continue;
        owners = is_new ? 1 : owners + 1;
        s.values += is_new;
        s.shared += owners == 2;
        s.most = owners > s.most ? owners : s.most;
    }
    return s;
}

/* A few families may share a phone. */
static bool is_spread(struct spread s)
{
    return s.most >= CROWD || 4 * s.shared > s.values;
}

/* Words such as "yes" or "wholesale" are kinds of people, not people. */
static bool has_only_words(const struct guess *g, size_t i)
{
    for (size_t r = 0; r < g->n_rows; r++) {
        struct bytes cell = g->rows[r][i];
        for (size_t k = 0; cell.len > 1 && k < cell.len; k++) {
            if (isdigit(cell.data[k]) || cell.data[k] == '@' || k >= 20)
                return false;
        }
    }
    return true;
}

/* A list has one row per person. Events repeat their person, so another column must tell people
 * apart: a stronger identity, or the name. */
static bool is_shared(struct guess *g, size_t i)
{
    const struct schema_namespace *ns = g->columns[i].column.ns;
    struct spread rows = measure(g, i, i);
    if (!g->has_events)
        return is_spread(rows);
    bool is_dominant = rows.most >= 2 * (size_t)CROWD && 2 * rows.most > rows.rows;
    if (is_dominant || (rows.shared > 0 && has_only_words(g, i)))
        return true;
    for (size_t k = 0; k < g->n_columns; k++) {
        const struct schema_namespace *by = g->columns[k].column.ns;
        bool is_person = by ? by->limit <= PERSON_LIMIT && by->priority < ns->priority
                            : g->columns[k].column.role != COLUMN_FIELD &&
                                  csv_name_means(g->head->cells[k], "name");
        if (k != i && is_person && is_spread(measure(g, i, k)))
            return true;
    }
    return false;
}

static bool has_values_of(struct guess *g, size_t i, const struct schema_namespace *ns)
{
    size_t filled = 0, valid = 0;
    for (size_t r = 0; r < g->n_rows; r++) {
        struct bytes cell = g->rows[r][i];
        /* Many numbers are valid as some phone; mobile numbers have at least ten digits. */
        bool may_be = ns->normalize == NORMALIZE_EMAIL ||
                      (cell.len >= 10 && (cell.data[0] == '+' || cell.data[0] == '1'));
        filled += cell.len > 0;
        valid += may_be && hash_cell(g, r, i, ns) != 0;
    }
    return valid > 0 && 10 * valid >= 9 * filled;
}

/* Only if one column fits: of two, one is probably somebody else's. */
static void find_by_values(struct guess *g, const struct schema_namespace *ns)
{
    size_t n = 0, found = 0;
    if ((ns->normalize != NORMALIZE_PHONE && ns->normalize != NORMALIZE_EMAIL) ||
        guess_find_role(g, COLUMN_ID, ns->name))
        return;
    for (size_t i = 0; i < g->n_columns; i++) {
        if (proposal_is_free(&g->columns[i]) && !csv_name_is_third_party(g->head->cells[i]) &&
            has_values_of(g, i, ns)) {
            found = i;
            n++;
        }
    }
    if (n != 1)
        return;
    g->columns[found].column = (struct column){.role = COLUMN_ID, .target = ns->name, .ns = ns};
    g->columns[found].note = "by its values; is it the person's own?";
    if (is_spread(measure(g, found, found)))
        skip(&g->columns[found], "not an identity: several rows have the same value");
}

static void check_column(struct guess *g, size_t i)
{
    struct proposal *p = &g->columns[i];
    enum column_role role = p->column.role;
    if (role == COLUMN_ID && p->column.ns->bridges && !g->is_export && is_shared(g, i))
        skip(p, "not an identity: several people seem to share its values");
    else if (role == COLUMN_ID && g->event && strcmp(p->column.target, g->event->name) == 0 &&
             measure(g, i, i).shared > 0)
        p->note = "it repeats: each of its lines counts as an event";
    else if (role == COLUMN_MESSAGE_ID && measure(g, i, i).shared > 0)
        skip(p, "not a message id: its values repeat");
    else if (role == COLUMN_TIME && !g->has_events)
        skip(p, "write time if it says when the row's values were true");
    else if (role == COLUMN_BALANCE && g->has_events)
        skip(p, "write add NAME if it is this row's change, or balance NAME if it is a total");
    else if (role == COLUMN_BALANCE)
        p->note = "a total: it counts only for people who have none yet";
}

/* --- notation --- */

/* Counts the cells that fit only one of two notations, and those that fit both differently. */
struct votes {
    size_t first, second, ambiguous;
};

static void vote(struct votes *v, bool fits_first, bool fits_second, bool differs)
{
    v->first += fits_first && !fits_second;
    v->second += fits_second && !fits_first;
    v->ambiguous += fits_first && fits_second && differs;
}

struct survey {
    struct votes dates, decimal;
    bool has_serials;
    bool has_separator[5];
};
static const char *const LIST_SEPARATORS[] = {",", "|", "，", "、", "；"};

static void survey_time(struct survey *s, struct bytes cell, bool is_date)
{
    char a[CSV_TIME_MAX] = "", b[CSV_TIME_MAX] = "";
    bool dmy = !csv_cell_time(cell, &(struct notation){.dates = DATES_DMY}, is_date, a);
    bool mdy = !csv_cell_time(cell, &(struct notation){.dates = DATES_MDY}, is_date, b);
    vote(&s->dates, dmy, mdy, strcmp(a, b) != 0);
    s->has_serials |=
        !dmy && !mdy && !csv_cell_time(cell, &(struct notation){.serial_dates = 1900}, is_date, a);
}

static void survey_number(struct survey *s, struct bytes cell)
{
    decimal_t a = 0, b = 0;
    bool point = !csv_cell_number(cell, &(struct notation){.decimal = '.'}, &a);
    bool comma = !csv_cell_number(cell, &(struct notation){.decimal = ','}, &b);
    vote(&s->decimal, point, comma, a != b);
}

static void survey_list(struct survey *s, struct bytes cell)
{
    for (; cell.len > 0; cell = bytes_of(cell.data + 1, cell.len - 1)) {
        for (size_t k = 0; k < sizeof s->has_separator; k++) {
            struct bytes rest = cell;
            s->has_separator[k] |= csv_cell_take(&rest, LIST_SEPARATORS[k]);
        }
    }
}

static bool is_number(const struct guess *g, const struct column *c)
{
    if (c->trait)
        return c->trait->type == TRAIT_NUMBER || c->trait->type == TRAIT_COUNTER;
    if (c->role == COLUMN_LINE)
        return schema_line_input(schema_event_by_id(g->schema, g->event->lines),
                                 bytes_of_str(c->target))
                   ->type == FIELD_NUMBER;
    for (size_t i = 0; c->role == COLUMN_FIELD && i < g->schema->n_events; i++) {
        const struct schema_field *f =
            schema_field_by_name(&g->schema->events[i], bytes_of_str(c->target));
        if (f && f->type == FIELD_NUMBER)
            return true;
    }
    return false;
}

static struct survey survey(const struct guess *g)
{
    struct survey s = {0};
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct column *c = &g->columns[i].column;
        for (size_t r = 0; r < g->n_rows; r++) {
            if (g->rows[r][i].len == 0)
                continue;
            if (c->role == COLUMN_TIME || c->role == COLUMN_UPDATED ||
                (c->trait && c->trait->type == TRAIT_DATE))
                survey_time(&s, g->rows[r][i], c->trait != NULL);
            else if (c->role == COLUMN_TAGS || (c->trait && c->trait->type == TRAIT_SET))
                survey_list(&s, g->rows[r][i]);
            else if (is_number(g, c))
                survey_number(&s, g->rows[r][i]);
        }
    }
    return s;
}

/* --- the text --- */

static void put(struct buf *out, const char *a, const char *b, const char *c)
{
    buf_put(out, a, strlen(a));
    buf_put(out, b, strlen(b));
    buf_put(out, c, strlen(c));
}

static void put_name(struct buf *out, struct bytes name)
{
    bool is_plain = true;
    for (size_t i = 0; i < name.len; i++)
        is_plain &= name.data[i] >= 0x80 || isalpha(name.data[i]) || name.data[i] == '_';
    buf_put(out, "\"", !is_plain);
    for (size_t i = 0; i < name.len; i++) {
        buf_put(out, "\\", name.data[i] == '"' || name.data[i] == '\\');
        buf_put_u8(out, name.data[i]);
    }
    buf_put(out, "\"", !is_plain);
}

static void put_choice(struct buf *out, struct votes v, const char *key, const char *first,
                       const char *second)
{
    if ((v.first > 0) != (v.second > 0)) {
        put(out, key, v.first ? first : second, "\n");
    } else if (v.ambiguous > 0 || v.first > 0) {
        put(out, "# ", key, first);
        put(out, " or ", second, "? The values do not tell; ambiguous rows are refused.\n");
    }
}

static void put_notation(const struct guess *g, struct buf *out)
{
    struct survey s = survey(g);
    put_choice(out, s.dates, "dates: ", "dmy", "mdy");
    put_choice(out, s.decimal, "decimal: ", "\".\"", "\",\"");
    if (s.has_serials)
        put(out, "serial_dates: 1900", "  # 1904 in workbooks of old Macs", "\n");
    if (!memchr(s.has_separator, true, sizeof s.has_separator))
        return;
    put(out, "lists: \"", ";", "");
    for (size_t k = 0; k < sizeof s.has_separator; k++)
        put(out, s.has_separator[k] ? LIST_SEPARATORS[k] : "", "", "");
    put(out, "\"", "\n", "");
}

static void put_map(const struct guess *g, struct buf *out)
{
    put(out, "columns:", "\n", "");
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct proposal *p = &g->columns[i];
        if (p->is_repeat)
            continue;
        put(out, "  ", "", "");
        put_name(out, g->head->cells[i]);
        put(out, ": ", column_role_name(p->column.role), p->column.target[0] ? " " : "");
        put(out, p->column.target, p->note ? "  # " : "", p->note ? p->note : "");
        put(out, "\n", "", "");
    }
    if (g->event)
        put(out, "event: ", g->event->name, "\n");
    if (g->is_export)
        put(out, "decimal: \".\"\n", "verbatim: true", "  # an export of oneid\n");
    else
        put_notation(g, out);
}

/* --- the guess --- */

static bool take_sample(struct guess *g, struct csv *csv)
{
    struct csv_row row;
    struct complaint why;
    enum csv_status status;
    while (g->n_rows < SAMPLE_ROWS && g->n_rows * g->head->n_cells < SAMPLE_CELLS &&
           (status = csv_next(csv, &row, &why)) <= CSV_REFUSED) {
        if (status == CSV_REFUSED)
            continue;
        struct bytes *cells = arena_zalloc(&g->arena, row.n_cells * sizeof *cells);
        if (!cells)
            return false;
        for (size_t i = 0; i < row.n_cells; i++) {
            struct bytes text = csv_cell_text(row.cells[i], false);
            if (!csv_cell_is_missing(text) && !(cells[i] = arena_copy(&g->arena, text)).data)
                return false;
        }
        g->rows[g->n_rows++] = cells;
    }
    csv_rewind(csv);
    return true;
}

static void propose(struct guess *g)
{
    g->is_export = bytes_equal(g->head->cells[0], bytes_of_str("one_id"));
    for (size_t i = 0; i < g->head->n_cells; i++)
        name_column(g, i);
    choose_event(g);
    if (g->event)
        guess_order(g);
    for (size_t i = 0; i < g->n_columns; i++)
        check_column(g, i);
    for (size_t i = 0; i < g->schema->n_namespaces && !g->is_export; i++)
        find_by_values(g, &g->schema->namespaces[i]);
}

bool csv_guess(struct csv *csv, const struct csv_row *head, const struct schema *schema,
               struct buf *out)
{
    struct guess *g = calloc(1, sizeof *g);
    if (!g)
        return false;
    g->schema = schema;
    g->head = head;
    bool ok = take_sample(g, csv);
    if (ok) {
        propose(g);
        put_map(g, out);
    }
    arena_close(&g->arena);
    arena_close(&g->scratch);
    free(g);
    return ok;
}
