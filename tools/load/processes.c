#include <load/processes.h>

#include <base/file.h>
#include <load/result_json.h>

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/* The delay that lets all workers learn the start time in advance. */
enum { HEAD_START_US = 50000 };

/* A child process and the parent's ends of its two pipes. The child writes 'r' when it is ready and
 * reads the start time. Then it writes its result as JSON, or '!' and an error text. */
struct child {
    pid_t pid;
    int from, to; /* -1: closed */
};

struct driver {
    struct child *children;
    uint32_t n;
};

/* --- signals: the parent forwards them --- */

enum { PASSED_ON = 2 };
static const int passed_on[PASSED_ON] = {SIGINT, SIGTERM};
static const struct driver *volatile signalled;

static void on_signal(int number)
{
    const struct driver *driver = signalled;
    int before = errno;
    (void)number;
    for (uint32_t i = 0; driver && i < driver->n; i++)
        if (driver->children[i].pid > 0)
            kill(driver->children[i].pid, SIGTERM);
    errno = before;
}

/* Also ignores SIGPIPE: a dead child is detected by its missing result. */
static void take_signals(struct sigaction before[PASSED_ON + 1])
{
    struct sigaction on = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigemptyset(&on.sa_mask);
    sigemptyset(&ignore.sa_mask);
    for (unsigned i = 0; i < PASSED_ON; i++)
        sigaction(passed_on[i], &on, &before[i]);
    sigaction(SIGPIPE, &ignore, &before[PASSED_ON]);
}

static void give_signals_back(const struct sigaction before[PASSED_ON + 1])
{
    signalled = NULL;
    for (unsigned i = 0; i < PASSED_ON; i++)
        sigaction(passed_on[i], &before[i], NULL);
    sigaction(SIGPIPE, &before[PASSED_ON], NULL);
}

/* --- in the child --- */

struct pipes {
    int from_parent, to_parent;
};

static usec_t await_start(void *ctx)
{
    const struct pipes *p = ctx;
    usec_t start = 0;
    if (file_write(p->to_parent, bytes_of_str("r")) != 0 ||
        file_read(p->from_parent, &start, sizeof start) != 0)
        return 0;
    return start;
}

static void tell_result(int fd, const struct result *r, enum error_code rc, struct error *err)
{
    FILE *out = fdopen(fd, "w");
    if (!out)
        return;
    if (rc)
        fprintf(out, "!%s", err->msg);
    else
        result_write(r, out, true, err);
    (void)fclose(out);
}

/* Runs in its own process group, so Ctrl-C reaches only the parent, which forwards it once. */
_Noreturn static void run_child(uint32_t index, const struct worker *w, struct pipes *pipes,
                                pid_t parent)
{
    struct result r = {.in_flight = 0};
    struct error err = {0};
    setpgid(0, 0);
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (getppid() != parent)
        _exit(2);
    signal(SIGPIPE, SIG_IGN);
    enum error_code rc = w->run(w->ctx, index, await_start, pipes, &r, &err);
    tell_result(pipes->to_parent, &r, rc, &err);
    result_close(&r);
    _exit(0);
}

/* --- in the parent --- */

static void close_end(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

static void close_children(struct driver *driver, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        close_end(&driver->children[i].from);
        close_end(&driver->children[i].to);
    }
}

static enum error_code fork_child(struct driver *driver, uint32_t index, const struct worker *w,
                                  struct error *err)
{
    int up[2] = {-1, -1}, down[2] = {-1, -1};
    pid_t parent = getpid(), pid = -1;
    if (pipe(up) == 0 && pipe(down) == 0)
        pid = fork();
    if (pid == 0) {
        close(up[0]);
        close(down[1]);
        close_children(driver, index);
        run_child(index, w, &(struct pipes){down[0], up[1]}, parent);
    }
    int sys = errno;
    close_end(&up[1]);
    close_end(&down[0]);
    driver->children[index] = (struct child){pid, up[0], down[1]};
    return pid > 0 ? ERR_OK : error_set_sys(err, ERR_IO, sys, "process %u", index + 1);
}

