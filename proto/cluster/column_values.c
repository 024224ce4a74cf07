#include "column_values.h"

#include <assert.h>
#include <stdlib.h>
#include <strings.h>

static const char *const READINGS[] = {"stands", "unpaid", "void",     "leave_out",
                                       "refund", "known",  "exchange", "refunded"};
enum { N_READINGS = sizeof READINGS / sizeof *READINGS, EXCHANGE = READING_KNOWN + 1, REFUNDED };

const char *column_reading_name(enum column_reading reading)
{
    assert(reading < READING_TEXT);
    return READINGS[reading];
}

bool column_reads(const struct column *c, enum column_reading reading)
{
    for (size_t i = 0; i < c->n_values; i++) {
        if (c->values[i].reading == reading)
            return true;
    }
    return false;
}

bool column_marks_exchanges(const struct column *c)
{
    for (size_t i = 0; i < c->n_values; i++) {
        if (c->values[i].is_exchange)
            return true;
    }
    return c->role == COLUMN_EXCHANGE;
}

/* 0: they differ at most in the case of ASCII letters. */
static int compare_cells(struct bytes a, struct bytes b)
{
    if (a.len != b.len)
        return a.len < b.len ? -1 : 1;
    return a.len ? strncasecmp((const char *)a.data, (const char *)b.data, a.len) : 0;
}

static int compare_entries(const void *a, const void *b)
{
    const struct column_value *x = *(const struct column_value *const *)a;
    const struct column_value *y = *(const struct column_value *const *)b;
    int order = compare_cells(x->cell, y->cell);
    return order ? order : (x > y) - (x < y);
}

/* Without an exact match, the last entry in another case wins. */
const struct column_value *column_value_find(const struct column *c, struct bytes cell)
{
    const struct column_value *found = NULL;
    size_t low = 0;
    for (size_t high = c->n_values; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (compare_cells(c->by_cell[middle]->cell, cell) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < c->n_values && compare_cells(c->by_cell[low]->cell, cell) == 0; low++) {
        found = c->by_cell[low];
        if (bytes_equal(found->cell, cell))
            break;
    }
    return found;
}

static struct column_value read_value(struct config_node cell, struct config_node to,
                                      bool is_status)
{
    const char *text = config_text_or_empty(to, COLUMN_NAME_MAX);
    struct column_value v = {bytes_of_str(config_text_or_empty(cell, COLUMN_NAME_MAX)),
                             bytes_of_str(text), READING_TEXT, false, false};
    if (is_status) {
        size_t word = (size_t)config_choice(to, READINGS, N_READINGS, 0);
        v.is_exchange = word == EXCHANGE;
        v.is_refunded = word == REFUNDED;
        v.reading = v.is_exchange   ? READING_REFUND
                    : v.is_refunded ? READING_STANDS
                                    : (enum column_reading)word;
    } else if (strcmp(text, READINGS[READING_LEAVE_OUT]) == 0) {
        v.reading = READING_LEAVE_OUT;
    }
    return v;
}

void column_values_read(struct config_node n, struct column *c)
{
    if (!config_free_map(n, "value", 1, COLUMN_VALUES_MAX))
        return;
    size_t room = c->n_values + config_count(n);
    if (room > COLUMN_VALUES_MAX) {
        config_fail(n,
                    CODED(mapping_too_many_values, "a column has at most %d values; remove some"),
                    COLUMN_VALUES_MAX);
        return;
    }
    struct column_value *values = config_doc_alloc(n.doc, room, sizeof *values);
    const struct column_value **by_cell =
        (const struct column_value **)config_doc_alloc(n.doc, room, sizeof(struct column_value *));
    if (!values || !by_cell)
        return;
    if (c->n_values > 0)
        memcpy(values, c->values, c->n_values * sizeof *values);
    const struct column earlier = *c; /* one list has no key twice */
    c->values = values;
    c->role = c->role == COLUMN_SKIP ? COLUMN_VOID : c->role;
    for (size_t i = 0; i < config_count(n); i++) {
        struct column_value v =
            read_value(config_pair_key(n, i), config_pair_value(n, i), c->role == COLUMN_VOID);
        const struct column_value *same = column_value_find(&earlier, v.cell);
        if (same && bytes_equal(same->cell, v.cell))
            values[same - earlier.values] = v;
        else
            values[c->n_values++] = v;
    }
    for (size_t i = 0; i < c->n_values; i++)
        by_cell[i] = &values[i];
    qsort((void *)by_cell, c->n_values, sizeof(struct column_value *), compare_entries);
    c->by_cell = by_cell;
}
