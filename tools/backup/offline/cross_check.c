#include <offline/cross_check.h>

#include <cross/cross.h>
#include <offline/settle.h>

/* A page walks the shard's memtables, which may hold its whole state. */
enum { PAGE_ROWS = 1 << 17, PASSES_MAX = 24 };

struct listener {
    cross_report_cb cb;
    void *ctx;
};

static void on_finding(void *ctx, const Oneid__V1__CrossFinding *f)
{
    const struct listener *l = ctx;
    struct cross_identity id = {f->ns, bytes_of(f->value.data, f->value.len)};
    struct cross_report r = {.kind = f->kind,
                             .text = f->text,
                             .profile = f->profile,
                             .other = f->other,
                             .is_mended = f->is_mended,
                             .is_lost = f->is_lost,
                             .ids = &id,
                             .n_ids = id.value.len > 0};
    l->cb(l->ctx, &r);
}

static struct cross_outcome run_pass(struct offline *o, enum cross_mode mode, struct listener *l)
{
    struct arena arena = {0};
    struct reply reply;
    struct cross *x =
        cross_new(&(struct cross_options){.map = o->map,
                                          .schema = machine_schema(o->shards[0].machine),
                                          .mode = mode,
                                          .page_rows = PAGE_ROWS,
                                          .on_finding = on_finding,
                                          .ctx = l});
    for (const struct cross_call *call; (call = cross_next(x));) {
        offline_ask(o, call->shard, &call->command, &arena, &reply);
        cross_reply(x, call->number, &reply);
        arena_reset(&arena);
    }
    struct cross_outcome outcome = *cross_outcome(x);
    cross_free(x);
    arena_close(&arena);
    if (outcome.error.code == ERR_OK)
        (void)offline_error(o, &outcome.error);
    return outcome;
}

static size_t count_written(const struct offline *o)
{
    size_t bytes = 0;
    for (size_t i = 0; i < o->n_shards; i++)
        bytes += o->shards[i].written.len;
    return bytes;
}

static enum error_code result_of(const struct cross_outcome *outcome, struct error *err)
{
    if (outcome->error.code != ERR_OK && err)
        *err = outcome->error;
    return outcome->error.code;
}

/* A merge that cannot finish before a mend may finish after it, so only the last settling counts.
 * It is over when a pass and its settling have written nothing. */
static enum error_code mend_all(struct offline *o, struct listener *l, struct error *err)
{
    struct cross_outcome outcome = {0};
    enum error_code settled = ERR_OK;
    size_t written = SIZE_MAX;
    for (int pass = 0; pass < PASSES_MAX && written != count_written(o); pass++) {
        written = count_written(o);
        outcome = run_pass(o, CROSS_MEND, l);
        if (outcome.error.code != ERR_OK)
            return result_of(&outcome, err);
        settled = offline_settle(o, err);
    }
    if (outcome.found == 0 && outcome.postponed == 0)
        return settled;
    outcome = run_pass(o, CROSS_FIND, l);
    if (outcome.error.code != ERR_OK)
        return result_of(&outcome, err);
    return outcome.found == 0 ? settled
                              : error_set(err, ERR_CORRUPT, "%llu findings cannot be mended",
                                          (unsigned long long)outcome.found);
}

enum error_code offline_cross_check(struct offline *o, bool mend, cross_report_cb cb, void *ctx,
                                    struct error *err)
{
    struct listener l = {cb, ctx};
    for (size_t i = 0; i < o->n_shards; i++) {
        if (!o->shards[i].machine)
            return error_set(err, ERR_USAGE, "the cross-check needs shard %zu, too", i);
    }
    if (mend)
        return mend_all(o, &l, err);
    struct cross_outcome outcome = run_pass(o, CROSS_FIND, &l);
    return result_of(&outcome, err);
}
