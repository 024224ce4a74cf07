/* The schema of a cluster: its identities, traits, tags, events, levels and consents.
 *
 * Immutable after loading; shared by any number of threads. Internally a name is its 32-bit
 * name_id, a hash of kind and name that is the same in every process and file. The cluster file is
 * refused if two names of one kind have the same id. */
#ifndef CLUSTER_SCHEMA_H
#define CLUSTER_SCHEMA_H

#include <base/arena.h>
#include <base/bytes.h>
#include <base/decimal.h>
#include <cluster/rules.h>

#include <stdbool.h>
#include <stdint.h>

typedef uint32_t name_id; /* never 0 */

/* Namespaces that no schema may declare. */
#define NAMESPACE_FORMER UINT32_C(0xFFFFFFFE) /* the data of a freed identity; not indexed */
#define NAMESPACE_FORMER_NAME "former"
#define NAMESPACE_DIGEST UINT32_C(0xFFFFFFFF) /* cluster/slot.h */

/* The kind of a name; part of its hash. */
enum name_kind {
    NAME_NAMESPACE = 1,
    NAME_TRAIT,
    NAME_EVENT,
    NAME_FIELD,
    NAME_LEVEL,
    NAME_SOURCE,
    NAME_CONSENT,
    NAME_TABLE,
    NAME_COLUMN
};

/* The low 32 bits of XXH3-64 over the kind's byte and the name; 0 becomes 1. Only the first
 * NAME_MAX_LEN bytes count; no declared name is longer. */
name_id name_id_of(enum name_kind kind, struct bytes name);

enum {
    IDENTITY_VALUE_MAX = 256, /* bytes, after normalisation */
    NAME_MAX_LEN = 64,        /* bytes of a declared name: [a-z][a-z0-9_]* */
    TAG_MAX_LEN = 64,
    STRING_VALUE_MAX = 1024, /* bytes of a string or enum value */
    SOURCE_MAX_LEN = 64,
    MESSAGE_ID_MAX = 128,
    EVENT_MAX_SIZE = 32 * 1024,  /* bytes of one incoming event, without its lines */
    EVENT_FIELDS_MAX = 16,       /* numbers and enums, of an event or of its lines */
    EVENT_FIELDS_FORMER_MAX = 8, /* the same before RULES_TABLES */
    EVENT_TEXTS_MAX = 8,
    EVENT_LINES_MAX = 2000,
    EVENT_LINES_MAX_SIZE = 256 * 1024, /* bytes of all their names and values */
    EVENT_IDENTITIES_MAX = 64,
    RECORD_KEY_MAX = 100, /* bytes of a key, and of a refund's id */
    RECORD_KEY_PARTS_MAX = 4,
    EARN_RULES_MAX = 128, /* of one event */
    SCHEMA_LEVELS_MAX = 64,
    SCHEMA_CONSENTS_MAX = 64, /* purposes and channels together */
    PENDING_DAYS_MAX = 366,
    SCHEMA_SEARCHED_MAX = 16, /* namespaces, traits and events together */
    COUPON_SCAN_DAYS = 90,    /* after its last day, a coupon is found by its number alone */
    COUPON_SCAN_AHEAD_DAYS =
        3660, /* for that, a last day counts as at most so long after the issue */
};

/* How different spellings of a value become one. Every namespace first trims white space and
 * invisible marks, and drops the ".0" of a whole number. Normalisation is idempotent. */
enum normalize {
    NORMALIZE_NONE,
    NORMALIZE_LOWER, /* ASCII letters to lower case */
    NORMALIZE_PHONE, /* E.164: +8613800138000 */
    NORMALIZE_EMAIL, /* lower case, ASCII for full-width characters, no dots at the end; must have
                        one @ with something on both sides */
};

struct phone_plan;
struct schema_hash;
struct schema_table; /* cluster/tables.h */

struct schema_namespace {
    const char *name;
    name_id id;
    uint32_t priority; /* 1 is strongest: the order in the file, or `priority:` */
    uint32_t limit;    /* maximum per profile */
    enum normalize normalize;
    const struct phone_plan *country; /* NORMALIZE_PHONE: the default country. NULL: China */
    bool bridges;                     /* may it cause a merge? */
    bool keeps_newest;                /* exceeding the limit frees the oldest link */
    struct bytes *block; /* patterns of normalised values that are never an identity, lower case */
    size_t n_block;
    const struct schema_hash *hash; /* cluster/hashed.h; NULL: its values are no hashes */
    bool is_searched;               /* by its last four digits */
    bool is_walk_in;     /* a receipt: a profile with only such identities is no member */
    bool shares_opt_out; /* a no to SMS also reaches a phone whose link is refused */
    /* Receipts are never displaced. With `over_limit: newest`, a profile shows only so many, and
     * `limit` is the greatest possible. 0: it shows all. */
    uint32_t shown;
};

