/* Row 'u': zigzag time of the next step, then each import with a queue as u32.
 * Row 'U' be64 import: varint first block, varint next block, then the newest people as u64.
 * Row 'U' be64 import, 'q' be32 n: a block of older people.
 * Row 'j' 'r': zigzag `relinks_from_ms` of the catalogue, varint `next_pair`. Missing: both are 0.
 */
#include "erase.h"
#include "undo.h"

#include <proto/imports.h>

enum { BLOCK_PEOPLE = 64, BLOCK_BYTES = BLOCK_PEOPLE * sizeof(one_id) };
/* Only made-up ids can reach this. */
enum { QUEUES_MAX = 4 * IMPORTS_OPEN_MAX, ID_AHEAD_MAX_S = 24 * 3600 };
/* An undo is urgent. Closing is not, so it leaves most of the time to requests. */
enum { UNDO_PAUSE_MS = 2, CLOSE_PAUSE_MS = 20, STUCK_PAUSE_MS = 200, STEP_SCRATCH_BYTES = 4 << 20 };

enum { STEP_PAIRS = 512 };

enum { PART_BLOCK = 'q' };
static const char ROUND_KEY[] = {KIND_IMPORT_FATES, 'r', 0};

struct queue {
    uint32_t import;
    uint32_t first, next; /* of its blocks */
    struct bytes newest;  /* in the scratch arena */
};

/* --- the round over the refused pairs --- */

static void put_round(struct machine *m, uint64_t next_pair)
{
    m->imports.next_pair = next_pair;
    buf_reset(&m->row);
    buf_put_zigzag(&m->row, m->catalogue->relinks_from_ms);
    buf_put_varint(&m->row, next_pair);
    store_put(m->o.store, bytes_of_str(ROUND_KEY), buf_bytes(&m->row));
}

static void load_round(struct machine *m)
{
    struct bytes value;
    if (!store_get(m->o.store, bytes_of_str(ROUND_KEY), &value))
        return;
    struct reader r = reader_of(value);
    m->catalogue->relinks_from_ms = reader_zigzag(&r);
    m->imports.next_pair = reader_varint(&r);
    if (!r.ok || reader_left(&r) > 0)
        machine_damaged(m, "round over refused pairs");
}

void import_queue_begin_round(struct machine *m)
{
    put_round(m, m->next_refused - 1);
}

/* --- the list of queues --- */

static size_t count_queues(const struct machine *m)
{
    return m->imports.imports.len / sizeof(uint32_t);
}

static uint32_t import_at(const struct machine *m, size_t i)
{
    return bytes_load_u32(m->imports.imports.data + i * sizeof(uint32_t));
}

void import_queue_reconsider(struct machine *m)
{
    m->imports.n_undone = m->imports.n_closed = 0;
    for (size_t i = 0; i < count_queues(m); i++) {
        enum import_fate fate = import_fate(m, import_at(m, i));
        m->imports.n_undone += fate == IMPORT_UNDONE;
        m->imports.n_closed += fate == IMPORT_FIRM;
    }
}

static void put_list(struct machine *m)
{
    buf_reset(&m->row);
    buf_put_zigzag(&m->row, m->imports.next_ms);
    buf_put(&m->row, m->imports.imports.data, m->imports.imports.len);
    store_put(m->o.store, kind_key(KIND_QUEUED_IMPORTS), buf_bytes(&m->row));
    import_queue_reconsider(m);
}

void import_queue_load(struct machine *m)
{
    struct bytes value;
    load_round(m);
    if (!store_get(m->o.store, kind_key(KIND_QUEUED_IMPORTS), &value))
        return;
    struct reader r = reader_of(value);
    m->imports.next_ms = reader_zigzag(&r);
    if (!r.ok || reader_left(&r) % sizeof(uint32_t) != 0)
        machine_damaged(m, "queues of imports");
    else
        buf_put(&m->imports.imports, r.p, reader_left(&r));
    import_queue_reconsider(m);
}

