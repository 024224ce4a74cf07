/* One client under threads, signals and forks. The linker wraps the library's two ways to sleep, so
 * a test knows when a thread has blocked. */
#include "client_rig.h"

#include <oneid/segments.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { THREADS = 16, ROUNDS = 200, DESCRIPTORS_MAX = 1024 };

struct worker {
    struct rig *rig;
    pthread_t thread;
    sem_t has_blocked;
    int (*job)(struct rig *g);
    int outcome;
};

static _Thread_local struct worker *self;
static _Thread_local unsigned rings;
static _Thread_local struct worker *closer; /* runs in the middle of this thread's next ring */

static void note_blocking(void)
{
    if (self)
        (void)sem_post(&self->has_blocked);
}

int __real_ppoll(struct pollfd *fds, nfds_t n, const struct timespec *t, const sigset_t *mask);
int __wrap_ppoll(struct pollfd *fds, nfds_t n, const struct timespec *t, const sigset_t *mask);
int __wrap_ppoll(struct pollfd *fds, nfds_t n, const struct timespec *t, const sigset_t *mask)
{
    note_blocking();
    return __real_ppoll(fds, n, t, mask);
}

int __real_sem_wait(sem_t *s);
int __wrap_sem_wait(sem_t *s);
int __wrap_sem_wait(sem_t *s)
{
    note_blocking();
    return __real_sem_wait(s);
}

static void start_closer(void);

int __real_eventfd_write(int fd, eventfd_t value);
int __wrap_eventfd_write(int fd, eventfd_t value);
int __wrap_eventfd_write(int fd, eventfd_t value)
{
    rings++;
    if (closer)
        start_closer();
    errno = EAGAIN;
    return __real_eventfd_write(fd, value);
}

/* The links' own timers would hide a lost wake-up. The rig connects without them. */
long __wrap_endpoint_next_timeout_ms(const struct waitable *items, size_t n);
long __real_endpoint_next_timeout_ms(const struct waitable *items, size_t n);
long __wrap_endpoint_next_timeout_ms(const struct waitable *items, size_t n)
{
    return __real_endpoint_next_timeout_ms(items, n) == 0 ? 0 : -1;
}

static void *work(void *worker)
{
    self = worker;
    self->outcome = self->job(self->rig);
    return NULL;
}

static void launch(struct worker *w, struct rig *g, int (*job)(struct rig *))
{
    *w = (struct worker){.rig = g, .job = job};
    assert_int_equal(sem_init(&w->has_blocked, 0, 0), 0);
    assert_int_equal(pthread_create(&w->thread, NULL, work, w), 0);
}

static void block_in(struct worker *w, struct rig *g, int (*job)(struct rig *))
{
    launch(w, g, job);
    assert_int_equal(sem_wait(&w->has_blocked), 0);
}

static int join(struct worker *w)
{
    assert_int_equal(pthread_join(w->thread, NULL), 0);
    (void)sem_destroy(&w->has_blocked);
    return w->outcome;
}

static int count_within(struct rig *g, uint32_t deadline_ms)
{
    struct oneid_result *r = oneid_wait(oneid_count(g->client, "true", deadline_ms));
    enum oneid_code code = oneid_result_code(r);
    oneid_result_free(r);
    return (int)code;
}

static int count(struct rig *g)
{
    return count_within(g, 0);
}

static int poll_once(struct rig *g)
{
    return oneid_poll(g->client, -1);
}

static void answer_next(struct rig *g)
{
    rig_receive(g);
    rig_answer(g, (struct response){0});
}

static bool is_readable(int fd, int timeout_ms)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, timeout_ms) == 1;
}

static int open_descriptors(void)
{
    int n = 0;
    for (int fd = 0; fd < DESCRIPTORS_MAX; fd++)
        n += fcntl(fd, F_GETFD) >= 0;
    return n;
}

/* --- sharing --- */

static int callbacks; /* the poller's */

