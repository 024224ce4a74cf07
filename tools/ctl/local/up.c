/* up, down, ps: the processes of this machine. */
#include "up.h"

#include "admin/keygen.h"
#include "commands.h"
#include "here.h"
#include "interrupt.h"
#include "session.h"
#include "health/probe.h"

#include <base/file.h>
#include <base/clock.h>
#include <cluster/rules.h>
#include <health/majority.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { SERVING_MS = 120000, PING_MS = 1000, LOG_LINES = 15, LINE_SIZE = 1100 };
enum { DAMAGED_PINGS = 3 }; /* damaged replicas get this long to fetch a sound state */
enum { SWITCH_MS = 10000 }; /* a router gets this long to reach the last node */

struct start {
    const struct options *o;
    const struct cluster_config *config;
    struct processes here;
    bool is_spread;    /* other machines have processes too */
    bool is_damaged;   /* some files are; that is no reason to stop the rest */
    msec_t end_ms;     /* monotonic */
    char awaited[300]; /* what is still missing, for the message at the deadline */
};

/* One up or down at a time. The lock lasts until the descriptor is closed; -1: reported. */
static int lock_folder(const char *folder)
{
    struct error err;
    int fd = file_lock_folder(folder, false);
    if (fd < 0 && errno == EWOULDBLOCK) {
        complain("waiting for another up or down in %s", folder);
        fd = file_lock_folder(folder, true);
    }
    if (fd < 0) {
        (void)error_set_sys(&err, ERR_IO, errno, "%s", folder);
        complain("%s", err.msg);
    }
    return fd;
}

/* --- logs --- */

/* Positioned at the first line of this start. NULL: it cannot be read. */
static FILE *open_log(const struct process *p)
{
    char path[PATH_MAX];
    process_path(p, "log", path);
    FILE *log = fopen(path, "re");
    if (log)
        (void)fseeko(log, p->log_from, SEEK_SET);
    return log;
}

static bool has_logged(const struct process *p, const char *text)
{
    char line[LINE_SIZE];
    bool found = false;
    FILE *log = open_log(p);
    if (!log)
        return false;
    while (!found && fgets(line, sizeof line, log))
        found = strstr(line, text) != NULL;
    (void)fclose(log);
    return found;
}

static void show_log(const struct process *p, const char *what)
{
    char path[PATH_MAX], lines[LOG_LINES + 1][LINE_SIZE];
    size_t n = 0;
    process_path(p, "log", path);
    complain("%s %s; the last lines of %s:", p->name, what, path);
    FILE *log = open_log(p);
    if (!log)
        return;
    while (fgets(lines[n % (LOG_LINES + 1)], LINE_SIZE, log))
        n++;
    (void)fclose(log);
    for (size_t i = n > LOG_LINES ? n - LOG_LINES : 0; i < n; i++)
        (void)fputs(lines[i % (LOG_LINES + 1)], stderr);
}

/* --- up --- */

static bool has_other_node(struct start *s, const struct process *gone)
{
    for (struct process *p = s->here.list; p < s->here.list + s->here.n; p++) {
        if (p != gone && p->kind == PROCESS_NODE && process_look(p) == PROCESS_RUNS)
            return true;
    }
    return false;
}

/* False: it is no use to wait any longer, and the reason was reported. */
static bool may_wait(struct start *s)
{
    if (interrupted()) {
        complain("interrupted");
        return false;
    }
    for (struct process *p = s->here.list; p < s->here.list + s->here.n; p++) {
        if (!p->is_child || process_look(p) != PROCESS_GONE)
            continue;
        show_log(p, "has exited");
        if (!has_logged(p, " code=CORRUPT ") || !has_other_node(s, p))
            return false;
        p->is_child = false;
        s->is_damaged = true;
    }
    if (clock_mono_ms() >= s->end_ms) {
        complain("%s; --deadline MS allows more time", s->awaited);
        return false;
    }
    processes_rest();
    return true;
}

static bool start_missing(struct start *s)
{
    for (struct process *p = s->here.list; p < s->here.list + s->here.n; p++) {
        (void)snprintf(s->awaited, sizeof s->awaited, "an earlier %s is still exiting", p->name);
        while (process_look(p) == PROCESS_ENDING) {
            if (!may_wait(s))
                return false;
        }
        if (p->inside || process_look(p) == PROCESS_RUNS)
            continue;
        if (!process_start(p, s->config->path))
            return false;
        (void)printf("started %s, pid %ld\n", p->name, (long)p->pid);
        (void)fflush(stdout);
    }
    return true;
}

