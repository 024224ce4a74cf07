/* Scrubs the node's log between its transactions, for all shards that wait for that. A new reason
 * starts the scrub again, because the new segments may have the entries that were just dropped. A
 * shard asks once and then waits, so the scrub comes to an end. */
#include "parts.h"
#include "record.h"

enum { RETRY_MS = 10000 };

static void start_again(struct log_thread *t)
{
    wal_scrub(t->wal);
    t->scrub.again_ms = 0;
}

void log_scrub_add(struct log_thread *t, struct message *m)
{
    m->next = t->scrub.waiting;
    t->scrub.waiting = m;
    start_again(t);
}

static void set_remains(struct log_thread *t, bool has_remains)
{
    t->scrub.has_remains = has_remains;
    atomic_store(&t->shared->is_log_clean, !has_remains);
}

void log_scrub_notice(struct log_thread *t)
{
    struct error err;
    uint64_t remains;
    if (record_get(t->wal, RECORD_REMAINS, 0, &remains, &err) != ERR_OK)
        host_fatal(t->shared, "log_damaged", 0, &err);
    set_remains(t, remains != 0);
    if (remains)
        start_again(t);
}

static enum error_code record_all(struct log_thread *t, struct error *err)
{
    enum error_code rc = wal_begin(t->wal, err);
    if (rc == ERR_OK && t->scrub.has_remains)
        rc = record_forget(t->wal, RECORD_REMAINS, 0, err);
    for (const struct message *m = t->scrub.waiting; m && rc == ERR_OK; m = m->next)
        rc = record_put(t->wal, RECORD_SCRUBBED, m->shard->id, m->seq, err);
    if (rc == ERR_OK)
        return wal_commit(t->wal, err);
    wal_abort(t->wal);
    return rc;
}

static enum error_code finish(struct log_thread *t, struct error *err)
{
    enum error_code rc = record_all(t, err);
    if (rc == ERR_OK)
        set_remains(t, false);
    return rc;
}

static void answer_all(struct log_thread *t, enum error_code code)
{
    while (t->scrub.waiting) {
        struct message *m = t->scrub.waiting;
        t->scrub.waiting = m->next;
        m->kind = MESSAGE_LOG_SCRUBBED;
        m->code = code;
        message_send(m->shard->to_shard, m);
    }
}

long log_scrub_step(struct log_thread *t)
{
    struct error err;
    if (!t->scrub.waiting && !t->scrub.has_remains)
        return -1;
    msec_t now = clock_mono_ms();
    if (now < t->scrub.again_ms)
        return (long)(t->scrub.again_ms - now);
    enum error_code rc = wal_tidy(t->wal, &err);
    bool is_whole = rc == ERR_OK && wal_is_scrubbed(t->wal);
    if (is_whole)
        rc = finish(t, &err);
    if (rc != ERR_OK && rc != ERR_DISK_FULL)
        host_fatal(t->shared, rc == ERR_CORRUPT ? "log_damaged" : "log_write_failed", 0, &err);
    scrub_charge(t->shared, clock_mono_ms() - now);
    if (rc != ERR_OK) {
        scrub_log_failure(t->shared, &err);
        t->scrub.again_ms = now + RETRY_MS;
    }
    if (rc != ERR_OK || is_whole)
        answer_all(t, rc);
    return 0;
}

void log_scrub_close(struct log_thread *t)
{
    answer_all(t, ERR_SHUTDOWN);
}
