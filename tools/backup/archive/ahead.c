#include "ahead.h"

#include <base/alloc.h>

#include <assert.h>
#include <stdlib.h>

/* Lane i reads every n-th object, from the i-th on. */
struct lane {
    struct ahead *owner;
    pthread_t thread;
    pthread_cond_t changed;
    bool has_thread; /* false: the caller reads for it */
    bool is_full;
    uint64_t number;
    struct fetched fetched;
    struct error err;
};

struct ahead {
    struct archive *archive;
    struct ahead_range range;
    pthread_mutex_t lock; /* of is_ending and each is_full */
    bool is_ending;
    uint64_t next;
    struct lane *lent;
    size_t n_lanes;
    struct lane lanes[];
};

static void fill(struct lane *l)
{
    const struct ahead_range *r = &l->owner->range;
    struct name name = r->token ? name_of_piece(r->stem, r->shard, r->token, l->number)
                                : name_of_round(r->stem, l->number);
    l->err.code = archive_need(l->owner->archive, name.text, &l->fetched, &l->err);
    l->number += l->owner->n_lanes;
}

static void *run_lane(void *arg)
{
    struct lane *l = arg;
    struct ahead *h = l->owner;
    for (bool is_ending = false; !is_ending && l->number < h->range.end;) {
        fill(l);
        (void)pthread_mutex_lock(&h->lock);
        l->is_full = true;
        (void)pthread_cond_signal(&l->changed);
        while (l->is_full && !h->is_ending)
            (void)pthread_cond_wait(&l->changed, &h->lock);
        is_ending = h->is_ending;
        (void)pthread_mutex_unlock(&h->lock);
    }
    return NULL;
}

struct ahead *ahead_start(struct archive *a, struct ahead_range range)
{
    uint64_t count = range.end > range.first ? range.end - range.first : 0;
    size_t n = count < a->bucket->n_readers ? (size_t)count : a->bucket->n_readers;
    struct ahead *h = zalloc_or_abort(sizeof *h + n * sizeof *h->lanes);
    h->archive = a;
    h->range = range;
    h->next = range.first;
    h->n_lanes = n;
    (void)pthread_mutex_init(&h->lock, NULL);
    for (size_t i = 0; i < n; i++) {
        struct lane *l = &h->lanes[i];
        l->owner = h;
        l->number = range.first + i;
        (void)pthread_cond_init(&l->changed, NULL);
        l->has_thread = n > 1 && pthread_create(&l->thread, NULL, run_lane, l) == 0;
    }
    return h;
}

enum error_code ahead_wait(struct ahead *h, struct bytes *out, struct error *err)
{
    assert(h->next < h->range.end);
    enum error_code rc = archive_check_stop(h->archive, err);
    if (rc)
        return rc;
    struct lane *l = &h->lanes[(h->next++ - h->range.first) % h->n_lanes];
    (void)pthread_mutex_lock(&h->lock);
    if (h->lent) {
        h->lent->is_full = false;
        (void)pthread_cond_signal(&h->lent->changed);
    }
    while (l->has_thread && !l->is_full)
        (void)pthread_cond_wait(&l->changed, &h->lock);
    (void)pthread_mutex_unlock(&h->lock);
    h->lent = l;
    if (!l->has_thread)
        fill(l);
    *out = buf_bytes(&l->fetched.content);
    if (l->err.code && err)
        *err = l->err;
    return l->err.code;
}

void ahead_stop(struct ahead *h)
{
    if (!h)
        return;
    (void)pthread_mutex_lock(&h->lock);
    h->is_ending = true;
    for (size_t i = 0; i < h->n_lanes; i++)
        (void)pthread_cond_signal(&h->lanes[i].changed);
    (void)pthread_mutex_unlock(&h->lock);
    for (size_t i = 0; i < h->n_lanes; i++) {
        struct lane *l = &h->lanes[i];
        if (l->has_thread)
            (void)pthread_join(l->thread, NULL);
        (void)pthread_cond_destroy(&l->changed);
        fetched_free(&l->fetched);
    }
    (void)pthread_mutex_destroy(&h->lock);
    free(h);
}
