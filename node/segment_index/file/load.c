#include "file_internal.h"
#include "metric_saved.h"
#include "recency_file.h"
#include "refill.h"
#include "watch_file.h"

#include <base/hash.h>
#include <lookup/lookup.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* Of row files. The rest is left to index_verify, so that a start does not grow with them. */
enum { VERIFIED_BYTES_MAX = 512 << 20 };

struct loader {
    struct core *core;
    const char *path;
    int fd;
    uint64_t left; /* bytes of the file not yet read */
    struct saved *saved;
    uint32_t place;
    uint32_t n_chunks; /* from the meta part */
    enum part_kind last;
    uint8_t *part;
    size_t part_cap;
    uint64_t row_file_bytes;        /* so far */
    bool *events;                   /* which event parts were read */
    uint16_t positions[CHUNK_SIZE]; /* scratch */
    struct error *err;
};

static enum error_code corrupt(struct loader *l)
{
    return error_set(l->err, ERR_CORRUPT, "the saved index is damaged (part %u)", l->place);
}

static enum error_code read_all(struct loader *l, uint8_t *out, uint64_t len)
{
    if (len > l->left)
        return corrupt(l);
    l->left -= len;
    return fileio_read(l->fd, out, (size_t)len, l->err);
}

/* Does a member, even a dead one, have this ordinal? */
static bool is_taken(const struct loader *l, uint32_t chunk, uint32_t low)
{
    return ids_taken(&l->core->ids.chunks[chunk], low / 64) >> low % 64 & 1;
}

static bool are_taken(const struct loader *l, uint32_t chunk, const uint64_t *words)
{
    const struct ids_chunk *c = &l->core->ids.chunks[chunk];
    for (uint32_t w = 0; w < CHUNK_WORDS; w++)
        if (words[w] & ~ids_taken(c, w))
            return false;
    return true;
}

/* A chunk's bitmap, copied to aligned words. */
static bool get_bitmap(struct reader *r, uint64_t *words)
{
    struct bytes b = reader_take(r, CHUNK_BYTES);
    if (!r->ok)
        return false;
    memcpy(words, b.data, CHUNK_BYTES);
    return true;
}

static bool load_meta(struct loader *l, struct reader *r)
{
    l->core->applied = reader_u64(r);
    l->n_chunks = reader_u32(r);
    l->core->today = (int32_t)reader_u32(r);
    l->core->crossings.begun = reader_u64(r);
    l->core->crossings.open = (int64_t)reader_u64(r);
    l->core->crossings.sum = reader_u64(r);
    if (reader_left(r) > 0) {
        l->core->range.slots.first = reader_u16(r);
        l->core->range.slots.n = reader_u16(r);
        l->core->range.split = reader_u64(r);
    }
    return l->place == 0;
}

static bool load_ids(struct loader *l, struct reader *r)
{
    uint64_t live[CHUNK_WORDS], dead[CHUNK_WORDS], away[CHUNK_WORDS], walk_ins[CHUNK_WORDS];
    uint32_t chunk = reader_u32(r), n = reader_u32(r);
    uint8_t has = reader_u8(r);
    bool has_dead = has & FILE_HAS_DEAD, has_away = has & FILE_HAS_AWAY;
    bool has_walk_ins = has & FILE_HAS_WALK_INS;
    if (!get_bitmap(r, live) || (has_dead && !get_bitmap(r, dead)) ||
        (has_away && !get_bitmap(r, away)) || (has_walk_ins && !get_bitmap(r, walk_ins)) ||
        n > CHUNK_SIZE)
        return false;
    struct bytes members = reader_take(r, (size_t)n * sizeof(one_id));
    return r->ok && ids_load_chunk(&l->core->mem, &l->core->ids, chunk, n, members.data, live,
                                   has_dead ? dead : NULL, has_away ? away : NULL,
                                   has_walk_ins ? walk_ins : NULL);
}

