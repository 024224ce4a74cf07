/* get -: the profiles of many keys. */
#ifndef CTL_GET_MANY_H
#define CTL_GET_MANY_H

#include "options.h"
#include "show.h"

/* Reads keys from standard input; returns the exit status. */
int get_many(const struct options *o);

/* --- person.c --- */
/* Writes the profile's members into a JSON object that is open. */
void person_emit(struct emit *e, const struct oneid_profile *p);
void person_show(FILE *out, const struct oneid_profile *p);

#endif
