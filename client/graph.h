/* Identity graphs, previews and refused links (people.h). */
#ifndef CLIENT_GRAPH_H
#define CLIENT_GRAPH_H

#include "call.h"

/* Gets the graph of the person of `id`. */
struct step graph_step(struct named_identity id, step_cb then);

/* A change that cannot be made gives ONEID_ERR_CONFLICT, with the graph only. */
extern const struct result_type PREVIEW_RESULT;

#endif
