/* The node's pages /metrics, /healthz and /readyz (metrics/http.h). They read only the board and
 * atomics, so a stuck loop does not delay them. */
#ifndef HOST_EXPORTER_H
#define HOST_EXPORTER_H

#include <base/bytes.h>

/* `process` is a struct process. */
void exporter_show(void *process, struct buf *out);
bool exporter_is_serving(void *process, struct buf *out);
/* It serves, and each replica that the map gives it votes and has caught up. */
bool exporter_is_ready(void *process, struct buf *out);

#endif
