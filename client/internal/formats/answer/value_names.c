#include <formats/value_names.h>

#include <base/arena_must.h>
#include <cluster/tables.h>
#include <formats/labels.h>
#include <formats/table_rows.h>
#include <formats/value.h>

#include <stdlib.h>

enum { KEYS_OF_A_CALL = 900 }; /* so that the longest keys fit into one request */

struct entry {
    struct bytes key;  /* a NUL follows it */
    struct bytes name; /* likewise; empty: none */
};

struct column {
    const char *field;
    struct entry *entries; /* sorted, and each key once */
    size_t n;
    bool has_names; /* a label, or a table with rows */
    struct arena *arena;
};

struct value_names {
    struct arena *arena;
    struct column *columns;
    size_t n_columns;
    size_t column, at; /* the next entry to look up */
    Oneid__V1__TableQuery query;
    char *keys[KEYS_OF_A_CALL];
};

static int compare_entries(const void *a, const void *b)
{
    return bytes_compare(((const struct entry *)a)->key, ((const struct entry *)b)->key);
}

static struct entry *find(const struct column *c, struct bytes key)
{
    return bsearch(&(struct entry){.key = key}, c->entries, c->n, sizeof *c->entries,
                   compare_entries);
}

/* The first name of a key stays. */
static void give_name(struct column *c, struct bytes key, struct bytes name)
{
    struct entry *e = find(c, key);
    c->has_names = true;
    if (e && e->name.len == 0 && name.len > 0)
        e->name = bytes_of(memcpy(arena_must_zero(c->arena, name.len + 1), name.data, name.len),
                           name.len);
}

static void on_label(void *column, struct bytes key, struct bytes name, bool is_own)
{
    if (is_own)
        give_name(column, key, name);
}

/* --- collecting --- */

static void add_key(struct column *c, struct oneid_str key)
{
    if (key.len > 0 && strlen(key.data) == key.len)
        c->entries[c->n++] = (struct entry){.key = bytes_of_str_of(key)};
}

static void collect(struct column *c, const struct oneid_result *r, size_t place)
{
    const struct oneid_table *t = oneid_result_table(r);
    const struct oneid_groups *all = oneid_result_groups(r);
    size_t n = t ? t->n_rows : all->n_groups, kept = 0;
    c->entries = arena_must(c->arena, (n + 1) * sizeof *c->entries);
    for (size_t i = 0; i < n; i++) {
        if (!t)
            add_key(c, place ? all->groups[i]->value2 : all->groups[i]->value);
        else if (t->rows[i]->values[place].type == ONEID_TEXT)
            add_key(c, t->rows[i]->values[place].text);
    }
    qsort(c->entries, c->n, sizeof *c->entries, compare_entries);
    for (size_t i = 0; i < c->n; i++) {
        if (kept == 0 || !bytes_equal(c->entries[kept - 1].key, c->entries[i].key))
            c->entries[kept++] = c->entries[i];
    }
    c->n = kept;
}

struct value_names *value_names_open(const struct oneid_result *r, const char *const by[2],
                                     struct bytes labels, struct arena *arena)
{
    const struct oneid_table *t = oneid_result_table(r);
    struct value_names *v = arena_must_zero(arena, sizeof *v);
    v->arena = arena;
    v->query = (Oneid__V1__TableQuery){GENERATED(table_query), .keys = v->keys};
    v->n_columns = !t ? 1 + (size_t)(by[1] != NULL) : t->has_one_ids ? t->n_columns : t->n_keys;
    v->columns = arena_must(arena, (v->n_columns + 1) * sizeof *v->columns);
    for (size_t k = 0; k < v->n_columns; k++) {
        struct column *c = &v->columns[k];
        *c = (struct column){.field = t ? t->names[k] : by[k], .arena = arena};
        collect(c, r, k);
        struct bytes field = labels_field_of(c->field);
        char *prefix = memcpy(arena_must_zero(arena, field.len + 2), field.data, field.len);
        prefix[field.len] = '.';
        if (c->n > 0)
            labels_each(labels, prefix, on_label, c);
    }
    return v;
}

/* --- looking up --- */

const Oneid__V1__TableQuery *value_names_next(struct value_names *v)
{
    for (; v->column < v->n_columns; v->column++, v->at = 0) {
        const struct column *c = &v->columns[v->column];
        v->query.field = (char *)(uintptr_t)c->field;
        for (v->query.n_keys = 0; v->at < c->n && v->query.n_keys < KEYS_OF_A_CALL; v->at++) {
            const struct entry *e = &c->entries[v->at];
            if (e->name.len == 0 && e->key.len <= TABLE_KEY_MAX)
                v->keys[v->query.n_keys++] = (char *)(uintptr_t)e->key.data;
        }
        if (v->query.n_keys > 0)
            return &v->query;
    }
    return NULL;
}