static void on_counted(void *ctx, const struct oneid_result *r)
{
    (void)ctx;
    callbacks += oneid_result_code(r) == ONEID_OK;
}

/* Returns the number of right answers. The router echoes the limit. */
static int ask_many(struct rig *g)
{
    static _Atomic uint32_t last;
    int right = 0;
    for (int i = 0; i < ROUNDS; i++) {
        uint32_t token = ++last;
        struct oneid_result *r = oneid_wait(oneid_list(g->client, "true", NULL, token, 0));
        right += oneid_result_one_id(r) == token;
        oneid_result_free(r);
        (void)oneid_then(oneid_count(g->client, "true", 0), on_counted, NULL);
    }
    return right;
}

static int poll_all(struct rig *g)
{
    for (int ran = 0, i = 0; ran < THREADS * ROUNDS; i++)
        ran += oneid_poll(g->client, i % 3 - 1);
    return callbacks;
}

static void test_each_thread_gets_its_own_answers(void **state)
{
    struct rig *g = *state;
    struct worker askers[THREADS], poller;
    launch(&poller, g, poll_all);
    for (int i = 0; i < THREADS; i++)
        launch(&askers[i], g, ask_many);
    for (int served = 0; served < 2 * THREADS * ROUNDS;) {
        const struct request *q = rig_receive(g);
        for (uint32_t i = 0; i < g->message.n; i++, served++)
            rig_answer(g, (struct response){.item = i, .profile = q[i].limit});
    }
    for (int i = 0; i < THREADS; i++)
        assert_int_equal(join(&askers[i]), ROUNDS);
    assert_int_equal(join(&poller), THREADS * ROUNDS);
}

static void test_driver_hands_its_role_on(void **state)
{
    struct rig *g = *state;
    struct worker driver, follower;
    block_in(&driver, g, count);
    rig_receive(g);
    block_in(&follower, g, count);
    assert_int_equal(oneid_close(g->client), ONEID_ERR_USAGE);
    rig_answer(g, (struct response){0});
    assert_int_equal(join(&driver), ONEID_OK);
    answer_next(g);
    assert_int_equal(join(&follower), ONEID_OK);
}

static void test_driver_keeps_the_time_of_the_others(void **state)
{
    struct rig *g = *state;
    struct worker driver;
    block_in(&driver, g, count);
    assert_true(oneid_is_retryable((enum oneid_code)count_within(g, 20)));
    assert_int_equal(oneid_poll(g->client, 20), 0);
    answer_next(g);
    assert_int_equal(join(&driver), ONEID_OK);
}

static void test_sleeping_poller_sends_the_calls_of_others(void **state)
{
    struct rig *g = *state;
    struct worker poller;
    block_in(&poller, g, poll_once);
    assert_int_equal(oneid_poll(g->client, 0), -ONEID_ERR_USAGE);
    assert_int_equal(oneid_close(g->client), ONEID_ERR_USAGE);
    rig_start(g, oneid_count(g->client, "true", 0));
    answer_next(g);
    assert_int_equal(join(&poller), 1);
}

static void test_descriptor_rings_once_for_a_batch(void **state)
{
    struct rig *g = *state;
    int fd = oneid_fd(g->client);
    assert_false(is_readable(fd, 0));
    rings = 0;
    for (int i = 0; i < 100; i++)
        assert_int_equal(oneid_then(oneid_count(g->client, "true", 0), NULL, NULL), ONEID_OK);
    assert_int_equal(rings, 1);
    assert_true(is_readable(fd, 0));
    rig_expect(g, REQUEST_COUNT);
    assert_int_equal(g->message.n, 100);
    assert_false(is_readable(fd, 0));
    oneid_wake(g->client);
    assert_true(is_readable(fd, 0));
}

