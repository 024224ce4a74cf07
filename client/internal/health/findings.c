/* Lists of findings: building, comparing and writing them. */
#include "health_internal.h"

#include <base/alloc.h>
#include <formats/codes.h>

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

const char *finding_name(enum finding_kind kind)
{
    static const char *const NAMES[] = {
#define X(name, text) [FINDING_##name] = (text),
        FINDING_LIST(X)
#undef X
    };
    return NAMES[kind];
}

void findings_close(struct findings *f)
{
    free(f->list);
    for (size_t i = 0; i < WARNING_KINDS; i++)
        buf_free(&f->unlisted[i]);
    buf_free(&f->totals);
    *f = (struct findings){0};
}

static struct finding *add(struct findings *f)
{
    f->list = grow_or_abort(f->list, f->n, &f->cap, sizeof *f->list);
    return &f->list[f->n++];
}

struct finding *finding_add(struct look *l, enum finding_kind kind)
{
    struct finding *x = add(l->out);
    *x = (struct finding){.kind = kind};
    return x;
}

static bool is_same(const struct finding *a, const struct finding *b)
{
    return a->kind == b->kind && a->shard == b->shard && a->node == b->node &&
           a->router == b->router;
}

static bool has(const struct findings *f, const struct finding *x)
{
    for (size_t i = 0; i < f->n; i++) {
        if (is_same(&f->list[i], x))
            return true;
    }
    return false;
}

bool findings_confirm(struct findings *f, struct findings *again)
{
    struct findings both = {0};
    for (size_t i = 0; i < again->n; i++) {
        if (has(f, &again->list[i]))
            *add(&both) = again->list[i];
    }
    bool is_clear = both.n > 0 || again->n == 0;
    findings_close(f);
    *f = is_clear ? both : *again;
    if (!is_clear)
        *again = (struct findings){0};
    return is_clear;
}

void finding_says(struct finding *f, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(f->what, sizeof f->what, fmt, args);
    va_end(args);
}

void finding_remedy(struct finding *f, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(f->remedy, sizeof f->remedy, fmt, args);
    va_end(args);
}

void finding_emit(struct emit *e, const struct finding *f)
{
    emit_object(e, NULL);
    emit_string(e, "finding", finding_name(f->kind));
    if (f->shard)
        emit_unsigned(e, "shard", f->shard - 1U);
    if (f->node)
        emit_unsigned(e, "node", f->node);
    codes_emit_string(e, "text", f->what);
    codes_emit_string(e, "remedy", f->remedy);
    emit_end(e);
}

void findings_emit(struct emit *e, const struct findings *f)
{
    emit_array(e, "cluster");
    for (size_t i = 0; i < f->n; i++)
        finding_emit(e, &f->list[i]);
    emit_end(e);
    warnings_emit(e, f);
}
