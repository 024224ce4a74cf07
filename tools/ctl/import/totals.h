/* Makes the totals in an import's summary those of what the cluster has taken. */
#ifndef CTL_TOTALS_H
#define CTL_TOTALS_H

#include "table_setup.h"

/* Rewrites the findings of each file. All rows must have their answers. */
void totals_restate(struct table_setup *s);

#endif
