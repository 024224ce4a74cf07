/* Draws the rows that a guess judges, in bounded memory: the first ones, and of the others those
 * that tell something new about a column. So one row at the end can prove a notation, fill a column
 * that was empty, or be the file's only return. */
#include "csv_cell.h"
#include "csv_guess.h"
#include "csv_internal.h"
#include "csv_sheet.h"

#include <base/hash.h>

#include <ctype.h>
#include <stdlib.h>

enum {
    FIRST_CELLS = 500000,
    FIRST_BYTES = 16 << 20, /* of the arena; the later rows may take as much again */
    WORD_MAX = 60,          /* bytes */
    SIGHTS_MAX = 96,        /* words of a column, and shapes */
    SIGHT_SLOTS = 256
};

struct sights {
    uint32_t seen[SIGHT_SLOTS]; /* hashes; 0: free */
    size_t n_words, n_shapes;
    size_t filled; /* cells of the sample that are not empty */
    size_t later;  /* rows that were kept for this column */
};

struct csv_sample *csv_sample_open(const struct csv_row *head)
{
    struct csv_sample *s = calloc(1, sizeof *s);
    if (!s)
        return NULL;
    s->head = head;
    s->sights = calloc(head->n_cells, sizeof *s->sights);
    if (s->sights)
        return s;
    free(s);
    return NULL;
}

void csv_sample_tell(struct csv_sample *s, struct bytes labels, bool is_restricted)
{
    s->labels = labels;
    s->is_restricted = is_restricted;
}

void csv_sample_tell_past(struct csv_sample *s, const struct csv_past *past)
{
    s->past = *past;
}

void csv_sample_close(struct csv_sample *s)
{
    if (!s)
        return;
    arena_close(&s->arena);
    free(s->sights);
    free(s);
}

/* A status, a type or a code. */
static bool is_word(struct bytes cell)
{
    for (size_t i = 0; cell.len > 2 && i < cell.len; i++) {
        if (isdigit(cell.data[i]))
            return false;
    }
    return cell.len <= WORD_MAX;
}

/* Cells of one shape have the same punctuation, and numbers of the same lengths. A day above 12
 * proves the order of a date, and a zero is often no value, so these have their own shapes. */
static uint64_t shape_of(struct bytes cell)
{
    uint64_t shape = 0, last = 0;
    size_t numbers = 0;
    bool is_zero = true;
    for (size_t i = 0, end; i < cell.len && i < WORD_MAX; i = end) {
        const uint8_t *at = cell.data + i;
        uint64_t part = *at >= 0x80 || isalpha(*at) ? 'a' : *at;
        for (end = i; end < cell.len && isdigit(cell.data[end]); end++)
            is_zero &= cell.data[end] == '0';
        if (end > i) {
            bool is_day = ++numbers <= 2 && end - i == 2 && memcmp(at, "12", 2) > 0;
            part = 256 + 2 * (end - i) + is_day;
        } else if (cell.len - i >= 3 && (*at == 0xE3 || *at == 0xEF)) { /* Chinese punctuation */
            part = 1024 + (uint64_t)at[2];
            end += 3;
        } else {
            end++;
        }
        shape = part == 'a' && last == 'a' ? shape : shape * 1000003 + part;
        last = part;
    }
    return hash_u64(2 * shape + is_zero);
}

/* Remembers the cell's word or shape. A column of names or of random ids is soon full. */
static bool is_new(struct sights *s, struct bytes cell)
{
    size_t *n = is_word(cell) ? &s->n_words : &s->n_shapes;
    if (*n == SIGHTS_MAX)
        return false;
    uint64_t hash = n == &s->n_words ? hash64(cell) : shape_of(cell);
    uint32_t mark = (uint32_t)(hash >> 32) | 1;
    size_t slot = hash % SIGHT_SLOTS;
    while (s->seen[slot] && s->seen[slot] != mark)
        slot = (slot + 1) % SIGHT_SLOTS;
    if (s->seen[slot])
        return false;
    s->seen[slot] = mark;
    ++*n;
    return true;
}

/* Each column has its share of the later rows, and half of it for its first values. */
static bool tells_news(struct csv_sample *s, const struct csv_row *row)
{
    size_t share = LATER_ROWS / row->n_cells;
    size_t wanted = share / 2 < JUDGED_CELLS ? share / 2 : JUDGED_CELLS;
    bool tells = false;
    for (size_t i = 0; i < row->n_cells; i++) {
        struct sights *c = &s->sights[i];
        if (c->later == share)
            continue;
        bool is_news =
            is_new(c, row->cells[i]) ||
            (c->filled < wanted && !csv_cell_is_missing(csv_cell_text(row->cells[i], false)));
        c->later += is_news && s->has_first && !tells;
        tells |= is_news;
    }
    return tells;
}

static bool keep(struct csv_sample *s, const struct csv_row *row)
{
    struct bytes *cells = arena_zalloc(&s->arena, row->n_cells * sizeof *cells);
    if (!cells)
        return false;
    for (size_t i = 0; i < row->n_cells; i++) {
        struct bytes text = csv_cell_text(row->cells[i], false);
        if (!csv_cell_is_missing(text) && !(cells[i] = arena_copy(&s->arena, text)).data)
            return false;
        s->sights[i].filled += cells[i].len > 0;
    }
    s->has_changes = row->change != NULL;
    s->rows[s->n_rows++] = cells;
    s->has_first |= s->n_rows == FIRST_ROWS || s->n_rows * row->n_cells >= FIRST_CELLS ||
                    s->arena.used >= FIRST_BYTES;
    return true;
}

/* The sample itself has neither formats nor fillers. */
static void note_cells(struct csv_sample *s, const struct csv_row *row)
{
    for (size_t i = 0; row->sheet && i < row->sheet->n && i < row->n_cells; i++)
        s->has_formats[i] |= !bytes_equal(row->sheet->cells[i].shown, row->sheet->cells[i].plain);
    if (!bytes_equal(s->head->cells[0], bytes_of_str("key")))
        return;
    for (size_t i = 0; i < row->n_cells; i++)
        s->has_fillers[i] |= row->cells[i].len > 0 && csv_cell_is_missing(row->cells[i]);
    s->has_fillers[0] |= csv_cell_is_total(row->cells[0]);
}

enum csv_status csv_sample_take(struct csv_sample *s, struct csv *csv)
{
    struct csv_row row;
    struct complaint why;
    enum csv_status status;
    s->is_workbook = csv_is_sheet(csv);
    while ((status = csv_next(csv, &row, &why)) <= CSV_REFUSED) {
        if (status == CSV_ROW)
            note_cells(s, &row);
        if (status == CSV_REFUSED || (!tells_news(s, &row) && s->has_first) || csv_is_total(&row))
            continue;
        if (s->arena.used >= 2 * (size_t)FIRST_BYTES)
            return CSV_END;
        if (!keep(s, &row))
            return CSV_FAILED;
    }
    return status == CSV_WAIT ? CSV_WAIT : CSV_END;
}
