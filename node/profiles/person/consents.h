/* A person's consent at the shard (proto/consent.h). */
#ifndef PROFILES_CONSENTS_H
#define PROFILES_CONSENTS_H

#include "machine_internal.h"

#include <proto/graph.h>

/* Bytes of a person's statements. Those that change the state have as much again. */
enum { CONSENTS_ROOM_BYTES = 32 << 10 };

/* The facts of an event, with the FACT_CONSENT of each statement. Without room, a yes is left out,
 * and a no counts without its statement. An undated no is at least as of `arrived_ms`, because a
 * router's time may lag, and then beats each stored yes. A list's unchanged no keeps its time. */
struct bytes consents_admit(struct machine *m, struct bytes view, struct bytes event,
                            msec_t arrived_ms, bounds_left_out_cb left_out, void *ctx);
/* The withdrawals among stored facts, in the scratch arena. */
struct bytes consents_noes_in(struct machine *m, struct bytes facts);
/* The withdrawals of an event, as consents_admit would take them now. May load the view. */
struct bytes consents_noes_of(struct machine *m, struct profile *p, struct bytes event);
/* Copies withdrawals that the view has to each bridging identity, so that all sides keep them if
 * the person parts. No identity becomes firm. */
void consents_spread(struct machine *m, one_id person, uint32_t import, struct bytes noes);
/* Sets the consents of `out`, in the scratch arena. */
void consents_shape(struct machine *m, struct bytes view, struct profile_view *out);
/* Lists each no of the `whole` view that a side of an unlink lacks. */
void consents_shape_lost(struct machine *m, struct bytes whole, struct bytes stays,
                         struct bytes leaves, Oneid__V1__Graph *out);
/* Packs the Consents of a profile whose view is loaded. False: no memory. */
bool consents_pack(struct machine *m, struct profile *p, struct arena *arena, struct bytes *out);

#endif
