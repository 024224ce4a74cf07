#include "remembered.h"

#include "compile_internal.h"

#include <base/hash.h>

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* Bounds the time that one query spends on keys. */
enum { KEY_BYTES_MAX = 1 << 18, KEY_BYTES_LEAST = 256 };

/* One condition in one chunk. Only known positions have a bit in `passed`. */
struct result {
    _Alignas(64) uint64_t known[CHUNK_WORDS], passed[CHUNK_WORDS];
    uint64_t touches; /* of its chunk, that `known` takes into account */
};

struct entry {
    struct remembered_key key;
    uint64_t turn; /* of its last use */
    struct result *result;
};

struct remembered_chunk {
    uint64_t touches; /* in all; the ring has the last ones */
    bool is_read;     /* since the last touch */
    uint16_t ring[REMEMBERED_RING];
    uint64_t turn;
    uint32_t n;
    struct entry entries[REMEMBERED_MAX];
};

/* Readers hold the lock, but not while they evaluate. The gate keeps the writer apart from them. */
struct remembered {
    pthread_mutex_t lock;
    struct remembered_chunk **chunks; /* NULL where nothing is remembered */
    uint32_t n_chunks;
    size_t bytes; /* atomic */
};

static void *zeroed(size_t size)
{
    return memset(mem_scratch(size), 0, size);
}

/* --- the writer --- */

struct remembered *remembered_new(void)
{
    struct remembered *m = zeroed(sizeof *m);
    pthread_mutex_init(&m->lock, NULL);
    return m;
}

void remembered_free(struct remembered *m)
{
    if (!m)
        return;
    remembered_forget(m);
    pthread_mutex_destroy(&m->lock);
    free(m);
}

void remembered_touch(struct remembered *m, uint32_t ordinal)
{
    struct remembered_chunk *c =
        chunk_of(ordinal) < m->n_chunks ? m->chunks[chunk_of(ordinal)] : NULL;
    if (!c || (!c->is_read && c->ring[(c->touches - 1) % REMEMBERED_RING] == low_of(ordinal)))
        return;
    c->ring[c->touches++ % REMEMBERED_RING] = (uint16_t)low_of(ordinal);
    c->is_read = false;
}

void remembered_forget(struct remembered *m)
{
    for (uint32_t chunk = 0; chunk < m->n_chunks; chunk++) {
        struct remembered_chunk *c = m->chunks[chunk];
        for (uint32_t i = 0; c && i < c->n; i++)
            free(c->entries[i].result);
        free(c);
    }
    free(m->chunks);
    m->chunks = NULL;
    m->n_chunks = 0;
    __atomic_store_n(&m->bytes, 0, __ATOMIC_RELAXED);
}

size_t remembered_bytes(const struct remembered *m)
{
    return __atomic_load_n(&m->bytes, __ATOMIC_RELAXED);
}

/* --- keys --- */

struct keying {
    struct compiler *compiler;
    struct remembered_key key;
    struct buf text;
};

static bool add_condition(struct keying *x, const struct expr *e);

static bool add_segment(void *ctx, const struct expr *e)
{
    struct keying *x = ctx;
    const struct index_query *q = x->compiler->query;
    return e->kind != EXPR_SEGMENT || add_condition(x, q->segment(q->segment_ctx, e->name));
}

static bool add_stamp(void *ctx, struct expr_join join)
{
    struct keying *x = ctx;
    buf_put_u64(&x->text, join_stamp(x->compiler->tables.read, join));
    return true;
}

/* False: it cannot be remembered. It has compiled, so its segments exist and form no cycle. */
static bool add_condition(struct keying *x, const struct expr *e)
{
    struct compiler *k = x->compiler;
    if (k->key_bytes > KEY_BYTES_MAX)
        return false;
    x->text.len = 0;
    expr_format_full(e, &x->text);
    if (k->core->schema->has_copied_tables)
        (void)expr_joins(e, add_stamp, x);
    k->key_bytes += KEY_BYTES_LEAST + x->text.len;
    for (size_t i = 0; i < 2; i++)
        x->key.hashes[i] = hash64_seed(buf_bytes(&x->text), hash_u64(x->key.hashes[i]));
    const struct measure_walk walk = {.term = add_segment, .ctx = x, .enters_computed = true};
    return !expr_reads_minute(e) && expr_walk(e, &walk);
}

