/* The fragments of release 0.1: message ids, varint n, n times u16 bucket, facts. */
#include "conversion.h"

#include <base/iso_time.h>

#include <stdlib.h>

enum { IN_BLOCKS = 0xFF, BLOCK_ENTRIES = 128, PART_MESSAGES = 'D' };

/* --- message ids --- */

/* A list has n hashes, then n receipt times. The first `skip` entries have expired. */
static void take_list(struct reader *r, size_t n, size_t skip, struct buf *out)
{
    struct bytes hashes = reader_take(r, 8 * n), times = reader_take(r, 4 * n);
    for (size_t i = skip; i < n && r->ok; i++) {
        buf_put(out, hashes.data + 8 * i, 8);
        buf_put(out, times.data + 4 * i, 4);
    }
}

static struct reader block_of(struct shard *s, uint64_t handle, uint32_t number)
{
    struct bytes key =
        key_of_part(s->machine, KIND_PART(KIND_FRAGMENT, PART_MESSAGES), handle, number, 4);
    return reader_of(old_file_get(&s->old, OLD_ROWS, key));
}

/* The newest block: u8 version, u8 skip, u16 n, u32 first and u32 end of the sealed blocks, u32
 * oldest time, a list. A sealed block is a list. */
static bool take_blocks(struct shard *s, uint64_t handle, struct buf *out)
{
    struct reader newest = block_of(s, handle, UINT32_MAX);
    uint8_t version = reader_u8(&newest);
    size_t skip = reader_u8(&newest), n = reader_u16(&newest);
    uint32_t first = reader_u32(&newest), end = reader_u32(&newest);
    (void)reader_u32(&newest);
    take_list(&newest, n, 0, out);
    bool ok = newest.ok && version == 1;
    for (uint32_t i = first; i < end && ok; i++) {
        struct reader sealed = block_of(s, handle, i);
        take_list(&sealed, BLOCK_ENTRIES, i == first ? skip : 0, out);
        ok = sealed.ok;
    }
    return ok;
}

/* Returns the rest of the fragment. */
static struct reader take_messages(struct shard *s, uint64_t handle, struct buf *out)
{
    struct bytes key = key_of_number(s->machine, KIND_FRAGMENT, handle);
    struct reader r = reader_of(old_file_get(&s->old, OLD_ROWS, key));
    uint8_t n = reader_u8(&r);
    if (n == IN_BLOCKS)
        r.ok = take_blocks(s, handle, out);
    else
        take_list(&r, n, 0, out);
    return r;
}

void fragment_put_messages(struct shard *s, uint64_t handle, struct buf *out)
{
    (void)take_messages(s, handle, out);
}

static int by_hash_then_newest(const void *a, const void *b)
{
    const uint8_t *x = a, *y = b;
    uint32_t x_s = bytes_load_u32(x + 8), y_s = bytes_load_u32(y + 8);
    int order = memcmp(x, y, 8);
    return order ? order : (x_s < y_s) - (x_s > y_s);
}

/* Several identities of a person may have had the same message id. */
static struct bytes without_copies(struct buf *messages)
{
    uint8_t *all = messages->data;
    size_t len = 0;
    if (messages->len > 0)
        qsort(all, messages->len / MEMORY_ENTRY_SIZE, MEMORY_ENTRY_SIZE, by_hash_then_newest);
    for (size_t at = 0; at < messages->len; at += MEMORY_ENTRY_SIZE) {
        if (len > 0 && memcmp(all + at, all + len - MEMORY_ENTRY_SIZE, 8) == 0)
            continue;
        memmove(all + len, all + at, MEMORY_ENTRY_SIZE);
        len += MEMORY_ENTRY_SIZE;
    }
    return bytes_of(all, len);
}

/* --- facts --- */

static void take_value(struct reader *r, struct fact *f)
{
    f->type = (enum fact_value)reader_u8(r);
    if (f->type == FACT_NUMBER)
        f->number = reader_zigzag(r);
    else if (f->type == FACT_TEXT)
        f->text = reader_bytes(r);
}

static int64_t take_moment(struct reader *r)
{
    int64_t moment;
    if (__builtin_mul_overflow(reader_zigzag(r), (int64_t)MOMENTS_A_MS, &moment))
        r->ok = false;
    return moment;
}

/* A rank becomes a name. The sources behind the trait's list shared one rank, and get no name. */
static struct bytes source_of_rank(struct machine *m, name_id trait, struct bytes rank)
{
    const struct schema_trait *t = schema_trait_by_id(m->o.schema, trait);
    bool is_listed = t && rank.len == 1 && rank.data[0] < t->n_sources;
    struct facts_source s = facts_source_of(is_listed ? t->sources[rank.data[0]] : bytes_of("", 0));
    return arena_must_copy(&m->scratch, bytes_of(s.id, sizeof s.id));
}

/* Release 0.1 kept no first time. Takes the start of the oldest day in the behaviour rows, or the
 * last time if they have no other occurrence. */