static bool get_array(struct loader *l, struct reader *r, struct set *s, uint32_t chunk)
{
    uint64_t n = reader_varint(r);
    if (!r->ok || n == 0 || n > CHUNK_SIZE)
        return false;
    struct bytes raw = reader_take(r, (size_t)n * sizeof(uint16_t));
    if (!r->ok)
        return false;
    memcpy(l->positions, raw.data, raw.len);
    for (uint32_t i = 0; i < n; i++)
        if (!is_taken(l, chunk, l->positions[i]) ||
            (i > 0 && l->positions[i - 1] >= l->positions[i]))
            return false;
    set_load_array(&l->core->mem, s, chunk, l->positions, (uint32_t)n);
    return true;
}

/* Loads the set's next chunk, which must come after `last`. */
static bool get_view(struct loader *l, struct reader *r, struct set *s, int64_t *last)
{
    uint64_t chunk = reader_varint(r);
    bool is_bitmap = reader_u8(r) != 0;
    if (!r->ok || chunk >= l->core->ids.n_chunks || (int64_t)chunk <= *last)
        return false;
    *last = (int64_t)chunk;
    if (!is_bitmap)
        return get_array(l, r, s, (uint32_t)chunk);
    uint64_t words[CHUNK_WORDS];
    uint32_t n = 0;
    if (!get_bitmap(r, words) || !are_taken(l, (uint32_t)chunk, words))
        return false;
    for (uint32_t w = 0; w < CHUNK_WORDS; w++)
        n += (uint32_t)__builtin_popcountll(words[w]);
    set_load_bitmap(&l->core->mem, s, (uint32_t)chunk, words, n);
    return true;
}

static bool get_set(struct loader *l, struct reader *r, struct set *s)
{
    uint64_t members = reader_varint(r), n = reader_varint(r);
    int64_t last = -1;
    if (!r->ok || members > l->core->ids.next)
        return false;
    set_load(&l->core->mem, s, (uint32_t)members, l->core->ids.n_chunks);
    for (uint64_t i = 0; i < n; i++)
        if (!get_view(l, r, s, &last))
            return false;
    return r->ok && s->n == members;
}

static struct dict *dict_of(const struct loader *l, uint8_t family, uint32_t place)
{
    if (family == DICT_TAGS && place == 0)
        return &l->core->tags;
    if (family == DICT_CHANNELS && place == 0)
        return &l->core->channels;
    if (family != DICT_TRAIT || place >= core_n_traits(l->core))
        return NULL;
    struct trait_index *t = &l->core->traits[place];
    return trait_is_text(t->schema->type) ? &t->dict : NULL;
}

static bool load_dict(struct loader *l, struct reader *r)
{
    uint8_t family = reader_u8(r);
    struct dict *d = dict_of(l, family, reader_u32(r));
    while (d && r->ok && reader_left(r) > 0) {
        struct bytes text = reader_bytes(r);
        uint32_t expected = d->n;
        if (!r->ok || dict_find_or_add(&l->core->mem, d, text) != expected ||
            !get_set(l, r, &d->values[expected].set) || d->values[expected].set.n == 0)
            return false;
    }
    return d && r->ok;
}

static bool load_set(struct loader *l, struct reader *r)
{
    uint32_t place = reader_u32(r);
    const struct core *c = l->core;
    const size_t n = c->schema->n_namespaces;
    if (!r->ok || place >= n + c->schema->n_consents)
        return false;
    struct set *s = place < n ? &c->namespaces[place] : &c->consents[place - n].members;
    return s->n == 0 && get_set(l, r, s);
}

static struct column *column_of(const struct loader *l, uint8_t family, uint32_t place)
{
    if (family == COLUMN_TRAIT && place < core_n_traits(l->core))
        return &l->core->traits[place].column;
    if (family == COLUMN_IDS && place < l->core->schema->n_namespaces)
        return &l->core->id_digests[place];
    for (uint32_t k = 0; k < EVENT_COLUMNS && place < l->core->schema->n_events; k++) {
        if (family == file_event_family(k))
            return event_column(&l->core->events[place], k);
    }
    return NULL;
}

#define FIND_BOUNDS(type)                                                                          \
    for (uint32_t w = 0; w < c->cap / 64; w++) {                                                   \
        for (uint64_t bits = c->exists[w]; bits; bits &= bits - 1) {                               \
            uint64_t v = ((const type *)data)[w * 64 + (uint32_t)__builtin_ctzll(bits)];           \
            least = v < least ? v : least;                                                         \
            most = v > most ? v : most;                                                            \
        }                                                                                          \
    }

