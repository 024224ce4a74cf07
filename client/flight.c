#include "flight.h"

#include <base/hash.h>

#include <assert.h>
#include <stdlib.h>

enum { ITEM_KEEP_BYTES = 4096, BUCKETS_MIN = 64, CACHE_LINE = 64 };

void send_queue_push(struct send_queue *l, struct exchange *x)
{
    x->next = NULL;
    x->prev = l->last;
    if (l->last)
        l->last->next = x;
    else
        l->first = x;
    l->last = x;
    l->bytes += x->item.len;
}

void send_queue_remove(struct send_queue *l, struct exchange *x)
{
    if (x->prev)
        x->prev->next = x->next;
    else
        l->first = x->next;
    if (x->next)
        x->next->prev = x->prev;
    else
        l->last = x->prev;
    x->next = x->prev = NULL;
    assert(l->bytes >= x->item.len);
    l->bytes -= x->item.len;
}

bool flight_init(struct flight *f, size_t expected)
{
    *f = (struct flight){.n_buckets = BUCKETS_MIN};
    while (f->n_buckets < expected)
        f->n_buckets *= 2;
    f->buckets = calloc(f->n_buckets, sizeof(struct sent *));
    return f->buckets != NULL;
}

void flight_free(struct flight *f)
{
    assert(f->n == 0);
    for (struct exchange *x = f->pool, *next; x; x = next) {
        next = x->next_in_pool;
        buf_free(&x->item);
        free(x);
    }
    free(f->buckets);
    *f = (struct flight){0};
}

static struct exchange *grow_pool(struct flight *f)
{
    struct exchange *x = calloc(1, sizeof *x);
    if (!x)
        return NULL;
    if (f->pool_last)
        f->pool_last->next_in_pool = x;
    else
        f->pool = x;
    f->pool_last = x;
    return x;
}

/* With thousands in flight, an exchange has left the cache when its turn comes. */
static void prefetch(const struct exchange *x)
{
    for (size_t at = 0; at < sizeof *x; at += CACHE_LINE)
        __builtin_prefetch((const char *)x + at, 1);
}

struct exchange *flight_take(struct flight *f)
{
    struct exchange *x = f->free_list ? f->free_list : grow_pool(f);
    if (!x)
        return NULL;
    f->free_list = x->next;
    if (f->free_list)
        prefetch(f->free_list);
    *x = (struct exchange){.item = x->item, .next_in_pool = x->next_in_pool};
    buf_reset(&x->item);
    f->n++;
    return x;
}

/* --- messages --- */

static struct sent **bucket_of(const struct flight *f, uint64_t request_id)
{
    return &f->buckets[hash_u64(request_id) & (f->n_buckets - 1)];
}

static struct sent *find_sent(const struct flight *f, uint64_t request_id)
{
    struct sent *s = *bucket_of(f, request_id);
    while (s && s->request_id != request_id)
        s = s->next;
    return s;
}

static void forget_sent(struct flight *f, struct sent *s)
{
    struct sent **at = bucket_of(f, s->request_id);
    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
    free(s);
}

/* The answer to this copy will not be recognised any more. */
static void drop_attempt(struct flight *f, struct attempt a)
{
    assert(a.sent->exchanges[a.item] && a.sent->open > 0);
    a.sent->exchanges[a.item] = NULL;
    if (--a.sent->open == 0)
        forget_sent(f, a.sent);
}

static void add_attempt(struct flight *f, struct exchange *x, struct attempt a)
{
    if (x->n_attempts == ATTEMPTS_KEPT) {
        drop_attempt(f, x->attempts[0]);
        memmove(x->attempts, x->attempts + 1, (ATTEMPTS_KEPT - 1) * sizeof a);
        x->n_attempts--;
    }
    x->attempts[x->n_attempts++] = a;
}

static void remove_attempt(struct exchange *x, const struct sent *s)
{
    for (size_t i = 0; i < x->n_attempts; i++) {
        if (x->attempts[i].sent != s)
            continue;
        x->n_attempts--;
        memmove(x->attempts + i, x->attempts + i + 1, (x->n_attempts - i) * sizeof x->attempts[0]);
        return;
    }
}

uint64_t flight_send(struct flight *f, struct exchange *const *exchanges, size_t n)
{
    assert(n > 0 && n <= UINT32_MAX);
    struct sent *s = malloc(sizeof *s + n * sizeof(struct exchange *));
    if (!s)
        return 0;
    struct sent **bucket = bucket_of(f, ++f->last_request_id);
    *s = (struct sent){f->last_request_id, (uint32_t)n, (uint32_t)n, *bucket};
    *bucket = s;
    for (size_t i = 0; i < n; i++) {
        s->exchanges[i] = exchanges[i];
        add_attempt(f, exchanges[i], (struct attempt){s, (uint32_t)i});
    }
    return s->request_id;
}

void flight_unsend(struct flight *f, uint64_t request_id)
{
    struct sent *s = find_sent(f, request_id);
    if (!s)
        return;
    for (uint32_t i = 0; i < s->n; i++) {
        if (s->exchanges[i])
            remove_attempt(s->exchanges[i], s);
    }
    forget_sent(f, s);
}

struct exchange *flight_item(const struct flight *f, uint64_t request_id, uint32_t item)
{
    const struct sent *s = find_sent(f, request_id);
    return s && item < s->n ? s->exchanges[item] : NULL;
}

void flight_expect(const struct flight *f, uint64_t request_id, uint32_t item)
{
    const struct exchange *x = flight_item(f, request_id, item);
    if (x)
        prefetch(x);
}

void flight_expect_owner(const struct flight *f, uint64_t request_id, uint32_t item)
{
    const struct exchange *x = flight_item(f, request_id, item);
    if (x)
        __builtin_prefetch(x->owner, 1);
}

uint32_t flight_items(const struct flight *f, uint64_t request_id)
{
    const struct sent *s = find_sent(f, request_id);
    return s ? s->n : 0;
}

void flight_end(struct flight *f, struct exchange *x)
{
    assert(x->state != EXCHANGE_FREE && !x->next && !x->prev);
    for (size_t i = 0; i < x->n_attempts; i++)
        drop_attempt(f, x->attempts[i]);
    x->n_attempts = 0;
    free(x->why);
    x->why = NULL;
    if (x->duplicate.len > 0)
        buf_free(&x->duplicate);
    if (x->item.cap > ITEM_KEEP_BYTES)
        buf_free(&x->item);
    x->state = EXCHANGE_FREE;
    x->next = f->free_list;
    f->free_list = x;
    f->n--;
}
