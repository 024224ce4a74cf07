/* The order of a report's rows. */
#include "join_internal.h"

#include <stdlib.h>
#include <string.h>

enum { NO_SORT = -1 };

/* --- the column to sort by --- */

/* Spaces do not count. */
static bool is_written_as(struct bytes name, struct bytes text)
{
    for (size_t a = 0, b = 0;; a++, b++) {
        while (a < name.len && name.data[a] == ' ')
            a++;
        while (b < text.len && text.data[b] == ' ')
            b++;
        if (a == name.len || b == text.len)
            return a == name.len && b == text.len;
        if (name.data[a] != text.data[b])
            return false;
    }
}

/* A key and a measure may be written alike, and then the measure is meant. */
enum error_code order_find_column(struct report_join *j, struct bytes sort, struct error *err)
{
    const struct report *r = &j->report;
    int n_keys = (int)r->n_keys, n = n_keys + (int)r->n_columns;
    decimal_t number;
    j->sort = j->is_ascending ? n_keys : NO_SORT;
    if (sort.len == 0)
        return ERR_OK;
    for (j->sort = n - 1; j->sort >= 0; j->sort--) {
        bool is_key = j->sort < n_keys;
        if (is_written_as(sort,
                          is_key ? r->keys[j->sort].text : r->columns[j->sort - n_keys].text) ||
            (!is_key && r->columns[j->sort - n_keys].head.len &&
             is_written_as(sort, r->columns[j->sort - n_keys].head)))
            return ERR_OK;
    }
    if (!decimal_parse(sort, &number) || number % DECIMAL_ONE != 0 || number < DECIMAL_ONE ||
        number / DECIMAL_ONE > n)
        return error_set(err, ERR_INVALID,
                         CODED(bad_sort_column, "sort: expected a column as it is written in by or "
                                                "measure, or its number from 1 to %d"),
                         n);
    j->sort = (int)(number / DECIMAL_ONE) - 1;
    return ERR_OK;
}

static bool is_level(const struct measure *m)
{
    while (m && m->kind == MEASURE_COMPUTED)
        m = m->operands[0];
    return m && m->kind == MEASURE_LEVEL;
}

/* The default order begins with the keys that have an order of their own. */
static size_t count_leading_keys(const struct report_join *j)
{
    const struct report_key *keys = j->report.keys;
    size_t n = 0;
    while (n < j->report.n_keys && (keys[n].type != AS_TEXT || is_level(keys[n].measure)))
        n++;
    return n;
}

/* Among the report's columns; NO_SORT: only keys decide. */
static int deciding_column(const struct report_join *j)
{
    int n_keys = (int)j->report.n_keys;
    if (j->sort == NO_SORT)
        return count_leading_keys(j) < j->report.n_keys ? 0 : NO_SORT;
    return j->sort >= n_keys ? j->sort - n_keys : NO_SORT;
}

int order_falling_column(const struct report_join *j)
{
    return j->is_ascending ? NO_SORT : deciding_column(j);
}

static bool has_percentile(const struct report *r, const struct measure *formula)
{
    bool has =
        formula->kind == MEASURE_TOTAL && r->totals[formula->number].fold == TOTAL_PERCENTILE;
    for (size_t i = 0; !has && i < formula->n_operands; i++)
        has = has_percentile(r, formula->operands[i]);
    return has;
}

bool order_needs_percentiles(const struct report_join *j)
{
    int column = deciding_column(j);
    return column != NO_SORT && has_percentile(&j->report, j->report.columns[column].formula);
}

/* --- sorting --- */

struct sorting {
    const struct report_join *join;
    size_t n_leading;
    size_t n_shared; /* bytes that all texts of the first key begin with */
    bool is_level[REPORT_KEYS_MAX];
};

struct entry {
    const struct sorting *sorting;
    uint32_t group;
    uint8_t absences; /* a bit for each key, the first one highest */
    bool has_value;
    wide_t value;    /* of the deciding column */
    uint64_t prefix; /* rises with the first key, and so decides most ties */
};

/* 0: below the first. */
static int rank_of_level(const struct schema *s, struct bytes name)
{
    int rank = (int)s->n_levels;
    while (rank > 0 && !bytes_equal(name, bytes_of_str(s->levels[rank - 1].name)))
        rank--;
    return rank;
}

static const struct report_label *label_at(const struct entry *e, size_t key)
{
    return &labels_of(e->sorting->join, e->group)[key];
}

static int compare_absence(const struct entry *a, const struct entry *b, size_t key)
{
    return label_at(a, key)->is_absent - label_at(b, key)->is_absent;
}

static int compare_key(const struct entry *a, const struct entry *b, size_t key)
{
    const struct report_label *x = label_at(a, key), *y = label_at(b, key);
    const struct schema *schema = a->sorting->join->schema;
    if (a->sorting->is_level[key] && !x->is_absent && !y->is_absent)
        return rank_of_level(schema, x->text) - rank_of_level(schema, y->text);
    return report_labels_compare(x, y, 1);
}

