/* A task's progress as text and as JSON. */
#include <health/task_progress.h>

#include <health/amounts.h>
#include <health/tasks.h>

#include <stdarg.h>
#include <stdio.h>

__attribute__((format(printf, 2, 3))) static void say(struct task_progress_text *out,
                                                      const char *fmt, ...)
{
    size_t len = strlen(out->text);
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(out->text + len, sizeof out->text - len, fmt, args);
    va_end(args);
}

static unsigned percent_of(const struct task_progress *p)
{
    return (unsigned)(p->share * 100);
}

struct task_progress_text task_progress_figures(const struct task_progress *p)
{
    struct task_progress_text out = {""};
    say(&out, "%u %%", percent_of(p));
    if (p->bytes_total)
        say(&out, ", %s of %s", amount_bytes(p->bytes_done).text,
            amount_bytes(p->bytes_total).text);
    if (p->rate)
        say(&out, ", %s/s", amount_bytes(p->rate).text);
    if (p->pace < 100)
        say(&out, ", slowed to %u %% for requests", p->pace);
    if (p->left_ms >= 0)
        say(&out, ", %s left", amount_time(p->left_ms).text);
    return out;
}

static void say_behind(struct task_progress_text *out, const struct task_progress *p)
{
    if (p->behind_ms)
        say(out, ": cannot catch up on node %u, %s behind", p->node,
            amount_time(p->behind_ms).text);
    else
        say(out, ": cannot catch up, and needs another copy");
    say(out, "; waits for the load to fall");
}

struct task_progress_text task_step_text(const struct task_progress *p)
{
    static const char *const WORDS[] = {[STEP_COPYING] = "copying to",
                                        [STEP_INSTALLING] = "installing on",
                                        [STEP_PREPARING] = "preparing a copy for",
                                        [STEP_CATCHING_UP] = "catching up on",
                                        [STEP_WAITING] = "waiting for",
                                        [STEP_SETTLING] = "handing over",
                                        [STEP_AWAITING_LISTINGS] = "waiting for listings",
                                        [STEP_FORKING] = "forking",
                                        [STEP_PRUNING] = "pruning"};
    struct task_progress_text out = {""};
    if (p->step == STEP_REVERTING)
        say(&out, "taking back what is unfinished");
    if (p->step >= STEP_REVERTING)
        return out;
    if (p->child)
        say(&out, "splitting shard %u into %u and %u", p->shard, p->shard, p->child);
    else
        say(&out, "shard %u", p->shard);
    if (p->attempt > 1)
        say(&out, ", attempt %u", p->attempt);
    if (p->is_behind) {
        say_behind(&out, p);
        return out;
    }
    say(&out, ": %s", p->step == STEP_WAITING && !p->node ? "about to begin" : WORDS[p->step]);
    if (p->node)
        say(&out, " node %u", p->node);
    return out;
}

static void emit_step(struct emit *e, const struct task_progress *p)
{
    static const char *const NAMES[] = {
#define X(name, text) [STEP_##name] = (text),
        TASK_STEPS(X)
#undef X
    };
    emit_string(e, "step", NAMES[p->step]);
    if (p->step < STEP_REVERTING)
        emit_unsigned(e, "shard", p->shard);
    if (p->node)
        emit_unsigned(e, "node", p->node);
    if (p->child) {
        emit_unsigned(e, "child", p->child);
        emit_unsigned(e, "attempt", p->attempt);
    }
    emit_string(e, "text", task_step_text(p).text);
}

void task_progress_emit(struct emit *e, const struct oneid_task *t, const struct task_progress *p)
{
    if (!task_is_running(t))
        return;
    emit_object(e, "progress");
    emit_unsigned(e, "percent", percent_of(p));
    emit_unsigned(e, "bytes_done", p->bytes_done);
    emit_unsigned(e, "bytes_total", p->bytes_total);
    emit_unsigned(e, "bytes_per_s", p->rate);
    if (p->left_ms >= 0)
        emit_integer(e, "left_ms", p->left_ms);
    else
        emit_null(e, "left_ms");
    emit_unsigned(e, "pace_percent", p->pace);
    emit_bool(e, "is_behind", p->is_behind);
    emit_step(e, p);
    emit_end(e);
}
