/* The parts that the Segment and the Sensors decoder share. */
#ifndef FORMATS_SDK_INTERNAL_H
#define FORMATS_SDK_INTERNAL_H

#include "document.h"
#include "sdk_details.h"
#include "sdk_places.h"

#include <formats/sdk.h>

/* --- splitting JSON without parsing it (sdk_batch.c). Only quotes and brackets are checked. --- */

/* The text between the brackets of an object (`open` is '{') or an array. False: it is none. */
bool sdk_unwrap(struct bytes text, uint8_t open, struct bytes *inside);
/* Takes the next member off an object's inside. The key has no quotes. False at the end, where
 * `rest` is empty, or at a mistake. */
bool sdk_next_member(struct bytes *rest, struct bytes *key, struct bytes *value);
/* The inside of an array. False: `text` is not one array of whole values. */
bool sdk_items_of(struct bytes text, struct bytes *items);
/* Always false. */
bool sdk_complain(struct complaint *complaint, const char *reason);

/* --- cutting out what is not read (sdk_slim.c) --- */

/* The lists end with NULL. */
struct sdk_slimming {
    const char *id; /* an item without this key stays whole, because its hash is its id */
    const char *const *unused;
    const char *inner; /* the key of an object */
    const char *const *unused_inside;
    /* For that object's other members in a track call; `event` is JSON. May be NULL. */
    bool (*is_unused)(struct sdk_reader *r, struct bytes event, struct bytes key);
};
/* A shorter copy in r->arena. Empty: the item must be parsed as it is. */
struct bytes sdk_slim(struct sdk_reader *r, const struct sdk_slimming *how, struct bytes item);

/* --- building one event (sdk_event.c) --- */

enum { SDK_IGNORED_MAX = 32 };

/* Traits, counters or fields. Of several keys for one name, that with the lowest rank stays. */
struct sdk_values {
    struct oneid_value *values;
    unsigned *ranks;
    size_t n;
};

struct sdk_reader {
    struct sdk_rules rules;
    bool has_met_garbage;
    struct sdk_details details;
    struct arena detail_arena; /* of one detail's document */
    struct sdk_table twins;    /* the number of items so far, by the hash of their content */
    struct sdk_table presets;  /* of Sensors: the verdict for an event's $ property */
    struct tree *context;      /* of the batch, once it is parsed */
    struct bytes context_token;
    struct arena context_arena;
    /* The rest is of the current item. */
    struct arena arena;
    struct document doc;
    struct bytes slimmed; /* the whole item, if `doc` has only a part */
    struct bytes token;
    struct complaint *complaint;
    struct oneid_event event;
    const struct schema_event *declared; /* of event.name; while a line is read, its lines */
    enum mapping_effect effect;
    const char *user, *anonymous;   /* the namespaces of login ids and of anonymous ids */
    const char *const *skipped;     /* keys that are no values; see sdk_is_among */
    msec_t sender_ms, corrected_ms; /* 0: the call has no time that can be read here */
    bool replaces_sets, is_mini_program;
    size_t room_bytes; /* left for identities and values */
    bool is_out_of_memory;
    struct sdk_values traits, counters, fields;
    struct buf lines;      /* struct sdk_values; each has room for order_line_finish */
    bool has_lost_figures; /* a number or a product was left out */
    bool has_vague_line;   /* a product's only numbers were left out */
    struct oneid_identity ids[EVENT_IDENTITIES_MAX], current[EVENT_IDENTITIES_MAX];
    const struct schema_namespace *namespaces[EVENT_IDENTITIES_MAX]; /* of `ids` */
    struct oneid_str ignored[SDK_IGNORED_MAX];
};

/* The meaning of an object's members. */
enum sdk_use {
    SDK_FIELDS,
    SDK_SET,
    SDK_SET_ONCE,
    SDK_INCREMENT,
    SDK_APPEND,
    SDK_UNSET,
    SDK_CACHED /* traits that the SDK repeats from an earlier call: only their identities count */
};

static inline bool sdk_is_in_line(const struct sdk_reader *r)
{
    return r->declared && r->declared->parent;
}

/* The list ends with NULL, or is NULL. */
static inline bool sdk_is_among(const char *key, const char *const *keys)
{
    while (keys && *keys && strcmp(*keys, key) != 0)
        keys++;
    return keys && *keys;
}

/* Parses the item into r->doc, and begins an empty event. False: refused. */
bool sdk_begin(struct sdk_reader *r, const struct sdk_slimming *how, struct bytes item,
               struct complaint *complaint);
/* The item with the members that were cut out. */
struct tree *sdk_whole_item(struct sdk_reader *r);
/* NULL: refused. */
const struct oneid_event *sdk_finish(struct sdk_reader *r);