static void unlist(struct machine *m, uint32_t import)
{
    struct buf *all = &m->imports.imports;
    size_t kept = 0;
    for (size_t i = 0; i < count_queues(m); i++) {
        if (import_at(m, i) != import)
            bytes_store_u32(all->data + kept++ * sizeof import, import_at(m, i));
    }
    all->len = kept * sizeof import;
}

bool import_queue_exists(const struct machine *m, uint32_t import)
{
    return import_set_has(buf_bytes(&m->imports.imports), import);
}

msec_t machine_imports_due(const struct machine *m)
{
    bool has_work = m->imports.n_undone + m->imports.n_closed > 0 || m->imports.next_pair > 0;
    return has_work ? m->imports.next_ms : INT64_MAX;
}

/* --- one queue --- */

static struct bytes block_key(struct machine *m, uint32_t import, uint32_t block)
{
    return key_of_part(m, KIND_PART(KIND_IMPORT_QUEUE, PART_BLOCK), import, block, 4);
}

/* False, and `out` is empty: there is none. */
static bool queue_get(struct machine *m, uint32_t import, struct queue *out)
{
    struct bytes value;
    *out = (struct queue){.import = import};
    if (!store_get(m->o.store, key_of_number(m, KIND_IMPORT_QUEUE, import), &value))
        return false;
    struct reader r = reader_of(value);
    uint64_t first = reader_varint(&r), next = reader_varint(&r);
    if (!r.ok || first > next || next > UINT32_MAX || reader_left(&r) >= BLOCK_BYTES ||
        reader_left(&r) % sizeof(one_id) != 0) {
        machine_damaged(m, "queue of an import");
        return false;
    }
    *out = (struct queue){import, (uint32_t)first, (uint32_t)next,
                          arena_must_copy(&m->scratch, bytes_of(r.p, reader_left(&r)))};
    return true;
}

static void queue_put(struct machine *m, const struct queue *q)
{
    buf_reset(&m->row);
    buf_put_varint(&m->row, q->first);
    buf_put_varint(&m->row, q->next);
    buf_put(&m->row, q->newest.data, q->newest.len);
    store_put(m->o.store, key_of_number(m, KIND_IMPORT_QUEUE, q->import), buf_bytes(&m->row));
}

static uint64_t queue_length(const struct queue *q)
{
    return (uint64_t)(q->next - q->first) * BLOCK_PEOPLE + q->newest.len / sizeof(one_id);
}

static struct bytes block_get(struct machine *m, uint32_t import, uint32_t block)
{
    struct bytes value;
    if (store_get(m->o.store, block_key(m, import, block), &value) && value.len == BLOCK_BYTES)
        return arena_must_copy(&m->scratch, value);
    machine_damaged(m, "queue of an import");
    return bytes_of(NULL, 0);
}

void import_queue_add(struct machine *m, uint32_t import, one_id person)
{
    struct queue q;
    uint8_t newest[BLOCK_BYTES];
    if (!queue_get(m, import, &q)) {
        buf_put_u32(&m->imports.imports, import);
        put_list(m);
    }
    if (q.newest.len > 0)
        memcpy(newest, q.newest.data, q.newest.len);
    bytes_store_u64(newest + q.newest.len, person);
    q.newest = bytes_of(newest, q.newest.len + sizeof person);
    if (q.newest.len == BLOCK_BYTES) {
        store_put(m->o.store, block_key(m, import, q.next++), q.newest);
        q.newest.len = 0;
    }
    queue_put(m, &q);
}

struct import_page import_queue_page(struct machine *m, uint32_t import, uint64_t place)
{
    struct queue q;
    (void)queue_get(m, import, &q);
    place = place > q.first ? place : q.first;
    if (place < q.next)
        return (struct import_page){block_get(m, import, (uint32_t)place), place + 1};
    return (struct import_page){place == q.next ? q.newest : bytes_of(NULL, 0), 0};
}

