/* Facts: the data stored under an identity, as one flat, canonical byte string.
 *
 * An event's traits, tags and counters are facts; a fragment is the join of all facts that arrived
 * under one identity; a profile's unified view is the join of its fragments. The join is
 * associative and commutative, so neither the order of events nor that of merges matters (it adds
 * sums, so it is not idempotent: message ids ensure that each event is joined once). Because a
 * fact's kind carries the merge policy, nodes join without looking at the schema.
 *
 * Encoding: items sorted by (kind, name, sub), each at most once:
 *   u8 kind | u32 name | varint len + sub | value by kind (see facts.c). Empty = no facts.
 */
#ifndef PROTO_FACTS_H
#define PROTO_FACTS_H

#include <base/arena.h>
#include <base/bytes.h>
#include <base/clock.h>
#include <base/wide.h>
#include <cluster/schema.h>

enum fact_kind {
    FACT_LATEST =
        1,       /* name: trait. Greatest ts wins; ties: the greater value (null < number < text) */
    FACT_FIRST,  /* name: trait. Least ts wins; ties: the lesser value */
    FACT_MIN,    /* name: trait. Least value */
    FACT_MAX,    /* name: trait. Greatest value */
    FACT_SUM,    /* name: trait. Numbers add up */
    FACT_UNION,  /* name: trait, sub: the element. ts: earliest */
    FACT_SOURCE, /* name: trait, sub: facts_source. As FACT_LATEST within one source */
    FACT_TAG,    /* name 0, sub: tag. number 1 on / 0 off. Greatest ts wins; ties: on */
    FACT_CHANNEL, /* name 0, sub: source. A span: the earliest and the latest time win */
    FACT_HAS,     /* name: namespace. number: how many identities of it; adds up */
    FACT_EVENT,   /* name: event. A span, as FACT_CHANNEL */
    FACT_TOTAL,  /* name: event, sub: empty (count) or a field's name_id as u32 LE (sum). Adds up */
    FACT_LOT,    /* name: counter, sub: a day. The part of its SUM that expires then. Adds up */
    FACT_FIELDS, /* name: event. text: see behaviour_fields_fact. Joins as FACT_LATEST */
    /* From rules 9. name: a set, sub: an element; or name: a namespace, sub: facts_mark of an
     * identity that was called current. As FACT_TAG. With an empty sub: all older ones are gone. */
    FACT_ELEMENT,
    /* The rest is from rules 18. name: counter, sub: 8 bytes, a first and a last day. Points that
     * cannot be used before the first. Adds up, as FACT_LOT. */
    FACT_PENDING,
    /* name 0, sub: facts_listed_sub. The last word of one source's lists on a tag. As FACT_TAG. */
    FACT_LISTED,
    /* name: consent. number 1 no / 0 yes. Greatest ts wins; ties: no. See proto/consent.h. */
    FACT_CONSENT,
    /* name: consent, sub: one yes or no. The span of its receipts, as FACT_CHANNEL without days. */
    FACT_STATEMENT,
    /* From rules 25, and only from shards. name: a level or a card, sub: one grant, or its
     * end (node/profiles/person/grant_facts.h). Adds up. */
    FACT_GRANT,
    /* Likewise. name: a trait, sub: 8 bytes, the moment of one of its writes; or name: a counter,
     * no sub, for its last addition (node/profiles/person/written.h). As FACT_LATEST. */
    FACT_WRITTEN,
    /* From rules 26. name: a trait, a consent or a namespace, sub: a mark of the source and the
     * row's key. What its lists last said in that cell (proto/said.h). As FACT_LATEST. */
    FACT_SAID,
    /* Likewise, and only from shards. name: a namespace, sub: facts_mark of an identity that has
     * had another owner (node/profiles/identity/past.h). As FACT_LATEST. */
    FACT_PAST,
    FACT_KIND_END
};

/* The `ts` of traits and tags is a moment, finer than a ms: events that a client submitted in one
 * ms keep their order (event_message.order). */
enum { MOMENTS_A_MS = 128 };

enum fact_value { FACT_NULL, FACT_NUMBER, FACT_TEXT };

