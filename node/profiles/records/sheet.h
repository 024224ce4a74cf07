/* A sheet: all versions of one record that a person has, or one plain event of the history.
 *
 * It is a set, so two sheets of a record unite in any order. Each version names the fragment of the
 * identity that it arrived under, its owner, and an unlink parts the sheet by owners. No I/O. */
#ifndef PROFILES_SHEET_H
#define PROFILES_SHEET_H

#include "number_set.h"

#include <proto/records.h>

enum { SHEET_VERSIONS_KEPT = 100, SHEET_BYTES_MAX = 2 << 20 };

/* Sheets are sorted by this. */
struct sheet_place {
    msec_t ts;
    uint64_t hash; /* of event and key; of a plain event, of its message id */
};
int sheet_place_compare(struct sheet_place a, struct sheet_place b);
uint64_t sheet_hash(name_id event, struct bytes key);

enum sheet_kind {
    SHEET_PLAIN,  /* it counts in its fragment, and is only shown here */
    SHEET_COUNTS, /* a record that stands */
    SHEET_IDLE,   /* a record that is void, refunded or awaited */
    SHEET_RETIRED /* a record that counts in its fragment, and can change no more */
};

struct sheet_version {
    uint64_t owner;
    struct version v;
    uint32_t import; /* that may yet be undone; 0: none */
};

struct sheet {
    struct sheet_place place;
    name_id event;
    enum sheet_kind kind;
    struct bytes key;
    int32_t received; /* the log's day of its last change */
    /* The record's own versions, then those of each refund; each such group by rising rank. */
    struct sheet_version *versions;
    size_t n;
};

/* --- bytes --- */

/* An encoded sheet, of which only the first fields are read. */
struct sheet_head {
    struct sheet_place place;
    name_id event;
    enum sheet_kind kind;
    struct bytes all; /* with its length */
};
/* False at the end, and at invalid bytes (then `r->ok` is false). */
bool sheet_next(struct reader *r, struct sheet_head *out);
/* Borrows from the head's bytes. It trusts the inside of the versions: see sheet_check. */
bool sheet_decode(const struct sheet_head *h, struct arena *arena, struct sheet *out);
bool sheet_check(const struct sheet *s);
/* Uses `room`. */
void sheet_put(struct buf *out, const struct sheet *s, struct buf *room);

/* --- versions --- */

/* The content of a group of versions. */
struct sheet_group {
    const struct sheet_version *versions;
    size_t n;
    const struct sheet_version *best; /* a void only if there is nothing else */
    bool is_cancelled;
    bool is_removed; /* it is cancelled, and one of the voids that keep it so is a removal */
    bool is_ended;   /* a refund that is cancelled only by a later version with `ends_total` */
};
/* The group that begins at `*at`, which moves behind it. */
struct sheet_group sheet_group_at(const struct sheet *s, size_t *at);
/* The group of this version's rivals. False: the sheet has none. */
bool sheet_find_group(const struct sheet *s, const struct version *v, struct sheet_group *out);
/* Another identity had the same version earlier, so this one does not count. */
bool sheet_is_copy(const struct sheet_group *g, const struct sheet_version *v);
/* The void since which a cancelled group has been so. Daily files repeat it with later times. */
const struct version *sheet_first_void(const struct sheet_group *g);
/* Is its record removed? Without a record: are all its refunds? */
bool sheet_is_removed(const struct sheet *s);
/* The version whose time is that of a refund that is not withdrawn. */
const struct version *sheet_refund_timing(const struct sheet_group *g);
bool sheet_has_digest(const struct sheet *s, uint64_t digest);
/* Has the sheet the digest only through imports other than `import`? */
bool sheet_borrows_digest(const struct sheet *s, uint64_t digest, uint32_t import);
/* The last day on which one of its versions came late; 0: none did. */
int32_t sheet_late_day(const struct sheet *s);
bool sheet_has_imports(const struct sheet *s);
/* The version whose time is the record's. */
const struct version *sheet_timing(const struct sheet *s);
struct sheet_size {
    size_t bytes, refunds, refund_lines;
};
struct sheet_size sheet_size(const struct sheet *s);

/* These set the place of a new sheet, whose versions are in `arena`. A record's kind is SHEET_IDLE
 * or SHEET_RETIRED until standing_of has judged it. */

/* `a` may be NULL. Takes the data out of versions that can never count again. */
struct sheet sheet_unite(const struct sheet *a, const struct sheet *b, struct arena *arena);
/* The versions of these owners; perhaps none. */
struct sheet sheet_of_owners(const struct sheet *s, const struct number_set *owners,
                             struct arena *arena);
/* Some of its versions, in their order; perhaps none. Keeps `versions`. */
struct sheet sheet_of_versions(const struct sheet *s, struct sheet_version *versions, size_t n);
/* Only the owners and the time. */
struct sheet sheet_retired(const struct sheet *s, struct arena *arena);

#endif
