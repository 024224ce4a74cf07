/* Proposes a mapping from the names and a sample of the values. In doubt it skips a column and
 * says why: a wrong identity merges people, and a wrong counter cannot be taken back. */
#include "csv_guess.h"

#include <base/coded.h>

#include "csv_cell.h"
#include "csv_internal.h"

#include <formats/csv_look.h>
#include <formats/labels.h>

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

enum { WORD_LEN_MAX = 48 };

static const enum column_role NAMED_ROLES[] = {COLUMN_TAGS, COLUMN_EVENT, COLUMN_MESSAGE_ID,
                                               COLUMN_SOURCE};

/* --- columns --- */

void guess_skip(struct proposal *p, const char *note)
{
    p->column = (struct column){.target = ""};
    p->note = note;
    p->n_values = 0;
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

struct proposal *guess_with_role(struct guess *g, enum column_role role, const char *target)
{
    const struct column *c = guess_find_role(g, role, target);
    for (size_t i = 0; i < g->n_columns; i++) {
        if (&g->columns[i].column == c)
            return &g->columns[i];
    }
    return NULL;
}

void guess_join(struct guess *g, struct join join)
{
    assert(g->n_joins < JOINS_MAX);
    g->joins[g->n_joins++] = join;
}

/* As the mapping compares them. */
static bool is_same_word(struct bytes a, struct bytes b)
{
    size_t i = 0;
    while (a.len == b.len && i < a.len && csv_cell_lower(a.data[i]) == csv_cell_lower(b.data[i]))
        i++;
    return a.len == b.len && i == a.len;
}

size_t guess_words(const struct guess *g, const struct proposal *p, struct bytes out[WORDS_MAX])
{
    size_t n = 0;
    for (size_t r = 0; r < g->n_rows; r++) {
        struct bytes cell = g->rows[r][guess_place(g, p)];
        size_t k = 0;
        while (k < n && !is_same_word(out[k], cell))
            k++;
        if (cell.len == 0 || k < n)
            continue;
        if (n == WORDS_MAX || cell.len > WORD_LEN_MAX)
            return 0;
        out[n++] = cell;
    }
    return n;
}

void guess_translate(struct proposal *p, struct bytes cell, const char *to)
{
    for (size_t i = 0; i < p->n_values; i++) {
        if (is_same_word(p->values[i].cell, cell))
            return;
    }
    if (p->n_values < WORDS_MAX)
        p->values[p->n_values++] = (struct translation){cell, to};
}

bool guess_any(const struct guess *g, const struct proposal *p, guess_cell_cb is)
{
    for (size_t r = 0; r < g->n_rows; r++) {
        if (is(g->rows[r][guess_place(g, p)]))
            return true;
    }
    return false;
}

enum fit guess_fit(const struct guess *g, size_t i, guess_cell_cb fits)
{
    size_t filled = 0, good = 0;
    for (size_t r = 0; r < g->n_rows && filled < JUDGED_CELLS; r++) {
        filled += g->rows[r][i].len > 0;
        good += g->rows[r][i].len > 0 && (!fits || fits(g->rows[r][i]));
    }
    return filled == 0 ? FIT_EMPTY : 2 * good > filled ? FIT_WELL : FIT_BADLY;
}

struct proposal *guess_choose(struct guess *g, const char *word, guess_cell_cb fits)
{
    struct proposal *best = NULL;
    enum fit best_fit = FIT_EMPTY;
    int best_rank = 0;
    for (size_t i = 0; i < g->n_columns; i++) {
        int rank = proposal_is_free(&g->columns[i]) ? csv_name_rank(&g->columns[i].name, word) : 0;
        enum fit fit = rank ? guess_fit(g, i, fits) : FIT_EMPTY;
        if (fit > best_fit || (fit == best_fit && rank > best_rank)) {
            best = &g->columns[i];
            best_fit = fit;
            best_rank = rank;
        }
    }
    return best;
}

struct proposal *guess_take(struct guess *g, const char *word, guess_cell_cb fits,
                            enum column_role role, const char *target)
{
    struct proposal *p = guess_find_role(g, role, target) ? NULL : guess_choose(g, word, fits);
    if (p)
        p->column = (struct column){.role = role, .target = target};
    return p;
}

bool guess_is_number(struct bytes cell)
{
    decimal_t unused;
    return !csv_cell_number(cell, &(struct notation){.decimal = '.'}, &unused) ||
           !csv_cell_number(cell, &(struct notation){.decimal = ','}, &unused);
}

bool guess_is_negative(struct bytes cell)
{
    decimal_t n = 0;
    return (!csv_cell_number(cell, &(struct notation){.decimal = '.'}, &n) ||
            !csv_cell_number(cell, &(struct notation){.decimal = ','}, &n)) &&
           n < 0;
}

bool guess_is_time(struct bytes cell)
{
    char unused[CSV_TIME_MAX];
    return !csv_cell_time(cell, &(struct notation){DATES_DMY, 1900, 0}, false, unused) ||
           !csv_cell_time(cell, &(struct notation){DATES_MDY, 1900, 0}, false, unused);
}

/* --- names --- */

bool guess_head_mentions(struct bytes head, const char *words)
{
    char text[COLUMN_NAME_MAX + 1] = "";
    for (size_t i = 0; i < head.len && i < COLUMN_NAME_MAX; i++)
        text[i] = (char)csv_cell_lower(head.data[i]);
    return csv_cell_mentions(text, words);
}

/* A name of the schema itself wins over a synonym. */
static bool find_in_schema(const struct schema *s, struct bytes text, const struct csv_name *name,
                           struct column *c)
{
    c->ns = schema_namespace_by_name(s, text);
    c->trait = c->ns ? NULL : schema_trait_by_name(s, text);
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

static struct column column_of_name(const struct schema *s, struct bytes text,
                                    const struct csv_name *name)
{
    struct column c = {.target = ""};
    if (find_in_schema(s, text, name, &c))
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

bool csv_is_familiar(const void *schema, struct bytes text)
{
    struct csv_name name;
    csv_name_read(text, &name);
    return csv_name_means(&name, "time") || csv_name_means(&name, "order") ||
           csv_name_means(&name, "amount") || csv_name_is(&name, "one_id") ||
           column_of_name(schema, text, &name).role != COLUMN_SKIP;
}

static bool has_fraction(struct bytes cell)
{
    decimal_t n;
    return !csv_cell_number(cell, &(struct notation){0}, &n) && n % DECIMAL_ONE != 0;
}

#define IN_CENTS CODED(column_in_cents, "in cents; map it, and give it 0.01 under scale")

void guess_check_name(struct guess *g, size_t i)
{
    struct bytes text = g->head->cells[i];
    struct proposal *p = &g->columns[i];
    bool is_twice = false;
    p->is_repeat = text.len == 0 || text.len > COLUMN_NAME_MAX;
    for (size_t k = 0; k < g->head->n_cells; k++) {
        is_twice |= k != i && bytes_equal(text, g->head->cells[k]);
        p->is_repeat |= k < i && is_twice;
    }
    if (is_twice || p->is_repeat)
        guess_skip(p, CODED(column_name_twice, "two columns have this name; rename one"));
    else if (p->name.is_in_cents && (g->into || guess_any(g, p, has_fraction)))
        guess_skip(p, IN_CENTS);
    else if (p->is_inner)
        guess_skip(p, CODED(within_json_column, "within a column of JSON"));
}

/* A receipt's number is its order's key, and `walk_ins` makes the identity of that. */
static void name_column(struct guess *g, size_t i)
{
    struct bytes text = g->head->cells[i];
    struct proposal *p = &g->columns[i];
    const uint8_t *dot = g->has_changes ? memchr(text.data, '.', text.len) : NULL;
    size_t outer = dot ? (size_t)(dot - text.data) + 1 : 0;
    p->is_inner = dot != NULL;
    csv_name_read(dot ? bytes_of(dot + 1, text.len - outer) : text, &p->name);
    p->column = column_of_name(g->schema, text, &p->name);
    if (p->column.ns && p->column.ns->is_walk_in && !g->is_export)
        guess_skip(p, NULL);
    guess_check_name(g, i);
}

/* The console's export for Excel has display names as its heads. */
static void name_by_label(void *guess, struct bytes key, struct bytes label, bool is_own)
{
    struct guess *g = guess;
    struct column c = {.target = ""};
    if (memchr(key.data, '.', key.len) || (is_own && schema_event_by_name(g->schema, key)))
        return;
    for (size_t i = 0; i < g->n_columns; i++) {
        if (bytes_equal(g->head->cells[i], label) && !g->columns[i].note &&
            !schema_trait_by_name(g->schema, label) &&
            (find_in_schema(g->schema, key, &(struct csv_name){0}, &c) ||
             g->columns[i].column.role == COLUMN_SOURCE))
            g->columns[i].column = c;
    }
}

/* --- the event --- */

static size_t score_event(struct guess *g, const struct schema_event *e)
{
    size_t score = g->number && guess_is_order(e) ? 2 : 0;
    for (size_t i = 0; i < e->n_fields; i++)
        score += !guess_is_outlet(e, &e->fields[i]) && guess_choose(g, e->fields[i].name, NULL);
    for (size_t i = 0; i < e->n_texts; i++)
        score += guess_choose(g, e->texts[i].name, NULL) != NULL;
    return score;
}

static void take_fields(struct guess *g, const struct schema_event *e)
{
    /* A field's own name wins over a synonym of another field. */
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct schema_field *f = schema_field_by_name(e, g->head->cells[i]);
        if (f && proposal_is_free(&g->columns[i]) && !(g->number && f->is_money) &&
            !(g->event && guess_is_outlet(e, f)) && !guess_find_role(g, COLUMN_FIELD, f->name))
            g->columns[i].column = (struct column){.role = COLUMN_FIELD, .target = f->name};
    }
    for (const struct schema_field *f = e->fields; f < e->fields + e->n_fields; f++) {
        if (!(g->event && guess_is_outlet(e, f)))
            guess_take(g, f->name, f->type == FIELD_NUMBER ? guess_is_number : NULL, COLUMN_FIELD,
                       f->name);
    }
    for (const struct schema_field *f = e->texts; f < e->texts + e->n_texts; f++) {
        if (f->id != e->key)
            guess_take(g, f->name, NULL, COLUMN_FIELD, f->name);
    }
}

/* In a list of people, "created" is the day of their registration. An order is created before it
 * is paid, and one that never was has no other time. */
static bool take_time(struct guess *g)
{
    struct proposal *time = guess_choose(g, "time", guess_is_time);
    struct proposal *created = guess_choose(g, "created", guess_is_time);
    bool is_created = created &&
                      guess_fit(g, (size_t)(created - g->columns), guess_is_time) == FIT_WELL &&
                      (time ? g->number && csv_name_means(&time->name, "paid")
                            : g->number || guess_find_role(g, COLUMN_EVENT, NULL));
    time = is_created ? created : time;
    if (!time && g->is_of_refunds)
        time = guess_choose(g, "refund time", guess_is_time);
    if (time)
        time->column.role = COLUMN_TIME;
    return time != NULL;
}

static bool is_clock(struct bytes cell)
{
    char moment[CSV_TIME_MAX];
    int n =
        snprintf(moment, sizeof moment, "2000-01-01 %.*s", (int)cell.len, (const char *)cell.data);
    return n < CSV_TIME_MAX && guess_is_time(bytes_of_str(moment));
}

bool guess_is_day(struct bytes cell)
{
    char iso[CSV_TIME_MAX];
    return (!csv_cell_time(cell, &(struct notation){DATES_DMY, 0, 0}, false, iso) ||
            !csv_cell_time(cell, &(struct notation){DATES_MDY, 0, 0}, false, iso)) &&
           strstr(iso, "T00:00:00");
}

/* 销售日期 and 销售时间, or Date and Time, differ only in their values. */
static void join_clock(struct guess *g)
{
    struct proposal *day = guess_with_role(g, COLUMN_TIME, NULL);
    if (!day || guess_fit(g, guess_place(g, day), guess_is_day) != FIT_WELL)
        return;
    for (struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        if (!proposal_is_free(p) || guess_fit(g, guess_place(g, p), is_clock) != FIT_WELL ||
            !(csv_name_means(&p->name, "time") ||
              (p->name.ideas && p->name.ideas == day->name.ideas)))
            continue;
        guess_join(g, (struct join){"date and time", {day, p}, day->column});
        day->is_part = true;
        day->note = p->note = CODED(column_joined, "joined below");
        return;
    }
}

static bool is_written_time(struct bytes cell)
{
    return guess_is_time(cell) && !guess_is_number(cell);
}

static bool is_other_than_time(struct bytes cell)
{
    return cell.len > 0 && !is_written_time(cell);
}

/* Then the first pass stops, and offers each such column as the orders' time. */
static bool has_unnamed_time(struct guess *g)
{
    for (size_t i = 0; g->number && i < g->n_columns; i++) {
        const struct proposal *p = &g->columns[i];
        if (proposal_is_free(p) && !(csv_look_name(g->head->cells[i]) & CSV_NAME_KEY) &&
            guess_fit(g, i, is_written_time) == FIT_WELL && !guess_any(g, p, is_other_than_time))
            return guess_choose(g, "amount", NULL) ||
                   (csv_look_is_order_number(g->head->cells[guess_place(g, g->number)]) &&
                    guess_choose(g, "status", NULL));
    }
    return false;
}

/* Without a time, old orders would count for today. */
static void choose_event(struct guess *g)
{
    const struct schema *s = g->schema;
    bool has_column = guess_find_role(g, COLUMN_EVENT, NULL);
    g->has_time = take_time(g) || (!has_column && !g->is_of_refunds && has_unnamed_time(g));
    size_t best = 0;
    for (const struct schema_event *e = s->events; e < s->events + s->n_events; e++) {
        if (e->parent)
            continue;
        if (has_column) {
            take_fields(g, e);
        } else if ((g->has_time || g->is_of_refunds) && score_event(g, e) > best) {
            best = score_event(g, e);
            g->event = e;
        }
    }
    if (g->event) {
        guess_scopes(g);
        take_fields(g, g->event);
    }
    g->has_events = has_column || g->event || (g->has_time && guess_find_role(g, COLUMN_ADD, NULL));
}

/* --- the other columns --- */

static bool is_yes_or_no(struct bytes cell)
{
    return csv_cell_is_among(cell, CSV_YES CSV_NO CSV_SUBSCRIBED CSV_UNSUBSCRIBED);
}

bool guess_is_subscription(struct bytes cell)
{
    return csv_cell_is_among(cell, CSV_SUBSCRIBED CSV_UNSUBSCRIBED);
}

/* A tag stops no message, so it only stands in for a consent that the schema lacks. */
static void take_consent(struct guess *g, const char *word, guess_cell_cb fits, const char *tag)
{
    const char *name = strcmp(tag, "sms") == 0 ? "marketing.sms" : "marketing.email";
    struct proposal *p = !g->is_export && schema_consent_by_name(g->schema, bytes_of_str(name))
                             ? guess_take(g, word, fits, COLUMN_CONSENT, name)
                             : guess_take(g, word, fits, COLUMN_TAG, tag);
    if (p && guess_fit(g, (size_t)(p - g->columns), fits) != FIT_WELL)
        guess_skip(p, NULL);
}

static const char *const GENDERS[] = {"女|女性|女士|f|female|woman|", "男|男性|先生|m|male|man|"};

/* NULL: the cluster has none of `words`. */
static const char *known_among(const struct guess *g, const char *words)
{
    const char *known = (const char *)g->known.data;
    for (size_t at = 0; at < g->known.len; at += strlen(known + at) + 1) {
        if (csv_cell_is_among(bytes_of_str(known + at), words))
            return known + at;
    }
    return NULL;
}

static bool is_known(const struct guess *g, struct bytes cell)
{
    const char *known = (const char *)g->known.data;
    for (size_t at = 0; at < g->known.len; at += strlen(known + at) + 1) {
        if (bytes_equal(bytes_of_str(known + at), cell))
            return true;
    }
    return false;
}

/* Two words for one gender would part its people. Codes stay: 1 is a man here and a woman there. */
static void translate_genders(struct guess *g)
{
    const struct schema_trait *trait = csv_guess_trait(g->schema);
    struct proposal *p = trait ? guess_with_role(g, COLUMN_TRAIT, trait->name) : NULL;
    struct bytes words[WORDS_MAX];
    size_t n = p && !g->is_export ? guess_words(g, p, words) : 0;
    for (size_t k = 0; k < sizeof GENDERS / sizeof *GENDERS; k++) {
        const char *to = known_among(g, GENDERS[k]);
        for (size_t i = 0; i < n; i++) {
            if (!csv_cell_is_among(words[i], GENDERS[k]) || is_known(g, words[i]))
                continue;
            if (to) {
                guess_translate(p, words[i], to);
                continue;
            }
            memcpy(g->genders[k], words[i].data, words[i].len);
            to = g->genders[k];
        }
    }
}

/* Columns whose loss would not show in the rows. */
static const char *note_on_skipped(const struct guess *g, size_t i)
{
    const char *name = g->columns[i].name.text;
    if (csv_cell_mentions(name, "consent|marketing|optin|optout|subscri|newsletter|sms|"
                                "营销|订阅|退订|短信|推送|打扰|") &&
        guess_fit(g, i, is_yes_or_no) == FIT_WELL)
        return g->schema->n_consents
                   ? CODED(maybe_declared_consent, "a declared consent? write consent NAME, or "
                                                   "optout NAME if a yes withdraws")
                   : CODED(maybe_consent, "a consent? write tag NAME to keep it: yes adds that "
                                          "tag, and no removes it");
    if (csv_cell_mentions(name, "hash|md5|sha256|encrypt|加密|混淆|密文|") &&
        csv_cell_mentions(name, "phone|mobile|mail|手机|电话|邮箱|"))
        return CODED(maybe_hash,
                     "a hash? write id NAMESPACE if it is the person's own, and the schema has its "
                     "recipe");
    return NULL;
}

static bool is_taken(const struct guess *g, size_t i)
{
    const struct column *c = &g->columns[i].column;
    if (c->role == COLUMN_SKIP || c->role == COLUMN_ID || c->role == COLUMN_TAGS ||
        c->role == COLUMN_VOID || c->role == COLUMN_OPTOUT)
        return false;
    for (size_t k = 0; k < i; k++) {
        const struct column *other = &g->columns[k].column;
        if ((other->role == c->role && strcmp(other->target, c->target) == 0) ||
            (c->trait && other->trait == c->trait))
            return true;
    }
    return false;
}

static void check_column(struct guess *g, size_t i)
{
    struct proposal *p = &g->columns[i];
    enum column_role role = p->column.role;
    if (proposal_is_free(p))
        p->note = note_on_skipped(g, i);
    else if (p->name.is_in_cents && role != COLUMN_SKIP && !guess_is_money(g, &p->column) &&
             !csv_cell_mentions(p->name.text, "point|积分|"))
        guess_skip(p, IN_CENTS);
    else if (is_taken(g, i))
        guess_skip(p, CODED(column_target_taken, "an earlier column goes to the same place"));
    else if (role == COLUMN_MESSAGE_ID && guess_repeats(g, i))
        guess_skip(p, CODED(message_ids_repeat, "not a message id: its values repeat"));
    else if (role == COLUMN_TIME && !g->has_events)
        guess_skip(p, CODED(maybe_time, "write time if it says when the row's values were true"));
    else if (role == COLUMN_TAGS && g->key && p->name.whose != WHOSE_OWN)
        guess_skip(p, CODED(tags_of_order, "the order's; write tags if they are the person's"));
    else if (role == COLUMN_BALANCE && g->has_events)
        guess_skip(
            p,
            CODED(change_or_balance,
                  "write add NAME if it is this row's change, or balance NAME if it is a total"));
    else if (role == COLUMN_BALANCE)
        p->note =
            CODED(opening_balance_once, "a total: it counts only for people who have none yet");
}

/* --- the guess --- */

static void propose(struct guess *g)
{
    g->is_for_excel = bytes_equal(g->head->cells[0], bytes_of_str("One-ID"));
    g->is_export = g->is_for_excel || bytes_equal(g->head->cells[0], bytes_of_str("one_id"));
    g->n_columns = g->head->n_cells;
    for (size_t i = 0; i < g->n_columns; i++)
        name_column(g, i);
    if (g->is_for_excel)
        labels_each(g->labels, "", name_by_label, g);
    for (size_t i = 0; i < g->n_columns && !g->platform; i++)
        g->platform = csv_name_platform(&g->columns[i].name);
    if (!g->is_export)
        guess_free_homes(g);
    if (g->is_export || !guess_ledger(g)) {
        g->is_of_refunds = !g->is_export && guess_lists_refunds(g);
        g->number = g->is_export ? NULL : guess_order_number(g);
        choose_event(g);
        if (!g->is_export && !g->has_events && !g->number && !g->is_of_refunds)
            guess_homes(g);
    }
    if (g->has_events)
        join_clock(g);
    if (g->event) {
        guess_order(g);
        guess_outlets(g);
    }
    if (!g->has_events && !g->number) {
        guess_consents(g);
        take_consent(g, "email consent", is_yes_or_no, "newsletter");
        take_consent(g, "status", guess_is_subscription, "newsletter");
        take_consent(g, "sms consent", is_yes_or_no, "sms");
    }
    if (g->is_export)
        g->has_person = guess_find_role(g, COLUMN_ID, NULL) != NULL;
    else
        guess_person(g);
    for (size_t i = 0; i < g->n_columns; i++)
        check_column(g, i);
    translate_genders(g);
    if (g->event)
        guess_spends(g);
    if (!g->is_export)
        guess_companions(g);
}

/* A card's or an order's number, a phone or a mail address. */
static bool may_identify(struct bytes cell)
{
    size_t digits = 0;
    for (size_t i = 0; i < cell.len; i++)
        digits += isdigit(cell.data[i]) != 0;
    return memchr(cell.data, '@', cell.len) ||
           (digits >= 4 && !memchr(cell.data, '.', cell.len) && !is_written_time(cell));
}

/* Might the user want this skipped column as the buyer? A marketplace masks what it has. */
static bool may_be_buyer(const struct guess *g, size_t i)
{
    const struct proposal *p = &g->columns[i];
    const struct schema_namespace *ns = column_of_name(g->schema, g->head->cells[i], &p->name).ns;
    if (p->column.role != COLUMN_SKIP || p->name.whose > WHOSE_BILLING ||
        guess_fit(g, i, NULL) == FIT_EMPTY || csv_look_is_order_number(g->head->cells[i]))
        return false;
    if (ns || csv_name_means(&p->name, "account"))
        return !g->platform || (ns && ns->limit == 1);
    return (p->name.whose != WHOSE_UNSAID ||
            csv_cell_mentions(p->name.text, "phone|mobile|mail|手机|电话|邮箱|卡号|账号|")) &&
           !(csv_look_name(g->head->cells[i]) &
             (CSV_NAME_MONEY | CSV_NAME_ASIDE | CSV_NAME_REMARK | CSV_NAME_ACCOUNT)) &&
           guess_fit(g, i, may_identify) == FIT_WELL;
}

/* Marketplaces show only where the parcel goes. Their orders count in reports as those of
 * walk-ins, and a later file with the buyers claims them. */
static void admit_without_buyers(struct guess *g)
{
    bool is_of_marketplace = g->platform || guess_choose(g, "suborder", NULL);
    for (size_t i = 0; i < g->n_columns; i++) {
        if (may_be_buyer(g, i))
            return;
        is_of_marketplace |= g->columns[i].name.whose == WHOSE_RECIPIENT;
    }
    if (!is_of_marketplace)
        return;
    g->has_person = true;
    g->walk_ins_note =
        CODED(orders_are_walk_ins, "The file names no buyer, so its orders count as those of "
                                   "walk-ins. A later file with their buyers claims them.");
}

/* NULL: the mapping is of use. */
static const char *find_problem(struct guess *g)
{
    if (!g->has_person && g->number)
        return CODED(
            file_lacks_buyer,
            "the file names no buyer: a recipient, a nickname or a masked number is none. "
            "Export "
            "it with the buyer's account or phone, or map a column to 'id NAMESPACE' yourself");
    if (!g->has_person)
        return CODED(no_identity_column,
                     "no column is an identity of a person; map one to 'id NAMESPACE' yourself");
    if (g->is_of_refunds && !g->key)
        return g->number
                   ? CODED(
                         refunds_need_keyed_orders,
                         "these are refunds, but the schema has no orders with a key; declare one")
                   : CODED(refunds_lack_order_column,
                           "these are refunds, but no column has the numbers of their orders; "
                           "export them with those, or write the mapping yourself");
    if (g->problem)
        return g->problem;
    if (!g->number || g->has_events || !guess_choose(g, "amount", NULL))
        return NULL;
    return g->has_time
               ? CODED(orders_need_event,
                       "these are orders, but the schema has no event for them; declare one")
               : CODED(orders_lack_time,
                       "these are orders, but no column says when they were made; export them with "
                       "their time, or write the mapping yourself");
}

/* Names the column, if there is room. */
static void pass_over(const struct guess *g, size_t i, const char *why,
                      char problem[CSV_PROBLEM_MAX])
{
    struct bytes name = g->head->cells[i];
    size_t len = strlen(problem), room = CSV_PROBLEM_MAX - len;
    if (snprintf(problem + len, room,
                 CODED_AROUND(column_passed_over, (2), ". Passed over '%.*s': %s"), (int)name.len,
                 (const char *)name.data, why) >= (int)room)
        problem[len] = '\0';
}

/* Names the columns whose cells would fit what is missing. */
static void tell_fitting(const struct guess *g, guess_cell_cb fits, char problem[CSV_PROBLEM_MAX])
{
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct proposal *p = &g->columns[i];
        if (proposal_is_free(p) && p != g->number && guess_fit(g, i, fits) == FIT_WELL)
            pass_over(g, i, CODED(column_name_unfit, "its cells would fit, but not its name"),
                      problem);
    }
}

/* Names the columns that might have been the person. */
static void tell_passed_over(struct guess *g, char problem[CSV_PROBLEM_MAX])
{
    for (size_t i = 0; i < g->n_columns; i++) {
        struct proposal *p = &g->columns[i];
        struct bytes name = g->head->cells[i];
        const char *why = NULL;
        if (p->column.role != COLUMN_SKIP || p == g->number)
            continue;
        if (column_of_name(g->schema, name, &p->name).ns || csv_name_means(&p->name, "account"))
            why = p->note ? p->note
                          : CODED(column_lacks_namespace, "the schema has no namespace for it");
        else if (csv_name_means(&p->name, "nickname"))
            why = CODED(nicknames_repeat, "nicknames repeat");
        else if (csv_cell_mentions(p->name.text, "phone|mobile|mail|手机|电话|邮箱|卡号|账号|") ||
                 (p->name.whose == WHOSE_OWN && csv_cell_mentions(p->name.text, "id|no|号|码|")))
            why = p->note ? p->note
                  : p->name.whose >= WHOSE_RECIPIENT
                      ? CODED(maybe_somebody_else, "it may be somebody else's")
                      : CODED(column_name_unclear, "its name is not understood");
        if (why) {
            pass_over(g, i, why, problem);
            p->note = p->note ? p->note : why;
        }
    }
    tell_fitting(g, may_identify, problem);
}

static bool is_data(struct bytes cell)
{
    size_t digits = 0;
    for (size_t i = 0; i < cell.len; i++)
        digits += isdigit(cell.data[i]) != 0;
    const uint8_t *at = cell.len ? memchr(cell.data, '@', cell.len) : NULL;
    return (digits >= 10 && digits + 6 > cell.len && !guess_is_time(cell)) ||
           (at && at > cell.data && memchr(at, '.', cell.len - (size_t)(at - cell.data)) &&
            !memchr(cell.data, ' ', cell.len));
}

bool csv_lacks_head(const struct csv_row *head, const struct schema *schema)
{
    size_t familiar = 0, values = 0, keys = 0;
    for (size_t i = 0; i < head->n_cells; i++) {
        struct bytes cell = head->cells[i];
        familiar += csv_is_familiar(schema, cell);
        keys += is_data(cell);
        values += cell.len > 0 && (guess_is_number(cell) || guess_is_time(cell));
    }
    return keys > 0 ? keys + values >= familiar : familiar == 0 && values > 0;
}

const struct schema_trait *csv_guess_trait(const struct schema *schema)
{
    for (const struct schema_trait *t = schema->traits; t < schema->traits + schema->n_traits;
         t++) {
        struct csv_name name;
        csv_name_read(bytes_of_str(t->name), &name);
        if (t->type == TRAIT_ENUM && csv_name_means(&name, "gender"))
            return t;
    }
    return NULL;
}

bool csv_guess(const struct csv_sample *sample, const struct schema *schema, struct bytes known,
               struct buf *out, const char **notes, char problem[CSV_PROBLEM_MAX])
{
    struct guess *g = calloc(1, sizeof *g);
    if (!g)
        return false;
    g->schema = schema;
    g->head = sample->head;
    g->known = known;
    g->past = sample->past;
    g->labels = sample->labels;
    g->is_restricted = sample->is_restricted;
    g->has_changes = sample->has_changes;
    g->rows = sample->rows;
    g->n_rows = sample->n_rows;
    propose(g);
    if (g->walk_ins && g->is_of_refunds && !g->has_changes) /* their orders have the buyers */
        g->has_person = true;
    if (!g->has_person && g->walk_ins && !g->has_changes)
        admit_without_buyers(g);
    if (!g->has_events && !g->number)
        guess_levels(g);
    if (!g->is_export && !g->is_restricted)
        guess_names(g);
    guess_write(g, out);
    const char *found = find_problem(g);
    (void)snprintf(problem, CSV_PROBLEM_MAX, "%s", found ? found : "");
    for (size_t i = 0; notes && i < g->n_columns; i++)
        notes[i] = g->columns[i].note;
    if (!g->has_person)
        tell_passed_over(g, problem);
    else if (found && g->is_of_refunds && !g->number)
        tell_fitting(g, may_identify, problem);
    else if (found && !g->problem && !g->is_of_refunds && !g->has_time)
        tell_fitting(g, is_written_time, problem);
    arena_close(&g->scratch);
    free(g);
    return true;
}
