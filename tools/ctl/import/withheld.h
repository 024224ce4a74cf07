/* The file of --withheld: CSV, with a row for each balance that has never counted. */
#ifndef CTL_WITHHELD_H
#define CTL_WITHHELD_H

#include <base/whole_file.h>
#include <importer/balances.h>

/* Keep or drop it as any whole file. */
enum error_code withheld_open(struct whole_file *f, const char *path, struct error *err);
/* `input` and `line` name the row. */
void withheld_add(struct whole_file *f, const char *input, uint64_t line,
                  const struct balances_withheld *w);

#endif
