#include "fold.h"

#include <cluster/rules.h>
#include <store/packing.h>

#include <assert.h>

enum { RETRY_MS = 60000, LOOK_MS = 200, HURRY_MS = 1000 };
enum { QUIET_MS = 10000, QUIET_ROWS = 5000 };

static struct turn *turn_of(const struct fold *f)
{
    return f->checkpoint->applier->group->turn;
}

void fold_ask(struct fold *f)
{
    /* So the fold that fulfils the wish has yet to choose its dictionary. */
    assert(f->covers < f->checkpoint->done);
    f->wanted = f->checkpoint->done;
    f->again_ms = 0;
}

void fold_hurry(struct fold *f)
{
    turn_of(f)->board->folds_hurried_ms = turn_of(f)->now + HURRY_MS;
}

static void start_job(struct fold *f, enum mail_kind kind)
{
    const struct applier *a = f->checkpoint->applier;
    struct mail *m = turn_job(a->group->turn, kind, a->group->shard);
    m->state = a->state;
    m->number = f->wanted > f->folded;
    m->yields = m->number && turn_of(f)->now >= turn_of(f)->board->folds_hurried_ms;
    assert(!f->is_out);
    f->is_out = true;
}

void fold_pause(struct fold *f)
{
    if (f->phase != FOLD_WRITING)
        return;
    assert(!f->is_out);
    board_end_fold(turn_of(f)->board, f->need);
    f->phase = FOLD_IDLE;
}

void fold_job_done(struct fold *f, const struct mail *job)
{
    const struct turn *t = turn_of(f);
    assert(f->is_out && (job->kind == MAIL_RETIRE ? f->is_retiring : f->phase == FOLD_WRITING));
    f->is_out = false;
    if (job->kind == MAIL_RETIRE) {
        f->is_retiring = job->code != ERR_OK;
        f->retired = f->is_retiring ? f->retired : f->folded;
        f->retire_ms = f->is_retiring ? t->now + LOOK_MS : 0;
    } else if (job->code != ERR_OK) {
        fold_pause(f);
        f->failures++;
        f->wanted = 0;
        f->again_ms = t->now + RETRY_MS;
    } else if (job->flag) {
        fold_pause(f);
        f->phase = FOLD_WRITTEN;
    }
}

/* The pause lets another shard take the turn. */
static void finish(struct fold *f, struct store *store)
{
    const struct turn *t = turn_of(f);
    assert(f->retired <= f->folded && f->folded <= f->covers && f->covers <= f->checkpoint->done);
    store_refresh(store);
    f->phase = FOLD_IDLE;
    f->folded = f->covers;
    f->is_retiring = true;
    f->done_ms = t->now;
    f->quiet_ms = 0;
    f->again_ms = t->now + 2 * t->tick_ms;
}

/* A checkpoint may have failed because only a fold can make room for it. */
static bool is_between_runs(const struct checkpoint *c)
{
    return c->phase == CHECKPOINT_IDLE || c->phase == CHECKPOINT_FAILED;
}

/* A quiet shard packs its files. It writes a checkpoint first, because a fold needs a run. Until
 * then its folds leave rows plain. A scrub of files that are mostly packed leaves none, or a second
 * fold would have to follow it. */
static enum store_packing choose_packing(struct fold *f, const struct store *store)
{
    struct turn *t = turn_of(f);
    if (machine_rules(f->checkpoint->applier->state->machine) < RULES_SERVED)
        return STORE_PACK_NONE; /* until the switch, the files keep their format */
    bool is_wanted = store_wants_packing(store);
    uint64_t rows = store_reads(store).rows;
    if (!is_wanted || f->quiet_ms == 0 || rows - f->quiet_rows > QUIET_ROWS) {
        f->quiet_ms = is_wanted ? t->now + QUIET_MS : 0;
        f->quiet_rows = rows;
        f->quiet_checkpoint = 0;
    }
    if (!is_wanted)
        return STORE_PACK_LARGE;
    turn_due_at_tick(t, f->quiet_ms);
    if (t->now >= f->quiet_ms && t->now >= f->again_ms && f->quiet_checkpoint == 0)
        f->quiet_checkpoint = checkpoint_ask(f->checkpoint);
    if (f->quiet_checkpoint && f->checkpoint->done >= f->quiet_checkpoint)
        return STORE_PACK_ANY;
    return STORE_PACK_RESTED;
}

static void begin_if_due(struct fold *f, struct store *store)
{
    struct turn *t = turn_of(f);
    enum store_packing packing = choose_packing(f, store);
    if (f->wanted <= f->folded && !store_wants_fold(store) && packing != STORE_PACK_ANY)
        return;
    turn_due_at_tick(t, f->again_ms);
    if (t->now < f->again_ms || !is_between_runs(f->checkpoint))
        return;
    f->need = (struct folds_need){store_disk_bytes(store), store_table_bytes(store)};
    if (!board_begin_fold(t->board, f->need))
        return;
    store_set_packing(store, packing);
    store_allow_stale_pieces(store, f->wanted <= f->folded);
    if (store_fold_begin(store))
        f->covers = f->checkpoint->done;
    f->phase = FOLD_WRITING;
}

void fold_advance(struct fold *f, bool is_interrupted)
{
    struct turn *t = turn_of(f);
    struct store *store = f->checkpoint->applier->state->store;
    if (store_is_fold_overdue(store))
        fold_hurry(f);
    if (f->is_out)
        return;
    if (f->phase == FOLD_WRITTEN)
        finish(f, store);
    if (is_interrupted) {
        fold_pause(f);
        return;
    }
    if (f->phase == FOLD_IDLE)
        begin_if_due(f, store);
    if (f->is_retiring && t->now >= f->retire_ms)
        start_job(f, MAIL_RETIRE);
    else if (f->phase == FOLD_WRITING)
        start_job(f, MAIL_FOLD);
    else if (f->is_retiring)
        turn_due_at_tick(t, f->retire_ms);
}
