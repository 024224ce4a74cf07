/* The way from a lost majority to a serving cluster: a salvage, and a restore from it. */
#include "options.h"

#include <base/places.h>
#include <restore/work.h>

#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

extern char **environ;

/* That of this program's folder, or else of the PATH. */
static struct work_path find_oneidctl(void)
{
    char self[WORK_PATH_MAX] = "";
    const char *slash = places_program(self, sizeof self) ? strrchr(self, '/') : NULL;
    struct work_path beside = work_path("%.*s/oneidctl", slash ? (int)(slash - self) : 0, self);
    return access(beside.text, X_OK) == 0 ? beside : work_path("oneidctl");
}

/* Its output goes to standard error, beside the progress. */
static enum error_code run_oneidctl(const struct options *o, const char *command, struct error *err)
{
    struct work_path program = find_oneidctl(), word = work_path("%s", command),
                     flag = work_path("-c"), file = work_path("%s", o->config->path);
    char *arguments[] = {program.text, word.text, flag.text, file.text, NULL};
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status = 0;
    (void)fflush(stdout);
    (void)posix_spawn_file_actions_init(&actions);
    (void)posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    int failure = posix_spawnp(&pid, program.text, &actions, NULL, arguments, environ);
    (void)posix_spawn_file_actions_destroy(&actions);
    if (failure)
        return error_set_sys(err, ERR_IO, failure, "cannot run %s", program.text);
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    return status == 0 ? ERR_OK : error_set(err, ERR_IO, "'oneidctl %s' has failed", command);
}

/* True: all nodes are of this machine, and `oneidctl up` has started the survivors. */
static bool is_all_here(const struct options *o)
{
    node_id nodes[CLUSTER_NODES_MAX];
    size_t n;
    bool has_pid = false;
    if (restore_find_nodes(o, nodes, &n, NULL) != ERR_OK || n < o->config->n_nodes)
        return false;
    for (size_t i = 0; i < n; i++)
        has_pid |= access(work_path("%s/node-%u.pid", o->config->data, nodes[i]).text, F_OK) == 0;
    return has_pid;
}

static void show_next_steps(const struct options *o)
{
    (void)printf("\nThe cluster is unchanged. To found a new one from the salvage:\n"
                 "  1. Stop all its processes, and write the machines that you have into %s.\n"
                 "  2. Run: oneid-backup restore %s%s\n"
                 "     It shows what is lost before it asks, and lists who is affected.\n"
                 "  3. Run: oneidctl resume\n",
                 o->config->path, o->target,
                 o->replicas ? work_path(" --replicas %u", o->replicas).text : "");
}

enum error_code rescue_command(const struct options *o, struct error *err)
{
    uint32_t generation;
    enum error_code rc = salvage_command(o, &generation, err);
    if (rc != ERR_OK)
        return rc;
    if (o->is_confirmed && is_all_here(o)) {
        struct options salvaged = *o;
        salvaged.generation = generation;
        salvaged.is_salvaged = true;
        rc = run_oneidctl(o, "down", err);
        if (rc == ERR_OK)
            rc = restore_command(&salvaged, err);
        return rc == ERR_OK ? run_oneidctl(o, "up", err)
                            : error_wrap(err, "the salvage is stored, but not restored");
    }
    if (!o->is_json)
        show_next_steps(o);
    return o->is_confirmed ? error_set(err, ERR_CONFLICT,
                                       "the salvage is stored, but --yes restores only a cluster "
                                       "that 'oneidctl up' runs on one machine")
                           : ERR_OK;
}