/* Counts, finds the bounds and checks them against the dictionary of a text trait. */
static bool settle_chunk(struct column *column, struct column_chunk *c, const struct dict *d)
{
    const void *data = c->data;
    uint64_t least = UINT64_MAX, most = 0;
    for (uint32_t w = 0; w < CHUNK_WORDS; w++) {
        c->n += (uint32_t)__builtin_popcountll(c->exists[w]);
        if (w >= c->cap / 64 && c->exists[w] != 0)
            return false;
    }
    if (c->width == 1)
        FIND_BOUNDS(uint8_t)
    else if (c->width == 2)
        FIND_BOUNDS(uint16_t)
    else if (c->width == 4)
        FIND_BOUNDS(uint32_t)
    else
        FIND_BOUNDS(uint64_t)
    c->min = (int64_t)(c->base + least);
    c->max = (int64_t)(c->base + most);
    column->n += c->n;
    /* A frame that wraps cannot come from a valid file. */
    return c->n > 0 && c->min <= c->max && (!d || (c->min >= 0 && c->max < (int64_t)d->n));
}

static bool load_column(struct loader *l, struct reader *r)
{
    uint8_t family = reader_u8(r);
    uint32_t place = reader_u32(r), chunk = reader_u32(r);
    uint64_t base = reader_u64(r);
    uint32_t cap = reader_u32(r);
    uint8_t width = reader_u8(r);
    uint64_t exists[CHUNK_WORDS];
    struct column *column = column_of(l, family, place);
    if (!get_bitmap(r, exists) || !column || chunk >= l->core->ids.n_chunks || cap == 0 ||
        cap > CHUNK_SIZE || cap % 64 != 0 ||
        (width != 1 && width != 2 && width != 4 && width != 8) || !are_taken(l, chunk, exists) ||
        column_chunk_at(column, chunk))
        return false;
    struct bytes data = reader_take(r, (size_t)cap * width);
    if (!r->ok)
        return false;
    struct mem *m = &l->core->mem;
    struct column_chunk *c = column_ensure_chunk(m, column, chunk);
    *c = (struct column_chunk){.base = base, .cap = cap, .width = width};
    c->data = mem_resize(m, NULL, 0, data.len);
    memcpy(c->data, data.data, data.len);
    c->exists = mem_bitmap_new(m);
    memcpy(c->exists, exists, sizeof exists);
    bool is_code =
        family == COLUMN_TRAIT && trait_is_single_text(l->core->traits[place].schema->type);
    return settle_chunk(column, c, is_code ? &l->core->traits[place].dict : NULL);
}

static bool load_values(struct loader *l, struct reader *r, struct dict *d)
{
    uint64_t n = reader_varint(r);
    for (uint64_t i = 0; i < n && r->ok; i++) {
        struct bytes text = reader_bytes(r);
        if (!r->ok || text.len >= DICT_PACKED_LEN_MASK ||
            dict_packed_find_or_add(&l->core->mem, d, text) != i)
            return false;
    }
    return r->ok;
}

static bool load_combos(struct loader *l, struct reader *r, const struct metric *x,
                        struct combos *c)
{
    uint64_t n = reader_varint(r);
    if (c->width == 0)
        return r->ok && n == 0;
    for (uint64_t i = 0; i < n && r->ok; i++) {
        uint32_t tuple[EVENT_FIELDS_MAX];
        bool is_free = false;
        for (uint32_t k = c->first; k < c->first + c->width; k++) {
            uint64_t value = reader_varint(r);
            is_free = is_free || value == FILE_FREE_COMBO;
            if (!r->ok || (value > x->values[k].n && !is_free))
                return false;
            tuple[k] = (uint32_t)value;
        }
        if (is_free)
            combos_skip(&l->core->mem, c);
        else if (combos_find_or_add(&l->core->mem, c, tuple) != i)
            return false;
    }
    combos_reuse(c);
    return r->ok;
}

