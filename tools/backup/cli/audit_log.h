/* Reads the erases of a router's audit log (docs/reference/security.md). */
#ifndef BACKUP_AUDIT_LOG_H
#define BACKUP_AUDIT_LOG_H

#include <offline/erased.h>

/* Lines have a router's time, the cut has the shards', and an erase may outlive its answer. An
 * erase too many does no harm if the cut has it. */
enum { AUDIT_SLACK_MS = 60 * 1000 };

struct audit_sink {
    msec_t after_ms;
    /* Where an erase goes; NULL: nowhere. A line of release 0.3 has generation 0. */
    struct erased *(*choose)(void *ctx, one_id person, uint32_t generation, msec_t at_ms);
    void *ctx;
};

/* Adds each erase that took effect after `after_ms`, or may have. Call it before erased_collect.
 * ERR_IO; ERR_MALFORMED names the line. */
enum error_code audit_log_read(const char *path, const struct audit_sink *sink, struct error *err);

#endif
