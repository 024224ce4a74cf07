#include "change_files.h"

#include "session.h"

#include <base/alloc.h>
#include <cluster/config.h>
#include <formats/envelope_monitor.h>
#include <health/health.h>
#include <importer/key_notes.h>
#include <importer/table.h>

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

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

static bool is_same_file(const char *a, const char *b)
{
    struct stat one, other;
    return a && stat(a, &one) == 0 && stat(b, &other) == 0 && one.st_dev == other.st_dev &&
           one.st_ino == other.st_ino;
}

static bool is_mapping_of_feed(const struct cluster_config *config, const char *path)
{
    for (size_t i = 0; config && i < config->n_feeds; i++) {
        for (size_t k = 0; k < config->feeds[i].n_tables; k++) {
            if (is_same_file(path, config->feeds[i].tables[k].mapping))
                return true;
        }
    }
    return false;
}

void change_files_tell_undated(const struct table *t, const struct cluster_config *config,
                               const char *map_path)
{
    const struct column_map *m = &t->map;
    if (t->envelope || m->event || column_map_find(m, COLUMN_EVENT) ||
        column_map_find(m, COLUMN_TIME))
        return;
    if (is_mapping_of_feed(config, map_path))
        complain("note: this list has no time, so it beats each change from before now. If members "
                 "have changed since its export, undo this import, and date the list "
                 "(docs/reference/envelopes.md#members)");
}

/* The table that --table names, or else one with this mapping. False: several have it. */
static bool find_table(const struct cluster_config *config, const struct options *o,
                       struct key_notes_claim *c)
{
    bool is_clear = true;
    for (size_t i = 0; config && i < config->n_feeds; i++) {
        const struct cluster_feed *f = &config->feeds[i];
        for (size_t k = 0; k < f->n_tables; k++) {
            const bool is_named = o->table && strcmp(f->tables[k].name, o->table) == 0;
            if (!is_named && !is_same_file(o->map, f->tables[k].mapping))
                continue;
            is_clear &= !c->table || strcmp(c->table, f->tables[k].name) == 0;
            c->feed = f->name;
            c->table = f->tables[k].name;
            if (is_named)
                return true;
        }
    }
    return is_clear;
}

enum error_code change_files_choose_ids(struct session *s, const struct options *o, struct table *t,
                                        struct error *err)
{
    struct key_notes_claim c = {.map = &t->map};
    struct key_notes_plan plan = {.claims = &c, .n_claims = 1, .config = s->config};
    struct key_notes notes = {0};
    enum error_code rc = ERR_OK;
    if (!key_notes_map_shares_ids(&t->map))
        return ERR_OK;
    if (!find_table(s->config, o, &c))
        return error_set(err, ERR_CONFIG,
                         "several tables of feeds have this mapping; give the pattern as --table");
    plan.is_trial = c.feed != NULL;
    if (c.feed) {
        rc = key_notes_claim(s->client, &plan, &notes, err);
        t->pattern = c.is_per_table ? c.table : NULL;
    } else if (o->table && !o->envelope) {
        c.is_per_table = true;
    } else if (!o->preview && session_may_be_admin(s)) {
        (void)key_notes_claim(s->client, &plan, &notes, &(struct error){0});
    }
    if (c.is_per_table)
        t->map.message_ids = COLUMN_IDS_PER_TABLE;
    buf_free(&notes.value);
    return rc;
}