static bool load_event(struct loader *l, struct reader *r)
{
    uint32_t place = reader_u32(r);
    int32_t kept_from = (int32_t)reader_u32(r);
    if (!r->ok || place >= l->core->schema->n_events || l->events[place])
        return false;
    l->events[place] = true;
    struct metric *x = &l->core->events[place].metric;
    x->kept_from = kept_from;
    for (uint32_t i = 0; i < x->n_enums; i++)
        if (!load_values(l, r, &x->values[i]))
            return false;
    return load_combos(l, r, x, &x->combos[METRIC_OWN]) &&
           (x->combos[METRIC_CARRIED].width == 0 ||
            load_combos(l, r, x, &x->combos[METRIC_CARRIED]));
}

static bool block_is_valid(const struct loader *l, const struct metric *x, uint32_t chunk,
                           const struct metric_block *b)
{
    const struct combos *own = &x->combos[METRIC_OWN], *carried = &x->combos[METRIC_CARRIED];
    const uint32_t n_own = own->width ? own->n : 1, n_carried = carried->width ? carried->n : 1;
    for (uint32_t i = 0; i < b->n; i++)
        if (!is_taken(l, chunk, metric_positions(b)[i]) ||
            metric_combo_at(b, METRIC_OWN, i) >= n_own ||
            metric_combo_at(b, METRIC_CARRIED, i) >= n_carried)
            return false;
    return true;
}

static bool load_blocks(struct loader *l, struct reader *r, struct metric *x)
{
    uint32_t chunk = reader_u32(r), n = reader_u32(r);
    if (!r->ok || chunk >= l->core->ids.n_chunks ||
        (chunk < x->n_chunks && metric_chunk_bytes(&x->chunks[chunk], false) > 0))
        return false;
    for (int64_t first_day = x->kept_from; n > 0; n--) {
        struct metric_block b;
        if (!metric_block_get(r, x->n_sums, &b) || b.day < first_day ||
            !block_is_valid(l, x, chunk, &b))
            return false;
        first_day = (int64_t)b.day + 1;
        *metric_block_at(&l->core->mem, x, chunk, b.day) = metric_blocks_join(&l->core->mem, &b, 1);
    }
    return true;
}

/* NULL: its event has not been read. */
static struct metric *get_metric(const struct loader *l, struct reader *r)
{
    uint32_t place = reader_u32(r);
    return place < l->core->schema->n_events && l->events[place] ? &l->core->events[place].metric
                                                                 : NULL;
}

static bool load_metric(struct loader *l, struct reader *r)
{
    struct metric *x = get_metric(l, r);
    bool is_valid = x && load_blocks(l, r, x);
    (void)reader_take(r, reader_left(r)); /* totals, which a save makes again */
    return is_valid;
}

static bool load_rows(struct loader *l, struct reader *r)
{
    struct metric *x = get_metric(l, r);
    uint32_t chunk = reader_u32(r);
    struct row_file file = {.number = reader_u64(r)};
    file.bytes.len = (size_t)reader_u64(r);
    file.checksum = reader_u64(r);
    if (!r->ok || !x || chunk >= l->core->ids.n_chunks ||
        !row_files_map(l->saved->rows, l->path, &file))
        return false;
    l->row_file_bytes += file.bytes.len;
    l->saved->has_unverified = l->row_file_bytes > VERIFIED_BYTES_MAX;
    return (l->saved->has_unverified ||
            row_files_verify(l->saved->rows, file.number) == ROW_FILE_SOUND) &&
           metric_places_get(r, &l->core->mem, x, chunk, &file);
}

static bool load_lots(struct loader *l, struct reader *r)
{
    const size_t n = core_n_traits(l->core);
    uint32_t place = reader_u32(r);
    if (place >= 2 * n)
        return false;
    bool is_pending = place >= n;
    struct trait_index *t = &l->core->traits[is_pending ? place - n : place];
    return trait_has_lots(t->schema) && load_blocks(l, r, is_pending ? &t->pending : &t->lots);
}

static bool load_pairs(struct core *c, struct reader *r)
{
    struct pairs *p = core_pairs(c, reader_u32(r));
    return p && pairs_get_chunk(r, &c->mem, p, &c->ids);
}

static bool load_end(const struct loader *l, struct reader *r)
{
    for (size_t i = 0; i < file_n_events(l->core); i++)
        if (!l->events[i])
            return false;
    return reader_u32(r) == l->place && l->left == 0 && l->core->ids.n_chunks == l->n_chunks;
}

