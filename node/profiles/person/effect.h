/* The Effect (client.proto) of an event that asks for it. It writes nothing. */
#ifndef PROFILES_EFFECT_H
#define PROFILES_EFFECT_H

#include "records.h"

struct effect_event {
    const struct command *command;
    const struct profile *person;        /* after the event, with its view; NULL: nobody */
    const struct record_message *record; /* NULL: none */
    const struct records_plan *plan;     /* by which it was filed; NULL: it is a duplicate */
    bool is_new;                         /* the person has no other data */
    bool has_counted;                    /* it is no duplicate */
    msec_t level_since;                  /* see doubts_level_since */
    int64_t returned, debt;              /* points; set by doubts_of_event */
};

/* The packed message, in `arena`. Empty before rules 17, or if the arena is full. */
struct bytes effect_tell(struct machine *m, const struct effect_event *e, struct arena *arena);
/* A trait of `offered` of which `view` has another value. NULL: none. */
const struct schema_trait *effect_first_overruled(struct machine *m, struct bytes offered,
                                                  struct bytes view);
bool effect_is_same_value(const struct fact *a, const struct fact *b);
/* The stored sheet of a duplicate with a key. False: there is none. */
bool effect_find_sheet(struct machine *m, const struct effect_event *e, struct sheet *out);
/* Does another version count, and say something else than `v`? */
bool effect_differs(const struct sheet *s, const struct version *v, struct arena *arena);

#endif
