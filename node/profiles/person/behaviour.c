/* A person's events by day: rows of 64 days, each a list of cells (event, day, combination of the
 * enum fields' values) → count and a sum for each number field.
 *
 * Row: u8 version, then cells: bytes key, bytes value.
 *   key    u32 event, zigzag day, varint n, n times (u32 field, bytes text)
 *   value  zigzag count, varint n, n times (u32 field, zigzag sum of up to 128 bits)
 * Cells are in order of first occurrence.
 */
#include "machine_internal.h"

#include <base/decimal.h>

enum { BEHAVIOUR_VERSION = 1, BUCKET_DAYS = 64, KEEP_SLACK_DAYS = 2 };
/* A shard that takes over a profile, or a router that asks, may still be in the day before. */
enum { EXPIRY_SLACK_DAYS = 1 };
/* Each event rewrites its row. */
enum { ROW_BYTES_MAX = 256 << 10, ROW_BYTES_LARGE = ROW_BYTES_MAX - (16 << 10) };
_Static_assert(ROW_BYTES_LARGE + 8 * INBOX_BYTES_MAX < ROW_BYTES_MAX, "an inbox fills no row");

/* Out-of-range days share the outermost buckets; each cell stores its own day. */
int16_t behaviour_bucket(int32_t day)
{
    int32_t b = day / BUCKET_DAYS - (day % BUCKET_DAYS < 0);
    return (int16_t)(b < INT16_MIN ? INT16_MIN : b > INT16_MAX ? INT16_MAX : b);
}

static struct bytes row_key(struct machine *m, uint64_t handle, int16_t bucket)
{
    return key_of_part(m, KIND_BEHAVIOUR, handle, (uint16_t)bucket, 2);
}

bool behaviour_row_get(struct machine *m, uint64_t handle, const struct fragment *f, int16_t bucket,
                       struct bytes *row)
{
    return fragment_part_get(m, f, row_key(m, handle, bucket), row) &&
           machine_knows_row(m, *row, BEHAVIOUR_VERSION, "behaviour");
}

void behaviour_row_put(struct machine *m, uint64_t handle, int16_t bucket, struct bytes row)
{
    store_put(m->o.store, row_key(m, handle, bucket), row);
}

void behaviour_drop(struct machine *m, uint64_t handle, const struct fragment *f)
{
    for (size_t i = 0; i < f->n_buckets; i++)
        store_del(m->o.store, row_key(m, handle, f->buckets[i]));
}

/* --- reading --- */

bool behaviour_iter_init(struct behaviour_iter *it, struct bytes row)
{
    it->r = reader_of(row);
    return reader_u8(&it->r) == BEHAVIOUR_VERSION;
}

/* Its arrays are large, and are read only up to `n_fields`. */
static void clear_cell(struct behaviour_cell *cell)
{
    cell->event = 0;
    cell->day = 0;
    cell->count = 0;
    cell->n_fields = 0;
}

static bool take_key(struct bytes key, struct behaviour_cell *out)
{
    struct reader r = reader_of(key);
    out->event = reader_u32(&r);
    int64_t day = reader_zigzag(&r);
    uint64_t n = reader_varint(&r);
    if (!r.ok || day < INT32_MIN || day > INT32_MAX || n > EVENT_FIELDS_MAX)
        return false;
    out->day = (int32_t)day;
    for (uint64_t i = 0; i < n; i++) {
        out->sums[out->n_fields] = 0;
        struct behaviour_field *f = &out->fields[out->n_fields++];
        *f = (struct behaviour_field){.id = reader_u32(&r), .type = FIELD_ENUM};
        f->text = reader_bytes(&r);
    }
    return r.ok && reader_left(&r) == 0;
}

static bool take_value(struct bytes value, struct behaviour_cell *out)
{
    struct reader r = reader_of(value);
    out->count = reader_zigzag(&r);
    uint64_t n = reader_varint(&r);
    if (!r.ok || n > EVENT_FIELDS_MAX)
        return false;
    for (uint64_t i = 0; i < n; i++) {
        size_t at = out->n_fields++;
        out->fields[at] = (struct behaviour_field){.id = reader_u32(&r), .type = FIELD_NUMBER};
        out->sums[at] = reader_wide(&r);
        out->fields[at].number = wide_bounded(out->sums[at]);
    }
    return r.ok && reader_left(&r) == 0;
}

bool behaviour_next(struct behaviour_iter *it, struct behaviour_cell *out)
{
    clear_cell(out);
    if (!it->r.ok || reader_left(&it->r) == 0)
        return false;
    struct bytes key = reader_bytes(&it->r), value = reader_bytes(&it->r);
    if (it->r.ok && take_key(key, out) && take_value(value, out))
        return true;
    it->r.ok = false;
    return false;
}

