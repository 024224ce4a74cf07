/* Finds the other people of refused links, within the caller's scope and masks. */
#ifndef PEOPLE_OTHERS_H
#define PEOPLE_OTHERS_H

#include "job.h"

#include <formats/refused.h>

/* Fills `o`, which has its identities and lives as long as the exchange. `self`: their person. With
 * 0 they are searched for, and only the people who have given one count. `then` always runs,
 * perhaps at once: a failure makes `o` partial. */
void others_find(struct job *j, struct others *o, uint64_t self, void (*then)(struct job *j));

#endif