/* NULL: sdk_finish will report the lack of memory. */
void *sdk_allocate(struct sdk_reader *r, size_t n, size_t size);
/* Lists a part as left out. The text must hold no value. */
void sdk_leave_out(struct sdk_reader *r, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* False: the event would get too large for the cluster. */
bool sdk_take_room(struct sdk_reader *r, size_t size);

/* Hashes a value, whatever the order of its keys. Accepts a missing one. */
uint64_t sdk_hash(struct tree *v, uint64_t seed);
/* Hashes an object without these keys; see sdk_is_among. */
uint64_t sdk_hash_without(struct tree *object, const char *const *keys);
void sdk_set_hashed_id(struct sdk_reader *r, uint64_t hash);
/* For the hash of an item that has no id. Equal items of one request get different ids. */
void sdk_set_content_id(struct sdk_reader *r, uint64_t hash);

/* --- identities (sdk_identities.c) --- */

/* `name` is the SDK's name, for the mapping. `ns` applies if no rule matches; NULL: then the value
 * is not an identity. Accepts a missing value. */
void sdk_add_identity(struct sdk_reader *r, const char *name, const char *ns, const struct tree *v);
/* The namespace that the sender's own name for a kind of identity stands for. */
const char *sdk_namespace_of(struct sdk_reader *r, const char *name);
/* The same for a key of Sensors' `identities`. */
const char *sdk_sensors_namespace(struct sdk_reader *r, const char *key);
/* True if the member is an identity, or the mapping says that it is none. */
bool sdk_take_as_identity(struct sdk_reader *r, enum sdk_use use, const char *key,
                          const struct tree *v);
void sdk_guard_anonymous(struct sdk_reader *r);

/* --- values (sdk_values.c) --- */

/* Accepts a missing object. */
void sdk_add_values(struct sdk_reader *r, enum sdk_use use, struct tree *object);
void sdk_put_field(struct sdk_reader *r, const struct oneid_value *v, unsigned rank);
/* True if this property of that call would be neither taken nor listed. The item must
 * have no name yet. */
bool sdk_ignores_property(struct sdk_reader *r, const char *call, const char *key);
/* Names the sets that the call replaces. */
void sdk_finish_sets(struct sdk_reader *r);

/* --- money (sdk_money.c) --- */

/* A number, also as a text, or an amount with the sign of any currency. */
bool sdk_is_figure(const struct tree *v);
/* Turns texts such as "¥30.00" into numbers, in the values of `e`: r->declared or its lines. Call
 * it when r->fields are complete. A text that cannot be read stays, for the cluster to judge. */
void sdk_read_numbers(struct sdk_reader *r, const struct schema_event *e,
                      struct oneid_value *values, size_t n);

/* --- time (sdk_time.c) --- */

/* Both are by the sender's clock, and within 2^53 of 0; `sent_ms` 0: unknown. */
void sdk_set_time(struct sdk_reader *r, msec_t ts_ms, msec_t sent_ms);
/* The cluster reads or refuses the text, which ends with a NUL. It may be empty. */
void sdk_set_time_text(struct sdk_reader *r, struct oneid_str text);
/* Call it once the event has its id, identities and values. */
void sdk_finish_time(struct sdk_reader *r);

/* --- names (sdk_names.c) --- */

/* Of a key, with those of the objects around it. */
struct sdk_path {
    char text[256];
};
/* "a.b", cut if it is too long. */
struct sdk_path sdk_join(const char *a, const char *b);

/* The schema's namespace, trait, event or field of that name. */
const void *sdk_find(const struct sdk_reader *r, enum mapping_kind kind, const char *name);

struct sdk_target {
    const void *found; /* as from sdk_find */
    const char *name;  /* to list if none is found; "": do not list it */
    unsigned rank;
};
struct sdk_target sdk_find_by_default(const struct sdk_reader *r, enum mapping_kind kind,
                                      const char *name);
/* Asks the mapping first. */
struct sdk_target sdk_find_target(const struct sdk_reader *r, enum mapping_kind kind,
                                  const char *name);

struct sdk_call {
    const struct schema_event *event; /* may be NULL */
    const char *name;                 /* as in a target */
    enum mapping_effect effect;
};
struct sdk_call sdk_find_call(const struct sdk_reader *r, const char *name);
/* Names the event, before its fields are added. `is_listed`: report it if the schema lacks it. */
void sdk_set_name(struct sdk_reader *r, const char *name, bool is_listed);

/* --- orders (sdk_order.c) --- */

/* Stands for the key of an event, whatever its name. */
#define SDK_KEY "(key)"
/* An order has these beside its fields. */
extern const struct schema_field SDK_LINES, SDK_CURRENCY, SDK_REFUND;

/* A field of r->declared, or one of those if it applies. */
const struct schema_field *sdk_order_field(const struct sdk_reader *r, const char *name);
/* The same for the target of a mapping, which may also be `seq` or `exchange`. A property that
 * merely has such a name may mean anything. */
const struct schema_field *sdk_mapped_field(const struct sdk_reader *r, const char *name);
/* Such a call takes no place in its millisecond, because that would outrank its `seq`. */
bool sdk_has_seq(const struct sdk_reader *r);
/* `key` is the SDK's name of the list. */
void sdk_add_lines(struct sdk_reader *r, const char *key, struct tree *items);
/* The event must have lines. Keeps nothing of `item`. */
void sdk_add_line(struct sdk_reader *r, struct tree *item);
/* Adds the lines, and the fields that make a version. False: refused. */
bool sdk_finish_order(struct sdk_reader *r);

#endif
