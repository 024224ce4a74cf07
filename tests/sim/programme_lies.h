/* Mutations of earning, pending points and consent. */
#ifndef SIM_PROGRAMME_LIES_H
#define SIM_PROGRAMME_LIES_H

#include "sim.h"

void programme_lies_on_command(struct world *w, struct command *c);

#endif