bool behaviour_row_check(struct bytes row, int16_t bucket)
{
    struct behaviour_iter it;
    struct behaviour_cell cell;
    if (!behaviour_iter_init(&it, row))
        return false;
    while (behaviour_next(&it, &cell)) {
        if (behaviour_bucket(cell.day) != bucket)
            return false;
    }
    return it.r.ok;
}

/* --- expiry --- */

/* Steps have no cells, and must not keep those of a removed event. */
static int32_t longest_keep_days(const struct schema *s)
{
    uint32_t days = 0;
    for (size_t i = 0; i < s->n_events; i++) {
        if (s->events[i].keep_days > days && !s->events[i].is_built_in)
            days = s->events[i].keep_days;
    }
    return days > 1000000 ? 1000000 : (int32_t)days;
}

int64_t behaviour_expiry_day(const struct schema *s, name_id event, int64_t day)
{
    const struct schema_event *e = schema_event_by_id(s, event);
    return day + (e ? (int64_t)e->keep_days : longest_keep_days(s)) + EXPIRY_SLACK_DAYS;
}

/* No cell of the bucket may go before this day. */
static int64_t earliest_expiry_day(const struct schema *s, int16_t bucket)
{
    int64_t days = longest_keep_days(s);
    for (size_t i = 0; i < s->n_events; i++) {
        if (s->events[i].keep_days < days)
            days = s->events[i].keep_days;
    }
    return (int64_t)bucket * BUCKET_DAYS + days + EXPIRY_SLACK_DAYS;
}

/* Puts the row into m->row, without the cells that may go on `today`. Returns the day on which the
 * first of the others may. */
static int64_t put_unexpired(struct machine *m, struct bytes row, int64_t today)
{
    struct reader r = reader_of(row);
    int64_t first = FORGETTING_NEVER;
    buf_reset(&m->row);
    buf_put_u8(&m->row, reader_u8(&r));
    while (r.ok && reader_left(&r) > 0) {
        const uint8_t *start = r.p;
        struct reader key = reader_of(reader_bytes(&r));
        (void)reader_bytes(&r);
        name_id event = reader_u32(&key);
        int64_t day = behaviour_expiry_day(m->o.schema, event, (int32_t)reader_zigzag(&key));
        r.ok = r.ok && key.ok;
        if (r.ok && day > today) {
            buf_put(&m->row, start, (size_t)(r.p - start));
            first = day < first ? day : first;
        }
    }
    if (!r.ok)
        machine_damaged(m, "behaviour");
    return first;
}

/* Returns the day on which to look at the row again; FORGETTING_NEVER: it is deleted. */
static int64_t expire_row(struct machine *m, uint64_t handle, struct fragment *f, int16_t bucket,
                          size_t *bytes)
{
    struct bytes row;
    int64_t again = earliest_expiry_day(m->o.schema, bucket);
    if (again > m->today)
        return again;
    if (!behaviour_row_get(m, handle, f, bucket, &row)) {
        machine_damaged(m, "behaviour");
        return again;
    }
    *bytes += row.len;
    again = put_unexpired(m, row, m->today);
    if (again == FORGETTING_NEVER)
        fragment_part_delete(m, f, row_key(m, handle, bucket));
    else if (m->row.len < row.len)
        fragment_part_put(m, f, row_key(m, handle, bucket), buf_bytes(&m->row));
    f->has_shed = f->has_shed || m->row.len < row.len;
    return again;
}

size_t behaviour_expire(struct machine *m, uint64_t handle, struct fragment *f)
{
    size_t n = 0, bytes = 0;
    for (size_t i = 0; i < f->n_buckets; i++) {
        int64_t again = expire_row(m, handle, f, f->buckets[i], &bytes);
        if (again != FORGETTING_NEVER)
            f->buckets[n++] = f->buckets[i];
        forgetting_expect(m, again);
    }
    f->n_buckets = n;
    return bytes;
}

/* --- writing --- */

void behaviour_row_import(struct machine *m, uint64_t handle, int16_t bucket, struct bytes row)
{
    behaviour_row_put(m, handle, bucket, row);
    forgetting_expect(m, put_unexpired(m, row, INT64_MIN));
}

static void put_cell_key(struct buf *out, const struct behaviour *b)
{
    size_t enums = 0;
    for (size_t i = 0; i < b->n_fields; i++)
        enums += b->fields[i].type == FIELD_ENUM;
    buf_put_u32(out, b->event);
    buf_put_zigzag(out, b->day);
    buf_put_varint(out, enums);
    for (size_t i = 0; i < b->n_fields; i++) {
        if (b->fields[i].type != FIELD_ENUM)
            continue;
        buf_put_u32(out, b->fields[i].id);
        buf_put_bytes(out, b->fields[i].text);
    }
}

