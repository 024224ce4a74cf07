#include "openings.h"
#include "copies.h"

#include <base/hash.h>

bool openings_is_withheld(struct machine *m, const struct effect_event *e)
{
    const struct command *c = e->command;
    if (!c->is_opening)
        return false;
    const uint64_t message = hash64_seed(c->message_id, c->scope);
    return !memory_has(m, &e->person->memory, message) &&
           !copies_is_spared(m, e->person, c, message);
}
