/* Opens what a file to import is wrapped in, by its content and piece by piece
 * (docs/reference/files.md): gzip, a workbook, a JSON array. Out comes text with one event or row
 * after the other. One owner, one thread. */
#ifndef FORMATS_UNPACK_H
#define FORMATS_UNPACK_H

#include <base/bytes.h>
#include <base/error.h>

#include <stdatomic.h>

enum { UNPACK_PIECE_MAX = 64 * 1024 };

/* Gives the next piece of the file, which lives until the next call. An empty one is the end. */
typedef enum error_code (*unpack_read_cb)(void *ctx, struct bytes *piece, struct error *err);

struct unpack_plan {
    unpack_read_cb read;
    void (*on_piece)(void *ctx); /* may be NULL; unpack_next calls it, also within a workbook */
    void *ctx;
    const char
        *encoding;     /* a name that iconv knows. NULL: only UTF-16 with its mark is converted */
    const char *sheet; /* of a workbook. NULL: the only one with cells */
    const atomic_bool *is_cancelled; /* may be NULL. Another thread may set it: ERR_CANCELLED */
    /* These are optional, and apply to a workbook. */
    struct buf *sheets;  /* gets the sheets' names, each with a NUL, also if none can be chosen */
    size_t workbook_max; /* bytes of the file, and of its shared texts; lower than the usual ones */
};

struct unpack;
/* Reads the file's beginning, or all of a workbook. ERR_INVALID and ERR_TOO_LARGE say what the file
 * is and what to do. ERR_USAGE, ERR_NOMEM, and the errors of `read`. */
enum error_code unpack_open(const struct unpack_plan *plan, struct unpack **out, struct error *err);
void unpack_close(struct unpack *u);
/* Calls `read` only if it has nothing to give. The piece lives until the next call; an empty one is
 * the end. A damaged file gives its sound part first, then ERR_INVALID, and never an end. Only
 * after an ERR_TIMEOUT of `read` can it go on. */
enum error_code unpack_next(struct unpack *u, struct bytes *piece, struct error *err);

/* Then the text is CSV in UTF-8, with a record for each row of the sheet. */
bool unpack_is_workbook(const struct unpack *u);
/* How many of the file's bytes have been worked through. */
uint64_t unpack_progress(const struct unpack *u);

#endif