struct cell_sum {
    name_id field;
    wide_t sum;
};

/* Adds the sums of a cell and of an event, both sorted by field. The result has at most `most`
 * sums; more can occur only if the schema changed within the bucket. */
static size_t merge_sums(const struct behaviour_cell *cell, const struct behaviour *b, size_t most,
                         struct cell_sum *out)
{
    size_t n = 0, i = 0, j = 0;
    while (n < most) {
        while (i < cell->n_fields && cell->fields[i].type != FIELD_NUMBER)
            i++;
        while (j < b->n_fields && b->fields[j].type != FIELD_NUMBER)
            j++;
        name_id ours = i < cell->n_fields ? cell->fields[i].id : 0;
        name_id theirs = j < b->n_fields ? b->fields[j].id : 0;
        if (!ours && !theirs)
            break;
        bool has_cell = ours && (!theirs || ours <= theirs);
        bool has_event = theirs && (!ours || theirs <= ours);
        out[n] = (struct cell_sum){has_cell ? ours : theirs, 0};
        if (has_cell)
            out[n].sum += cell->sums[i++];
        if (has_event)
            out[n].sum += b->fields[j++].number;
        n++;
    }
    return n;
}

static void put_cell_value(struct buf *out, const struct behaviour_cell *cell,
                           const struct behaviour *b, size_t most)
{
    struct cell_sum sums[EVENT_FIELDS_MAX];
    size_t n = merge_sums(cell, b, most, sums);
    buf_put_zigzag(out, int64_add_saturating(cell->count, b->count));
    buf_put_varint(out, n);
    for (size_t i = 0; i < n; i++) {
        buf_put_u32(out, sums[i].field);
        buf_put_wide(out, sums[i].sum);
    }
}

/* Finds the cell with this key; also gives the bytes before and after it. */
static bool find_cell(struct bytes row, struct bytes key, struct bytes *before, struct bytes *value,
                      struct bytes *behind)
{
    struct reader r = reader_of(row);
    reader_u8(&r);
    while (r.ok && reader_left(&r) > 0) {
        const uint8_t *start = r.p;
        struct bytes k = reader_bytes(&r), v = reader_bytes(&r);
        if (r.ok && bytes_equal(k, key)) {
            *before = bytes_of(row.data, (size_t)(start - row.data));
            *value = v;
            *behind = bytes_of(r.p, reader_left(&r));
            return true;
        }
    }
    return false;
}

static void put_row(struct machine *m, struct bytes row, const struct behaviour *b)
{
    struct buf *out = &m->row;
    struct bytes before = row, value = {0}, behind = {0};
    struct behaviour_cell cell;
    clear_cell(&cell);
    buf_reset(&m->join);
    put_cell_key(&m->join, b);
    size_t key_len = m->join.len;
    if (row.len && find_cell(row, buf_bytes(&m->join), &before, &value, &behind) &&
        !take_value(value, &cell))
        machine_damaged(m, "behaviour");
    put_cell_value(&m->join, &cell, b,
                   machine_rules(m) >= RULES_TABLES ? EVENT_FIELDS_MAX : EVENT_FIELDS_FORMER_MAX);
    buf_reset(out);
    if (before.len == 0)
        buf_put_u8(out, BEHAVIOUR_VERSION);
    buf_put(out, before.data, before.len);
    buf_put_bytes(out, bytes_of(m->join.data, key_len));
    buf_put_bytes(out, bytes_of(m->join.data + key_len, m->join.len - key_len));
    buf_put(out, behind.data, behind.len);
}

/* The slack is needed because days are in the cluster's time zone and the clock is UTC. */
int16_t behaviour_first_bucket(const struct machine *m)
{
    int32_t keep = longest_keep_days(m->o.schema) + KEEP_SLACK_DAYS;
    return behaviour_bucket((int32_t)(m->clock / MSEC_PER_DAY) - keep);
}

static void drop_old_buckets(struct machine *m, uint64_t handle, struct fragment *f, int16_t first)
{
    size_t n = 0;
    for (size_t i = 0; i < f->n_buckets; i++) {
        if (f->buckets[i] < first)
            fragment_part_delete(m, f, row_key(m, handle, f->buckets[i]));
        else
            f->buckets[n++] = f->buckets[i];
    }
    f->has_shed = f->has_shed || n < f->n_buckets;
    f->n_buckets = n;
}

bool behaviour_is_large(struct machine *m, uint64_t handle, const struct fragment *f)
{
    struct bytes row;
    for (size_t i = 0; i < f->n_buckets; i++) {
        if (behaviour_row_get(m, handle, f, f->buckets[i], &row) && row.len >= ROW_BYTES_LARGE)
            return true;
    }
    return false;
}