enum trait_type { TRAIT_ENUM, TRAIT_STRING, TRAIT_DATE, TRAIT_NUMBER, TRAIT_COUNTER, TRAIT_SET };

/* How one value is made from those of several fragments. */
enum trait_merge {
    MERGE_LATEST, /* greatest event time; ties: the greater value */
    MERGE_FIRST,  /* least event time; ties: the lesser value */
    MERGE_MIN,
    MERGE_MAX,
    MERGE_SUM,             /* counters, numbers */
    MERGE_UNION,           /* sets */
    MERGE_SOURCE_PRIORITY, /* best-ranked source; within one source the latest */
};

enum expiry_at { EXPIRY_DAY, EXPIRY_MONTH_END, EXPIRY_YEAR_END, EXPIRY_IN_DAYS };
enum { EXPIRY_MONTHS_MAX = 1200 };

/* Points are valid for `months`, and then until the end of that day, month or year. With
 * EXPIRY_IN_DAYS, which needs RULES_COUPONS, `months` counts days, and the first is included. */
struct schema_expiry {
    uint32_t months; /* 0: they never expire */
    enum expiry_at at;
};
/* The last day on which points of the day `earned` are valid. */
int32_t schema_last_day(const struct schema_expiry *e, int32_t earned);

struct coupon; /* cluster/coupon.h */

struct schema_trait {
    const char *name;
    name_id id;
    enum trait_type type;
    enum trait_merge merge;
    struct bytes *sources; /* MERGE_SOURCE_PRIORITY: best first; unlisted sources rank last */
    size_t n_sources;
    /* Counters only (docs/reference/points.md). */
    struct schema_expiry expires;
    bool has_min;                     /* a negative number in `counters` is a spend */
    bool has_ledger;                  /* each change is kept for statements */
    uint32_t pending_days;            /* points begin this many days after their event's day */
    bool is_birthday;                 /* a date that may be lunar, or lack its year */
    bool is_searched;                 /* a string, by its whole value */
    bool waits_from_earned;           /* `pending_from: earned` */
    bool is_card;                     /* no schema declares it: see level_rules.cards */
    const struct coupon *coupon;      /* NULL: the counter is none */
    const struct schema_table *table; /* whose keys an enum's values are; NULL: none */
};

/* FIELD_TEXT is only kept in the history: indexes and behaviour never have it. */
enum field_type { FIELD_NUMBER, FIELD_ENUM, FIELD_TEXT };

struct schema_field {
    const char *name;
    name_id id;
    enum field_type type;
    bool summed;                      /* a metric sum(field) is kept */
    bool is_money;                    /* a number of type `money`, or one that is called `amount` */
    bool is_charge;                   /* a part of `amount` that is not goods, such as shipping */
    bool is_derived;                  /* from `spread`, `carry` or `entries`: no message has it */
    const struct schema_table *table; /* whose keys an enum's values are; NULL: none */
};

/* The lines of `order` are the event `order.line`. It follows its parent in the schema's array. */
#define LINE_SUFFIX ".line"
/* An event with a key has two reversals: the events `order.refund` and `order.void`. They are
 * counted, and sum their only field `amount` if the parent has it. They come after all other
 * events in the schema's array, and have rows only under RULES_PROGRAMME. */
#define REFUND_SUFFIX ".refund"
#define VOID_SUFFIX ".void"
/* With `entries`, `order.entry` stands among them. It has rows, but no totals, first or last. */
#define ENTRY_SUFFIX ".entry"
enum reversal {
    REVERSAL_NONE,
    REVERSAL_REFUND,
    REVERSAL_VOID,
    REVERSAL_ENTRY,
    /* The derived events of the built-in event `coupon`. A coupon that is neither used nor taken
     * back has a row on its last day in both of the last two; the day of a query chooses one. */
    REVERSAL_USE,
    REVERSAL_TAKEN_BACK,
    REVERSAL_UNUSED,
    REVERSAL_EXPIRED,
    REVERSAL_KINDS
};
/* The places of the fields of `coupon` and its derived events. Only a use has the amount. */
enum {
    COUPON_FIELD_KIND,
    COUPON_FIELD_CAUSE,
    COUPON_FIELD_CAMPAIGN,
    COUPON_FIELD_SHOP,
    COUPON_FIELD_AMOUNT
};
/* ".refund", ".use" and so on. */
const char *schema_reversal_suffix(enum reversal kind);
/* The places of an entry's own fields. The carried ones follow. */
enum { ENTRY_FIELD_AMOUNT, ENTRY_FIELD_KIND };
/* A reversal's id is not the hash of its name, so a shard finds it without the schema. */
name_id schema_reversal_id(name_id parent, enum reversal kind);
/* `order` for `order`, `order.line`, `order.refund` and the other derived events. */
struct bytes schema_event_stem(struct bytes name);

