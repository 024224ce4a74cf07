/* Reads Segment calls among the lines of an import. The first one fetches the cluster's schema. */
#ifndef CTL_IMPORT_CALLS_H
#define CTL_IMPORT_CALLS_H

#include "session.h"

#include <cluster/schema_version.h>
#include <formats/sdk.h>

/* Zero it to start. */
struct import_calls {
    struct schema_version *schema;
    struct sdk_reader *reader;
    enum oneid_code failure; /* not ONEID_OK: there is no schema, and the import must stop */
};

/* The event lives until the next call. NULL: the complaint explains the refusal or the failure. */
const struct oneid_event *import_calls_read(struct import_calls *c, const struct session *s,
                                            struct bytes line, struct complaint *complaint);
void import_calls_close(struct import_calls *c);

#endif
