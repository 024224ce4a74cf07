#include "lag.h"

#include "replica_internal.h"

void replica_set_applied(struct replica *r, uint64_t index)
{
    r->lags.state_applied = index;
}

static bool is_far_behind(const struct replica *r, uint64_t last)
{
    uint64_t applied = r->lags.state_applied;
    if (applied < r->entries.first)
        applied = r->entries.first - 1;
    return r->options.lag_bytes > 0 && last > applied + LAG_ENTRIES &&
           replica_walk_back(r, last, applied, UINT64_MAX, r->options.lag_bytes) > applied;
}

void lag_tell(const struct replica *r, struct message *m)
{
    if (m->type != MESSAGE_APPEND_RESULT)
        return;
    m->rm.append_entries_result.features &= LAG_FEATURE - 1;
    if (is_far_behind(r, entries_last(&r->entries)))
        m->rm.append_entries_result.features |= LAG_FEATURE;
}

bool lag_is_known(const struct replica *r, uint64_t id)
{
    if (id == r->options.id)
        return is_far_behind(r, r->floor);
    for (size_t i = 0; i < LAGS_MAX; i++) {
        if (r->lags.ids[i] == id)
            return true;
    }
    return false;
}

void lag_hear(struct replica *r, uint64_t from, struct message *m)
{
    if (m->type != MESSAGE_APPEND_RESULT)
        return;
    uint64_t *ids = r->lags.ids;
    bool lags = m->rm.append_entries_result.features & LAG_FEATURE;
    m->rm.append_entries_result.features &= LAG_FEATURE - 1;
    for (size_t i = 0; i < LAGS_MAX; i++) {
        if (ids[i] == from || (ids[i] && !member_is_there(r, ids[i])))
            ids[i] = 0;
        if (lags && ids[i] == 0) {
            ids[i] = from;
            lags = false;
        }
    }
}
