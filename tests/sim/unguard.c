#include "unguard.h"

#include <guard.h>

void unguard_reads(struct replica *r)
{
    guard_switch_off(r, r->guards_off | GUARD_READ_QUORUM);
}

void unguard_rollbacks(struct replica *r, bool has_no_witnesses, bool keeps_match)
{
    guard_switch_off(r, r->guards_off | (has_no_witnesses ? GUARD_WITNESS : 0) |
                            (keeps_match ? GUARD_FORGET_MATCH : 0));
}
