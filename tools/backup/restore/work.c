#include <restore/work.h>

#include <base/file.h>

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { THREADS_MAX = 16, FOLDERS_OPEN_MAX = 16, DEEPEST_NAME_BYTES = 100 };

struct work_path work_path(const char *format, ...)
{
    struct work_path path;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(path.text, sizeof path.text, format, arguments);
    va_end(arguments);
    return path;
}

enum error_code work_make_folder(const char *path, struct error *err)
{
    struct error why;
    enum error_code rc = file_make_folders(path, &why);
    return rc == ERR_OK ? rc : error_set(err, rc, "cannot make the folder %s", why.msg);
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    (void)remove(path);
    return 0;
}

void work_remove(const char *path)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): safe without FTW_CHDIR */
    (void)nftw(path, remove_one, FOLDERS_OPEN_MAX, FTW_DEPTH | FTW_PHYS);
}

enum error_code work_open(struct work *w, struct error *err)
{
    const char *data = w->config->data;
    if (strlen(data) > WORK_PATH_MAX - DEEPEST_NAME_BYTES)
        return error_set(err, ERR_CONFIG, "the path of the data folder is too long");
    enum error_code rc = work_make_folder(data, err);
    if (rc != ERR_OK)
        return rc;
    w->lock = file_lock_folder(data, false);
    if (w->lock < 0 && errno == EWOULDBLOCK)
        return error_set(err, ERR_BUSY, "another restore, plan or verify is at work in %s", data);
    if (w->lock < 0)
        return error_set_sys(err, ERR_IO, errno, "cannot open %s", data);
    w->folder = work_path("%s/restoring", data);
    work_remove(w->folder.text);
    return work_make_folder(w->folder.text, err);
}

void work_close(struct work *w)
{
    if (!w->folder.text[0])
        return;
    work_remove(w->folder.text);
    (void)close(w->lock);
    w->folder.text[0] = '\0';
}

void work_begin_step(struct work *w, const char *what, uint64_t total)
{
    w->what = what;
    w->done = 0;
    w->total = total;
}

enum error_code work_go_on(struct work *w, struct error *err)
{
    if (w->what)
        w->progress(w->what, w->done, w->total);
    return *w->is_stopped ? error_set(err, ERR_CANCELLED, "stopped; nothing was changed") : ERR_OK;
}

struct crew {
    work_job job;
    void *ctx;
    size_t n, next, running;
    struct error error;
    pthread_mutex_t lock;
    pthread_cond_t ended;
};

static void *run_jobs(void *ctx)
{
    struct crew *c = ctx;
    struct error err;
    (void)pthread_mutex_lock(&c->lock);
    while (c->next < c->n && c->error.code == ERR_OK) {
        size_t i = c->next++;
        (void)pthread_mutex_unlock(&c->lock);
        enum error_code rc = c->job(c->ctx, i, &err);
        (void)pthread_mutex_lock(&c->lock);
        if (rc != ERR_OK && c->error.code == ERR_OK)
            c->error = err;
    }
    c->running--;
    (void)pthread_cond_signal(&c->ended);
    (void)pthread_mutex_unlock(&c->lock);
    return NULL;
}

/* Twice the cores, because jobs also wait for the store and the disk. */
static size_t count_threads(size_t jobs)
{
    long cores = sysconf(_SC_NPROCESSORS_ONLN);
    size_t n = cores > 0 && cores < THREADS_MAX / 2 ? 2 * (size_t)cores : THREADS_MAX;
    return n < jobs ? n : jobs;
}

enum error_code work_for_each(struct work *w, size_t n, work_job job, void *ctx, struct error *err)
{
    struct crew c = {.job = job,
                     .ctx = ctx,
                     .n = n,
                     .lock = PTHREAD_MUTEX_INITIALIZER,
                     .ended = PTHREAD_COND_INITIALIZER};
    pthread_t threads[THREADS_MAX];
    size_t started = 0;
    (void)pthread_mutex_lock(&c.lock);
    while (started < count_threads(n) && pthread_create(&threads[started], NULL, run_jobs, &c) == 0)
        c.running = ++started;
    if (n > 0 && started == 0)
        (void)error_set(&c.error, ERR_NOMEM, "cannot start a thread");
    while (c.running > 0) {
        struct timespec until = {.tv_sec = clock_wall_ms() / 1000 + 1};
        (void)pthread_cond_timedwait(&c.ended, &c.lock, &until);
        (void)work_go_on(w, &c.error);
    }
    (void)pthread_mutex_unlock(&c.lock);
    for (size_t i = 0; i < started; i++)
        (void)pthread_join(threads[i], NULL);
    if (c.error.code != ERR_OK)
        *err = c.error;
    return c.error.code;
}