static bool is_cheap(const struct node *n)
{
    return n->cost == COST_SET || n->kind == NODE_RANGE || n->kind == NODE_SEEN;
}

void remembered_plan(struct compiler *k, const struct expr *e, struct node *n)
{
    if (n->is_remembered || is_cheap(n) || k->core->is_refilling)
        return;
    const uint64_t days = (uint64_t)k->moment.real_today << 32 | (uint32_t)k->moment.today;
    struct keying x = {.compiler = k, .key = {{days, ~days}}};
    n->is_remembered = add_condition(&x, e);
    n->key = x.key;
    n->regs += n->is_remembered ? 2 : 0;
    buf_free(&x.text);
}

/* --- readers --- */

static void *counted(struct remembered *m, size_t size)
{
    (void)__atomic_fetch_add(&m->bytes, size, __ATOMIC_RELAXED);
    return zeroed(size);
}

static struct remembered_chunk *chunk_at(struct remembered *m, uint32_t chunk)
{
    if (chunk >= m->n_chunks) {
        m->chunks = mem_resize_zero(&(struct mem){0}, m->chunks, m->n_chunks * sizeof(void *),
                                    (chunk + 1) * sizeof(void *));
        m->n_chunks = chunk + 1;
    }
    if (!m->chunks[chunk])
        m->chunks[chunk] = counted(m, sizeof(struct remembered_chunk));
    return m->chunks[chunk];
}

static void wipe(struct result *r, const struct remembered_chunk *c)
{
    memset(r, 0, sizeof *r);
    r->touches = c->touches;
}

/* A new one takes the place of the one that has been unused for the longest time. */
static struct entry *entry_of(struct remembered *m, struct remembered_chunk *c,
                              const struct remembered_key *key)
{
    struct entry *oldest = c->entries;
    for (struct entry *e = c->entries; e < c->entries + c->n; e++) {
        if (memcmp(&e->key, key, sizeof *key) == 0)
            return e;
        oldest = e->turn < oldest->turn ? e : oldest;
    }
    if (c->n < REMEMBERED_MAX) {
        oldest = &c->entries[c->n++];
        oldest->result = counted(m, sizeof(struct result));
    }
    oldest->key = *key;
    wipe(oldest->result, c);
    return oldest;
}

/* The result, without the members that have changed since it was last read. */
static struct result *result_of(struct remembered *m, const struct remembered_key *key,
                                uint32_t chunk)
{
    struct remembered_chunk *c = chunk_at(m, chunk);
    struct entry *e = entry_of(m, c, key);
    struct result *r = e->result;
    e->turn = ++c->turn;
    c->is_read = true;
    if (c->touches - r->touches > REMEMBERED_RING)
        wipe(r, c);
    for (; r->touches < c->touches; r->touches++) {
        bit_clear(r->known, c->ring[r->touches % REMEMBERED_RING]);
        bit_clear(r->passed, c->ring[r->touches % REMEMBERED_RING]);
    }
    return r;
}

bool remembered_recall(struct remembered *m, const struct remembered_key *key, uint32_t chunk,
                       uint64_t *candidates, uint64_t *unknown)
{
    const struct kernels *k = kernels_get();
    memcpy(unknown, candidates, CHUNK_BYTES);
    pthread_mutex_lock(&m->lock);
    const struct result *r = result_of(m, key, chunk);
    bool any = k->and_not(unknown, r->known) != 0;
    (void)k->and (candidates, r->passed);
    pthread_mutex_unlock(&m->lock);
    return any;
}

void remembered_learn(struct remembered *m, const struct remembered_key *key, uint32_t chunk,
                      const uint64_t *evaluated, const uint64_t *passed)
{
    const struct kernels *k = kernels_get();
    pthread_mutex_lock(&m->lock);
    struct result *r = result_of(m, key, chunk);
    k->or (r->known, evaluated);
    k->or (r->passed, passed);
    pthread_mutex_unlock(&m->lock);
}
