/* Shared by the readers of a workbook: its XML parts (workbook_part.c), what all sheets have in
 * common (workbook.c), a sheet's rows (workbook_sheet.c), number formats (workbook_format.c),
 * and numbers (workbook_number.c). */
#ifndef FORMATS_WORKBOOK_INTERNAL_H
#define FORMATS_WORKBOOK_INTERNAL_H

#include "workbook.h"

#include <base/coded.h>

#include <zip.h>

/* --- workbook_part.c --- */

enum { PATH_MAX_BYTES = 256 };
enum { PART_TEXT_MAX = 128 * 1024 }; /* more than a row may have */

struct book;

/* Zero it, and set the first three. Names of elements and attributes come without their prefix. */
struct part {
    void (*on_start)(struct part *p, const char *name, const char **attributes);
    void (*on_end)(struct part *p, const char *name); /* either may be NULL */
    void *ctx;
    struct buf text; /* of the elements `t` or `v` since part_take_text; cut at PART_TEXT_MAX */
    bool drops_text; /* the handlers may set it */
    uint64_t size, taken;
    bool at_end;

    const struct book *book;
    zip_file_t *file;
    size_t allocated; /* by the parser, in all */
    struct XML_ParserStruct *parser;
    struct error failure;
    unsigned depth;
    bool in_text, in_reading;
    uint64_t last_element; /* `taken` at that time */
};

/* ERR_NOT_FOUND: the zip has no such part. Call part_close in any case. */
enum error_code part_open(struct part *p, const struct book *book, const char *path,
                          struct error *err);
/* Reads one piece. */
enum error_code part_next(struct part *p, struct error *err);
void part_close(struct part *p);
/* Opens, reads and closes it. */
enum error_code part_read(struct part *p, const struct book *book, const char *path,
                          struct error *err);
/* For the handlers: ends the reading, with `failure` if that is set. */
void part_stop(struct part *p);
bool part_is_set(const char **attributes, const char *name);
/* "" if it is missing. */
const char *part_attribute(const char **attributes, const char *name);
/* Appends the text without its escapes, and forgets it. */
void part_take_text(struct part *p, struct buf *out);

/* --- workbook_format.c --- */

enum { PATTERN_MAX = 60 };
enum pattern_place { PLACE_ZERO = 1, PLACE_DIGIT, PLACE_TEXT }; /* 0, # and @ of a format */

/* How a cell shows its number. */
struct number_style {
    bool is_date, is_duration, is_currency;
    uint8_t digits;            /* the format is this many zeros */
    char pattern[PATTERN_MAX]; /* a currency's sign, or texts and places; may be "" */
};

/* `code` NULL: the format is a built-in one. */
struct number_style number_style_of(unsigned long id, const char *code);

/* --- workbook_number.c --- */

/* Appends the stored number as a table's cell. */
void number_put(struct buf *out, const char *stored, const struct number_style *style,
                bool is_1904);
/* Appends what the format makes of a cell, or nothing if it adds nothing to `plain`. `stored`: the
 * number, or NULL for a text. */
void number_put_shown(struct buf *out, const char *stored, struct bytes plain,
                      const struct number_style *style);

/* --- workbook_sheet.c --- */

enum { WORKBOOK_HELD_MAX = 512 << 20 }; /* bytes of shared texts, of formats, of merged cells */
#define WORKBOOK_DAMAGED                                                                           \
    CODED(workbook_damaged, "the workbook is damaged; download it again, or save it again")
#define WORKBOOK_TOO_LARGE                                                                         \
    CODED(workbook_too_large, "the workbook is too large; save the sheet as CSV")

/* The data that all sheets share. */
struct book {
    zip_t *zip;
    size_t texts_max, held_max;      /* bytes; the latter of each other list */
    const atomic_bool *is_cancelled; /* may be NULL */
    bool is_1904;
    bool recalculates;           /* it asks for that when it is opened */
    struct buf texts, text_ends; /* uint32_t */
    struct buf styles;           /* struct number_style */
};

struct sheet;
enum error_code sheet_has_cells(const struct book *book, const char *path, bool *out,
                                struct error *err);
/* Keeps `book`. Call sheet_close in any case. */
enum error_code sheet_open(const struct book *book, const char *path, struct sheet **out,
                           struct error *err);
void sheet_close(struct sheet *s);
enum error_code sheet_next(struct sheet *s, struct buf *out, bool *at_end, struct error *err);
double sheet_progress(const struct sheet *s);

#endif