struct fact {
    enum fact_kind kind;
    name_id name;
    struct bytes sub;
    msec_t ts; /* LATEST, FIRST, SOURCE, UNION, TAG, ELEMENT: ms * MOMENTS_A_MS + order; the others:
                  ms */
    /* FACT_NULL in LATEST and SOURCE: the trait was removed at ts. FIRST, MIN and MAX take no NULL:
     * a removal has no meaning there. SUM, TAG, CHANNEL, HAS, EVENT, TOTAL: FACT_NUMBER, set by
     * reading and by the builder alike; UNION: FACT_NULL. */
    enum fact_value type;
    int64_t number; /* whole counts, millionths (number traits), day numbers (dates) */
    struct bytes text;
    union {
        /* SUM, HAS, TOTAL, LOT: the exact sum, which `number` clamps to 64 bits. Set by reading; a
         * new fact needs only `number`. */
        wide_t sum;
        /* CHANNEL and EVENT span the time from `ts` to `number` (ms). These are the days of both
         * ends in the cluster's time zone, as routers computed them. */
        struct {
            int64_t first_day, last_day;
        };
    };
};

/* --- reading --- */

struct facts_iter {
    struct reader r;
};
static inline struct facts_iter facts_iter_of(struct bytes facts)
{
    struct facts_iter it = {reader_of(facts)};
    return it;
}
/* The next fact (borrowing); false at the end, or where the bytes are not well-formed
 * (facts_check). */
bool facts_next(struct facts_iter *it, struct fact *out);
/* All of them, in `arena`; NULL: it has no room. */
struct fact *facts_decode(struct bytes facts, struct arena *arena, size_t *n);
/* Is it canonical: well-formed, sorted, no duplicates, kinds and value types in range? */
bool facts_check(struct bytes facts);
/* Is there any fact of this kind? `facts` has passed facts_check once, as for facts_find. */
bool facts_has_kind(struct bytes facts, enum fact_kind kind);
/* False: the facts lack even the bytes with which such an item begins. Cheaper than a walk. */
bool facts_may_have(struct bytes facts, enum fact_kind kind, name_id name);
/* The one fact with this key; false if absent. */
bool facts_find(struct bytes facts, enum fact_kind kind, name_id name, struct bytes sub,
                struct fact *out);
/* The same for rising keys in one pass: `facts` loses the items before the key. */
bool facts_seek(struct bytes *facts, enum fact_kind kind, name_id name, struct bytes sub,
                struct fact *out);

/* --- making --- */

/* Collects facts in any order (joining equal keys) and writes the canonical form. The array lives
 * in the arena; texts and subs are borrowed until facts_builder_finish. */
struct facts_builder {
    struct arena *arena;
    struct fact *items;
    size_t n, cap;
    bool failed; /* out of arena, or a fact that facts_check would refuse */
};
void facts_builder_init(struct facts_builder *b, struct arena *arena);
void facts_builder_add(struct facts_builder *b, const struct fact *f);
/* Appends to `out`; false when adding failed. */
bool facts_builder_finish(struct facts_builder *b, struct buf *out);

/* Appends the join of two canonical strings to `out` (which must not alias them). Both must have
 * passed facts_check once: other bytes are a bug and assert. The same holds for facts_diff. */
void facts_join(struct bytes a, struct bytes b, struct buf *out);

/* Called for a key whose fact differs; NULL where the side has none. The facts borrow. */
typedef void (*facts_diff_cb)(void *ctx, const struct fact *before, const struct fact *after);
/* Joins, and calls for every key whose fact in the join differs from that in `a`: the cost is that
 * of `b` and of stepping over `a`. */
void facts_join_diff(struct bytes a, struct bytes b, struct buf *out, facts_diff_cb cb, void *ctx);
/* Walks both and calls for every key whose fact differs. */
void facts_diff(struct bytes before, struct bytes after, facts_diff_cb cb, void *ctx);

/* --- the effective value of a trait --- */

/* A source as facts name it: its name_id in four bytes, so that reordering `sources` does not
 * affect stored values. */
struct facts_source {
    uint8_t id[4];
};
struct facts_source facts_source_of(struct bytes source);
/* The place of a fact's source in the trait's `sources`; n_sources where it is not named. */
size_t facts_source_rank(const struct schema_trait *t, struct bytes sub);

