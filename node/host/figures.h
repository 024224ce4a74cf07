/* The node's pages /metrics and /healthz (metrics/http.h). They read only the board and atomics,
 * so a stuck loop does not delay them. */
#ifndef HOST_FIGURES_H
#define HOST_FIGURES_H

#include <base/bytes.h>

/* `process` is a struct process. */
void figures_show(void *process, struct buf *out);
bool figures_is_serving(void *process, struct buf *out);

#endif
