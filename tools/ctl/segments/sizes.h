/* segment sizes: the daily sizes of saved segments, as a table. */
#ifndef CTL_SIZES_H
#define CTL_SIZES_H

#include "session.h"

/* Returns the exit status. */
int sizes_show(struct session *s, const struct options *o);

#endif
