#include "state.h"

#include <assert.h>
#include <stddef.h>

#define ANY 0
#define STAYS 0

/* The first row that fits counts. A move without a row is a fault. */
static const struct row {
    enum query_move move;
    enum query_stage stage;
    enum query_pass pass;
    enum query_stage next_stage;
    enum query_pass next_pass;
} ROWS[] = {
    {MOVE_WISH, ANY, ANY, STAYS, STAYS},

    {MOVE_BEGIN, STAGE_FOLLOWS, PASS_IDLE, STAYS, PASS_READS},
    {MOVE_BEGIN, STAGE_SURVEYED, PASS_IDLE, STAGE_EDITED, PASS_MARKS},
    {MOVE_BEGIN, ANY, PASS_IDLE, STAYS, PASS_MARKS},
    {MOVE_BEGIN, ANY, PASS_BROKEN, STAYS, PASS_MARKS},

    {MOVE_READ, ANY, PASS_READS, STAYS, PASS_MERGES},
    {MOVE_READ, ANY, PASS_MARKS, STAYS, PASS_MERGES},

    {MOVE_MERGE, STAGE_EDITED, PASS_MERGES, STAGE_SURVEYED, PASS_IDLE},
    {MOVE_MERGE, ANY, PASS_MERGES, STAYS, PASS_SETTLES},
    {MOVE_END, ANY, PASS_SETTLES, STAGE_FOLLOWS, PASS_IDLE},

    {MOVE_FAIL, ANY, PASS_READS, STAYS, PASS_IDLE},
    {MOVE_FAIL, ANY, PASS_MARKS, STAYS, PASS_BROKEN},
    {MOVE_FAIL, ANY, PASS_MERGES, STAYS, PASS_BROKEN},

    {MOVE_APPROVE, STAGE_SURVEYED, PASS_IDLE, STAGE_CORRECTS, STAYS},
};

static const enum query_wish NEXT_WISH[MOVES][WISHES] = {
    [MOVE_WISH] = {[WISH_NONE] = WISH_OPEN, [WISH_TAKEN] = WISH_OPEN},
    [MOVE_BEGIN] = {[WISH_OPEN] = WISH_TAKEN},
    [MOVE_FAIL] = {[WISH_TAKEN] = WISH_OPEN},
};

static const struct row *find_row(struct query_state s, enum query_move move)
{
    for (const struct row *r = ROWS; s.stage && r < ROWS + sizeof ROWS / sizeof *ROWS; r++) {
        if (r->move == move && (!r->stage || r->stage == s.stage) &&
            (!r->pass || r->pass == s.pass))
            return r;
    }
    return NULL;
}

bool state_allows(struct query_state s, enum query_move move)
{
    return find_row(s, move) != NULL;
}

static void check(struct query_state s)
{
    assert(s.stage > STAGE_NONE && s.stage < STAGES && s.pass > 0 && s.pass < PASSES);
    assert(s.pass != PASS_SETTLES || state_sends(s));
    assert(s.pass != PASS_READS || s.stage == STAGE_FOLLOWS);
    assert(s.stage != STAGE_SURVEYED || s.pass == PASS_IDLE);
    assert(s.wish != WISH_TAKEN || state_is_passing(s));
}

/* The brake has nothing to judge for a query without rows. A dry pass does not outlive its copy,
 * and neither does a confirmation of its count. */
struct query_state state_resume(Oneid__Feed__QueryProgress *p, uint64_t file, bool has_rows)
{
    if (p->judged_file != file) {
        p->judged_file = has_rows ? 0 : file;
        p->is_edited = has_rows;
        p->since_ms = 0;
        p->brake_allowed = 0;
    }
    const struct query_state s = {.stage = p->judged_file != file   ? STAGE_EDITED
                                           : p->is_edited           ? STAGE_CORRECTS
                                           : p->passed_file != file ? STAGE_LOADS
                                                                    : STAGE_FOLLOWS,
                                  .pass = p->is_marking ? PASS_BROKEN : PASS_IDLE,
                                  .wish = p->wants_pass ? WISH_OPEN : WISH_NONE};
    check(s);
    return s;
}

void state_wish_stored(Oneid__Feed__QueryProgress *p)
{
    p->wants_pass = true;
}

void state_move(struct query_state *s, enum query_move move, Oneid__Feed__QueryProgress *p,
                uint64_t file)
{
    const struct row *r = find_row(*s, move);
    assert(r);
    s->stage = r->next_stage ? r->next_stage : s->stage;
    s->pass = r->next_pass ? r->next_pass : s->pass;
    s->wish = NEXT_WISH[move][s->wish] ? NEXT_WISH[move][s->wish] : s->wish;
    if (s->wish == WISH_TAKEN && !state_is_passing(*s))
        s->wish = WISH_NONE;
    check(*s);

    p->judged_file = state_sends(*s) ? file : 0;
    p->passed_file = s->stage == STAGE_FOLLOWS ? file : p->passed_file;
    p->is_edited = s->stage != STAGE_LOADS && s->stage != STAGE_FOLLOWS;
    p->is_marking = s->pass >= PASS_BROKEN && s->pass <= PASS_MERGES;
    p->wants_pass = s->wish != WISH_NONE;
}
