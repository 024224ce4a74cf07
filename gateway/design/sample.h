/* The points of a sample order, by the code that routers and shards use. */
#ifndef DESIGN_SAMPLE_H
#define DESIGN_SAMPLE_H

#include <base/emit.h>
#include <base/error.h>
#include <cluster/schema.h>

/* Adds them to an open object. ERR_CONFIG: the sample does not fit the schema. ERR_NOMEM. */
enum error_code sample_emit(struct bytes json, const struct schema *s, struct arena *arena,
                            struct emit *e, struct error *err);

#endif