/* The built-in event that records the steps of automations, its name in a cluster that used the
 * first for something else, and the only source that may send it. It has no reversals. */
#define STEP_EVENT "step"
#define STEP_EVENT_SPARE "automation_step"
#define STEP_SOURCE "automation"
/* The same source sends two more. `campaign_step` has the fields of `step`, with `campaign` for
 * `automation`. `message` has the texts `key` and `id`, the enums `campaign`, `automation`, `step`,
 * `channel`, `state` and `code`, and the numbers `parts` and `cost`. */
#define CAMPAIGN_STEP_EVENT "campaign_step"
#define CAMPAIGN_STEP_EVENT_SPARE "campaign_run_step"
#define MESSAGE_EVENT "message"
#define MESSAGE_EVENT_SPARE "member_message"
enum { CAMPAIGN_KEEP_DAYS = 800, MESSAGE_KEEP_DAYS = 400 };

/* A part of a key before its last one: the `shop` of `key: [shop, order_no]`. */
struct schema_key_scope {
    const struct schema_field *field; /* an enum or a text */
    struct bytes fallback;            /* its `key_default`; empty: a message must have the part */
};

enum earn_basis {
    EARN_FIXED, /* `gives` */
    EARN_FIELD, /* `of: amount` */
    EARN_LINES, /* `of: line.amount` */
};
enum earn_birthday { EARN_ANY_DAY, EARN_BIRTH_DAY, EARN_BIRTH_MONTH };
struct earn_test; /* cluster/earn_where.h */
struct gift;      /* cluster/gift.h */

/* One rule of `earn` (docs/reference/earning.md). */
struct schema_earn {
    uint32_t id;                        /* stays while the rule does, also if it gets another end */
    const struct schema_trait *counter; /* NULL: it gives `gift` */
    enum earn_basis basis;
    const struct schema_field *of; /* a number of the event or of its lines; NULL: EARN_FIXED */
    decimal_t rate;                /* points for one unit; with EARN_FIXED, the points. Positive */
    int32_t from, until;           /* days, both inclusive; INT32_MAX: no end */
    const struct earn_test *where; /* all must hold */
    size_t n_where;
    const name_id *levels; /* of kind NAME_LEVEL, sorted; none: the rule is for everybody */
    size_t n_levels;
    bool is_first; /* only for a record that arrives while no other of its event stands */
    enum earn_birthday birthday;
    const struct schema_trait *birthday_of; /* the same in all of an event's rules that have one */
    /* The rest needs RULES_BONUSES. */
    bool is_once_a_year; /* of a birthday's bonus */
    decimal_t per;       /* `rate` is given for each full one of this; 0: for each unit, exactly */
    uint32_t days;       /* bit 0 is a month's first day; 0: any */
    uint8_t weekdays;    /* bit 0 is Monday; 0: any */
    struct bytes condition; /* the text of `if`; empty: none */
    /* The rest needs RULES_ACCOUNT. */
    const struct gift *gift; /* a coupon or a grant, of which the rule gives its number of points */
    decimal_t at_least;      /* of the goods' `amount` that refunds leave; 0: any */
    const name_id *cards;    /* of kind NAME_LEVEL; the person must hold one. None: she need not */
    size_t n_cards;
};

struct inherit;     /* cluster/inherit.h */
struct level_rules; /* cluster/levels.h */

