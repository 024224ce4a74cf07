/* A record's stamp (proto/earning.h): the level, birthday and other records that it found. */
#ifndef PROFILES_STAMP_H
#define PROFILES_STAMP_H

#include "book.h"
#include "machine_internal.h"
#include "standing.h"

#include <proto/earning.h>

/* The stamp for a new version of the sheet `was` (NULL: none), in the scratch arena. It keeps the
 * answers that the record has. `view` is the person's before the message, which brings `facts`. */
struct bytes stamp_make(struct machine *m, name_id event, const struct version *v,
                        const struct sheet *was, struct bytes view, struct bytes facts);
/* The stamp of `v` with the answer that it came for a walk-in. */
struct bytes stamp_as_walk_in(struct machine *m, const struct version *v);
bool stamp_is_of_walk_in(const struct sheet *s);
/* Counts the event's records that stand and came for walk-ins, from `end` backwards, until another
 * one stands. It leaves out the record with the hash `but`. */
int64_t stamp_count_walk_ins(struct book *b, name_id event, msec_t end, uint64_t but);
/* For stamp_make: her orders as a walk-in do not keep the new version `s` from being the first. */
struct bytes stamp_view_without_walk_ins(struct book *b, const struct sheet *s,
                                         const struct sheet *was, struct bytes view);
/* The version whose time the record has with `v`. */
const struct version *stamp_timing(const struct version *v, const struct sheet *was);
/* How near that day is to the birthday in the trait, which may be NULL. */
enum earning_birthday stamp_birthday_match(const struct schema_trait *t, struct bytes view,
                                           int32_t day);
/* Has the version this answer about the `if` or the `once` of its term? */
bool stamp_answers(const struct version *v, const struct earning_term *t,
                   enum earning_answer answer);
/* Did the record come after a later one, for a person who has left the lowest level? */
bool stamp_is_late(struct machine *m, const struct version *v, struct bytes view);
/* Has it a birthday's bonus from a trait that was written over a day after it? */
bool stamp_has_later_birthday(struct machine *m, const struct version *v, struct bytes view);
/* Was it rated at the level that the person has now? */
bool stamp_has_level(struct machine *m, const struct version *v, struct bytes view);
/* A spare counts after the records that followed it. It is still the first if none of those that
 * stand is older or may be a first one. Its version then takes this stamp to stamp_make. In the
 * scratch arena; empty otherwise. */
struct bytes stamp_of_spare(struct machine *m, const struct profile *p,
                            const struct record_message *r);
/* Does it earn by level? */
bool stamp_asks_level(const struct version *v);
/* Would `facts` bring the person to another level? */
bool stamp_level_changes(struct machine *m, struct bytes view, struct bytes facts);
/* Might another order of arrival have given other points of the counter at that place? */
bool stamp_is_doubtful(struct machine *m, const struct standing *s, size_t counter,
                       struct bytes view);

#endif
