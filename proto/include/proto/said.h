/* What a source's lists last said in one cell, as a FACT_SAID (docs/internals/file-formats.md).
 *
 * A router sends one beside each cell of a row without a time. The shard compares it with the
 * stored one. Its text: the digest, then varint `last` - `since`, and a byte 1 for `is_change`. */
#ifndef PROTO_SAID_H
#define PROTO_SAID_H

#include <proto/facts.h>

/* The digest of an identity is its facts_mark, with this bit if the row calls it current. */
enum { SAID_MARK_BITS = 0xFFFFFF, SAID_IS_CURRENT = 1 << 24 };

/* No declared name's cell: its digest is the time of the list's export, in seconds. */
enum { SAID_AS_OF = 1 };

struct said {
    name_id name;         /* of the trait, the consent or the namespace */
    struct bytes speaker; /* a facts_mark of the source and the row's key */
    uint32_t digest;      /* of the value */
    msec_t since, last;   /* moments: when it began to say this value, and when it last did */
    bool is_change;       /* never stored: a database has just written it, so it acts in any case */
};

/* Borrows `speaker`. */
void said_add(struct facts_builder *b, const struct said *s);
/* Borrows from the fact. False: it is of another kind, or malformed. */
bool said_take(const struct fact *f, struct said *out);
/* The facts from the first FACT_SAID of this name on; 0: of any name. */
struct facts_iter said_iter_of(struct bytes facts, name_id name);
/* False: there is no further one of this name; 0: of any name. */
bool said_next(struct facts_iter *it, name_id name, struct said *out);

static inline uint32_t said_digest_of_mark(const uint8_t mark[sizeof(struct facts_mark)])
{
    return mark[0] | (uint32_t)mark[1] << 8 | (uint32_t)mark[2] << 16;
}

#endif
