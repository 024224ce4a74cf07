#include "readiness.h"

#include "exporter.h"

#include <base/notify.h>

#include <stdio.h>
#include <string.h>

enum { PATIENCE_MS = 5000 };

enum progress { PROGRESS_OPENING, PROGRESS_WAITING, PROGRESS_SERVING };

static enum progress look(struct process *p, char status[READINESS_STATUS_SIZE])
{
    if (atomic_load(&p->board->epoch) == 0) {
        (void)snprintf(status, READINESS_STATUS_SIZE, "waiting for the other nodes");
        return PROGRESS_WAITING;
    }
    if (!atomic_load(&p->is_ready)) {
        (void)snprintf(status, READINESS_STATUS_SIZE, "opening its shards");
        return PROGRESS_OPENING;
    }
    struct buf reason = {0};
    bool is_serving = exporter_is_serving(p, &reason);
    if (is_serving)
        (void)snprintf(status, READINESS_STATUS_SIZE, "serving");
    else
        (void)snprintf(status, READINESS_STATUS_SIZE, "not serving: %.*s", (int)reason.len,
                       (const char *)reason.data);
    buf_free(&reason);
    return is_serving ? PROGRESS_SERVING : PROGRESS_WAITING;
}

void readiness_report(struct readiness *r, struct process *p)
{
    if (!notify_is_wanted())
        return;
    char status[READINESS_STATUS_SIZE] = "";
    enum progress progress = look(p, status);
    msec_t now = clock_mono_ms();
    if (progress != PROGRESS_WAITING)
        r->waiting_since_ms = 0;
    else if (!r->waiting_since_ms)
        r->waiting_since_ms = now;
    bool has_waited = progress == PROGRESS_WAITING && now - r->waiting_since_ms >= PATIENCE_MS;
    bool gets_ready = !r->is_ready && (progress == PROGRESS_SERVING || has_waited);
    if (!gets_ready && strcmp(status, r->status) == 0)
        return;
    notify_send(p->log, gets_ready, status);
    r->is_ready = r->is_ready || gets_ready;
    memcpy(r->status, status, sizeof status);
}