/* The log decides, because another program could answer on the port. A new node serves only after
 * it has met all other nodes. */
static bool wait_for_process(struct start *s, const struct process *p)
{
    (void)snprintf(s->awaited, sizeof s->awaited, "%s does not serve in time: see %s/%s.log",
                   p->name, p->data, p->name);
    while (p->is_child && !has_logged(p, " serving pid=")) {
        if (has_logged(p, " cluster_file_differs ") ||
            (!s->is_spread && has_logged(p, " generation_differs "))) {
            show_log(p, "cannot join the other nodes");
            return false;
        }
        if (s->is_spread && has_logged(p, " waiting_for_node "))
            return true;
        if (!may_wait(s))
            return false;
    }
    return true;
}

/* Reports the shards that have no majority because of damaged states or lost folders. */
static bool find_damage(const struct start *s, const struct options *o)
{
    static struct cluster_status v; /* large */
    struct majority m;
    bool found = false;
    (void)cluster_status_open(&v, o, false);
    const struct oneid_map *map = cluster_status_map(&v);
    uint16_t n_shards = (uint16_t)(map ? map->n_shards : s->config->n_shards);
    for (uint16_t shard = 0; shard < n_shards; shard++) {
        majority_of(&v, shard, &m);
        if (m.damaged.n + m.emptied.n == 0 || !majority_is_lost(&m))
            continue;
        complain("shard %u does not serve: its state is %s on %s", shard,
                 m.damaged.n ? "damaged" : "lost",
                 node_set_names(m.damaged.n ? &m.damaged : &m.emptied).text);
        found = true;
    }
    cluster_status_close(&v);
    return found;
}

static struct options through(const struct start *s, const struct process *router)
{
    struct options o = *s->o;
    o.routers[0] = router->listen;
    o.n_routers = 1;
    o.deadline_ms = PING_MS;
    return o;
}

static bool wait_for_router(struct start *s, const struct process *p)
{
    struct options o = through(s, p);
    struct session session;
    bool ok = session_open(&session, &o) == EXIT_OK, is_done = false;
    for (int pings = 1; ok && !is_done && !s->is_damaged; pings++) {
        struct oneid_result *r = oneid_wait(oneid_ping(session.client, PING_MS));
        bool is_denied = oneid_result_code(r) == ONEID_ERR_DENIED; /* no reason to stop a cluster */
        if (is_denied)
            complain("note: the shards were not asked: %s", oneid_result_text(r));
        is_done = is_denied || oneid_result_code(r) == ONEID_OK;
        (void)snprintf(s->awaited, sizeof s->awaited, "the shards do not answer through %s: %s",
                       p->name, oneid_result_text(r));
        oneid_result_free(r);
        if (!is_done && pings % DAMAGED_PINGS == 0)
            s->is_damaged = find_damage(s, &o);
        ok = is_done || may_wait(s);
    }
    session_close(&session);
    return ok;
}

/* An operator may keep the admin key elsewhere. */
static bool has_client_key(const struct cluster_config *c)
{
    char path[PATH_MAX];
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): nothing sets the environment */
    if (c->security.plain || getenv("ONEID_KEY"))
        return true;
    (void)snprintf(path, sizeof path, "%s/admin.key", c->security.keys);
    return access(path, F_OK) == 0;
}

static bool can_ask(const struct start *s)
{
    return !s->is_spread && has_client_key(s->config);
}

static bool wait_until_serving(struct start *s)
{
    bool ok = true, asks = can_ask(s);
    for (const struct process *p = s->here.list; ok && p < s->here.list + s->here.n; p++)
        ok = !p->is_child || wait_for_process(s, p);
    for (const struct process *p = s->here.list; ok && p < s->here.list + s->here.n; p++)
        ok = !asks || p->kind != PROCESS_ROUTER || wait_for_router(s, p);
    s->end_ms = INT64_MAX;
    return ok && may_wait(s); /* one may have exited after its line in the log */
}

static bool start_here(struct start *s)
{
    s->end_ms = clock_mono_ms() + (s->o->has_deadline ? s->o->deadline_ms : SERVING_MS);
    return start_missing(s) && wait_until_serving(s);
}

/* Any request would do that the router's gate refuses under rules that are not served. */
static bool is_unserved(struct oneid_client *client)
{
    struct oneid_result *r = oneid_wait(oneid_segments(client, "up", SWITCH_MS));
    bool is_refused = oneid_result_code(r) == ONEID_ERR_CONFLICT;
    oneid_result_free(r);
    return is_refused;
}

