/* Decodes the protocols of the Segment, RudderStack and Sensors SDKs
 * (docs/reference/http-events.md).
 *
 * A request is first split into its items, and each item is then parsed by itself. So one bad item
 * costs no other, and memory does not grow with the batch. Names that the schema lacks are left out
 * and listed in the event's `ignored`. Pure; one owner, one thread. */
#ifndef FORMATS_SDK_H
#define FORMATS_SDK_H

#include <base/clock.h>
#include <cluster/mapping.h>
#include <cluster/schema.h>
#include <formats/event_line.h>

/* The items of one request. It borrows the request's text. */
struct sdk_batch {
    struct bytes rest;    /* the items that sdk_batch_next has not given out */
    struct bytes key;     /* Segment: `writeKey` of the body */
    msec_t sent_ms;       /* Segment: `sentAt` of the body; 0: none */
    const char *type;     /* Segment: of a call that names none; may be NULL */
    struct bytes context; /* Segment: that of the batch, as JSON */
};

/* Of a JSON array, or of one object. False: the text is neither. */
bool sdk_batch_of_json(struct bytes text, struct sdk_batch *out);
/* False: there are no more. */
bool sdk_batch_next(struct sdk_batch *b, struct bytes *item);

/* Remembers the latest calls of all readers that share it, to order those of one millisecond. It
 * takes at most 2 MiB. Senders must not know the seed. NULL: no memory. */
struct sdk_places *sdk_places_new(uint64_t seed);
/* Accepts NULL. */
void sdk_places_free(struct sdk_places *p);

/* All pointers are borrowed for the life of the reader. */
struct sdk_rules {
    const struct schema *schema;
    const struct mapping *mapping;
    const char *source;        /* of the events; may be NULL */
    msec_t received_ms;        /* when the request came; 0: the sender's clock is not corrected */
    bool is_strict;            /* a part that is listed refuses its event */
    bool keeps_rest;           /* as in struct oneid_event: the sender cannot hear a refusal */
    struct sdk_places *places; /* NULL: calls with equal times have no order */
    bool keeps_anonymous;      /* the caller applies sdk_joins_anonymous itself */
    bool omits_device;         /* the source may not write `device`, which SDKs add unasked */
    bool is_scoped; /* the source links nothing, so a known person goes without those ids */
};

/* The namespaces of `userId` and `anonymousId`; "": the mapping leaves it out. */
const char *sdk_user_namespace(const struct sdk_rules *rules);
const char *sdk_anonymous_namespace(const struct sdk_rules *rules);
/* May an anonymous id be linked to an identity of this namespace? */
bool sdk_joins_anonymous(const struct sdk_rules *rules, const struct schema_namespace *ns,
                         bool is_mini_program);
/* The schema's name for an event of the SDKs; `name` itself if the schema has none. */
const char *sdk_event_name(const struct sdk_rules *rules, const char *name);

struct sdk_reader;
/* NULL: no memory. */
struct sdk_reader *sdk_reader_new(const struct sdk_rules *rules);
/* Accepts NULL. */
void sdk_reader_free(struct sdk_reader *r);
/* Shows the reader all items of a request before they are read: Sensors sends an order's lines as
 * items of their own, and equal items without ids each count. Borrows the batch's text. */
void sdk_reader_set_batch(struct sdk_reader *r, const struct sdk_batch *b);
/* The token of the event that was just read (formats/token.h); empty: none. */
struct bytes sdk_reader_token(const struct sdk_reader *r);
/* Did the event that was just read come from a mini-program? */
bool sdk_reader_is_mini_program(const struct sdk_reader *r);
/* True if any item so far was too large, or not a JSON object. */
bool sdk_reader_met_garbage(const struct sdk_reader *r);

/* `type`: the body is one call, of this type unless it names another. NULL: it has a `batch`.
 * False: the complaint says why. */
bool segment_open(struct bytes body, const char *type, struct sdk_batch *out,
                  struct complaint *complaint);
/* True if the line has a call's `type`, and not the `ids` of formats/event_line.h. */
bool segment_is_call(struct bytes line);
/* The event lives until the reader's next call. NULL: refused, and the complaint says why. */
const struct oneid_event *segment_read(struct sdk_reader *r, const struct sdk_batch *b,
                                       struct bytes item, struct complaint *complaint);

/* `form` is a body or a query with `data` or `data_list`. The batch borrows the JSON that this
 * appends to the empty buffer `text`, at most `max` bytes. False: the complaint says why. */
bool sensors_open(struct bytes form, size_t max, struct buf *text, struct sdk_batch *out,
                  struct complaint *complaint);
/* As segment_read. */
const struct oneid_event *sensors_read(struct sdk_reader *r, struct bytes item,
                                       struct complaint *complaint);

#endif
