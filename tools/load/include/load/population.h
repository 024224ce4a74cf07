/* Builds a generator from the command line and the cluster file. */
#ifndef LOAD_POPULATION_H
#define LOAD_POPULATION_H

#include <base/error.h>
#include <cluster/config.h>
#include <gen/gen.h>
#include <load/options.h>

enum { POPULATION_DAYS = 120 }; /* days that the events span, today included */

/* The first instant of a day in the zone set by clock_set_timezone. */
msec_t population_day_start(int32_t day);
/* ERR_INVALID, ERR_USAGE. The zone must have been set. */
enum error_code population_init(const struct load_options *o, struct gen *g, int32_t *today,
                                struct error *err);

#endif
