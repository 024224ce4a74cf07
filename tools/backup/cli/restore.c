/* plan and restore. */
#include "audit_log.h"
#include "handover.h"
#include "outcome.h"

#include <base/alloc.h>
#include <base/own_address.h>
#include <cluster/generation.h>

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct restoring {
    const struct options *o;
    struct work work;
    struct plan plan;
    struct folders folders;
    struct outcome outcome;
};

static enum error_code open_work(struct restoring *r, const char *url, struct error *err)
{
    struct options o = *r->o;
    o.target = url;
    r->work.config = o.config;
    r->work.is_stopped = o.is_stopped;
    r->work.progress = progress_show;
    enum error_code rc = options_open_archive(&o, false, &r->work.archive, err);
    return rc == ERR_OK ? work_open(&r->work, err) : rc;
}

static enum error_code finish(struct restoring *r, enum error_code rc)
{
    progress_show(NULL, 0, 0);
    if (rc == ERR_OK)
        outcome_show_end(&r->outcome, &r->plan, &r->folders, r->o->is_json);
    folders_unlock(&r->folders);
    plan_close(&r->plan);
    work_close(&r->work);
    if (r->work.archive)
        archive_close(r->work.archive);
    buf_free(&r->outcome.affected);
    free(r);
    return rc;
}

/* --- making a plan --- */

/* An old log that was rotated may be compressed, and need not be read. */
static bool was_rotated_before(const char *path, msec_t ms)
{
    struct stat status;
    return fnmatch("*.jsonl", path, 0) != 0 && stat(path, &status) == 0 &&
           (msec_t)status.st_mtime * 1000 < ms - MSEC_PER_DAY;
}

/* `path`: one audit log, or a folder with those of routers. Sets `*has_any` if it finds one. */
static enum error_code read_audit_logs(const char *path, bool may_be_empty, bool *has_any,
                                       const struct audit_sink *sink, struct error *err)
{
    DIR *dir = opendir(path);
    *has_any |= !dir && !may_be_empty;
    if (!dir)
        return audit_log_read(path, sink, err);
    enum error_code rc = ERR_OK;
    bool has_log = false;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the stream is this thread's */
    for (const struct dirent *e; rc == ERR_OK && (e = readdir(dir)) != NULL;) {
        if (fnmatch("*audit*.jsonl*", e->d_name, FNM_PERIOD) != 0)
            continue;
        struct work_path file = work_path("%s/%s", path, e->d_name);
        has_log = *has_any = true;
        if (!was_rotated_before(file.text, sink->after_ms))
            rc = audit_log_read(file.text, sink, err);
    }
    (void)closedir(dir);
    if (!has_log && !may_be_empty)
        return error_set(err, ERR_NOT_FOUND, "%s has no audit log: no file is named *audit*.jsonl*",
                         path);
    return rc;
}

struct audited {
    const struct plan *plan;
    struct erased *own, *elsewhere;
};

static struct erased *place_erase(void *audited, one_id person, uint32_t generation, msec_t at_ms)
{
    const struct audited *a = audited;
    if (plan_owns_erase(a->plan, person, generation, at_ms))
        return a->own;
    return generation_is_rehearsal(generation) ? NULL : a->elsewhere;
}

static enum error_code refound(struct restoring *r, struct error *err)
{
    struct refounding how = {.erased = erased_new(),
                             .on_finding = outcome_note_finding,
                             .on_erased = outcome_note_erased,
                             .ctx = &r->outcome};
    struct audited audited = {&r->plan, how.erased, erased_new()};
    struct audit_sink sink = {r->plan.message->whole_until, place_erase, &audited};
    enum error_code rc = plan_look_elsewhere(&r->plan, &r->work, audited.elsewhere, err);
    if (rc == ERR_OK)
        rc = read_audit_logs(r->o->config->data, true, &r->outcome.has_audit_log, &sink, err);
    if (rc == ERR_OK && r->o->audit_log)
        rc = read_audit_logs(r->o->audit_log, false, &r->outcome.has_audit_log, &sink, err);
    if (rc == ERR_OK)
        rc = plan_finish(&r->plan, &r->work, &how, clock_wall_ms(), err);
    if (rc == ERR_OK)
        outcome_note_elsewhere(&r->outcome, &r->plan, audited.elsewhere);
    erased_free(audited.elsewhere);
    erased_free(how.erased);
    return rc;
}