/* By the schema's policy, from a unified view: FACT_NULL when there is none. With SOURCE a source
 * that removed its value yields to the next in rank. UNION traits have no single value:
 * iterate.
 *
 * After a conversion (`schema apply --convert`) the view may hold facts of an earlier policy. They
 * compete by the current policy: without a time they are the oldest, without a source they rank
 * behind the named sources. */
struct fact facts_trait(struct bytes view, const struct schema_trait *t);
/* Does the view hold a fact of the trait that an earlier policy wrote? */
bool facts_trait_is_mixed(struct bytes view, const struct schema_trait *t);
enum fact_kind facts_kind_of_merge(enum trait_merge m);

/* --- sets --- */

/* The elements that a set has now, by their bytes. Before rules 9 they were FACT_UNION. */
struct facts_set {
    struct facts_iter unions, elements;
    struct fact old, newer; /* the next of each; kind 0: none */
    msec_t cleared;
};
struct facts_set facts_set_of(struct bytes view, name_id trait);
/* Sets `sub`, and `ts` to when it was added. */
bool facts_set_next(struct facts_set *set, struct fact *out);
/* The moment of the last FACT_ELEMENT without a sub; INT64_MIN: none. */
msec_t facts_cleared(struct bytes view, name_id name);

/* Tells a person's identities apart, and is too short to find one by. */
struct facts_mark {
    uint8_t bytes[3];
};
struct facts_mark facts_mark_of(struct bytes identity);

/* --- tags --- */

/* A tag is off after an event's removal, and while any source's lists say no, unless an event has
 * added it since. Otherwise it is on, if anybody has named it. */
bool facts_tag_is_on(struct bytes view, struct bytes tag);
/* False: each FACT_TAG alone tells whether its tag is on. Cheaper than facts_has_kind. */
bool facts_has_listed(struct bytes view);

/* All tags that a view names, on or off, by their bytes. */
struct facts_tags {
    struct facts_iter events, lists;
    struct fact event, list; /* the next of each; kind 0: none */
};
struct facts_tags facts_tags_of(struct bytes view);
/* Gives a FACT_TAG, whose `ts` is that of the last word. */
bool facts_tags_next(struct facts_tags *tags, struct fact *out);

/* The tag, a zero byte and the source. The tag has no zero byte, so these sort as tags do. Empty:
 * the arena has no room. */
enum { LISTED_TAIL = 1 + sizeof(struct facts_source) };
struct bytes facts_listed_sub(struct bytes tag, struct bytes source, struct arena *arena);
/* Of a FACT_TAG or a FACT_LISTED. */
static inline struct bytes facts_tag_of(const struct fact *f)
{
    return bytes_of(f->sub.data, f->sub.len - (f->kind == FACT_LISTED ? LISTED_TAIL : 0));
}

/* --- behaviour: one event of a person --- */

struct behaviour_field {
    name_id id;
    enum field_type type;
    int64_t number; /* millionths */
    struct bytes text;
};
struct behaviour {
    name_id event;
    msec_t ts;
    int32_t day;   /* in the cluster's time zone, computed by the router */
    int32_t count; /* 1; a correction may say -1 */
    uint8_t order; /* within its ms, below MOMENTS_A_MS; 0 if the event declares no fields */
    struct behaviour_field fields[EVENT_FIELDS_MAX]; /* sorted by id */
    size_t n_fields;
};
void behaviour_encode(const struct behaviour *b, struct buf *out);
bool behaviour_decode(struct bytes in, struct behaviour *out); /* borrows */

/* Makes the event's FACT_FIELDS, which borrows `text` (overwritten). The text holds the order and
 * then all fields, so a join keeps one whole event: the greatest by time, order, number of fields
 * and their bytes. Returns false for an event without fields and order. It needs no fact: it loses
 * every tie, and its FACT_EVENT outdates the fields of earlier events. */
bool behaviour_fields_fact(const struct behaviour *b, struct buf *text, struct fact *out);
/* Reads the fields of the newest event from a view's FACT_EVENT and FACT_FIELDS (or NULL) of one
 * name. They borrow. Returns their number; 0 if the fact is outdated or its text is malformed. */
size_t facts_last_fields(const struct fact *span, const struct fact *fields,
                         struct behaviour_field out[EVENT_FIELDS_MAX]);

#endif