struct schema_event {
    const char *name;
    name_id id;
    struct schema_field fields[EVENT_FIELDS_MAX]; /* numbers and enums */
    size_t n_fields;
    struct schema_field texts[EVENT_TEXTS_MAX];
    size_t n_texts;
    bool counted; /* the metric count is kept */
    uint32_t keep_days;
    uint32_t history_days; /* 0: none. With a key, at least keep_days */
    name_id key;           /* the text that names a record (docs/reference/orders.md); 0: none */
    name_id lines;         /* the event of its lines; 0: none */
    name_id parent;        /* set in lines and reversals, which no message may name */
    enum reversal reversal;
    struct schema_key_scope scopes[RECORD_KEY_PARTS_MAX - 1]; /* `key` is the last part */
    size_t n_scopes;
    bool has_charges;
    const struct schema_earn *earn; /* by the id of their counter; those with gifts come last */
    size_t n_earn;
    bool is_searched; /* by the last part of its key */
    bool is_built_in; /* no schema's text has it */
    bool is_passive;  /* by One-ID, it keeps nobody through the undo of an import */
    /* See docs/reference/paid.md. Derived fields follow the `n_fields` declared ones. */
    uint8_t n_derived;
    bool has_only_rows; /* no totals, first or last: entries, and coupons with their events */
    bool is_deriving;   /* it has one of the three keys, or is the lines of an event that has */
    const struct inherit *inherit; /* NULL: no field takes a trait's value */
    bool is_rated;                 /* from the history (docs/reference/earning.md) */
    int32_t rated_from;            /* a day; earlier records keep their stamps */
};

/* The fields that the index has, and that expressions may name. */
static inline size_t schema_n_indexed(const struct schema_event *e)
{
    return e->n_fields + e->n_derived;
}
/* The field of `spread` in the lines `e`. NULL: there is none. */
const struct schema_field *schema_spread_field(const struct schema_event *e);

/* Joins the parts of a key (docs/reference/orders.md). `scopes` has the trimmed value of each of
 * the event's scopes; an empty one stands for its default. If all have their default, the result
 * is `number`. Otherwise it lives in `room`, which holds RECORD_KEY_MAX bytes. Empty: a part
 * without a default is missing, a part has KEY_SEPARATOR, or the key is too long. */
struct bytes schema_key_join(const struct schema_event *e, const struct bytes *scopes,
                             struct bytes number, uint8_t *room);
enum { KEY_SEPARATOR = 0x1F };
/* The last part of a key. */
struct bytes schema_key_number(struct bytes key);

/* A purpose, such as `marketing`, or one of its channels, such as `marketing.sms`. */
struct schema_consent {
    const char *name;  /* in full; at most NAME_MAX_LEN bytes */
    name_id id;        /* of kind NAME_CONSENT, from the full name */
    name_id purpose;   /* of a channel; 0: this is a purpose */
    size_t n_channels; /* of a purpose; they follow it in the schema's array */
};

enum { CURRENCY_LEN = 3 };

struct schema_rate {
    const char *currency;
    decimal_t rate; /* one unit, in the schema's currency */
};

struct schema_level {
    const char *name;
    int64_t at_least; /* in whole units of the trait `by` */
};

/* One entry of an index of names, sorted by id. */
struct schema_entry {
    name_id id;
    uint32_t at; /* position in the indexed array */
};

struct schema {
    struct schema_namespace *namespaces; /* strongest first */
    size_t n_namespaces;
    size_t n_hashed; /* those with a hash */
    struct schema_trait *traits;
    size_t n_traits;
    struct schema_event *events;
    size_t n_events;
    const struct schema_event *steps;   /* among `events`; NULL until the first automation */
    const struct schema_event *coupons; /* likewise, until the first kind of coupon */
    const struct schema_event *grants;  /* likewise, until the schema or an event needs grants */
    /* Likewise, until the first campaign, or until an automation with a `template` or `send` is
     * defined, resumed or begun under RULES_CAMPAIGNS. */
    const struct schema_event *messages;
    const struct schema_event *campaign_steps; /* likewise, until the first campaign */
    struct bytes built_in;               /* the names of these five, with commas between them */
    const struct schema_trait *level_by; /* NULL: no levels */
    struct schema_level *levels;         /* by rising `at_least` */
    size_t n_levels;
    struct schema_consent *consents; /* as in the file */
    size_t n_consents;
    const char *currency; /* of all money, such as "CNY"; NULL: none is named */
    struct schema_rate *rates;
    size_t n_rates;
    bool has_records;  /* it uses a key of the cluster file that needs RULES_RECORDS */
    bool has_pending;  /* a counter has pending_days */
    uint32_t tags_max; /* tags a profile may hold */
    /* Sources that number their own events; a trailing * matches any suffix. */
    struct bytes *own_message_ids;
    size_t n_own_message_ids;
    /* Filled by schema_seal; while NULL, look-ups scan. */
    const struct schema_entry *namespace_index, *trait_index, *event_index;
    uint32_t n_searched; /* namespaces, traits and events */
    bool has_paid_key;   /* `spread`, `carry` or `entries`; they need RULES_PAID */
    bool has_rated;      /* an event is; that needs RULES_ACCOUNT */
    bool has_coupons;
    bool has_loyalty;                      /* it uses a key that needs RULES_LOYALTY */
    bool needs_grants, needs_coupons;      /* a key of its text needs that built-in event */
    const struct level_rules *level_rules; /* NULL: the balance of `level_by` alone decides */
    const struct schema_table *tables;     /* as in the file */
    size_t n_tables;
    bool has_copied_tables;
    bool has_walk_ins;    /* a namespace has */
    uint32_t least_rules; /* for its keys that have no flag above; 0: any */
};

