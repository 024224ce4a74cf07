/* Puts the condition on a page's keys into a user's SELECT (docs/internals/sql-drivers.md). */
#include "paging_internal.h"

#include <strings.h>

#define ENDS_WHERE "GROUP HAVING WINDOW ORDER FOR LOCK "
#define HIDES_SQL(text) (strstr(text, "/*!") || strstr(text, "/*M!")) /* MySQL runs those */

/* A name with its dots, a text, a sign, or brackets with their contents. It is empty at the end. */
struct token {
    const char *at;
    size_t len;
};

struct narrowing {
    struct paging *p;
    const char *copied; /* the query is in `p->narrowed` up to here */
    int depth;          /* of the SELECT at hand, from 1 */
    bool is_unsure;     /* a row may depend on others, or servers read the text differently */
};

static void narrow(struct narrowing *n, struct token t, const struct token *names);

/* `words` has a space after each. */
static bool is(struct token t, const char *words)
{
    while (*words && (strncasecmp(words, t.at, t.len) != 0 || words[t.len] != ' '))
        words = strchr(words, ' ') + 1;
    return *words;
}

static struct token next(struct narrowing *n, struct token t)
{
    const char *at = t.at + t.len, *end;
    while (ascii_is_space((uint8_t)*at) || (strchr("-/", *at) && paging_skip(at) > at + 1))
        at = paging_skip(at);
    for (end = at; paging_is_in_name(*end) || *end == '\'';)
        end = paging_skip(end);
    t = (struct token){at, end > at ? (size_t)(end - at) : *at != '\0'};
    n->is_unsure |= is(t, "OVER ROWNUM @ # $ ");
    while (strchr("([", *at) && t.len > 0 && !is(t, ") ] "))
        t = next(n, t);
    return (struct token){at, (size_t)(t.at - at) + t.len};
}

/* The first of the `words`, or else the end of this SELECT. */
static const struct token *find(const struct token *t, const char *words)
{
    while (t->len > 0 && !is(*t, words) && !is(*t, "UNION EXCEPT INTERSECT MINUS ; "))
        t++;
    return t;
}

/* `t` may have quotes, and a table before the name. */
static bool has_name(struct token t, struct token name)
{
    t.len -= strchr("\"`", t.at[t.len - 1]) && !strchr("\"`", name.at[name.len - 1]);
    return t.len >= name.len && !strncasecmp(t.at + t.len - name.len, name.at, name.len) &&
           (t.len == name.len || strchr(".\"`", t.at[t.len - name.len - 1]));
}

static void insert(struct narrowing *n, const char *at, const char *text)
{
    buf_put(&n->p->narrowed, n->copied, (size_t)(at - n->copied));
    text_put(&n->p->narrowed, text);
    n->copied = at;
}

/* A condition on a column that GROUP BY lacks would take rows out of a group. */
static bool keeps_groups(const struct token *tail, struct token column)
{
    const struct token *t = tail, *end = find(tail, "HAVING ORDER ");
    while (is(*tail, "GROUP ") && (t = find(t, "BY , ") + 1) < end) {
        if (has_name(column, *t) && (t + 1 == end || is(t[1], ", ")))
            return true;
    }
    return !is(*tail, "GROUP ");
}

/* Finds `(SELECT ...) i ON i.order_id = o.id`, where o.id is the key. */
static void narrow_joins(struct narrowing *n, const struct token *t, const struct token *end,
                         struct token key)
{
    for (; t < end && find(t, "OR XOR | ") >= end; t++) {
        const struct token *on = t + 2 + is(t[1], "AS ");
        if (*t->at != '(' || on + 4 > end || !is(*on, "ON ") || !is(on[2], "= ") ||
            (on + 4 != end && !is(on[4], "AND LEFT INNER JOIN ")))
            continue;
        struct token own = has_name(on[1], key) ? on[3] : has_name(on[3], key) ? on[1] : *on;
        size_t len = on[-1].len;
        if (!strncmp(own.at, on[-1].at, len) && own.at[len] == '.' &&
            own.len + key.len == on[1].len + on[3].len)
            narrow(n, (struct token){t->at, 1},
                   &(struct token){own.at + len + 1, own.len - len - 1});
    }
}

