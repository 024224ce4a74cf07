#include "log_scrub.h"

#include "files/record.h"

enum { RETRY_MS = 10000 };

void log_scrub_add(struct log_scrub *s, struct mail *m)
{
    mails_push(&s->waiting, m);
    s->has_new_reason = true;
}

static void set_remains(struct log_scrub *s, bool has_remains)
{
    s->has_remains = has_remains;
    atomic_store(&s->log->is_clean, !has_remains);
}

static void notice_reasons(struct log_scrub *s)
{
    struct error err;
    uint64_t remains = 0;
    if (s->log->has_new_remains) {
        if (record_get(s->log->wal, RECORD_REMAINS, 0, &remains, &err) != ERR_OK)
            process_fatal(s->process, "log_damaged", 0, &err);
        set_remains(s, remains != 0);
    }
    if (remains || s->has_new_reason) {
        wal_scrub(s->log->wal);
        s->again_ms = 0;
    }
    s->log->has_new_remains = s->has_new_reason = false;
}

static enum error_code finish(struct log_scrub *s, struct error *err)
{
    struct wal *wal = s->log->wal;
    enum error_code rc = wal_begin(wal, err);
    if (rc == ERR_OK && s->has_remains)
        rc = record_forget(wal, RECORD_REMAINS, 0, err);
    for (const struct mail *m = s->waiting.first; m && rc == ERR_OK; m = m->next)
        rc = record_put(wal, RECORD_SCRUBBED, m->shard, m->number, err);
    rc = shared_log_finish(s->log, rc, err);
    if (rc == ERR_OK)
        set_remains(s, false);
    return rc;
}

static void answer_all(struct log_scrub *s, enum error_code code)
{
    for (struct mail *m = s->waiting.first; m; m = m->next)
        m->code = code;
    process_post_all(s->process, &s->waiting);
}

/* @log log_write_failed: An I/O error has stopped the node. Nothing unsynced was acknowledged.
 * Action: Check the disk (`dmesg`), and restart. */
long log_scrub_step(struct log_scrub *s)
{
    struct error err;
    notice_reasons(s);
    if (!s->waiting.first && !s->has_remains)
        return -1;
    msec_t now = clock_mono_ms();
    if (now < s->again_ms)
        return (long)(s->again_ms - now);
    enum error_code rc = wal_tidy(s->log->wal, &err);
    bool is_whole = rc == ERR_OK && wal_is_scrubbed(s->log->wal);
    if (is_whole)
        rc = finish(s, &err);
    if (rc != ERR_OK && rc != ERR_DISK_FULL)
        process_fatal(s->process, rc == ERR_CORRUPT ? "log_damaged" : "log_write_failed", 0, &err);
    msec_t end = clock_mono_ms();
    board_charge_scrub(s->process->board, end - now, end);
    if (rc != ERR_OK) {
        log_scrub_postponed(s->process, &err);
        s->again_ms = now + RETRY_MS;
    }
    if (rc != ERR_OK || is_whole)
        answer_all(s, rc);
    return 0;
}

void log_scrub_close(struct log_scrub *s)
{
    mails_free(&s->waiting);
}

/* @log scrub_postponed: A file could not be rewritten. It is tried again. `DISK_FULL`: a state
 * needs its own size and 16 MB; the log about two segments. Action: Free space. */
void log_scrub_postponed(const struct process *p, const struct error *err)
{
    log_event(p->log, LOG_LEVEL_ERROR, "scrub_postponed",
              "code=%s action=\"free space or repair the disk; it is retried\" text=\"%s\"",
              error_name(err->code), err->msg);
}
