/* Decides what a support bundle may hold of logs, metrics and JSON answers. Each function copies
 * what its list allows, so anything new stays out until it is listed. No I/O. */
#ifndef CTL_SUPPORT_ALLOWED_H
#define CTL_SUPPORT_ALLOWED_H

#include <base/bytes.h>

/* Appends the allowed lines and fields of a log. Returns the number of lines that it left out. */
size_t allowed_of_log(struct bytes text, struct buf *out);
/* The same for the output of `journalctl -o short-iso --no-hostname`. */
size_t allowed_of_journal(struct bytes text, struct buf *out);
/* Appends a Prometheus page. A number stands for each value of a label that is not listed. */
void allowed_of_metrics(struct bytes text, struct buf *out);
/* Appends the answer of `status` or `check`. False: the text is no JSON. */
bool allowed_of_json(struct bytes text, struct buf *out);

#endif
