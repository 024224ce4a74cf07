/* A spreadsheet saves the card 000101 as 101, which is another person. So two cards of a file are
 * looked up with each number of leading zeros (importer/spellings.h). */
#include "reconcile_internal.h"

#include <assert.h>

enum { WIDTH_MAX = 16 }; /* a spreadsheet rounds longer numbers */

struct card {
    const struct evidence *column; /* NULL: the slot is empty */
    uint64_t line;
    size_t width, digits; /* as written, and without leading zeros */
    char padded[WIDTH_MAX];
    size_t n_asked;
    enum spellings_answer answers[WIDTH_MAX + 1]; /* by width */
};

/* The first card, and the lowest, which is often the oldest member's. */
struct zeros_sample {
    struct card cards[2];
};

static bool read_card(const struct evidence *c, struct bytes cell, uint64_t line, struct card *out)
{
    if (cell.len > WIDTH_MAX)
        return false;
    *out = (struct card){.column = c, .line = line, .width = cell.len};
    for (size_t i = 0; i < cell.len; i++) {
        if (cell.data[i] < '0' || cell.data[i] > '9')
            return false;
        out->digits += out->digits > 0 || cell.data[i] != '0';
    }
    if (out->digits == 0)
        return false;
    memset(out->padded, '0', WIDTH_MAX);
    memcpy(out->padded + WIDTH_MAX - cell.len, cell.data, cell.len);
    return true;
}

void zeros_add(struct reconcile *r, const struct order *o)
{
    struct card card;
    for (const struct evidence *c = r->columns; c < r->columns + r->n_cells; c++) {
        const struct schema_namespace *ns = role_of(c) == COLUMN_ID ? c->column->ns : NULL;
        if (!ns || ns->limit != 1 || ns->normalize != NORMALIZE_NONE || ns->is_walk_in ||
            !read_card(c, cell_of(r, o->rows, c), o->rows->line, &card))
            continue;
        if (!r->zeros && (r->zeros = reconcile_alloc(r, sizeof *r->zeros)))
            r->zeros->cards[0] = card;
        if (!r->zeros)
            return;
        struct card *lowest = &r->zeros->cards[r->zeros->cards[1].column != NULL];
        if (memcmp(card.padded, lowest->padded, WIDTH_MAX) < 0)
            r->zeros->cards[1] = card;
    }
}

static struct bytes spelling_of(const struct card *card, size_t width)
{
    assert(width >= card->digits && width <= WIDTH_MAX);
    return bytes_of(card->padded + WIDTH_MAX - width, width);
}

bool zeros_next_question(struct reconcile *r, struct spellings_question *out)
{
    for (size_t i = 0; r->zeros && i < 2; i++) {
        struct card *card = &r->zeros->cards[i];
        const size_t width = card->digits + card->n_asked;
        if (!card->column || width > WIDTH_MAX || card->column->is_formatted ||
            stop_is_accepted(r, "other_zeros", card->column))
            continue;
        card->n_asked++;
        *out = (struct spellings_question){
            .person = {card->column->column->ns->name,
                       {(const char *)spelling_of(card, width).data, width}},
            .answer = &card->answers[width]};
        return true;
    }
    return false;
}

static bool is_spelled_otherwise(const struct card *card)
{
    bool is_known = false;
    for (size_t width = 0; width <= WIDTH_MAX; width++)
        is_known |= card->answers[width] == SPELLINGS_PRESENT;
    return is_known && card->answers[card->width] == SPELLINGS_ABSENT;
}

void zeros_judge(struct reconcile *r)
{
    for (size_t i = 0; r->zeros && i < 2; i++) {
        const struct card *card = &r->zeros->cards[i];
        if (!is_spelled_otherwise(card))
            continue;
        stop_begin(r, "other_zeros", card->column, spelling_of(card, card->width),
                   &(struct share){.rows = 1, .line = card->line},
                   "has a number that the cluster knows with other leading zeros, so members "
                   "would be added twice; a spreadsheet drops such zeros, so take the original "
                   "export");
        stop_end(r, true);
        return;
    }
}