static enum error_code make_plan(struct restoring *r, struct error *err)
{
    const struct options *o = r->o;
    if (o->at_ms && o->is_rewind)
        return error_set(err, ERR_USAGE, "give --at or --rewind, not both");
    struct plan_order order = {.at_ms = o->at_ms,
                               .is_rewind = o->is_rewind,
                               .generation = o->generation,
                               .is_resharded = o->is_resharded,
                               .replicas = o->replicas,
                               .is_rehearsal = o->is_rehearsal};
    enum error_code rc = open_work(r, o->target, err);
    if (rc == ERR_OK)
        rc = plan_cut(&r->plan, &r->work, &order, err);
    if (rc == ERR_OK)
        rc = refound(r, err);
    if (rc != ERR_OK)
        return rc;
    outcome_count_people(&r->outcome, r->plan.replay->offline);
    progress_show(NULL, 0, 0);
    if (!o->is_json)
        outcome_show_plan(&r->outcome, &r->plan, o->config);
    return ERR_OK;
}

static enum error_code save_plan(struct restoring *r, const char *path, struct error *err)
{
    r->outcome.plan_path = work_path("%s", path);
    return plan_save(&r->plan, &r->work, r->o->target, path, err);
}

enum error_code plan_command(const struct options *o, struct error *err)
{
    struct restoring *r = zalloc_or_abort(sizeof *r);
    r->o = o;
    enum error_code rc = make_plan(r, err);
    if (rc == ERR_OK && o->out)
        rc = save_plan(r, o->out, err);
    if (rc == ERR_OK && o->out)
        rc = outcome_save_affected(&r->outcome, o->out, err);
    return finish(r, rc);
}

/* --- restoring --- */

enum error_code restore_find_nodes(const struct options *o, node_id *nodes, size_t *n,
                                   struct error *err)
{
    const struct cluster_config *c = o->config;
    struct ifaddrs *own;
    *n = 0;
    if (getifaddrs(&own) != 0)
        return error_set_sys(err, ERR_IO, errno, "cannot get this machine's addresses");
    for (size_t i = 0; i < c->n_nodes; i++) {
        if (o->node ? c->nodes[i].id == o->node
                    : own_address_runs(own, c->nodes[i].listen, c->nodes[i].bind))
            nodes[(*n)++] = c->nodes[i].id;
    }
    freeifaddrs(own);
    if (*n > 0)
        return ERR_OK;
    if (o->node)
        return error_set(err, ERR_USAGE, "%s has no node %u", c->path, o->node);
    return error_set(err, ERR_CONFIG,
                     "%s has no node with an address of this machine; correct it, or give -n",
                     c->path);
}

static bool can_go_on(const struct options *o)
{
    return o->is_confirmed || (!o->is_json && isatty(STDIN_FILENO) == 1);
}

static enum error_code confirm(const struct restoring *r, struct error *err)
{
    char answer[16];
    if (epoch_is_rehearsal(r->plan.map.epoch) && !r->o->is_salvaged &&
        folders_check_rehearsal(&r->folders, r->o->config, err) != ERR_OK)
        return err->code;
    if (r->o->is_confirmed)
        return ERR_OK;
    (void)fflush(stdout);
    if (!can_go_on(r->o))
        return error_set(err, ERR_CANCELLED, "nothing was changed: --yes is needed");
    (void)fprintf(stderr, "\nRestore node");
    for (size_t i = 0; i < r->folders.n; i++)
        (void)fprintf(stderr, "%s %u", i ? "," : "", r->folders.nodes[i]);
    (void)fprintf(stderr, "? Old folders are kept. [y/N] ");
    if (fgets(answer, sizeof answer, stdin) && (answer[0] == 'y' || answer[0] == 'Y'))
        return ERR_OK;
    return error_set(err, ERR_CANCELLED, "nothing was changed");
}

