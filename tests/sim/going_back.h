/* A restore to a time before an erase, from an archive that has the erase. */
#ifndef SIM_GOING_BACK_H
#define SIM_GOING_BACK_H

#include "cut.h"

/* Does nothing if the erase that it draws is in the cut. */
void going_back_check(const struct cut *to);

#endif