static void test_waiter_leaves_callbacks_to_the_event_loop(void **state)
{
    struct rig *g = *state;
    struct worker waiter;
    int fd = oneid_fd(g->client);
    rig_start(g, oneid_count(g->client, "true", 0));
    rig_serve(g, REQUEST_COUNT, (struct response){0});
    launch(&waiter, g, count);
    answer_next(g);
    assert_int_equal(join(&waiter), ONEID_OK);
    assert_null(g->result);
    assert_true(is_readable(fd, 0));
    assert_int_equal(oneid_poll(g->client, 0), 1);
}

static void wait_inside(void *rig, const struct oneid_result *r)
{
    struct rig *g = rig;
    (void)r;
    oneid_result_free(g->result);
    g->result = oneid_wait(oneid_count(g->client, "true", 0));
}

static void test_callback_may_wait(void **state)
{
    struct rig *g = *state;
    struct worker poller;
    assert_int_equal(oneid_then(oneid_count(g->client, "true", 0), wait_inside, g), ONEID_OK);
    launch(&poller, g, poll_once);
    answer_next(g);
    answer_next(g);
    assert_int_equal(join(&poller), 1);
    assert_non_null(oneid_result_totals(g->result));
}

static int read_event(struct rig *g)
{
    struct oneid_result *copy = oneid_result_copy(g->result);
    const struct oneid_event *e = oneid_result_event(copy);
    bool ok = e == oneid_result_event(g->result) && strcmp(e->message_id.data, "m") == 0;
    oneid_result_free(copy);
    return ok;
}

static void test_threads_share_a_result(void **state)
{
    struct rig *g = *state;
    struct worker readers[THREADS];
    struct oneid_identity id = {"phone", {"1", 1}};
    struct oneid_event e = {.size = sizeof e, .message_id = {"m", 1}, .ids = &id, .n_ids = 1};
    rig_start(g, oneid_ingest(g->client, &e, 0));
    rig_serve(g, REQUEST_INGEST, (struct response){0});
    rig_finish(g, ONEID_OK);
    for (int i = 0; i < THREADS; i++)
        launch(&readers[i], g, read_event);
    for (int i = 0; i < THREADS; i++)
        assert_true(join(&readers[i]));
}

static void test_client_has_five_descriptors(void **state)
{
    struct rig *g = *state;
    assert_true(oneid_fd(g->client) >= 0);
    int before = open_descriptors();
    assert_int_equal(oneid_close(g->client), ONEID_OK);
    g->client = NULL;
    assert_int_equal(before - open_descriptors(), 5);
}

/* --- signals --- */

static void test_wake_ends_the_running_poll_or_the_next(void **state)
{
    struct rig *g = *state;
    struct worker driver, poller;
    oneid_wake(g->client);
    assert_int_equal(poll_once(g), 0);
    block_in(&poller, g, poll_once);
    oneid_wake(g->client);
    assert_int_equal(join(&poller), 0);

    block_in(&driver, g, count);
    block_in(&poller, g, poll_once);
    oneid_wake(g->client);
    assert_int_equal(join(&poller), 0);
    answer_next(g);
    assert_int_equal(join(&driver), ONEID_OK);
}

static _Atomic bool is_closed;

static int close_when_woken(struct rig *g)
{
    (void)poll_once(g);
    enum oneid_code code = oneid_close(g->client);
    is_closed = true;
    note_blocking();
    return (int)code;
}

static void start_closer(void)
{
    struct worker *w = closer;
    closer = NULL;
    block_in(w, w->rig, close_when_woken);
    assert_false(is_closed);
}

static void test_close_waits_for_the_thread_that_woke_it(void **state)
{
    struct rig *g = *state;
    static struct worker poller;
    poller.rig = g;
    closer = &poller;
    oneid_wake(g->client);
    assert_null(closer);
    assert_int_equal(join(&poller), ONEID_OK);
    g->client = NULL;
}

static struct oneid_client *_Atomic signalled;

static void on_signal(int number)
{
    (void)number;
    oneid_interrupt(signalled);
}

