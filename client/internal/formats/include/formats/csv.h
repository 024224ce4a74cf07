/* Reads a table as spreadsheets save it, piece by piece and in bounded memory (docs/csv.md). It
 * detects the encoding, the separator and the head line. JSON lines are read as a table whose
 * columns are their keys. One owner, one thread. */
#ifndef FORMATS_CSV_H
#define FORMATS_CSV_H

#include <base/error.h>
#include <formats/event_line.h>

enum { CSV_ROW_MAX = 64 * 1024 }; /* bytes */

enum csv_status {
    CSV_ROW,
    CSV_REFUSED, /* this row; the next one may be good */
    CSV_WAIT,    /* for csv_feed */
    CSV_END,
    CSV_FAILED /* nothing more can be read */
};

struct csv_row {
    uint64_t line;             /* where it begins, from 1 */
    const struct bytes *cells; /* UTF-8, without their quotes; as many as the head has */
    size_t n_cells;
    struct bytes text;       /* as written; empty if it is too long */
    struct csv_row *next;    /* of the same order; see csv_events_next */
    struct csv_sheet *sheet; /* the other readings of a workbook's cells; may be NULL */
    uint64_t hash_shift;     /* added to the hash of `cells`, it gives that of their plain texts */
    bool is_footer; /* it is refused for its few cells, and is a footer or a row of totals */
    const struct envelope_change *change; /* NULL unless the row is from a message */
    /* The plain text of each cell that is read with its number format, although `formats` does not
     * ask for that; else empty. May be NULL. Of an order's rows, only the first has them. */
    const struct bytes *plain;
    uint64_t item_line; /* of its item in a second table (formats/csv_join.h); else 0 */
    /* The cells before a member's update, with the made ones, if they have come in; else NULL. */
    const struct bytes *before;
    /* The identities before a member's update, if it changes any. */
    const struct oneid_identity *had;
    size_t n_had;
};

/* Is it a refused row of the second table alone? Then `line` is of that table too. */
static inline bool csv_row_is_item(const struct csv_row *row)
{
    return row->item_line > 0 && row->n_cells == 0;
}

struct csv;
/* `encoding`: a name that iconv knows, or NULL. ERR_USAGE, ERR_NOMEM. */
enum error_code csv_open(const char *encoding, struct csv **out, struct error *err);
void csv_close(struct csv *c);
/* The text is a workbook's sheet: a line is a row, whatever line breaks its cells have. */
void csv_count_rows(struct csv *c);
struct envelope;
/* Each line is a message, and `v` gives its rows (formats/envelope.h). Keeps `v`. */
void csv_unwrap(struct csv *c, struct envelope *v);
/* Copies the next piece of the input. An empty piece is the end. */
void csv_feed(struct csv *c, struct bytes piece);

typedef bool (*csv_name_cb)(const void *ctx, struct bytes name);
/* Call this until it returns CSV_ROW or CSV_FAILED, and then csv_next. The head is the line with
 * the most names that `is_known` accepts. Its cells are trimmed and live until csv_close. */
enum csv_status csv_find_head(struct csv *c, csv_name_cb is_known, const void *ctx,
                              struct csv_row *head, struct complaint *why);
/* Skips empty rows and repeated heads. The row lives until the next call or csv_feed. */
enum csv_status csv_next(struct csv *c, struct csv_row *row, struct complaint *why);
typedef enum csv_status (*csv_next_cb)(void *ctx, struct csv_row *row, struct complaint *why);
/* From now on, csv_next gives the rows of `next`. */
void csv_redirect(struct csv *c, csv_next_cb next, void *ctx);
/* Returns to the first row. Only if csv_feed was not called since the head was found. */
void csv_rewind(struct csv *c);
/* A hash of the text's beginning. Valid once the head is found. */
uint64_t csv_fingerprint(const struct csv *c);
/* Likewise. 0: the rows are JSON. */
char csv_separator(const struct csv *c);

/* --- when the input pauses, and rows must not wait for more --- */

/* Are whole lines held back, because their encoding is not known? */
bool csv_awaits_encoding(const struct csv *c);
/* Decides it, if they leave no doubt. `is_checked`: the head must have known names that are not
 * ASCII. It ends the last row's life, as csv_feed does. */
void csv_hurry(struct csv *c, bool is_checked);
/* As csv_find_head, but among the lines so far. Unless the head is good, call csv_forget_head. */
enum csv_status csv_try_head(struct csv *c, csv_name_cb is_known, const void *ctx,
                             struct csv_row *head, struct complaint *why);
void csv_forget_head(struct csv *c);
/* For such a head of JSON rows: keys that it lacks refuse no row. With `hashes`, their values are
 * in the row's `hash_shift`. `is_verbatim`: as in the mapping. */
void csv_allow_new_keys(struct csv *c, bool is_verbatim, bool hashes);
/* Adds a column to it. False: it has that name, in any case, or is full. */
bool csv_add_key(struct csv *c, const char *name, struct csv_row *head);
/* The first line that had a value under a key that the head lacks; 0: none. */
uint64_t csv_new_key_line(const struct csv *c);

#endif
