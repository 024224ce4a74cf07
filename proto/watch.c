#include <proto/watch.h>

#include <base/hash.h>
#include <base/order.h>

#include <stdlib.h>

size_t watch_sort_fields(struct bytes *fields, size_t n)
{
    size_t kept = 0;
    if (n > 1)
        qsort(fields, n, sizeof *fields, order_bytes);
    for (size_t i = 0; i < n; i++)
        if (kept == 0 || !bytes_equal(fields[kept - 1], fields[i]))
            fields[kept++] = fields[i];
    return kept;
}

struct watch_name watch_name_of_fields(const struct bytes *sorted, size_t n)
{
    struct watch_name name = {{WATCH_FIELDS_MARK}};
    uint64_t hash = 0;
    for (size_t i = 0; i < n; i++)
        hash = hash64_seed(sorted[i], hash);
    for (size_t i = 0; i < sizeof hash; i++)
        name.bytes[1 + i] = (uint8_t)(hash >> 8 * i);
    return name;
}

bool watch_field_names_ids(struct bytes field, struct bytes *ns)
{
    if (field.len <= strlen("id()") || memcmp(field.data, "id(", strlen("id(")) != 0 ||
        field.data[field.len - 1] != ')')
        return false;
    *ns = bytes_of(field.data + strlen("id("), field.len - strlen("id()"));
    return true;
}

struct watch_name watch_name_of_consenting(struct bytes segment, struct bytes consent)
{
    struct watch_name name = watch_name_of_fields((const struct bytes[]){segment, consent}, 2);
    name.bytes[0] = WATCH_CONSENTING_MARK;
    return name;
}

void watch_row_put(struct buf *out, const struct watch_row *row)
{
    buf_put_varint(out, row->shard);
    buf_put_varint(out, row->log_index);
    buf_put_u64(out, row->member);
    buf_put_varint(out, (uint64_t)row->time_ms << 1 | row->enter);
}

bool watch_row_next(struct reader *r, struct watch_row *out)
{
    if (!r->ok || reader_left(r) == 0)
        return false;
    uint64_t shard = reader_varint(r);
    out->shard = (uint16_t)shard;
    out->log_index = reader_varint(r);
    out->member = reader_u64(r);
    uint64_t stamp = reader_varint(r);
    out->time_ms = (msec_t)(stamp >> 1);
    out->enter = stamp & 1;
    r->ok = r->ok && shard <= UINT16_MAX && out->member != 0;
    return r->ok;
}