static bool has_bucket(const struct fragment *f, int16_t bucket)
{
    for (size_t i = 0; i < f->n_buckets; i++) {
        if (f->buckets[i] == bucket)
            return true;
    }
    return false;
}

bool behaviour_drop_enums(struct behaviour *b)
{
    size_t had = b->n_fields;
    b->n_fields = 0;
    for (size_t i = 0; i < had; i++) {
        if (b->fields[i].type != FIELD_ENUM)
            b->fields[b->n_fields++] = b->fields[i];
    }
    return b->n_fields < had;
}

/* False: enum fields were removed. */
static bool fit_into(struct machine *m, struct bytes row, struct behaviour *b)
{
    struct bytes before, value, behind;
    if (row.len < ROW_BYTES_MAX)
        return true;
    buf_reset(&m->join);
    put_cell_key(&m->join, b);
    return find_cell(row, buf_bytes(&m->join), &before, &value, &behind) ||
           !behaviour_drop_enums(b);
}

/* Leaves the new row in m->row. */
static bool put_events(struct machine *m, struct bytes row, struct behaviour *events, size_t n)
{
    struct buf last = {0};
    bool is_whole = true;
    for (size_t i = 0; i < n; i++) {
        if (i > 0) {
            struct buf spare = last;
            last = m->row;
            m->row = spare;
            row = buf_bytes(&last);
        }
        is_whole = fit_into(m, row, &events[i]) && is_whole;
        put_row(m, row, &events[i]);
    }
    if (last.data)
        buf_free(&last);
    return is_whole;
}

bool behaviour_add(struct machine *m, uint64_t handle, struct fragment *f, struct behaviour *events,
                   size_t n)
{
    forgetting_expect(m, behaviour_expiry_day(m->o.schema, events->event, events->day));
    return behaviour_join(m, handle, f, events, n, behaviour_first_bucket(m));
}

bool behaviour_join(struct machine *m, uint64_t handle, struct fragment *f,
                    struct behaviour *events, size_t n, int16_t first_bucket)
{
    int16_t bucket = behaviour_bucket(events->day);
    struct bytes row = {0};
    bool known = has_bucket(f, bucket);
    if (known && !behaviour_row_get(m, handle, f, bucket, &row))
        machine_damaged(m, "behaviour");
    bool is_whole = put_events(m, row, events, n);
    fragment_part_put(m, f, row_key(m, handle, bucket), buf_bytes(&m->row));
    f->is_large = f->is_large || m->row.len >= ROW_BYTES_LARGE;
    if (known)
        return is_whole;
    drop_old_buckets(m, handle, f, first_bucket);
    int16_t *buckets = arena_must(&m->scratch, (f->n_buckets + 1) * sizeof *buckets);
    if (f->n_buckets)
        memcpy(buckets, f->buckets, f->n_buckets * sizeof *buckets);
    buckets[f->n_buckets++] = bucket;
    f->buckets = buckets;
    return is_whole;
}

/* --- for the undo of an import --- */

static void drop_bucket(struct machine *m, uint64_t handle, struct fragment *f, int16_t bucket)
{
    size_t n = 0;
    fragment_part_delete(m, f, row_key(m, handle, bucket));
    for (size_t i = 0; i < f->n_buckets; i++) {
        if (f->buckets[i] != bucket)
            f->buckets[n++] = f->buckets[i];
    }
    f->n_buckets = n;
}

void behaviour_remove(struct machine *m, uint64_t handle, struct fragment *f,
                      const struct behaviour *b)
{
    int16_t bucket = behaviour_bucket(b->day);
    struct behaviour negated = *b;
    struct behaviour_cell cell = {0};
    struct bytes row, before, value, behind;
    if (!has_bucket(f, bucket) || !behaviour_row_get(m, handle, f, bucket, &row))
        return;
    buf_reset(&m->join);
    put_cell_key(&m->join, b);
    if (!find_cell(row, buf_bytes(&m->join), &before, &value, &behind) || !take_value(value, &cell))
        return;
    negated.count = -b->count;
    for (size_t i = 0; i < b->n_fields; i++)
        negated.fields[i].number = wide_bounded(-(wide_t)b->fields[i].number);
    if (cell.count != b->count) {
        put_row(m, row, &negated);
    } else {
        buf_reset(&m->row);
        buf_put(&m->row, before.data, before.len);
        buf_put(&m->row, behind.data, behind.len);
    }
    if (m->row.len > 1)
        fragment_part_put(m, f, row_key(m, handle, bucket), buf_bytes(&m->row));
    else
        drop_bucket(m, handle, f, bucket);
}