static int compare_values(const struct entry *a, const struct entry *b, bool is_ascending)
{
    if (a->has_value != b->has_value)
        return a->has_value ? -1 : 1;
    int order = (a->value > b->value) - (a->value < b->value);
    return is_ascending ? order : -order;
}

static int compare_by_default(const struct entry *a, const struct entry *b)
{
    int order = 0;
    for (size_t k = 0; order == 0 && k < a->sorting->n_leading; k++)
        order = compare_key(a, b, k);
    order = order ? order : a->absences - b->absences;
    return order ? order : compare_values(a, b, false);
}

static int compare_as_asked(const struct entry *a, const struct entry *b)
{
    const struct report_join *j = a->sorting->join;
    size_t key = (size_t)j->sort;
    if (key >= j->report.n_keys)
        return compare_values(a, b, j->is_ascending);
    int order = compare_absence(a, b, key);
    return order ? order : j->is_ascending ? compare_key(a, b, key) : compare_key(b, a, key);
}

static int for_table(const void *x, const void *y)
{
    const struct entry *a = x, *b = y;
    const struct report_join *j = a->sorting->join;
    int order = j->sort == NO_SORT ? compare_by_default(a, b) : compare_as_asked(a, b);
    order = order ? order : (a->prefix > b->prefix) - (a->prefix < b->prefix);
    for (size_t k = 0; order == 0 && k < j->report.n_keys; k++)
        order = compare_key(a, b, k);
    return order;
}

static int by_labels(const void *x, const void *y)
{
    const struct entry *a = x, *b = y;
    return report_labels_compare(label_at(a, 0), label_at(b, 0), a->sorting->join->report.n_keys);
}

/* SKUs and barcodes often differ only near their ends. */
static size_t count_shared_bytes(const struct report_join *j)
{
    const struct report_label *first = NULL;
    size_t shared = 0;
    for (uint32_t i = 0; j->report.n_keys > 0 && i < j->n_rows && (!first || shared > 0); i++) {
        const struct report_label *label = labels_of(j, j->rows[i]);
        if (label->is_absent)
            continue;
        shared = first && shared < label->text.len ? shared : label->text.len;
        first = first ? first : label;
        while (shared > 0 && memcmp(first->text.data, label->text.data, shared) != 0)
            shared--;
    }
    return shared;
}

static uint64_t prefix_of(const struct sorting *sorting, uint32_t group)
{
    const struct report_label *first = labels_of(sorting->join, group);
    uint64_t prefix = 0;
    if (sorting->join->report.n_keys == 0 || sorting->is_level[0] || first->is_absent)
        return UINT64_MAX;
    for (size_t i = sorting->n_shared; i < sorting->n_shared + sizeof prefix; i++)
        prefix = prefix << 8 | (i < first->text.len ? first->text.data[i] : 0U);
    return prefix;
}

static struct entry entry_of(const struct sorting *sorting, uint32_t group, int column)
{
    const struct report_join *j = sorting->join;
    struct measure_value v = {0};
    unsigned absences = 0;
    if (column != NO_SORT)
        v = table_cell(j, group, (size_t)column);
    for (size_t k = 0; k < j->report.n_keys; k++)
        absences = absences << 1 | labels_of(j, group)[k].is_absent;
    return (struct entry){sorting,      group,   (uint8_t)absences,
                          v.is_present, v.above, prefix_of(sorting, group)};
}

/* Keeps the first `limit` rows. Once that many are sorted, most others take one comparison. */
static bool sort_rows(struct report_join *j, int column, uint32_t limit,
                      int (*compare)(const void *, const void *))
{
    struct sorting sorting = {
        .join = j, .n_leading = count_leading_keys(j), .n_shared = count_shared_bytes(j)};
    for (size_t k = 0; k < j->report.n_keys; k++)
        sorting.is_level[k] = is_level(j->report.keys[k].measure);
    arena_reset(&j->scratch);
    struct entry *entries = arena_alloc(&j->scratch, (j->n_rows + 1) * sizeof *entries);
    if (!entries)
        return false;
    uint32_t n = 0;
    for (uint32_t i = 0; i < j->n_rows; i++) {
        const bool has_cut = n < i;
        entries[n] = entry_of(&sorting, j->rows[i], column);
        n += !has_cut || compare(&entries[n], &entries[limit - 1]) < 0;
        if (n / 2 == limit) {
            qsort(entries, n, sizeof *entries, compare);
            n = limit;
        }
    }
    qsort(entries, n, sizeof *entries, compare);
    j->n_rows = n < limit ? n : limit;
    for (uint32_t i = 0; i < j->n_rows; i++)
        j->rows[i] = entries[i].group;
    return true;
}

bool order_for_table(struct report_join *j)
{
    return sort_rows(j, deciding_column(j), j->limit ? j->limit : UINT32_MAX, for_table);
}

bool order_by_labels(struct report_join *j)
{
    return sort_rows(j, NO_SORT, UINT32_MAX, by_labels);
}