static inline void schema_needs(struct schema *s, uint32_t rules)
{
    s->least_rules = rules > s->least_rules ? rules : s->least_rules;
}

/* Is it the event of the steps of automations, or of campaigns? `e` may be NULL. */
static inline bool schema_is_of_steps(const struct schema *s, const struct schema_event *e)
{
    return e && (e == s->steps || e == s->campaign_steps);
}

/* Builds the indexes of names in `arena`, which must outlive the schema. False: out of memory. Only
 * hand-made schemas need this; cluster_config_open calls it. */
bool schema_seal(struct schema *s, struct arena *arena);

/* Look-ups; NULL where there is no such name. Logarithmic or better. */
const struct schema_namespace *schema_namespace_by_name(const struct schema *s, struct bytes name);
const struct schema_namespace *schema_namespace_by_id(const struct schema *s, name_id id);
const struct schema_trait *schema_trait_by_name(const struct schema *s, struct bytes name);
const struct schema_trait *schema_trait_by_id(const struct schema *s, name_id id);
const struct schema_event *schema_event_by_name(const struct schema *s, struct bytes name);
const struct schema_event *schema_event_by_id(const struct schema *s, name_id id);
const struct schema_field *schema_field_by_name(const struct schema_event *e, struct bytes name);
/* Also finds derived fields. */
const struct schema_field *schema_indexed_field_by_name(const struct schema_event *e,
                                                        struct bytes name);
const struct schema_event *schema_reversal_of(const struct schema *s, name_id parent,
                                              enum reversal kind);
/* These two scan. */
const struct schema_consent *schema_consent_by_name(const struct schema *s, struct bytes name);
const struct schema_consent *schema_consent_by_id(const struct schema *s, name_id id);
/* These also find texts. */
const struct schema_field *schema_any_field_by_name(const struct schema_event *e,
                                                    struct bytes name);
const struct schema_field *schema_any_field_by_id(const struct schema_event *e, name_id id);
/* A field of the lines `e`. Lines with an amount also take the `price` and `qty` that make it. */
const struct schema_field *schema_line_input(const struct schema_event *e, struct bytes name);

/* True if the source numbers its own events and restarts each day. Its message_ids are unique per
 * source and day. Other message_ids are unique per person, across sources. */
bool schema_source_numbers_events(const struct schema *s, struct bytes source);

/* Detects a rounded number or a placeholder for a missing value, which different events would
 * share. */
bool schema_is_junk_message_id(struct bytes id);

/* A tag or an enum's value, in UTF-8, without the white space and invisible marks around it. An
 * emoji keeps its variation selector. */
struct bytes schema_trimmed(struct bytes text);

/* Why a value is not an identity. */
enum identity_verdict {
    IDENTITY_OK,
    IDENTITY_BLOCKED,
    IDENTITY_EMPTY,
    IDENTITY_TOO_LONG,
    IDENTITY_NOT_UTF8,
    IDENTITY_ROUNDED, /* 1.39E+10 */
    IDENTITY_BAD_FORM
};
/* "is empty", "has more than 256 bytes": follows the value's name in an error text. */
const char *identity_verdict_text(enum identity_verdict v);

/* Normalises `raw`. `out` is set only with IDENTITY_OK; it lives in `arena` or borrows from `raw`.
 * A full arena gives IDENTITY_TOO_LONG. The namespace's `block` patterns and the common placeholder
 * values are blocked (docs/reference/events.md). */
enum identity_verdict schema_normalize(const struct schema_namespace *ns, struct bytes raw,
                                       struct arena *arena, struct bytes *out);

#endif
