/* A table's cell that holds a code, such as a staff number or a store. */
#ifndef FORMATS_CSV_CODE_H
#define FORMATS_CSV_CODE_H

#include <base/arena.h>

/* Undoes the notations of spreadsheets: padding, ="007" and 1001.0. Returns the mistake, or NULL.
 * `*code` borrows from the cell or lives in the arena. */
const char *csv_code_read(struct bytes cell, struct arena *arena, struct bytes *code);

#endif
