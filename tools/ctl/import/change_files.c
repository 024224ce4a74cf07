#include "change_files.h"

#include <base/alloc.h>
#include <formats/envelope_monitor.h>
#include <health/health.h>

#include <inttypes.h>
#include <stdio.h>

enum { LINES_SHOWN = 20 };

struct warned_lines {
    uint64_t n, first[LINES_SHOWN], last;
    char detail[FEED_WARNING_DETAIL_SIZE];
};

struct change_files {
    size_t file;
    msec_t latest_ms;
    uint64_t n_deletes;
    struct warned_lines warned[FEED_WARNINGS];
    struct envelope_monitor monitor;
};

static void on_warning(void *files, enum feed_warning kind, const char *detail)
{
    struct change_files *f = files;
    struct warned_lines *w = &f->warned[kind];
    if (f->monitor.offset <= w->last) /* a preview reads the first lines twice */
        return;
    w->last = f->monitor.offset;
    if (w->n < LINES_SHOWN)
        w->first[w->n] = w->last;
    if (w->n++ == 0)
        (void)snprintf(w->detail, sizeof w->detail, "%s", detail);
}

void change_files_begin(struct change_files **files, size_t file, struct envelope *v)
{
    struct change_files *f = *files = *files ? *files : zalloc_or_abort(sizeof *f);
    struct envelope_monitor *m = &f->monitor;
    msec_t latest_ms = file == f->file ? m->former_latest_ms : f->latest_ms;
    msec_t own_ms = file == f->file ? m->former_own_ms : m->own_ms;
    memset(f, 0, sizeof *f);
    f->file = file;
    m->warn = on_warning;
    m->ctx = f;
    m->at = (struct envelope_position){
        .first = 1, .latest_ms = &f->latest_ms, .n_deletes = &f->n_deletes};
    m->former_latest_ms = file > 0 ? latest_ms : 0;
    m->former_own_ms = own_ms;
    envelope_set_monitor(v, m);
}

static void show(enum feed_warning kind, const char *path, const char *detail,
                 const struct warned_lines *w)
{
    const struct warning_words *words = warning_of_feeds(kind);
    (void)fprintf(stderr, "warning: %s: %s%s%s%s", words->name, words->text, path ? path : "",
                  path ? ": " : "", detail);
    for (uint64_t i = 0; i < w->n && i < LINES_SHOWN; i++)
        (void)fprintf(stderr, "%sline %" PRIu64, i > 0 || detail[0] ? ", " : "", w->first[i]);
    if (w->n > LINES_SHOWN)
        (void)fprintf(stderr, " and %" PRIu64 " more", w->n - LINES_SHOWN);
    (void)fprintf(stderr, "\n    remedy: %s\n", words->remedy);
}

void change_files_warn(const struct change_files *files, const char *path)
{
    const struct envelope_monitor *m = &files->monitor;
    for (enum feed_warning kind = 0; kind < FEED_WARNINGS; kind++) {
        const struct warned_lines *w = &files->warned[kind];
        if (kind == FEED_WARNING_SKIPS && !m->has_taken && m->n_skipped > 0)
            show(kind, path, m->skipped, w);
        else if (w->n > 0)
            show(kind, path, w->detail, w);
    }
}
