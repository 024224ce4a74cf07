/* Transitions of watched segments on the wire: rows, one after the other, as WATCH_READ's reply and
 * the router's answer carry them in `rows`. Rows of several shards are concatenated. */
#ifndef PROTO_WATCH_H
#define PROTO_WATCH_H

#include <base/bytes.h>
#include <base/clock.h>
#include <cluster/slot.h>

enum { WATCH_FIELDS_MAX = 16 };

/* The name of a watch on fields: this byte, which no segment's name has, and a hash of them. */
enum { WATCH_FIELDS_MARK = 0xFF };
struct watch_name {
    uint8_t bytes[1 + sizeof(uint64_t)];
};
/* Sorts the fields and drops repeats, so that equal sets share a watch. Returns their number. */
size_t watch_sort_fields(struct bytes *fields, size_t n);
struct watch_name watch_name_of_fields(const struct bytes *sorted, size_t n);
/* Is the field one such as id(phone)? `ns` borrows from it. */
bool watch_field_names_ids(struct bytes field, struct bytes *ns);

/* Likewise the name of a watch on a segment's members who have a consent. */
enum { WATCH_CONSENTING_MARK = 0xFE };
struct watch_name watch_name_of_consenting(struct bytes segment, struct bytes consent);

/* The position where a read continues: segment_index/watch.h says what they mean. */
enum watch_from { WATCH_NOW, WATCH_ALL, WATCH_LISTING, WATCH_AFTER };

struct watch_row {
    uint16_t shard;
    uint64_t log_index; /* with the One-ID the transition's position in its shard */
    one_id member;
    msec_t time_ms; /* when the member entered or left; 0: it was there when the listing began */
    bool enter;
};

void watch_row_put(struct buf *out, const struct watch_row *row);
/* False at the end, or where the bytes are damaged: then r->ok is false. */
bool watch_row_next(struct reader *r, struct watch_row *out);

#endif