/* The first SELECT of a UNION gets `names`, and sets the `places` of the key's columns, from 1. */
static void narrow_select(struct narrowing *n, const struct token *t, const struct token *names,
                          size_t *places)
{
    const struct token *from = find(t, "FROM "), *where = find(from, "WHERE " ENDS_WHERE);
    const struct token *tail = find(from, ENDS_WHERE), *columns[PAGING_KEY_COLUMNS_MAX];
    size_t n_key = n->p->n_key, place = 1, found = 0;
    t = find(t, "SELECT ");
    if (t >= from || !is(*from, "FROM ") || find(t, "ON ") < from)
        return;
    for (t += 1 + is(t[1], "DISTINCT "); t < from; t = find(t, ", FROM ") + 1, place++) {
        const struct token *last = find(t, ", FROM ") - 1;
        if (is(*last, "* "))
            return;
        for (size_t i = 0; i < n_key && last <= t + 1 + is(t[1], "AS "); i++) {
            places[i] = names && has_name(*last, names[i]) ? place : places[i];
            if (places[i] == place && paging_is_in_name(*t->at) && paging_is_in_name(*last->at) &&
                keeps_groups(tail, *t))
                columns[i] = t, found |= 1u << i;
        }
    }
    if (found != (1u << n_key) - 1)
        return;
    if (n_key == 1 && !n->p->shape.columns[n->p->key_columns[0]].ignores_case)
        narrow_joins(n, from + 1, where, *columns[0]);
    /* PostgreSQL moves the outer condition here by itself, and plans worse with two. */
    if (n->depth == 1 && n->p->database->kind == DATABASE_POSTGRESQL)
        return;
    for (size_t i = 0; i < n_key; i++) {
        insert(n, where[where < tail].at, i > 0 ? "," : where < tail ? " (" : "\nWHERE (");
        buf_put(&n->p->narrowed, columns[i]->at, columns[i]->len);
    }
    text_put(&n->p->narrowed, where < tail ? ") IN (:keys) AND (" : ") IN (:keys) ");
    insert(n, tail->at, where < tail ? "\n) " : "");
}

static void narrow(struct narrowing *n, struct token t, const struct token *names)
{
    struct buf list = {0};
    size_t places[PAGING_KEY_COLUMNS_MAX] = {0};
    bool needs_all = false;
    do {
        t = next(n, t);
        t.len = is(t, ") ") ? 0 : t.len;
        needs_all |= n->is_unsure || is(t, "LIMIT OFFSET FETCH ROLLUP CUBE GROUPING ");
        buf_put(&list, &t, sizeof t);
    } while (t.len > 0);
    n->depth++;
    for (const struct token *at = (const void *)list.data; !needs_all && at->len; names = NULL) {
        narrow_select(n, at, names, places);
        at = find(at, "");
        at += at->len > 0;
    }
    n->depth--;
    buf_free(&list);
}

enum paging_strays paging_judge_strays(struct paging *p)
{
    const struct token table = {p->table, strlen(p->table)};
    struct narrowing n = {.p = p};
    bool is_from_table = false, is_hidden = HIDES_SQL(p->query);
    for (struct token before = {p->query, 0}, t; (t = next(&n, before)).len > 0; before = t) {
        /* With more than quotes around its name, it may be another schema's table. */
        const bool is_table = t.len <= table.len + 2 && has_name(t, table);
        if (is(t, "UNION "))
            return STRAYS_LIKELY;
        is_hidden |= (is(before, "RIGHT FULL ") && is(t, "JOIN OUTER ")) ||
                     (is_table && !is_from_table && is(before, "WITH RECURSIVE , "));
        is_from_table |= is_table && is(before, "FROM ");
    }
    return is_from_table && !is_hidden ? STRAYS_NONE : STRAYS_POSSIBLE;
}

void paging_narrow(struct paging *p)
{
    struct narrowing n = {p, p->query, 0, strchr(p->query, '\\') || HIDES_SQL(p->query)};
    struct token names[PAGING_KEY_COLUMNS_MAX];
    for (size_t i = 0; i < p->n_key; i++)
        names[i] = (struct token){p->key[i], strlen(p->key[i])};
    buf_reset(&p->narrowed);
    narrow(&n, (struct token){p->query, 0}, names);
    buf_put(&p->narrowed, n.copied, strlen(n.copied) + 1);
}

enum error_code paging_read_unfiltered(const struct paging *p, const struct bytes *keys, size_t n,
                                       struct sql_answer *answer, struct error *err)
{
    struct paging wide = *p;
    struct narrowing w = {.p = &wide, .copied = p->query};
    bool has_comma = false; /* since FROM */
    wide.narrowed = wide.statement = (struct buf){0};
    for (struct token t = {p->query, 0}; (t = next(&w, t)).len > 0;) {
        has_comma = is(t, ", ") || (has_comma && !is(t, "FROM "));
        if (is(t, "WHERE ") && !has_comma)
            insert(&w, t.at + t.len, " TRUE OR ");
    }
    if (w.copied == p->query)
        return ERR_OK;
    buf_put(&wide.narrowed, w.copied, strlen(w.copied) + 1);
    struct buf text = wide.narrowed;
    wide.query = (const char *)text.data;
    wide.narrowed = (struct buf){0};
    paging_narrow(&wide); /* the user's own `:keys` may be among the conditions that are gone */
    enum error_code rc = paging_read(&wide, keys, n, answer, err);
    buf_reset(&wide.narrowed);
    if (rc == ERR_SYNTAX)
        rc = paging_read(&wide, keys, n, answer, err);
    buf_free(&wide.statement);
    buf_free(&wide.narrowed);
    buf_free(&text);
    return rc;
}
