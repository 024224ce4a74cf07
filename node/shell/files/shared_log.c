#include "shared_log.h"

#include <stdlib.h>
#include <string.h>

enum { PIECE_BYTES = 1 << 20, PIECE_ENTRIES = 2048 };

void shared_log_init(struct shared_log *l, struct wal *wal)
{
    *l = (struct shared_log){.wal = wal,
                             .has_new_remains = true,
                             .lock = PTHREAD_MUTEX_INITIALIZER,
                             .released = PTHREAD_COND_INITIALIZER};
}

void shared_log_close(struct shared_log *l)
{
    if (!l->wal)
        return;
    wal_close(l->wal);
    (void)pthread_cond_destroy(&l->released);
    (void)pthread_mutex_destroy(&l->lock);
}

struct wal *shared_log_hold(struct shared_log *l)
{
    (void)pthread_mutex_lock(&l->lock);
    uint64_t ticket = l->next_ticket++;
    while (l->served_ticket != ticket)
        (void)pthread_cond_wait(&l->released, &l->lock);
    (void)pthread_mutex_unlock(&l->lock);
    return l->wal;
}

bool shared_log_try_hold(struct shared_log *l)
{
    (void)pthread_mutex_lock(&l->lock);
    bool is_free = l->served_ticket == l->next_ticket;
    l->next_ticket += is_free;
    (void)pthread_mutex_unlock(&l->lock);
    return is_free;
}

void shared_log_release(struct shared_log *l)
{
    (void)pthread_mutex_lock(&l->lock);
    l->served_ticket++;
    (void)pthread_mutex_unlock(&l->lock);
    (void)pthread_cond_broadcast(&l->released);
}

uint64_t shared_log_holding(struct shared_log *l)
{
    (void)pthread_mutex_lock(&l->lock);
    uint64_t holding = l->served_ticket == l->next_ticket ? 0 : l->served_ticket + 1;
    (void)pthread_mutex_unlock(&l->lock);
    return holding;
}

enum error_code shared_log_finish(struct shared_log *l, enum error_code rc, struct error *err)
{
    if (rc == ERR_OK)
        return wal_commit(l->wal, err);
    wal_abort(l->wal);
    return rc;
}

struct log_reading {
    struct buf data;    /* of all entries, back to back */
    struct buf entries; /* struct replica_entry, their data not yet set */
    size_t n, max;
};

static enum error_code read_entry(void *ctx, uint64_t index, const struct wal_entry *e)
{
    struct log_reading *r = ctx;
    struct replica_entry entry = {
        .index = index, .term = e->term, .type = e->type, .data = {.len = e->data.len}};
    buf_put(&r->entries, &entry, sizeof entry);
    if (e->data.len)
        buf_put(&r->data, e->data.data, e->data.len);
    r->n++;
    return r->n >= r->max || r->data.len >= PIECE_BYTES ? ERR_CANCELLED : ERR_OK;
}

/* One allocation: the entries, then their data. */
static struct replica_entry *join_entries(const struct log_reading *r)
{
    struct replica_entry *list = malloc(r->entries.len + r->data.len + 1);
    if (!list)
        return NULL;
    uint8_t *at = (uint8_t *)list + r->entries.len;
    memcpy(list, r->entries.data, r->entries.len);
    if (r->data.len)
        memcpy(at, r->data.data, r->data.len);
    for (size_t i = 0; i < r->n; i++) {
        list[i].data.data = at;
        at += list[i].data.len;
    }
    return list;
}

enum error_code shared_log_read(struct shared_log *l, uint16_t shard, uint64_t from,
                                struct replica_entry **out, size_t *n, struct error *err)
{
    struct log_reading r = {.max = *n < PIECE_ENTRIES ? *n : PIECE_ENTRIES};
    struct wal *wal = shared_log_hold(l);
    enum error_code rc = r.max ? wal_read(wal, shard, from, read_entry, &r, err) : ERR_OK;
    shared_log_release(l);
    if (rc == ERR_CANCELLED) /* the piece is full */
        rc = ERR_OK;
    *out = rc == ERR_OK && r.n > 0 ? join_entries(&r) : NULL;
    *n = *out ? r.n : 0;
    if (rc == ERR_OK && *n < r.n)
        rc = error_set(err, ERR_NOMEM, "no memory to read the log");
    buf_free(&r.data);
    buf_free(&r.entries);
    return rc;
}