/* Some fields of a top list are no keys of a report, and a masked one has no names. */
bool value_names_take(struct value_names *v, const struct oneid_result *r)
{
    const Oneid__V1__TablePage *page = tables_page_of(r);
    struct column *c = &v->columns[v->column];
    c->has_names |= page && page->total > 0;
    for (size_t i = 0; page && i < page->n_rows; i++) {
        const Oneid__V1__TableCell *name = table_rows_cell(page->rows[i], "name");
        if (name)
            give_name(c, bytes_of_str(page->rows[i]->key), bytes_of_str(name->text));
    }
    if (!page || page->total == 0)
        v->at = c->n;
    enum oneid_code code = oneid_result_code(r);
    return page || code == ONEID_ERR_SYNTAX || code == ONEID_ERR_DENIED;
}

/* --- showing --- */

struct oneid_str value_names_show(const struct value_names *v, size_t column, struct oneid_str key)
{
    const struct entry *e =
        v && column < v->n_columns ? find(&v->columns[column], bytes_of_str_of(key)) : NULL;
    return e && e->name.len > 0 ? (struct oneid_str){(const char *)e->name.data, e->name.len} : key;
}

void value_names_apply(const struct value_names *v, struct oneid_table *t)
{
    if (!v)
        return;
    const struct oneid_row **rows = arena_must(v->arena, (t->n_rows + 1) * sizeof(void *));
    for (size_t i = 0; i < t->n_rows; i++) {
        struct oneid_row *row = arena_must(v->arena, sizeof *row);
        struct oneid_value *values = arena_must(v->arena, t->n_columns * sizeof *values);
        for (size_t k = 0; k < t->n_columns; k++) {
            values[k] = t->rows[i]->values[k];
            if (values[k].type == ONEID_TEXT)
                values[k].text = value_names_show(v, k, values[k].text);
        }
        *row = (struct oneid_row){t->rows[i]->one_id, values};
        rows[i] = row;
    }
    t->rows = rows;
}

static bool has_names(const struct value_names *v, size_t column)
{
    return column < v->n_columns && v->columns[column].has_names;
}

static struct oneid_value name_of(const struct column *c, const struct oneid_value *key)
{
    const struct entry *e = key->type == ONEID_TEXT ? find(c, bytes_of_str_of(key->text)) : NULL;
    if (!e || e->name.len == 0)
        return (struct oneid_value){.type = ONEID_NULL};
    return (struct oneid_value){.type = ONEID_TEXT,
                                .text = {(const char *)e->name.data, e->name.len}};
}

void value_names_add_columns(const struct value_names *v, struct oneid_table *t)
{
    if (!v)
        return;
    size_t width = 0, n_keys = t->n_keys;
    const char **heads = arena_must(v->arena, (2 * t->n_columns + 1) * sizeof *heads);
    const struct oneid_row **rows = arena_must(v->arena, (t->n_rows + 1) * sizeof(void *));
    for (size_t k = 0; k < t->n_columns; k++) {
        heads[width++] = t->names[k];
        if (!has_names(v, k))
            continue;
        char *head = arena_must(v->arena, strlen(t->names[k]) + sizeof ".name");
        (void)stpcpy(stpcpy(head, t->names[k]), ".name");
        heads[width++] = head;
        n_keys += k < t->n_keys;
    }
    for (size_t i = 0; i < t->n_rows; i++) {
        struct oneid_row *row = arena_must(v->arena, sizeof *row);
        struct oneid_value *to = arena_must(v->arena, width * sizeof *to);
        *row = (struct oneid_row){t->rows[i]->one_id, to};
        for (size_t k = 0; k < t->n_columns; k++) {
            *to++ = t->rows[i]->values[k];
            if (has_names(v, k))
                *to++ = name_of(&v->columns[k], &t->rows[i]->values[k]);
        }
        rows[i] = row;
    }
    t->names = heads;
    t->n_columns = width;
    t->n_keys = n_keys;
    t->rows = rows;
}

static bool is_repeated(const struct value_names *v, size_t column)
{
    for (size_t k = 0; k < column; k++) {
        if (strcmp(v->columns[k].field, v->columns[column].field) == 0)
            return true;
    }
    return false;
}

void value_names_emit(struct emit *e, const struct value_names *v)
{
    if (!v)
        return;
    emit_object(e, "names");
    for (size_t k = 0; k < v->n_columns; k++) {
        const struct column *c = &v->columns[k];
        size_t n = 0;
        if (is_repeated(v, k))
            continue;
        for (size_t i = 0; i < c->n; i++) {
            if (c->entries[i].name.len == 0)
                continue;
            if (n++ == 0)
                emit_object(e, c->field);
            emit_text(e, (const char *)c->entries[i].key.data, c->entries[i].name);
        }
        if (n > 0)
            emit_end(e);
    }
    emit_end(e);
}