bool import_queue_admits(struct machine *m, uint32_t import, struct reply *out)
{
    enum import_fate fate = import_fate(m, import);
    *out = (struct reply){.status = REPLY_REFUSED, .error = ERR_INVALID};
    if (fate == IMPORT_UNDONE) {
        out->error = ERR_UNDONE;
        out->text = bytes_of_str("its import was undone: begin a new import");
    } else if (fate == IMPORT_OPEN &&
               (import > import_id_at(m->clock) + ID_AHEAD_MAX_S ||
                (count_queues(m) >= QUEUES_MAX && !import_queue_exists(m, import)))) {
        out->text = bytes_of_str("import: the cluster has not given out this id");
    } else {
        *out = (struct reply){0};
    }
    return out->text.len == 0;
}

/* --- steps --- */

/* Takes the oldest people out. */
static struct bytes queue_take(struct machine *m, struct queue *q)
{
    struct bytes people = q->newest;
    if (q->first < q->next) {
        people = block_get(m, q->import, q->first);
        store_del(m->o.store, block_key(m, q->import, q->first++));
    } else {
        q->newest.len = 0;
    }
    queue_put(m, q);
    return people;
}

/* False: the person must wait for a later step. A merge may yet be aborted. */
static bool settle(struct machine *m, uint32_t import, one_id person, struct release *release)
{
    struct profile p;
    refused_forget_undone(m, person);
    if (!profile_load(m, person, &p) || !marks_has_import(&p.rec, import))
        return true;
    if (p.rec.state != PROFILE_LIVE || m->scratch.used > STEP_SCRATCH_BYTES)
        return false;
    (void)undo_settle(m, &p, release);
    return true;
}

/* False: nobody could be settled. */
static bool step(struct machine *m, uint32_t import, uint32_t limit)
{
    struct release release = {0};
    struct queue q;
    uint64_t visited = 0, waiting = 0;
    while (queue_get(m, import, &q) && queue_length(&q) > waiting && visited < limit &&
           m->error.code == ERR_OK) {
        for (struct reader r = reader_of(queue_take(m, &q)); reader_left(&r) > 0; visited++) {
            one_id person = reader_u64(&r);
            if (settle(m, import, person, &release))
                continue;
            import_queue_add(m, import, person);
            waiting++;
        }
    }
    release_finish(m, &release);
    if (visited > waiting && import_fate(m, import) == IMPORT_UNDONE)
        erase_mark_undone(m); /* also for its refused pairs */
    unlist(m, import);
    if (queue_length(&q) == 0)
        store_del(m->o.store, key_of_number(m, KIND_IMPORT_QUEUE, import));
    else
        buf_put_u32(&m->imports.imports, import); /* the others get their turn */
    return waiting == 0 || visited > waiting;
}

void import_queue_step(struct machine *m, const struct command *c, struct arena *arena,
                       struct reply *out)
{
    (void)arena;
    enum import_fate wanted = m->imports.n_undone > 0 ? IMPORT_UNDONE : IMPORT_FIRM;
    size_t i = 0;
    *out = (struct reply){.status = REPLY_OK};
    while (i < count_queues(m) && import_fate(m, import_at(m, i)) != wanted)
        i++;
    if (i == count_queues(m) && m->imports.next_pair == 0)
        return;
    msec_t pause = CLOSE_PAUSE_MS;
    if (i == count_queues(m))
        put_round(m, refused_forget_unneeded(m, m->imports.next_pair, STEP_PAIRS));
    else
        pause = !step(m, import_at(m, i), c->limit) ? STUCK_PAUSE_MS
                : wanted == IMPORT_UNDONE           ? UNDO_PAUSE_MS
                                                    : CLOSE_PAUSE_MS;
    m->imports.next_ms = m->clock + pause;
    put_list(m);
}

void import_queue_read(struct machine *m, msec_t now_ms, const struct command *c,
                       struct arena *arena, struct reply *out)
{
    (void)now_ms, (void)arena;
    struct queue q;
    (void)queue_get(m, c->import, &q);
    uint64_t left = queue_length(&q) > 0 ? queue_length(&q) : erase_count_released(m);
    *out = (struct reply){.status =
                              import_fate(m, c->import) == IMPORT_UNDONE ? REPLY_OK : REPLY_STALE,
                          .catalogue = m->catalogue->version,
                          .population = left};
}
