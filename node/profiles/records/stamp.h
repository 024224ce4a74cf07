/* A record's stamp (proto/earning.h): the person's level and birthday, as the record found them. */
#ifndef PROFILES_STAMP_H
#define PROFILES_STAMP_H

#include "machine_internal.h"
#include "sheet.h"

/* The stamp for a new version of the sheet `was` (NULL: none), in the scratch arena. It keeps the
 * answers that the record has. `view` is the person's before the message, which brings `facts`. */
struct bytes stamp_make(struct machine *m, const struct version *v, const struct sheet *was,
                        struct bytes view, struct bytes facts);

#endif
