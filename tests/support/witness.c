/* Records each crash of a program under test, whoever started it and whether or not a test looks at
 * its exit status. The presets of tools/test link this into the programs (ONEID_WITNESS).
 *
 * It appends one line to the file that ONEID_TEST_CRASHES names: the kind, the program and its pid.
 * The kind is `crash` for a fatal signal, and `restart` if a node has executed itself again after a
 * fault. Sanitizers end with SIGABRT, because tests/support/launch tells them to. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const int FATAL[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP};
enum { N_FATAL = sizeof FATAL / sizeof *FATAL, WHO_BYTES = 96, KIND_BYTES = 16 };

/* Set before main; read-only afterwards. */
static struct {
    const char *path;
    char who[WHO_BYTES];
    struct sigaction before[N_FATAL];
} self;

/* Runs in signal handlers. One write keeps the lines of several processes apart. */
static void record(const char *kind)
{
    char line[KIND_BYTES + WHO_BYTES];
    size_t n = strlen(kind), n_who = strlen(self.who);
    memcpy(line, kind, n);
    memcpy(line + n, self.who, n_who);
    int fd = open(self.path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0)
        return;
    ssize_t written = write(fd, line, n + n_who);
    (void)written;
    (void)close(fd);
}

static void on_fatal(int sig, siginfo_t *info, void *context)
{
    size_t i = 0;
    while (FATAL[i] != sig)
        i++;
    record("crash");
    (void)signal(sig, SIG_DFL);
    if (self.before[i].sa_flags & SA_SIGINFO) /* a sanitizer prints the stack */
        self.before[i].sa_sigaction(sig, info, context);
    (void)raise(sig);
}

/* NOLINTBEGIN(concurrency-mt-unsafe): before the first thread starts */
__attribute__((constructor)) static void witness_start(void)
{
    self.path = getenv("ONEID_TEST_CRASHES");
    if (!self.path)
        return;
    (void)snprintf(self.who, sizeof self.who, " %.64s %ld\n", program_invocation_short_name,
                   (long)getpid());
    if (getenv("ONEID_RESTARTS"))
        record("restart");
    struct sigaction fatal = {.sa_flags = SA_SIGINFO | SA_ONSTACK};
    fatal.sa_sigaction = on_fatal;
    for (size_t i = 0; i < N_FATAL; i++)
        (void)sigaction(FATAL[i], &fatal, &self.before[i]);
}
/* NOLINTEND(concurrency-mt-unsafe) */