static void estimate_first(const struct bytes *rows, size_t n_rows, struct fact *f)
{
    struct behaviour_iter it;
    struct behaviour_cell cell;
    int64_t count = 0;
    f->ts = f->number;
    f->first_day = f->last_day;
    for (size_t i = 0; i < n_rows && behaviour_iter_init(&it, rows[i]); i++) {
        while (behaviour_next(&it, &cell)) {
            count += cell.event == f->name && cell.count > 0 ? 1 + (cell.count > 1) : 0;
            if (cell.event == f->name && cell.day < f->first_day)
                f->first_day = cell.day;
        }
    }
    msec_t midnight;
    if ((count > 1 || f->first_day < f->last_day) &&
        iso_time_parse(bytes_of_str(iso_time_date((int32_t)f->first_day).text), &midnight) &&
        midnight < f->ts)
        f->ts = midnight;
}

/* Kinds have kept their numbers, and keys their form. */
static struct fact take_fact(struct machine *m, struct reader *r, const struct bytes *rows,
                             size_t n_rows)
{
    struct fact f = {.kind = (enum fact_kind)reader_u8(r)};
    f.name = reader_u32(r);
    f.sub = reader_bytes(r);
    switch ((int)f.kind) {
    case FACT_SOURCE:
        f.sub = source_of_rank(m, f.name, f.sub);
        /* fall through */
    case FACT_LATEST:
    case FACT_FIRST:
        f.ts = take_moment(r);
        /* fall through */
    case FACT_MIN:
    case FACT_MAX:
        take_value(r, &f);
        break;
    case FACT_UNION:
    case FACT_TAG:
        f.ts = take_moment(r);
        f.number = f.kind == FACT_TAG ? reader_u8(r) : 0;
        break;
    case FACT_SUM:
    case FACT_HAS:
    case FACT_TOTAL:
        f.number = reader_zigzag(r);
        break;
    case FACT_CHANNEL:
        f.ts = reader_zigzag(r);
        f.number = reader_zigzag(r);
        f.first_day = clock_day_of_ms(f.ts);
        f.last_day = clock_day_of_ms(f.number);
        break;
    case FACT_EVENT:
        f.number = reader_zigzag(r);
        f.last_day = reader_zigzag(r);
        estimate_first(rows, n_rows, &f);
        break;
    default:
        r->ok = false;
    }
    return f;
}

/* --- fragments --- */

/* Behaviour rows have kept their form. Returns them in the order of the fragment's buckets. */
static const struct bytes *copy_behaviour(struct shard *s, uint64_t handle, struct reader *r,
                                          struct fragment *f)
{
    struct machine *m = s->machine;
    uint64_t n = reader_varint(r);
    r->ok = r->ok && n <= reader_left(r) / 2;
    f->n_buckets = r->ok ? (size_t)n : 0;
    f->buckets = arena_must(&m->scratch, f->n_buckets * sizeof *f->buckets);
    struct bytes *rows = arena_must(&m->scratch, f->n_buckets * sizeof *rows);
    for (size_t i = 0; i < f->n_buckets; i++) {
        uint16_t bucket = reader_u16(r);
        f->buckets[i] = (int16_t)bucket;
        rows[i] =
            old_file_get(&s->old, OLD_ROWS, key_of_part(m, KIND_BEHAVIOUR, handle, bucket, 2));
        r->ok = r->ok && behaviour_row_check(rows[i], f->buckets[i]);
        behaviour_row_put(m, handle, f->buckets[i], rows[i]);
    }
    return rows;
}

/* Returns the new facts. */
static struct bytes convert_fragment(struct shard *s, uint64_t handle, struct buf *messages)
{
    struct machine *m = s->machine;
    struct fragment f = {0};
    struct facts_builder facts;
    struct reader r = take_messages(s, handle, messages);
    const struct bytes *rows = copy_behaviour(s, handle, &r, &f);
    facts_builder_init(&facts, &m->scratch);
    while (r.ok && reader_left(&r) > 0) {
        struct fact fact = take_fact(m, &r, rows, f.n_buckets);
        facts_builder_add(&facts, &fact);
    }
    if (r.ok && !facts.failed)
        f.facts = facts_built(m, &facts);
    else
        machine_damaged(m, "fragment");
    fragment_put(m, handle, &f);
    return f.facts;
}

void fragments_convert(struct shard *s, struct profile *p)
{
    struct machine *m = s->machine;
    struct buf messages = {0};
    struct bytes *parts = arena_must(&m->scratch, p->rec.n_ids * sizeof *parts);
    for (size_t i = 0; i < p->rec.n_ids; i++)
        parts[i] = convert_fragment(s, p->rec.ids[i].handle, &messages);
    profile_set_view(p, facts_folded(m, parts, p->rec.n_ids));
    memory_import(m, without_copies(&messages), &p->memory);
    buf_free(&messages);
}
