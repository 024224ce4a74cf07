/* Converts a cluster's profile for comparison with the expected one. */
#ifndef LOAD_VIEW_H
#define LOAD_VIEW_H

#include <gen/model.h>
#include <oneid/oneid.h>

/* `out` borrows from the profile. False: it holds more than a generated profile can. */
bool load_view_of(const struct oneid_profile *p, struct gen_view *out);

#endif