static bool load_part(struct loader *l, uint32_t kind, struct bytes payload)
{
    struct reader r = reader_of(payload);
    bool ok = false;
    if (kind > PART_IDS && l->last <= PART_IDS && !ids_load_end(&l->core->mem, &l->core->ids))
        return false;
    switch (kind) {
    case PART_META:
        ok = load_meta(l, &r);
        break;
    case PART_IDS:
        ok = load_ids(l, &r);
        break;
    case PART_DICT:
        ok = load_dict(l, &r);
        break;
    case PART_SET:
        ok = load_set(l, &r);
        break;
    case PART_COLUMN:
        ok = load_column(l, &r);
        break;
    case PART_EVENT:
        ok = load_event(l, &r);
        break;
    case PART_METRIC:
        ok = load_metric(l, &r);
        break;
    case PART_ROWS:
        ok = load_rows(l, &r);
        break;
    case PART_LOTS:
        ok = load_lots(l, &r);
        break;
    case PART_RECENCY:
        ok = recency_file_get(l->core, &r);
        break;
    case PART_PAIRS:
        ok = load_pairs(l->core, &r);
        break;
    case PART_WATCH:
        ok = watch_file_get(l->core, &r);
        break;
    case PART_JOURNAL:
        ok = watch_file_get_transitions(l->core, &r);
        break;
    case PART_END:
        ok = load_end(l, &r);
        break;
    default:
        break;
    }
    return ok && r.ok && reader_left(&r) == 0;
}

/* Events and metrics alternate; everything else comes in the order of the kinds. */
static bool kind_may_follow(uint32_t last, uint32_t kind)
{
    last = last == PART_ROWS ? PART_METRIC : last == PART_PAIRS ? PART_RECENCY : last;
    kind = kind == PART_ROWS ? PART_METRIC : kind == PART_PAIRS ? PART_RECENCY : kind;
    if (last == 0)
        return kind == PART_META;
    return (kind > PART_META && kind >= last) || (last == PART_METRIC && kind == PART_EVENT);
}

static enum error_code load_next(struct loader *l)
{
    uint8_t head[FILE_PART_HEADER_BYTES] = {0};
    enum error_code code = read_all(l, head, sizeof head);
    if (code != ERR_OK)
        return code;
    struct reader r = reader_of(bytes_of(head, sizeof head));
    uint32_t kind = reader_u32(&r), place = reader_u32(&r);
    uint64_t len = reader_u64(&r), hash = reader_u64(&r);
    if (place != l->place || len > l->left || !kind_may_follow(l->last, kind))
        return corrupt(l);
    if (len > l->part_cap) {
        free(l->part);
        l->part_cap = 0;
        l->part = malloc(len);
        if (!l->part)
            return error_set(l->err, ERR_NOMEM, "loading the index");
        l->part_cap = len;
    }
    code = read_all(l, l->part, len);
    if (code != ERR_OK)
        return code;
    struct bytes payload = bytes_of(l->part, len);
    if (hash64_seed(payload, file_part_seed(kind, place)) != hash || !load_part(l, kind, payload))
        return corrupt(l);
    l->last = (enum part_kind)kind;
    l->place++;
    l->saved->changes.checksum = file_chain(l->saved->changes.checksum, hash);
    return ERR_OK;
}

static enum error_code load_header(struct loader *l, uint64_t cluster_id, uint16_t shard,
                                   uint64_t store_index)
{
    uint8_t head[FILE_HEADER_BYTES] = {0};
    enum error_code code = read_all(l, head, sizeof head);
    if (code != ERR_OK)
        return code;
    struct reader r = reader_of(bytes_of(head, sizeof head));
    struct bytes magic = reader_take(&r, 8);
    uint32_t version = reader_u32(&r);
    uint16_t its_shard = reader_u16(&r);
    (void)reader_u16(&r);
    uint64_t its_cluster = reader_u64(&r), its_store = reader_u64(&r), its_schema = reader_u64(&r);
    uint64_t hash = reader_u64(&r);
    if (memcmp(magic.data, file_magic(), 8) != 0 || hash64(bytes_of(head, sizeof head - 8)) != hash)
        return error_set(l->err, ERR_CORRUPT, "the saved index has a damaged header");
    if (version != file_version(l->core))
        return error_set(l->err, ERR_MISMATCH, "the saved index has format version %u", version);
    if (its_cluster != cluster_id || its_shard != shard)
        return error_set(l->err, ERR_MISMATCH,
                         "the saved index belongs to another cluster or shard");
    if (its_store != store_index)
        return error_set(l->err, ERR_MISMATCH, "the saved index belongs to another checkpoint");
    if (its_schema != file_schema_digest(l->core))
        return error_set(l->err, ERR_MISMATCH, "the saved index belongs to another schema");
    l->saved->changes.checksum = hash;
    return ERR_OK;
}