static void test_signal_handler_interrupts_all_waiters(void **state)
{
    struct rig *g = *state;
    struct worker driver, follower;
    signalled = g->client;
    assert_int_equal(sigaction(SIGUSR1, &(struct sigaction){.sa_handler = on_signal}, NULL), 0);
    block_in(&driver, g, count);
    block_in(&follower, g, count);
    errno = EDOM;
    (void)raise(SIGUSR1);
    assert_int_equal(errno, EDOM);
    assert_int_equal(join(&driver), ONEID_ERR_CANCELLED);
    assert_int_equal(join(&follower), ONEID_ERR_CANCELLED);
}

/* --- forks --- */

static bool child_is_refused(struct rig *g)
{
    const struct oneid_result *result = g->result;
    int descriptors = open_descriptors();
    rings = 0;
    oneid_wake(g->client);
    oneid_interrupt(g->client);
    return ends_with(oneid_ping(g->client, 0), ONEID_ERR_USAGE, "fork") &&
           poll_once(g) == -ONEID_ERR_USAGE && oneid_fd(g->client) == -ONEID_ERR_USAGE &&
           oneid_close(g->client) == ONEID_OK && open_descriptors() == descriptors &&
           g->result == result && rings == 0;
}

static void fork_and_check(struct rig *g)
{
    int status;
    pid_t child = fork();
    if (child == 0)
        _exit(!child_is_refused(g));
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void test_fork_while_threads_wait(void **state)
{
    struct rig *g = *state;
    struct worker driver, follower;
    assert_true(oneid_fd(g->client) >= 0);
    rig_start(g, oneid_count(g->client, "true", 0));
    rig_expect(g, REQUEST_COUNT);
    block_in(&driver, g, count);
    block_in(&follower, g, count);
    fork_and_check(g);
    rig_answer(g, (struct response){0});
    answer_next(g);
    answer_next(g);
    assert_int_equal(join(&driver), ONEID_OK);
    assert_int_equal(join(&follower), ONEID_OK);
    rig_finish(g, ONEID_OK);
}

static void hold_lock(void *barrier, enum oneid_log_level level, const char *line)
{
    (void)line;
    if (level != ONEID_LOG_WARNING)
        return;
    (void)pthread_barrier_wait(barrier);
    (void)pthread_barrier_wait(barrier);
}

static void test_fork_and_wake_while_a_thread_holds_the_lock(void **state)
{
    struct rig *g = *state;
    struct worker poller;
    pthread_barrier_t barrier;
    assert_int_equal(pthread_barrier_init(&barrier, NULL, 2), 0);
    rig_reopen(g, (struct oneid_options){.log = hold_lock, .log_ctx = &barrier});
    block_in(&poller, g, poll_once);
    fake_close(&g->router);
    (void)pthread_barrier_wait(&barrier);
    fork_and_check(g);
    oneid_wake(g->client);
    (void)pthread_barrier_wait(&barrier);
    assert_int_equal(join(&poller), 0);
    (void)pthread_barrier_destroy(&barrier);
}

int main(void)
{
#define T(f) cmocka_unit_test_setup_teardown(f, rig_setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        T(test_each_thread_gets_its_own_answers),
        T(test_driver_hands_its_role_on),
        T(test_driver_keeps_the_time_of_the_others),
        T(test_sleeping_poller_sends_the_calls_of_others),
        T(test_descriptor_rings_once_for_a_batch),
        T(test_waiter_leaves_callbacks_to_the_event_loop),
        T(test_callback_may_wait),
        T(test_threads_share_a_result),
        T(test_client_has_five_descriptors),
        T(test_wake_ends_the_running_poll_or_the_next),
        T(test_signal_handler_interrupts_all_waiters),
        T(test_fork_while_threads_wait),
        T(test_fork_and_wake_while_a_thread_holds_the_lock),
        T(test_close_waits_for_the_thread_that_woke_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
