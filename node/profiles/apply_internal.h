/* An APPLY while it runs. apply.c finds the profile and counts the event; apply_links.c links its
 * identities. */
#ifndef PROFILES_APPLY_INTERNAL_H
#define PROFILES_APPLY_INTERNAL_H

#include "backfill.h"
#include "copies.h"

#include <proto/records.h>

struct refused {
    struct skip skip;
    struct identity with; /* the other identity of the refused link, or the tag */
};

struct applying {
    struct machine *m;
    const struct command *c;
    const struct command *sent; /* `c` before openings_as_first_sent */
    struct arena *arena;
    struct reply *out;
    struct profile p;
    bool fresh;          /* p is made by this command, and nothing of its record is written yet */
    bool is_spare;       /* an undo counts it */
    bool index_is_stale; /* the index entry of ids[0] does not point to p */
    struct bytes facts;  /* of the event, plus derived facts */
    struct behaviour behaviour;
    bool has_behaviour;
    const struct record_message *record; /* NULL: none */
    struct records_plan *grant;          /* NULL: it stores none */
    bool is_outranked;                   /* as in grants_plan */
    struct arrival arrival;
    struct fragment fragment; /* of ids[0]; its facts are empty until it is read */
    uint64_t message;         /* hash of its id */
    uint32_t import;          /* 0: none, or it is closed */
    backfill_set waiting;     /* of a backfill: backfill_waiting of all whom it joins */
    msec_t level_since;       /* see doubts_level_since */
    int64_t made_up;          /* see debts_make_up */
    /* Of the person's runs, as they were before the event. */
    const struct take_back_test *causes;
    const struct ticket_news *tickets;
    enum mandate mandate;
    struct refused *refused; /* refused by this shard, not by the router */
    size_t n_refused, cap_refused;
    bool waits; /* later identities wait for the missing ones */
    struct missing missing[EVENT_IDENTITIES_MAX];
    size_t n_missing;
};

/* A message with a key may have counted without it, before the schema had the key. */
static inline bool has_message(struct applying *a)
{
    return memory_has(a->m, &a->p.memory, a->message) ||
           (!a->is_spare && copies_is_spared(a->m, &a->p, a->c, a->message)) ||
           (a->record && a->record->plain_message &&
            (memory_has(a->m, &a->p.memory, a->record->plain_message) ||
             (!a->is_spare && copies_is_spared(a->m, &a->p, a->c, a->record->plain_message))));
}

static inline bool is_skipped(const struct command *c, struct identity id)
{
    for (size_t i = 0; i < c->n_skips; i++) {
        if (identity_equal(c->skips[i].id, id))
            return true;
    }
    return false;
}

/* Loads the profile with all identities that the event names. */
bool apply_load_profile(struct applying *a, one_id at, struct profile *out);
void apply_note_refusal(struct applying *a, struct identity id, struct identity with,
                        enum refusal reason);
/* Links what this shard can, and lists the rest in `missing` and `refused`. A fresh profile becomes
 * LIVE. */
void apply_settle_links(struct applying *a);
/* An edge for each pair (primary, other) that is in the profile and was not seen together before.
 * A hash has its edge with its value. */
void apply_add_edges(struct applying *a);
/* Is it a step, or a passive event without other data? These make no identity firm. */
bool apply_is_passive(const struct applying *a);
/* Is nothing left to link? */
bool apply_is_linked(const struct applying *a);

/* apply_enrolment.c. For the enrolment of a known person: keeps it as a spare, if only open imports
 * have named its identity. Saves the profile. */
void apply_keep_enrolment(struct applying *a);
/* Notes that an enrolment with several identities has opened the profile. */
void apply_mark_enrolment(struct applying *a);
bool apply_enrols_known_person(const struct applying *a);
/* True if the profile has only early steps, and the message ids from the primary's barrier. */
bool apply_has_empty_profile(const struct applying *a);
/* An event that names an erased identity counts for another existing person, if there is one. It
 * must not create a person from its other identities: that would be the erased person again. */
bool apply_would_restore_erased(const struct applying *a);

/* apply_past.c: what the person's past makes of the event. Does it date its source's channel?
 */
bool apply_is_activity(const struct applying *a);
/* Before the links. True: past_refuses it, and the reply is complete. */
bool apply_meets_past(struct applying *a);
/* Gives the cells of a list's row their moments, also in a copy of `c`. A message that is no
 * activity gets its channel without a time. */
void apply_date_row(struct applying *a);
/* For the previews of the person's imports, once the reply is complete. */
void apply_note_decisions(struct applying *a);

/* apply_refusals.c. Adds the message's refusals to the refusal log and to the reply: those found
 * here, and the router's skips that are still unlinked. */
void apply_record_refusals(struct applying *a);
/* Keeps a duplicate as a spare, unless `lenders` is empty. */
void apply_keep_copy(struct applying *a, struct bytes lenders);

/* apply_walk_ins.c. True: the reply is the event's refusal. This one is for a walk-in, or for an
 * event that would open one. */
bool apply_refuses_walk_in(struct applying *a);
/* Once the links are settled. An order whose receipt is somebody else's would count twice. */
bool apply_refuses_for_receipt(struct applying *a);

/* apply_adjustment.c. True: it is refused, or is a trial, and the reply is complete. */
bool apply_stops_adjustment(struct applying *a);
/* Plans the grant that the event gives or ends. True: `out` has its refusal. */
bool apply_refuses_grant(struct applying *a);

#endif