static enum error_code load_open(struct loader *l)
{
    struct stat st;
    l->fd = open(l->path, O_RDONLY | O_CLOEXEC);
    if (l->fd < 0 && errno == ENOENT)
        return error_set(l->err, ERR_NOT_FOUND, "there is no saved index");
    if (l->fd < 0 || fstat(l->fd, &st) != 0)
        return error_set_sys(l->err, ERR_IO, errno, "opening the saved index");
    l->left = l->saved->file_bytes = (uint64_t)st.st_size;
    l->events = calloc(l->core->schema->n_events + 1, sizeof *l->events);
    return l->events ? ERR_OK : error_set(l->err, ERR_NOMEM, "loading the index");
}

static enum error_code load_core(struct core *c, struct saved *saved, const char *path,
                                 uint64_t cluster_id, uint16_t shard, uint64_t store_index,
                                 struct error *err)
{
    struct loader l = {.core = c, .path = path, .saved = saved, .fd = -1, .err = err};
    enum error_code code = load_open(&l);
    if (code == ERR_OK)
        code = load_header(&l, cluster_id, shard, store_index);
    while (code == ERR_OK && l.last != PART_END)
        code = load_next(&l);
    if (l.fd >= 0)
        (void)close(l.fd);
    free(l.part);
    free(l.events);
    return code;
}

enum error_code index_load(struct index *ix, const char *path, uint64_t cluster_id, uint16_t shard,
                           uint64_t store_index, struct error *err)
{
    struct core fresh;
    struct saved saved = {.is_continued = true};
    if (ix->mode != WRITER_IDLE || ix->core.ids.n_chunks != 0)
        return error_set(err, ERR_INVALID, "cannot load: the index is not empty");
    core_init(&fresh, ix->core.schema, ix->core.has_measures);
    fresh.has_programme = ix->core.has_programme;
    fresh.has_rests = ix->core.has_rests;
    fresh.tables = lookup_retain(ix->core.tables);
    if (ix->core.has_tables)
        refill_switch_tables(&fresh);
    saved.rows = row_files_new();
    enum error_code code = load_core(&fresh, &saved, path, cluster_id, shard, store_index, err);
    if (code == ERR_NOT_FOUND) { /* they may hold people whom a copied state has erased */
        (void)changes_file_remove(path, NULL, NULL);
        (void)row_files_sweep(saved.rows, path, NULL, NULL);
    }
    if (code == ERR_OK) {
        fresh.today = fresh.today ? fresh.today : ix->core.today;
        kept_set(&fresh, kept_copy(&ix->core));
        watches_set_transitions_max(&fresh, ix->core.watches.transitions_max);
        code = changes_file_replay(&saved.changes, path, &fresh, err);
    }
    if (code == ERR_OK && !gate_write(&ix->gate))
        code = error_set(err, ERR_BUSY, "queries are running");
    if (code != ERR_OK) {
        core_close(&fresh);
        row_files_free(saved.rows);
        return code;
    }
    core_close(&ix->core);
    ix->core = fresh;
    ix->core.holds = &ix->holds;
    buf_free(&ix->saved.frozen.list.bytes);
    row_files_free(ix->saved.rows);
    ix->saved = saved;
    buf_free(&ix->recent.list.bytes);
    ix->recent = (struct changes_frame){.after = fresh.applied};
    ix->is_recording = true;
    ix->applied = fresh.applied;
    gate_write_end(&ix->gate);
    return ERR_OK;
}