static bool switch_to_served(struct oneid_client *client)
{
    const msec_t end_ms = clock_mono_ms() + SWITCH_MS;
    struct oneid_result *r = oneid_wait(oneid_upgrade(client, RULES_SERVED, SWITCH_MS));
    while (oneid_result_code(r) == ONEID_ERR_CONFLICT && clock_mono_ms() < end_ms &&
           !interrupted()) {
        oneid_result_free(r);
        processes_rest();
        r = oneid_wait(oneid_upgrade(client, RULES_SERVED, SWITCH_MS));
    }
    bool ok = oneid_result_code(r) == ONEID_OK;
    if (!ok)
        complain("the processes run, but serve nothing until 'oneidctl upgrade' succeeds: %s",
                 oneid_result_text(r));
    oneid_result_free(r);
    return ok;
}

/* Switches the data of an older release, and makes each router learn of that. Newer rules may
 * change a default, so they are left to `oneidctl upgrade`. */
static bool serve_old_data(const struct start *s)
{
    bool ok = true, has_switched = false;
    for (const struct process *p = s->here.list; ok && p < s->here.list + s->here.n; p++) {
        if (p->kind != PROCESS_ROUTER)
            continue;
        struct options o = through(s, p);
        struct session session;
        ok = session_open(&session, &o) == EXIT_OK;
        if (ok && is_unserved(session.client))
            ok = has_switched = switch_to_served(session.client);
        session_close(&session);
    }
    if (has_switched)
        (void)printf("switched the data of an older release to rules %d; 'oneidctl upgrade' "
                     "switches to the newest\n",
                     RULES_SERVED);
    return ok;
}

/* Processes that ran before this command go on. */
static void undo(struct processes *here)
{
    size_t n = here->n;
    here->n = 0;
    for (size_t i = 0; i < n; i++) {
        if (here->list[i].is_child)
            here->list[here->n++] = here->list[i];
    }
    if (here->n > 0 && processes_stop(here))
        complain("the processes that were just started are stopped again; their logs say more");
}

/* Each feed starts by itself, so that a bad one stops neither the cluster nor another feed. */
static bool start_feeds(const struct start *cluster, struct process *feeds, size_t n)
{
    bool ok = true;
    for (size_t i = 0; i < n && !interrupted(); i++) {
        struct start s = *cluster;
        s.here = (struct processes){&feeds[i], 1};
        if (start_here(&s))
            continue;
        if (feeds[i].is_child)
            (void)processes_stop(&s.here);
        complain("%s does not run; the other processes go on", feeds[i].name);
        ok = false;
    }
    return ok && !interrupted();
}

static const char *state_of(const struct start *s)
{
    if (s->is_spread)
        return "running; the cluster serves once its other machines are up too: see oneidctl "
               "status";
    return can_ask(s) ? "serving" : "running; oneidctl status --key FILE tells whether it serves";
}

/* Keys that one of several machines made for itself would be unknown to the others. */
static int start_all(struct start *s, enum process_kind last)
{
    if (!here_find(s->config, &s->here, &s->is_spread) ||
        (!s->is_spread && !keygen_complete(s->config)))
        return EXIT_PROBLEM;
    size_t n_all = s->here.n;
    while (s->here.n > 0 && s->here.list[s->here.n - 1].kind > last)
        s->here.n--;
    interrupt_catch();
    if (!start_here(s)) {
        undo(&s->here);
        return EXIT_PROBLEM;
    }
    if (can_ask(s) && !s->is_damaged && !serve_old_data(s))
        return EXIT_PROBLEM;
    if (!s->o->skips_feeds && !start_feeds(s, s->here.list + s->here.n, n_all - s->here.n))
        return EXIT_PROBLEM;
    if (s->is_damaged) {
        complain("the other shards and processes go on; oneidctl check names the remedy");
        return EXIT_PROBLEM;
    }
    (void)printf("logs and pid files: %s\n%s\n", s->config->data, state_of(s));
    return EXIT_OK;
}

static int up_to(const struct options *o, enum process_kind last)
{
    struct error err;
    struct cluster_config *c = session_config(o);
    if (!c)
        return EXIT_PROBLEM;
    if (c->warning)
        complain("warning: %s", c->warning);
    (void)umask(S_IRWXG | S_IRWXO); /* only the owner may read logs, keys and data */
    struct start s = {.o = o, .config = c};
    int lock = -1, rc = EXIT_PROBLEM;
    if (file_make_folders(c->data, &err) != ERR_OK)
        complain("%s", err.msg);
    else if ((lock = lock_folder(c->data)) >= 0)
        rc = start_all(&s, last);
    if (lock >= 0)
        (void)close(lock);
    processes_close(&s.here);
    cluster_config_close(c);
    return rc;
}

