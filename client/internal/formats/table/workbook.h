/* Reads one sheet of an Excel workbook (.xlsx, ECMA-376) as CSV in UTF-8, with a record for each of
 * its rows (docs/reference/files.md). Some cells are tagged; see csv_sheet.h. */
#ifndef FORMATS_WORKBOOK_H
#define FORMATS_WORKBOOK_H

#include <formats/unpack.h>

enum { WORKBOOK_FILE_MAX = 256 << 20 };

struct workbook;
/* Keeps `file`. Without a name, the sheet is the only visible one that has cells. Checks the whole
 * sheet first. ERR_INVALID, ERR_TOO_LARGE, ERR_NOMEM. */
enum error_code workbook_open(struct bytes file, const struct unpack_plan *plan,
                              struct workbook **out, struct error *err);
void workbook_close(struct workbook *w);
/* Appends some rows, or none. */
enum error_code workbook_next(struct workbook *w, struct buf *out, bool *at_end, struct error *err);
/* From 0 to 1. */
double workbook_progress(const struct workbook *w);

#endif
