#include "range.h"

enum { GATE_MS = 2000 };

static uint16_t founding_slots(const struct state_options *o)
{
    uint16_t n = o->founding_shards ? o->founding_shards : o->slots->founding_shards;
    return slot_range_at_founding(o->shard, n ? n : o->slots->n_shards).n;
}

/* A child has no slots until its fork. */
static bool is_same(const struct state *s, uint32_t named, uint32_t narrowed)
{
    uint32_t founding = founding_slots(&s->options), own = narrowed ? narrowed : founding;
    return named == COMMAND_SLOTS_ANY || (own > 0 && own == (named ? named : founding));
}

bool range_is_known(const struct state *s, const struct command *c)
{
    return !command_is(c->type, COMMAND_IS_WHOLE) || is_same(s, c->slots, index_slots(s->index));
}

bool range_fits(struct state *s, const struct command *c, struct reply *out)
{
    struct index_range range;
    if (range_is_known(s, c))
        return true;
    enum error_code code = index_get_range(s->index, clock_mono_ms() + GATE_MS, &range, NULL);
    if (code != ERR_OK)
        *out = (struct reply){.status = REPLY_ERROR,
                              .error = code,
                              .text = bytes_of_str("while waiting for pending index changes")};
    else if (is_same(s, c->slots, range.slots.n))
        return true;
    else
        *out = (struct reply){.status = REPLY_WRONG_SHARD, .cursor = range.split};
    return false;
}
