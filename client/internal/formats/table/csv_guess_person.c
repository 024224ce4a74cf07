/* Finds the columns that name a row's person. A wrong identity merges people, so each is checked
 * against its values and against the other columns. */
#include "csv_cell.h"
#include "csv_guess.h"

#include <base/coded.h>
#include <base/hash.h>
#include <cluster/walk_in.h>

#include <ctype.h>
#include <stdlib.h>

enum { DEVICE_MIN = 16, OPENID_LEN = 28 }; /* bytes */
enum { FAMILY = 3 };                       /* rows with one value */

/* --- how values are spread over people --- */

/* 0: the cell is not a value of the namespace. `ns` NULL: any text is. */
static uint64_t hash_cell(struct guess *g, size_t row, size_t i, const struct schema_namespace *ns)
{
    struct bytes value = g->rows[row][i];
    arena_reset(&g->scratch);
    if (value.len == 0 || (ns && (walk_in_is(value) ||
                                  schema_normalize(ns, value, &g->scratch, &value) != IDENTITY_OK)))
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

void guess_sort_pairs(struct guess *g, size_t n)
{
    qsort(g->pairs, n, sizeof *g->pairs, compare_pairs);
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
           bytes_equal(g->rows[row][i], g->rows[row - 1][i]) && !guess_changes_scope(g, row);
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
    guess_sort_pairs(g, n);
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

bool guess_repeats(struct guess *g, size_t i)
{
    return measure(g, i, i).shared > 0;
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

/* An account's name may be any word. A single value is one customer's file, unless it is a word, a
 * phone or an address that fills many rows. */
static bool is_kind_of_people(struct guess *g, size_t i, struct spread rows)
{
    const struct proposal *p = &g->columns[i];
    bool has_words = has_only_words(g, i) && !csv_name_means(&p->name, "account") &&
                     !csv_name_means(&p->name, "nickname");
    bool is_dominant = rows.most >= 2 * (size_t)CROWD && 2 * rows.most > rows.rows;
    if (rows.values == 1 && rows.most == rows.rows)
        return is_dominant && (has_words || p->column.ns->normalize != NORMALIZE_NONE);
    return is_dominant || (rows.shared > 0 && has_words);
}

/* In a small list, a few repeats are a large share. They merge no strangers if a card tells the
 * rows apart, or is what repeats. Cards that repeat alone, or with times, may be a ledger. */
static bool is_chance(const struct guess *g, size_t i, struct spread rows)
{
    bool has_card = false, has_other = false;
    for (const struct proposal *p = g->columns; p < g->columns + g->n_columns; p++) {
        has_other |= p->column.ns && p != &g->columns[i];
        has_card |= p->column.ns && p->column.ns->limit == 1 &&
                    guess_fit(g, guess_place(g, p), NULL) != FIT_EMPTY;
    }
    return has_card && has_other && !g->has_time && rows.most <= FAMILY && rows.shared < CROWD &&
           !has_only_words(g, i);
}

/* A list has one row per person. Events and changes repeat their person, so another column must
 * tell people apart: a stronger identity, or the name. */
static bool is_shared(struct guess *g, size_t i)
{
    const struct schema_namespace *ns = g->columns[i].column.ns;
    struct spread rows = measure(g, i, i);
    bool is_log = !guess_find_role(g, COLUMN_BALANCE, NULL) &&
                  (g->has_time || guess_choose(g, "change time", guess_is_time));
    if (!g->has_events && !g->number && !is_log && !g->has_changes && !guess_choose(g, "sku", NULL))
        return is_spread(rows) && !is_chance(g, i, rows);
    if (is_kind_of_people(g, i, rows))
        return true;
    for (size_t k = 0; k < g->n_columns; k++) {
        const struct column *c = &g->columns[k].column;
        bool is_person = c->ns ? c->ns->limit <= PERSON_LIMIT && c->ns->priority < ns->priority
                               : c->role != COLUMN_FIELD && !g->account &&
                                     g->columns[k].name.whose <= WHOSE_OWN &&
                                     csv_name_means(&g->columns[k].name, "name");
        if (k != i && is_person && is_spread(measure(g, i, k)))
            return true;
    }
    return false;
}

/* --- whose values they are --- */

static bool is_masked(struct bytes cell)
{
    return memchr(cell.data, '*', cell.len) != NULL;
}

/* A marketplace shows the shop only where the parcel goes. Other files of orders that speak of a
 * recipient mean that person too, unless they have a column of their own for that. */
static bool is_recipients(const struct guess *g, const struct proposal *p, const char *word)
{
    bool has_recipient = false;
    if (p->name.whose == WHOSE_RECIPIENT)
        return true;
    if (!g->number || p->name.whose == WHOSE_BILLING)
        return false;
    if (p->name.whose == WHOSE_OWN) /* JD calls the recipient its customer */
        return guess_is_from(g, "jd");
    for (const struct proposal *q = g->columns; q < g->columns + g->n_columns; q++) {
        if (q->name.whose == WHOSE_RECIPIENT && !g->platform && strstr(q->name.text, word))
            return false;
        has_recipient |= q->name.whose == WHOSE_RECIPIENT;
    }
    return has_recipient || (g->platform && !guess_find_role(g, COLUMN_ID, "member"));
}

static bool is_part_of_address(const struct csv_name *n)
{
    static const char *const PARTS[] = {"name", "address", "city", "province", "country"};
    for (size_t i = 0; i < sizeof PARTS / sizeof *PARTS; i++) {
        if (csv_name_means(n, PARTS[i]))
            return true;
    }
    return false;
}

/* A schema that has `shipping_city` wants it. */
static bool is_declared_of_others(const struct column *c)
{
    struct csv_name name;
    csv_name_read(bytes_of_str(c->target), &name);
    return name.whose >= WHOSE_BILLING;
}

static void check_whose(struct guess *g, size_t i)
{
    struct proposal *p = &g->columns[i];
    const struct column *c = &p->column;
    bool is_phone = c->ns && c->ns->normalize == NORMALIZE_PHONE;
    bool is_of_address = c->role == COLUMN_TRAIT && is_part_of_address(&p->name);
    if ((c->role != COLUMN_ID && c->role != COLUMN_TRAIT) || is_declared_of_others(c))
        return;
    if (is_phone || is_of_address ? is_recipients(g, p, is_phone ? "phone" : c->target)
                                  : p->name.whose == WHOSE_RECIPIENT)
        guess_skip(p, CODED(column_of_recipient, "the recipient's, who need not be the buyer"));
    else if (c->ns && p->name.whose == WHOSE_OTHER)
        guess_skip(p, CODED(maybe_somebody_else, "it may be somebody else's"));
    else if (c->trait && g->number && p->name.whose == WHOSE_BILLING)
        guess_skip(p, CODED(column_of_bill,
                            "of this order's bill; write trait NAME if it is the person's"));
    else if (c->trait && guess_fit(g, i, is_masked) == FIT_WELL)
        guess_skip(p, CODED(values_masked, "its values are masked"));
}

static bool may_be_own(const struct guess *g, size_t i)
{
    const struct proposal *p = &g->columns[i];
    return p->name.whose < WHOSE_RECIPIENT && !g->account && !is_recipients(g, p, "phone");
}

/* --- finding them --- */

bool guess_is_list(struct guess *g, const struct schema_namespace *ns, struct bytes cell,
                   const char *separators)
{
    struct oneid_value values = {0};
    struct bytes unused;
    size_t valid = 0;
    arena_reset(&g->scratch);
    if (!csv_list_split(&(struct column_map){.lists = separators}, NULL, cell, &g->scratch,
                        &values))
        return false;
    for (size_t k = 0; values.n_list > 1 && k < values.n_list; k++)
        valid += schema_normalize(ns, bytes_of(values.list[k].data, values.list[k].len),
                                  &g->scratch, &unused) == IDENTITY_OK;
    return valid > 1;
}

/* A rounded number counts, so that the refusal of its row says what to do. */
static bool has_usable_value(struct guess *g, size_t i)
{
    const struct schema_namespace *ns = g->columns[i].column.ns;
    for (size_t r = 0; r < g->n_rows; r++) {
        struct oneid_value values = {0};
        struct bytes unused, cell = g->rows[r][i];
        arena_reset(&g->scratch);
        if (cell.len == 0 ||
            !csv_list_split(&(struct column_map){.lists = guess_has_form(ns) ? ";,|/，、；" : ";"},
                            NULL, csv_cell_digits(cell, 0, &g->scratch), &g->scratch, &values))
            continue;
        for (size_t k = 0; k < values.n_list; k++) {
            struct bytes value = bytes_of(values.list[k].data, values.list[k].len);
            enum identity_verdict verdict = schema_normalize(ns, value, &g->scratch, &unused);
            if ((verdict == IDENTITY_OK && !walk_in_is(value)) || verdict == IDENTITY_ROUNDED)
                return true;
        }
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
    if (!guess_has_form(ns) || guess_find_role(g, COLUMN_ID, ns->name))
        return;
    for (size_t i = 0; i < g->n_columns; i++) {
        if (proposal_is_free(&g->columns[i]) && may_be_own(g, i) && has_values_of(g, i, ns)) {
            found = i;
            n++;
        }
    }
    if (n != 1)
        return;
    g->columns[found].column = (struct column){.role = COLUMN_ID, .target = ns->name, .ns = ns};
    g->columns[found].note = CODED(guessed_by_values, "by its values; is it the person's own?");
    if (g->number ? is_shared(g, found) : is_spread(measure(g, found, found)))
        guess_skip(&g->columns[found], CODED(identity_rows_repeat,
                                             "not an identity: several rows have the same value"));
}

static bool names_orders(const struct schema *s, const struct schema_namespace *ns)
{
    struct csv_name name;
    csv_name_read(bytes_of_str(ns->name), &name);
    return csv_name_means(&name, "order") || schema_event_by_name(s, bytes_of_str(ns->name));
}

/* Among the first `n` columns. `ns` NULL: in any namespace of people. */
static bool has_identity(struct guess *g, size_t n, const struct schema_namespace *ns)
{
    for (size_t i = 0; i < n; i++) {
        const struct schema_namespace *own = g->columns[i].column.ns;
        if (own && (ns ? own == ns : !names_orders(g->schema, own)) &&
            (g->n_rows == 0 || has_usable_value(g, i)))
            return true;
    }
    return false;
}

/* "Customer" is as often the customer's name as a number. */
static bool has_full_names(const struct guess *g, size_t i)
{
    size_t n = 0, filled = 0;
    for (size_t r = 0; r < g->n_rows; r++) {
        struct bytes cell = g->rows[r][i];
        filled += cell.len > 0;
        n += cell.len > 0 && (cell.data[0] >= 0x80 || memchr(cell.data, ' ', cell.len));
    }
    return csv_name_is(&g->columns[i].name, "customer") && 2 * n > filled && has_only_words(g, i);
}

static bool is_long(struct bytes cell)
{
    return cell.len >= DEVICE_MIN;
}

/* The device of a sale is the shop's till, unless it has a browser's long id and one owner. */
static bool is_terminal(struct guess *g, size_t i)
{
    const struct proposal *p = &g->columns[i];
    return g->number && csv_name_means(&p->name, "device") &&
           !bytes_equal(g->head->cells[i], bytes_of_str(p->column.target)) &&
           (guess_fit(g, i, is_long) != FIT_WELL || is_shared(g, i));
}

static void check_identity(struct guess *g, size_t i)
{
    struct proposal *p = &g->columns[i];
    const struct schema_namespace *ns = p->column.ns;
    if (guess_fit(g, i, NULL) != FIT_EMPTY && !has_usable_value(g, i))
        guess_skip(p, CODED(identity_values_masked,
                            "not an identity: its values are masked, or stand for nobody"));
    else if (is_terminal(g, i))
        guess_skip(p, CODED(identity_is_terminal, "not an identity: it is the shop's terminal"));
    else if (has_full_names(g, i))
        guess_skip(p, CODED(identity_values_names, "not an identity: its values are names"));
    else if (ns->bridges && !names_orders(g->schema, ns) && is_shared(g, i))
        guess_skip(p, CODED(identity_values_shared,
                            "not an identity: several people seem to share its values"));
    else if (ns->limit == 1 && has_identity(g, i, ns))
        guess_skip(p, CODED(identity_given_earlier,
                            "a person has only one of these, and an earlier column gives it"));
    else if (g->event && strcmp(ns->name, g->event->name) == 0 && guess_repeats(g, i))
        p->note = CODED(repeats_count_singly, "it repeats: each of its lines counts as an event");
}

static const struct schema_namespace *namespace_for(const struct schema *s, const char *word)
{
    for (size_t i = 0; word && i < s->n_namespaces; i++) {
        struct csv_name name;
        csv_name_read(bytes_of_str(s->namespaces[i].name), &name);
        if (csv_name_means(&name, word))
            return &s->namespaces[i];
    }
    return NULL;
}

static bool is_openid(struct bytes cell)
{
    size_t n = 0;
    while (n < cell.len && (isalnum(cell.data[n]) || cell.data[n] == '-' || cell.data[n] == '_'))
        n++;
    return n == cell.len && n == OPENID_LEN && cell.data[0] == 'o';
}

/* WeChat Pay calls it 用户标识. A unionid looks the same. */
static void find_openid(struct guess *g)
{
    const struct schema_namespace *ns = namespace_for(g->schema, "openid");
    for (size_t i = 0; ns && i < g->n_columns && !guess_find_role(g, COLUMN_ID, ns->name); i++) {
        struct proposal *p = &g->columns[i];
        if (!proposal_is_free(p) || p->name.whose != WHOSE_OWN || strstr(p->name.text, "union") ||
            guess_fit(g, i, is_openid) != FIT_WELL)
            continue;
        p->column = (struct column){.role = COLUMN_ID, .target = ns->name, .ns = ns};
        p->note = CODED(guessed_by_values, "by its values; is it the person's own?");
        check_identity(g, i);
    }
}

static void take_account(struct guess *g, const struct schema_namespace *ns, const char *note)
{
    g->account->column = (struct column){.role = COLUMN_ID, .target = ns->name, .ns = ns};
    g->account->note = note;
    check_identity(g, (size_t)(g->account - g->columns));
}

/* Only on Taobao is a nickname an account. An openid of a marketplace is none of WeChat. */
static struct proposal *find_account(struct guess *g)
{
    for (struct proposal *p = g->columns; g->platform && p < g->columns + g->n_columns; p++) {
        if (p->column.role != COLUMN_SKIP && p->name.bare && csv_name_means(&p->name, "account"))
            p->column = (struct column){.target = ""};
    }
    struct proposal *p = guess_choose(g, "account", NULL);
    if (!p && guess_is_from(g, "tmall"))
        p = guess_choose(g, "buyer nickname", NULL);
    for (size_t i = 0; !p && guess_is_from(g, "douyin") && i < g->n_columns; i++) {
        struct proposal *q = &g->columns[i];
        if (q->column.ns && csv_name_means(&q->name, "openid") && !strstr(q->name.text, "微信")) {
            guess_skip(q, NULL);
            p = q;
        }
    }
    return p && p->name.whose <= WHOSE_OWN ? p : NULL;
}

static bool names_somebody(struct guess *g, size_t row)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        if (g->columns[i].column.ns && hash_cell(g, row, i, g->columns[i].column.ns))
            return true;
    }
    return false;
}

/* Their rows would be refused in every file, and nobody could correct them. */
static void leave_out_walk_ins(struct guess *g)
{
    for (size_t i = 0; i < g->n_columns; i++) {
        for (size_t r = 0; g->columns[i].column.ns && r < g->n_rows; r++) {
            if (walk_in_is(g->rows[r][i]) && !names_somebody(g, r))
                guess_translate(&g->columns[i], g->rows[r][i],
                                column_reading_name(READING_LEAVE_OUT));
        }
    }
}

void guess_person(struct guess *g)
{
    for (size_t i = 0; i < g->n_columns && !g->platform; i++) {
        if (csv_name_is(&g->columns[i].name, "ouid") && guess_choose(g, "buyer nickname", NULL))
            g->platform = "tmall";
    }
    struct proposal *account = find_account(g);
    const char *named = account ? csv_name_platform(&account->name) : NULL;
    const struct schema_namespace *own = namespace_for(g->schema, named ? named : g->platform);
    g->account = g->platform ? account : NULL;
    for (size_t i = 0; i < g->n_columns; i++)
        check_whose(g, i);
    if (!account)
        find_openid(g);
    for (size_t i = 0; i < g->n_columns; i++) {
        if (g->columns[i].column.role == COLUMN_ID)
            check_identity(g, i);
    }
    for (size_t i = 0; i < g->schema->n_namespaces; i++)
        find_by_values(g, &g->schema->namespaces[i]);
    const struct schema_namespace *general = namespace_for(g->schema, "customer");
    g->account = account && proposal_is_free(account) ? account : NULL;
    /* A marketplace's members must meet its orders, which have nothing but the account. */
    if (g->account && own)
        take_account(g, own, NULL);
    else if (g->account && general && !has_identity(g, g->n_columns, g->platform ? general : NULL))
        take_account(g, general,
                     CODED(column_is_account,
                           "an account; if several shops have such, give each a namespace"));
    guess_receipts(g);
    if (!g->walk_ins)
        leave_out_walk_ins(g);
    g->has_person = has_identity(g, g->n_columns, NULL);
}