/* The nodes of other machines must get the same plan. */
static enum error_code restore_from_archive(struct restoring *r, struct error *err)
{
    const struct options *o = r->o;
    enum error_code rc = make_plan(r, err);
    if (rc == ERR_OK)
        rc = confirm(r, err);
    if (rc != ERR_OK)
        return rc;
    struct work_path stem =
        work_path("%s/restore-%u", o->config->data, generation_of_epoch(r->plan.map.epoch));
    if (o->out || r->folders.n < o->config->n_nodes)
        rc = save_plan(r, o->out ? o->out : work_path("%s.plan", stem.text).text, err);
    return rc == ERR_OK ? outcome_save_affected(&r->outcome, stem.text, err) : rc;
}

/* Only erases after the cut count: the plan does not list those that the cut has. */
static enum error_code check_age(struct restoring *r, struct error *err)
{
    struct audited audited = {.plan = &r->plan, .own = erased_new()};
    struct audit_sink sink = {r->plan.message->whole_until + AUDIT_SLACK_MS, place_erase, &audited};
    enum error_code rc =
        read_audit_logs(r->o->config->data, true, &r->outcome.has_audit_log, &sink, err);
    if (rc == ERR_OK)
        rc = plan_check_age(&r->plan, &r->work, audited.own, err);
    erased_free(audited.own);
    return rc;
}

static enum error_code restore_from_plan(struct restoring *r, const char *url, struct error *err)
{
    const struct options *o = r->o;
    if (o->at_ms || o->is_rewind || o->is_resharded || o->audit_log || o->out || o->replicas ||
        o->generation != LINES_MAIN)
        return error_set(err, ERR_USAGE, "%s is a plan, which has fixed all but -n", o->target);
    enum error_code rc = open_work(r, url, err);
    if (rc == ERR_OK)
        rc = plan_load(&r->plan, &r->work, o->target, err);
    if (rc == ERR_OK && o->is_rehearsal && !epoch_is_rehearsal(r->plan.map.epoch))
        rc = error_set(err, ERR_USAGE,
                       "%s is no plan of a rehearsal; make one with plan --rehearse", o->target);
    if (rc == ERR_OK)
        rc = check_age(r, err);
    if (rc == ERR_OK && !o->is_json)
        outcome_show_cluster(&r->plan, o->config);
    if (rc == ERR_OK)
        rc = confirm(r, err);
    return rc == ERR_OK ? plan_repeat(&r->plan, &r->work, r->folders.nodes, r->folders.n, err) : rc;
}

enum error_code restore_command(const struct options *o, struct error *err)
{
    struct restoring *r = zalloc_or_abort(sizeof *r);
    struct work_path url;
    struct handover note = {0};
    r->o = o;
    enum error_code rc = restore_find_nodes(o, r->folders.nodes, &r->folders.n, err);
    if (rc == ERR_OK && o->is_rehearsal) /* before the lock, whose refusal advises a stop */
        rc = folders_check_rehearsal(&r->folders, o->config, err);
    if (rc == ERR_OK && can_go_on(o))
        rc = folders_lock(&r->folders, o->config, err);
    if (rc == ERR_OK)
        rc = plan_read_url(o->target, &url) ? restore_from_plan(r, url.text, err)
                                            : restore_from_archive(r, err);
    if (rc == ERR_OK)
        rc = handover_write(o, &r->work, &r->plan, &r->outcome, &note, err);
    if (rc == ERR_OK)
        rc = folders_fill(&r->folders, &r->work, &r->plan, err);
    if (rc == ERR_OK)
        rc = handover_keep(&note, err);
    handover_close(&note);
    r->outcome.is_restored = rc == ERR_OK;
    return finish(r, rc);
}
