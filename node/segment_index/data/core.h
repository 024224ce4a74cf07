/* The data of the index, and how a change is applied. No locking here: index.c guards it. */
#ifndef SEGMENT_INDEX_CORE_H
#define SEGMENT_INDEX_CORE_H

#include "column.h"
#include "dict.h"
#include "ids.h"
#include "joined.h"
#include "kept.h"
#include "metric.h"
#include "pairs.h"
#include "recency.h"
#include "remembered.h"
#include "watch.h"

#include <cluster/levels.h>

#include <segment_index/index.h>

/* A chunk is cleaned at each multiple of this many dead ordinals, unless a listing has one. */
enum { CORE_DEAD_MAX = 2048 };

/* A text trait has a dictionary and a column. The column holds the value's number (enum, string) or
 * the count of values (set). Other traits have only a column of numbers. */
struct trait_index {
    const struct schema_trait *schema;
    struct dict dict;
    struct column column;
    struct metric lots;    /* expiry.h */
    struct metric pending; /* likewise, with a row on the first day of pending points */
    bool is_refilling;     /* refill.h */
};

struct consent_index {
    struct set members; /* for whom it holds */
    bool is_refilling;
};

struct event_index {
    const struct schema_event *schema;
    struct column first, last;               /* days */
    struct column first_second, last_second; /* the same in seconds since 1970 */
    struct column count;                     /* over all time; absent: 0 */
    struct column sums[EVENT_FIELDS_MAX];    /* likewise, by the metric's sum columns */
    struct metric metric;
    bool is_refilling;
    bool is_upgrading; /* refill.h */
};

enum { EVENT_COLUMNS = 5 + EVENT_FIELDS_MAX };
/* Each of its columns, by a number below EVENT_COLUMNS. Files store these numbers
 * (file_event_family). */
static inline struct column *event_column(struct event_index *e, uint32_t i)
{
    struct column *const named[] = {&e->last, &e->first, &e->last_second, &e->first_second,
                                    &e->count};
    return i < EVENT_COLUMNS - EVENT_FIELDS_MAX ? named[i]
                                                : &e->sums[i - (EVENT_COLUMNS - EVENT_FIELDS_MAX)];
}

struct core {
    const struct schema *schema;
    struct mem mem;
    struct ids ids;
    struct dict tags, channels;
    struct recency *seen; /* by a channel's number; only members of its set have a day */
    uint32_t n_seen;
    struct set *namespaces;    /* in schema order, like the next four */
    struct column *id_digests; /* by namespace; empty unless its identities are watched */
    struct consent_index *consents;
    struct trait_index *traits;
    struct event_index *events;
    struct kept_list *kept; /* NULL: no aggregate is kept */
    uint64_t kept_changes;  /* how often that list was replaced */
    size_t kept_bytes_max;  /* 0: the bound follows the number of members; tests set it */
    uint64_t applied;       /* 0: being rebuilt */
    bool is_torn;           /* published with a part of the next entry, so it must not be saved */
    bool is_refilling;      /* a part of the index is, or an event is upgrading */
    bool has_measures;      /* the rules are RULES_MEASURES or newer */
    bool has_programme;     /* likewise RULES_PROGRAMME */
    bool has_tables;        /* likewise RULES_TABLES */
    bool has_rests;         /* likewise RULES_ONE_MODEL: lines add up to their orders */
    bool may_sweep;         /* an event may have a step of metric_sweep_step left */
    uint32_t refilled;      /* the ordinals below it are done */
    struct remembered *remembered;
    struct crossings crossings;
    struct index_range range;
    struct index_range next_range; /* from INDEX_NARROW until its entry ends */
    bool is_forking_child;
    struct holds *holds;         /* owned by the index; may be NULL */
    int32_t today;               /* reference day of kept aggregates and watches; 0: not set */
    const struct lookup *tables; /* that they read */
    struct buf next_tables;      /* the versions of the pending CHANGE_TABLES, as pointers */
    struct watches watches;
    one_id recent; /* the member looked up last; 0: none */
    uint32_t recent_ordinal;
    struct pairs pairs[PAIRS_FIELDS_MAX]; /* as pairs_of_schema lists them */
    uint32_t n_pairs;
};

/* Borrows the schema for as long as the core lives. */
void core_init(struct core *c, const struct schema *schema, bool has_measures);
void core_close(struct core *c);
/* Begins a refill of what has another meaning in the new schema. */
void core_switch_schema(struct core *c, const struct schema *schema);
void core_apply(struct core *c, const struct index_op *op);
/* As INDEX_REMOVE. */
void core_remove(struct core *c, one_id member);
/* A change from the member's profile: applies it only to what is being refilled or upgraded. */
void core_refill(struct core *c, const struct index_op *op);
void core_end_entry(struct core *c, uint64_t log_index, msec_t time_ms);
void core_set_today(struct core *c, int32_t day);
/* Takes the first of `next_tables`. */
void core_advance_tables(struct core *c);
void core_expire(struct core *c, int32_t today);
/* Frees all dead ordinals of the chunk. */
void core_clean_chunk(struct core *c, uint32_t chunk);
/* See index_scrub. */
enum index_scrubbed core_scrub(struct core *c, uint32_t *cursor, bool force);

static inline struct table_versions core_tables(const struct core *c, const struct index_query *q)
{
    return (struct table_versions){q->tables ? q->tables : c->tables, c->tables};
}
static inline bool core_keeps_singles(const struct core *c, const struct schema_event *e)
{
    return c->has_measures && e->history_days > 0;
}
/* Opens the empty metric of an event, in the form of the core's rules. */
void core_init_metric(const struct core *c, struct metric *x, const struct schema_event *e);
void core_close_event_columns(struct mem *m, struct event_index *e);
/* The sum column of a field, or -1. */
int core_sum_column(const struct event_index *e, name_id field);

/* The last-seen days of a channel; empty if the channel is new. */
struct recency *core_ensure_seen(struct core *c, uint32_t channel);

/* The length of `traits`: the schema's, and then the columns of the level and the cards. */
static inline size_t core_n_traits(const struct core *c)
{
    return c->schema->n_traits + levels_n_columns(c->schema);
}

/* NULL if the index has no such name. */
struct trait_index *core_trait(const struct core *c, name_id id);
struct event_index *core_event(const struct core *c, name_id id);
struct set *core_namespace(const struct core *c, name_id id);
struct column *core_id_digests(const struct core *c, name_id ns);
struct consent_index *core_consent(const struct core *c, name_id id);
struct pairs *core_pairs(struct core *c, name_id field);
/* Also NULL if its periods have another length than those of `like`. */
struct pairs *core_pairs_like(struct core *c, const struct pairs *like);
/* The level index for a value of levels_indexed_by; n_levels if below the first. */
size_t core_level_of(const struct schema *s, int64_t value);

static inline bool trait_has_lots(const struct schema_trait *t)
{
    return t->type == TRAIT_COUNTER || levels_is_column(t);
}
static inline bool trait_is_single_text(enum trait_type type)
{
    return type == TRAIT_ENUM || type == TRAIT_STRING;
}
static inline bool trait_is_text(enum trait_type type)
{
    return trait_is_single_text(type) || type == TRAIT_SET;
}

#endif
