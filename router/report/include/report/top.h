/* Keeps the best rows of those that the shards have sent for a top list. A core. */
#ifndef REPORT_TOP_H
#define REPORT_TOP_H

#include <proto/command.h>

struct top_row;

/* Set the first two fields, and zero the rest. */
struct top_list {
    uint32_t limit;
    bool is_ascending;
    struct buf rows; /* proto/rows.h; the best come first */
    uint32_t n_rows;
    struct top_row *places;
};

/* The reply to a TOP. ERR_MALFORMED, ERR_NOMEM; ERR_TOO_LARGE beyond REPORT_BYTES_MAX. */
enum error_code top_list_take(struct top_list *t, const struct reply *r, struct error *err);
/* Frees the rows; the list may then begin again. */
void top_list_clear(struct top_list *t);

#endif