int run_up(const struct options *o)
{
    return up_to(o, PROCESS_GATEWAY);
}

int up_without_gateways(const struct options *o)
{
    assert(o->skips_feeds);
    return up_to(o, PROCESS_ROUTER);
}

/* --- down --- */

static bool stop_all(const struct cluster_config *c)
{
    struct processes all;
    bool ok = true, any = false;
    processes_of_folder(&all, c);
    for (struct process *p = all.list; ok && p < all.list + all.n; p++) {
        ok = process_read_pid(p);
        any |= process_look(p) != PROCESS_GONE;
    }
    if (ok && !any)
        complain("note: no process that up started was running");
    ok = ok && processes_stop(&all);
    processes_close(&all);
    return ok;
}

static int run_down(const struct options *o)
{
    struct cluster_config *c = session_config(o);
    if (!c)
        return EXIT_PROBLEM;
    bool is_new = access(c->data, F_OK) != 0 && errno == ENOENT;
    int lock = is_new ? -1 : lock_folder(c->data);
    bool ok = (is_new || lock >= 0) && stop_all(c);
    if (ok)
        (void)printf("down\n");
    if (lock >= 0)
        (void)close(lock);
    cluster_config_close(c);
    return ok ? EXIT_OK : EXIT_PROBLEM;
}

/* --- ps --- */

static void show_running(const struct process *p)
{
    char path[PATH_MAX], text[128] = "", *resident;
    struct stat st;
    process_path(p, "pid", path);
    long long up_s = stat(path, &st) == 0 ? time(NULL) - st.st_mtime : 0;
    (void)snprintf(path, sizeof path, "/proc/%ld/statm", (long)p->pid);
    FILE *pages = fopen(path, "re");
    if (pages && !fgets(text, sizeof text, pages))
        text[0] = '\0';
    if (pages)
        (void)fclose(pages);
    (void)strtoll(text, &resident, 10);
    (void)printf("%-10s pid %-8ld up %lld:%02lld:%02lld, %lld MiB\n", p->name, (long)p->pid,
                 up_s / 3600, up_s / 60 % 60, up_s % 60,
                 strtoll(resident, NULL, 10) * sysconf(_SC_PAGESIZE) >> 20);
}

static int run_ps(const struct options *o)
{
    struct processes here;
    bool is_spread;
    struct cluster_config *c = session_config(o);
    if (!c)
        return EXIT_PROBLEM;
    bool is_known = here_find(c, &here, &is_spread), all_run = is_known;
    for (struct process *p = here.list; is_known && p < here.list + here.n; p++) {
        bool runs = process_look(p) == PROCESS_RUNS;
        if (runs)
            show_running(p);
        else if (p->inside)
            (void)printf("%-10s inside node-%u\n", p->name, p->inside);
        else
            (void)printf("%-10s does not run\n", p->name);
        all_run &= runs || p->inside;
    }
    processes_close(&here);
    cluster_config_close(c);
    return all_run ? EXIT_OK : EXIT_PROBLEM;
}

static const struct command_option UP_OPTIONS[] = {
    OPTION_DEADLINE("the time that the start may take (default: 120000)"), OPTIONS_END};
static const char UP_ABOUT[] =
    "Starts the processes whose addresses belong to this machine, unless they run already.\n"
    "On a single machine it also makes missing keys, and waits until every shard answers.\n"
    "There it also switches a cluster whose rules are too old to serve; see upgrade.\n"
    "Logs and pid files are in the data folder: node-1.log, node-1.pid, ...\n"
    "After a failure or Ctrl-C it stops the processes that it has started. After damaged\n"
    "files it fails too, but lets the sound shards serve.\n"
    "Feeds start last; if one fails, the other processes go on.";
COMMAND(UP_COMMAND, "up", "", "Start the processes of this machine", .run = run_up,
        .is_local = true, .about = UP_ABOUT, .options = UP_OPTIONS);

static const char DOWN_ABOUT[] =
    "Stops feeds, gateways, routers, then nodes. Kills a process that takes more than 30 seconds.";
COMMAND(DOWN_COMMAND, "down", "", "Stop the processes that up started", .run = run_down,
        .is_local = true, .about = DOWN_ABOUT);

COMMAND(PS_COMMAND, "ps", "", "Show which processes of up are running", .run = run_ps,
        .is_local = true);
