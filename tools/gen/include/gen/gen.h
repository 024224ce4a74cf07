/* A deterministic stream of events for measuring and checking a cluster.
 *
 * The same options give the same events on every machine. The generator keeps no state per person:
 * a person is computed from (seed, person), and an event from (seed, position in the stream). So a
 * stream of any length costs a few hundred bytes, and any event can be generated on its own.
 *
 * The plan: persons join in waves. A person has 1 to 5 identities from seven namespaces. A share of
 * the persons (split) start as two or three unconnected profiles, called *parts*. In the next wave,
 * one event (the link) names an identity of each part; a few persons are never linked. So the final
 * profiles are known in advance: one per person, or one per part if it is never linked. Persons
 * with one identity may also have a device, shared by two neighbours.
 *
 * The final profiles do not depend on the order of events, for three reasons. Every event with
 * content has a unique time. Every event names an identity that some event ties to its part. Only
 * persons that never merge have a device.
 *
 * Not thread-safe; the struct is a value and may be copied. */
#ifndef GEN_GEN_H
#define GEN_GEN_H

#include <base/clock.h>
#include <base/error.h>
#include <base/rng.h>
#include <gen/words.h>

#include <stdbool.h>
#include <stdint.h>

enum {
    GEN_PERSON_IDS_MAX = 5,
    GEN_EVENT_IDS_MAX = 4, /* three that bridge and a device */
    GEN_PARTS_MAX = 3,
    GEN_VALUE_MAX = 40, /* bytes of an identity's value with its NUL */
    GEN_MESSAGE_ID_MAX = 48,
    GEN_WAVES_MAX = 64,
    GEN_PPM = 1000000
};

struct gen_options {
    uint64_t persons;
    uint64_t events; /* of the whole stream, re-sent ones included */
    uint64_t seed;
    uint64_t shuffle;      /* 0: time order, except for late events; else the seed of a shuffle */
    msec_t from_ms, to_ms; /* events lie in [from, to) */
    /* Shares in millionths. */
    uint32_t resent; /* of the events: duplicates of an earlier one, with its message_id */
    uint32_t late;   /* of the events: with a time up to 30 days before their neighbours' */
    uint32_t split;  /* of the persons */
    uint32_t never;  /* of the split ones: never linked */
};

/* The usual shares: 1 % re-sent, 3 % late, 30 % split, 2 % of those never linked. */
void gen_options_default(struct gen_options *o);
/* The minimum number of events for these persons and shares. */
uint64_t gen_least_events(const struct gen_options *o);

/* A class of persons within a wave, by ascending person. */
struct gen_wave {
    uint64_t first_person, n_persons;
    uint64_t first_profile;
    uint64_t three_linked, three_never, two_linked, two_never; /* the rest is whole */
    uint64_t start;                                            /* its first position in the
                                                                * stream */
    /* Events by role: first events of parts, links of the previous wave, others, re-sent. */
    uint64_t n_parts, n_links, n_extra, n_resent;
};

struct gen {
    struct gen_options options;
    struct gen_wave waves[GEN_WAVES_MAX + 1]; /* the last has no persons, only links and others */
    unsigned n_waves;                         /* including the last */
    uint64_t n_profiles;                      /* after all merges */
    uint64_t n_resent;
    msec_t step_ms; /* between consecutive events */
    uint64_t next;
};

/* ERR_INVALID: the options are inconsistent; the message says which. */
enum error_code gen_init(struct gen *g, const struct gen_options *o, struct error *err);

/* --- persons --- */

struct gen_person {
    uint64_t number;
    unsigned n_parts; /* 1: whole from the start */
    bool linked;      /* ends up as one profile */
    unsigned wave;
    uint64_t first_profile; /* of its parts or of the whole */
    unsigned n_ids;
    /* Identity j belongs to part j % n_parts. */
    enum gen_ns ns[GEN_PERSON_IDS_MAX];
    bool device; /* has the device `number / 2` */
};

void gen_person_of(const struct gen *g, uint64_t number, struct gen_person *out);
/* Writes the value of identity j, NUL-terminated, and returns its length. j == n_ids: the
 * device. */
unsigned gen_identity_value(const struct gen *g, const struct gen_person *p, unsigned j,
                            char out[GEN_VALUE_MAX]);
/* The number of final profiles of the person. */
static inline unsigned gen_profiles_of_person(const struct gen_person *p)
{
    return p->linked ? 1 : p->n_parts;
}

/* --- events --- */

struct gen_identity {
    enum gen_ns ns;
    unsigned index; /* among the person's; n_ids: the device */
    unsigned len;
    char value[GEN_VALUE_MAX];
};

enum gen_event_kind { GEN_NO_EVENT, GEN_ORDER, GEN_VIEW };
enum { GEN_NONE = -1, GEN_REMOVED = -2 }; /* for traits: not named; set to null */

struct gen_event {
    uint64_t number;  /* position in the unshuffled stream; if re-sent, that of the original */
    uint64_t profile; /* its final profile, below n_profiles */
    uint64_t person;
    bool resent;
    char message_id[GEN_MESSAGE_ID_MAX];
    msec_t ts;
    enum gen_source source;
    struct gen_identity ids[GEN_EVENT_IDS_MAX];
    unsigned n_ids;
    int city, gender, name; /* indexes into words.h, GEN_NONE, or (city only) GEN_REMOVED */
    int birth_year;         /* GEN_NONE, or the year */
    int32_t birth;          /* GEN_NONE, or a day number > 0 */
    int interests[2], tags_add[2], tag_remove; /* GEN_NONE where there is none */
    unsigned n_interests, n_tags_add;
    int32_t points, growth; /* 0: not named. But an order names its points, so that no rule does */
    enum gen_event_kind kind;
    int category;
    int64_t amount_cents; /* GEN_ORDER */
};

/* The event at position `n` (below options.events), after shuffling. */
void gen_event_at(const struct gen *g, uint64_t n, struct gen_event *out);
/* A cheaper gen_event_at: fills only `number`, `person`, `profile`, `resent` and the identities. */
void gen_who_at(const struct gen *g, uint64_t n, struct gen_event *out);
/* Fills the same fields for an unplanned event of a person whose planned events have all been sent.
 * The identities belong to one part, so the event adds no link to the plan. */
void gen_who_of_person(const struct gen *g, uint64_t person, struct rng *r, struct gen_event *out);
/* Fills the same fields for the first event of newcomer `n`, a person outside the plan with an
 * openid and, if n is odd, a unionid. `person` and `profile` are 0. */
void gen_who_of_newcomer(const struct gen *g, uint64_t n, struct gen_event *out);
/* Likewise for an event that merges newcomer `n` into a person of the plan. Persons take turns, so
 * the first 4 * persons newcomers reach no limit of cluster.yml. */
void gen_who_of_merge(const struct gen *g, uint64_t n, struct rng *r, struct gen_event *out);
/* Turns the result of a gen_who function into an unplanned event: random content, `ts` 0 (the time
 * of receipt), and the message id "u<run>-<number>". */
void gen_renew(struct rng *r, uint64_t run, uint64_t number, struct gen_event *e);
/* The next event; false at the end. */
bool gen_next(struct gen *g, struct gen_event *out);

#endif
