/* Looks inside a machine, for tests and the simulation. */
#ifndef MACHINE_PROBES_H
#define MACHINE_PROBES_H

#include <profiles/machine.h>

struct machine_profile {
    one_id id;
    uint8_t state; /* PROFILE_LIVE, ... */
    uint32_t epoch;
    one_id target;
    const struct holder *ids;
    size_t n_ids;
    const one_id *absorbed;
    size_t n_absorbed;
    struct bytes view; /* join of its fragments, recomputed */
};
typedef void (*machine_profile_cb)(void *ctx, const struct machine_profile *p);
void machine_each_profile(struct machine *m, struct arena *arena, machine_profile_cb cb, void *ctx);
bool machine_index_entry(struct machine *m, struct identity i, one_id *profile, uint32_t *version);
/* Whether the live or merging profile `p` remembers the message. */
bool machine_has_message(struct machine *m, one_id p, struct bytes message_id);

#endif
