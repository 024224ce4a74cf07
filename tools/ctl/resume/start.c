#include "commands.h"
#include "interrupt.h"
#include "local/here.h"
#include "local/up.h"
#include "resume_internal.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

enum { SERVING_MS = 120000, PING_MS = 1000 };

bool resume_is_folder_in_use(const char *folder)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/lock", folder);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is_locked = flock(fd, LOCK_SH | LOCK_NB) != 0;
    (void)close(fd);
    return is_locked;
}

/* `up` would fail beside another supervisor, and would run the packages' servers as root. */
static bool can_start(const struct cluster_config *c, bool *is_spread)
{
    struct processes here;
    bool can = here_find(c, &here, is_spread) && !here_has_units(c->path);
    for (struct process *p = here.list; can && p < here.list + here.n; p++) {
        char folder[PATH_MAX];
        (void)snprintf(folder, sizeof folder, "%s/%s", c->data, p->name);
        can = process_look(p) != PROCESS_GONE || !resume_is_folder_in_use(folder);
    }
    processes_close(&here);
    return can;
}

static int wait_until_serving(const struct resuming *r, msec_t end_ms)
{
    for (bool is_first = true;; is_first = false) {
        struct oneid_result *answer = session_wait(oneid_ping(r->session.client, PING_MS));
        enum oneid_code code = oneid_result_code(answer);
        bool waits = oneid_is_retryable(code) && clock_mono_ms() < end_ms;
        int rc = waits ? EXIT_PROBLEM : result_check(answer);
        oneid_result_free(answer);
        if (!waits && oneid_is_retryable(code))
            complain("the cluster does not serve. Start all its nodes and routers, and run this "
                     "again; 'oneidctl check' says what is missing");
        if (!waits)
            return rc;
        if (is_first)
            complain("waiting for the cluster: start the nodes and routers of all its machines%s",
                     r->facts.has_units ? ", with systemctl" : "");
        processes_rest();
    }
}

int resume_start(struct resuming *r, const struct cluster_config *c)
{
    msec_t end_ms = clock_mono_ms() + (r->o.has_deadline ? r->o.deadline_ms : SERVING_MS);
    r->facts.has_units = here_has_units(c->path);
    int rc = can_start(c, &r->facts.has_other_machines) ? up_without_gateways(&r->o) : EXIT_OK;
    (void)clock_set_timezone(c->timezone); /* before the first thread */
    if (rc == EXIT_OK)
        rc = session_open_interruptible(&r->session, &r->o);
    if (rc == EXIT_OK && !r->session.config && !(r->session.config = session_config(&r->o)))
        rc = EXIT_PROBLEM;
    return rc == EXIT_OK ? wait_until_serving(r, end_ms) : rc;
}

int resume_start_gateways(struct resuming *r)
{
    const struct cluster_config *c = r->session.config;
    if (c->n_gateways == 0)
        return EXIT_OK;
    bool can = can_start(c, &r->facts.has_other_machines);
    int rc = can ? run_up(&r->o) : EXIT_OK;
    interrupt_watch(r->session.client); /* up's own session ends the watch */
    if (!can || r->facts.has_other_machines)
        complain("start the gateways%s now", can ? " of the other machines" : "");
    return rc;
}
