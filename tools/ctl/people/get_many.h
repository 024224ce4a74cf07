/* get -: the profiles of many keys. */
#ifndef CTL_GET_MANY_H
#define CTL_GET_MANY_H

#include "options.h"

#include <formats/names.h>

/* Reads keys from standard input; returns the exit status. */
int get_many(const struct options *o, const struct names *fields);

#endif