static enum error_code fork_all(struct driver *driver, uint32_t n, const struct worker *w,
                                struct error *err)
{
    enum error_code rc = ERR_OK;
    fflush(NULL);
    for (uint32_t i = 0; i < n && !rc; i++) {
        rc = fork_child(driver, i, w, err);
        driver->n = i + 1;
    }
    return rc;
}

/* A child that fails to prepare writes its error instead of 'r'. */
static enum error_code start_all(struct driver *driver, struct error *err)
{
    char ready;
    for (uint32_t i = 0; i < driver->n; i++) {
        char text[sizeof err->msg] = "";
        if (file_read(driver->children[i].from, &ready, 1) == 0 && ready == 'r')
            continue;
        ssize_t n = read(driver->children[i].from, text, sizeof text - 1);
        text[n > 0 ? n : 0] = 0;
        return error_set(err, ERR_INVALID, "process %u: %s", i + 1,
                         text[0] ? text : "ended before the start");
    }
    usec_t start = clock_mono_us() + HEAD_START_US;
    for (uint32_t i = 0; i < driver->n; i++)
        (void)file_write(driver->children[i].to, bytes_of(&start, sizeof start));
    return ERR_OK;
}

/* The parent waits here during the run, so that signal handlers run. stdio would restart an
 * interrupted read, and ThreadSanitizer defers handlers until that read returns. */
static void await_bytes(int fd)
{
    struct pollfd p = {.fd = fd, .events = POLLIN};
    while (poll(&p, 1, -1) < 0 && errno == EINTR)
        ;
}

static enum error_code collect(struct child *c, uint32_t index, struct result *out,
                               struct error *err)
{
    char name[32], text[sizeof err->msg] = "";
    snprintf(name, sizeof name, "process %u", index + 1);
    await_bytes(c->from);
    FILE *in = fdopen(c->from, "r");
    if (!in)
        return error_set_sys(err, ERR_IO, errno, "%s", name);
    c->from = -1;
    int first = getc(in);
    enum error_code rc = ERR_OK;
    if (first == '{') {
        ungetc(first, in);
        rc = result_read(in, name, out, err);
    } else {
        text[fread(text, 1, sizeof text - 1, in)] = 0;
        rc = error_set(err, ERR_INTERNAL, "%s: %s", name,
                       first == '!' ? text : "ended without a result");
    }
    (void)fclose(in);
    return rc;
}

static enum error_code collect_all(struct driver *driver, struct result *out, struct error *err)
{
    enum error_code rc = collect(&driver->children[0], 0, out, err);
    for (uint32_t i = 1; i < driver->n && !rc; i++) {
        struct result r = {.in_flight = 0};
        rc = collect(&driver->children[i], i, &r, err);
        if (!rc)
            rc = result_add(out, &r, err);
        result_close(&r);
    }
    return rc;
}

/* A child whose pipes are closed has no more work; one that keeps running is told to exit. */
static void end_all(struct driver *driver, bool failed)
{
    close_children(driver, driver->n);
    for (uint32_t i = 0; i < driver->n; i++) {
        pid_t pid = driver->children[i].pid;
        if (pid <= 0)
            continue;
        if (failed)
            kill(pid, SIGKILL);
        while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
            ;
        driver->children[i].pid = 0;
    }
}

enum error_code processes_run(uint32_t n, const struct worker *w, struct result *out,
                              struct error *err)
{
    struct sigaction before[PASSED_ON + 1];
    struct driver driver = {calloc(n, sizeof *driver.children), 0};
    *out = (struct result){.in_flight = 0};
    if (!driver.children)
        return error_set(err, ERR_NOMEM, "%u processes", n);
    enum error_code rc = fork_all(&driver, n, w, err);
    signalled = &driver;
    take_signals(before);
    if (!rc)
        rc = start_all(&driver, err);
    if (!rc)
        rc = collect_all(&driver, out, err);
    give_signals_back(before);
    end_all(&driver, rc != ERR_OK);
    free(driver.children);
    return rc;
}
