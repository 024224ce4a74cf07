/* The changes that take something away from a record, and so may cost a gift (take_back.h). */
#ifndef PROFILES_SHRINKING_H
#define PROFILES_SHRINKING_H

#include "records.h"
#include "standing.h"

bool shrinking_is_in(const struct standing *was, const struct standing *now);
bool shrinking_takes_away(struct machine *m, const struct records_plan *plan);
int32_t shrinking_day(const struct sheet *was, const struct sheet *now);
bool shrinking_voids_grant(const struct command *c);

#endif
