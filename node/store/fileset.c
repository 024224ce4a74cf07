#include "fileset.h"

#include "places.h"

#include <base/alloc.h>
#include <base/restart.h>
#include <base/trickle.h>

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NAME_BYTES = 40 };

static const char RUNS[] = "runs-", NEW_FILE[] = "new.mdb";
static const char *const BASE_DBS[] = {"state", "packing"};
static const char *const RUN_DBS[] = {[DB_ROWS] = "state", [DB_PLACES] = "places"};

/* --- the folder --- */

struct path fileset_path(const struct fileset *f, const char *name)
{
    struct path p;
    (void)snprintf(p.text, sizeof p.text, "%s/%s", f->folder, name);
    return p;
}

static struct path runs_path(const struct fileset *f, uint64_t generation, const char *ending)
{
    char name[NAME_BYTES];
    (void)snprintf(name, sizeof name, "%s%" PRIu64 ".mdb%s", RUNS, generation, ending);
    return fileset_path(f, name);
}

static enum error_code move(const struct fileset *f, const char *from, const char *to,
                            struct error *err)
{
    if (rename(from, to) != 0)
        return error_set_sys(err, errno == ENOSPC ? ERR_DISK_FULL : ERR_IO, errno,
                             "%s: cannot become %s", from, to);
    return disk_sync_path(f->folder, err);
}

/* Two processes would each apply their own log to one replica. */
static enum error_code lock_folder(struct fileset *f, struct error *err)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    enum error_code rc = disk_make_folder(f->folder, err);
    if (rc != ERR_OK)
        return rc;
    f->lock_fd =
        open(fileset_path(f, "owner.lock").text, O_RDWR | O_CREAT | O_CLOEXEC, DISK_FILE_MODE);
    if (f->lock_fd < 0)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot open owner.lock", f->folder);
    if (fcntl(f->lock_fd, F_SETLK, &lock) != 0)
        return error_set(err, ERR_BUSY, "%s: another process uses this folder", f->folder);
    return ERR_OK;
}

struct listing {
    uint64_t newest; /* generation of runs; 0: none */
    uint64_t bytes;  /* of base and runs */
};

/* Deletes the runs of generations below `first`, and lists the rest. */
static enum error_code list_runs(const struct fileset *f, uint64_t first, struct listing *out,
                                 struct error *err)
{
    DIR *dir = opendir(f->folder);
    *out = (struct listing){0};
    if (!dir)
        return error_set_sys(err, ERR_IO, errno, "%s: cannot be listed", f->folder);
    for (const struct dirent *e; (e = readdir(dir)) != NULL;) { /* NOLINT(concurrency-mt-unsafe) */
        struct stat st;
        char *end = NULL;
        bool is_runs = strncmp(e->d_name, RUNS, sizeof RUNS - 1) == 0;
        uint64_t generation = is_runs ? strtoull(e->d_name + sizeof RUNS - 1, &end, 10) : 0;
        if (is_runs && generation < first) {
            (void)unlinkat(dirfd(dir), e->d_name, 0);
        } else if (is_runs ? strcmp(end, ".mdb") == 0 : strcmp(e->d_name, FILESET_BASE) == 0) {
            out->newest = generation > out->newest ? generation : out->newest;
            out->bytes += fstatat(dirfd(dir), e->d_name, &st, 0) == 0 ? (uint64_t)st.st_size : 0;
        }
    }
    (void)closedir(dir);
    return ERR_OK;
}

/* A base without a generation holds the whole state. */
static enum error_code remove_remains(const struct fileset *f, uint64_t generation,
                                      struct listing *out, struct error *err)
{
    static const char *const UNFINISHED[] = {FILESET_FOLD, NEW_FILE, "rewrite.mdb" /* of 0.2 */};
    for (size_t i = 0; i < sizeof UNFINISHED / sizeof *UNFINISHED; i++)
        (void)unlink(fileset_path(f, UNFINISHED[i]).text);
    enum error_code rc = list_runs(f, generation ? generation : UINT64_MAX, out, err);
    return rc == ERR_OK ? disk_sync_path(f->folder, err) : rc;
}

/* --- one file --- */

static void file_free(struct file *file)
{
    if (!file)
        return;
    assert(file->refs == 0);
    row_table_free(file->table);
    dictionary_close(&file->dictionary);
    disk_close(&file->disk);
    (void)pthread_mutex_destroy(&file->stamp_lock);
    free(file);
}

static enum error_code open_level(const struct disk_options *o, const char *path, unsigned flags,
                                  struct level *out, struct error *err)
{
    struct file *file = zalloc_or_abort(sizeof *file);
    (void)pthread_mutex_init(&file->stamp_lock, NULL);
    enum error_code rc = disk_open(&file->disk, o, path, flags, err);
    if (rc == ERR_OK)
        *out = (struct level){file, .mark = file->disk.mark, .bytes = disk_bytes(&file->disk)};
    else
        file_free(file);
    return rc;
}

static enum error_code open_base(const struct fileset *f, const char *name, unsigned flags,
                                 struct level *out, struct error *err)
{
    MDB_txn *txn;
    MDB_stat st = {0};
    enum error_code rc = open_level(&f->base_options, fileset_path(f, name).text, flags, out, err);
    if (rc == ERR_OK)
        rc = disk_begin(&out->file->disk, MDB_RDONLY, &txn, err);
    if (rc != ERR_OK)
        return rc;
    const struct disk *d = &out->file->disk;
    (void)mdb_stat(txn, d->dbi[DB_ROWS], &st);
    restart_on_fault(true);
    int loaded = d->options.is_packed ? dictionary_load(&out->file->dictionary, d, txn) : 0;
    restart_on_fault(false);
    mdb_txn_abort(txn);
    out->rows = st.ms_entries;
    return loaded ? disk_error(d, loaded, "cannot read the dictionary", err) : ERR_OK;
}

/* `out` may have a file and a locator after a failure, too. */
static enum error_code open_runs(struct fileset *f, uint64_t generation, unsigned flags,
                                 const struct level *below, struct level *out, struct error *err)
{
    struct path path = runs_path(f, generation, "");
    enum error_code rc = open_level(&f->run_options, path.text, flags | DISK_GROWS, out, err);
    if (rc == ERR_NOT_FOUND)
        return error_set(err, ERR_CORRUPT, "%s: is missing or empty", path.text);
    if (rc == ERR_OK && out->file->disk.generation != generation)
        return error_set(err, ERR_CORRUPT, "%s: was renamed", path.text);
    return rc == ERR_OK ? places_load(out, below, &f->table_bytes, err) : rc;
}

/* A file gets its name when it is whole. `below`: of runs; NULL for a base. */
static enum error_code create(const struct fileset *f, const char *path, uint64_t generation,
                              const struct level *below, struct error *err)
{
    struct disk d;
    struct path new = fileset_path(f, NEW_FILE);
    (void)unlink(new.text);
    enum error_code rc =
        disk_create(&d, below ? &f->run_options : &f->base_options, new.text, generation, err);
    if (rc == ERR_OK && below)
        rc = places_begin(&d, below, err);
    if (rc == ERR_OK)
        rc = disk_finish(&d, err);
    disk_close(&d);
    return rc == ERR_OK ? move(f, new.text, path, err) : rc;
}

static enum error_code restamp(const struct level *base, uint64_t generation, struct error *err)
{
    struct disk *d = &base->file->disk;
    MDB_txn *txn;
    uint64_t was = d->generation;
    if (was == generation)
        return ERR_OK;
    (void)pthread_mutex_lock(&base->file->stamp_lock);
    enum error_code rc = disk_begin_append(d, &txn, err);
    d->generation = generation;
    if (rc == ERR_OK)
        rc = disk_commit(d, txn, base->mark, err);
    if (rc != ERR_OK)
        d->generation = was;
    (void)pthread_mutex_unlock(&base->file->stamp_lock);
    return rc;
}

/* --- opening --- */

struct disk_options fileset_base_options(const struct store_options *o)
{
    return (struct disk_options){.map_bytes = o->map_bytes,
                                 .magic = "oneidsto",
                                 .version = STORE_FORMAT_VERSION,
                                 .packed = PACK_FORMAT,
                                 .oldest = STORE_FORMAT_OLDEST,
                                 .cluster_id = o->cluster_id,
                                 .owner = o->shard,
                                 .owner_word = "shard",
                                 .dbs = BASE_DBS,
                                 .n_dbs = 1};
}

static enum error_code init(struct fileset *f, const struct store_options *o, struct error *err)
{
    *f = (struct fileset){.folder = strdup(o->path),
                          .base_options = fileset_base_options(o),
                          .run_options = fileset_base_options(o),
                          .lock_fd = -1,
                          .room = o->room,
                          .lock = PTHREAD_MUTEX_INITIALIZER};
    f->run_options.magic = "oneidrun";
    f->run_options.packed = 0;
    f->run_options.dbs = RUN_DBS;
    f->run_options.n_dbs = 2;
    f->run_options.map_bytes /= 2; /* two may be open, and address space is limited */
    return f->folder ? lock_folder(f, err) : error_set(err, ERR_NOMEM, "out of memory");
}

static enum error_code open_or_create_base(struct fileset *f, unsigned flags, bool has_runs,
                                           struct error *err)
{
    struct level *base = &f->now.level[BASE];
    struct path path = fileset_path(f, FILESET_BASE);
    enum error_code rc = open_base(f, FILESET_BASE, flags, base, err);
    if (rc != ERR_NOT_FOUND)
        return rc;
    if (has_runs)
        return error_set(err, ERR_CORRUPT, "%s: is missing or empty", path.text);
    (void)snprintf(f->absent, sizeof f->absent, FILESET_BASE);
    rc = create(f, path.text, 0, NULL, err);
    return rc == ERR_OK ? open_base(f, FILESET_BASE, flags, base, err) : rc;
}

static enum error_code open_all_runs(struct fileset *f, unsigned flags, struct error *err)
{
    struct level *level = f->now.level;
    struct listing list;
    uint64_t generation = level[BASE].file->disk.generation;
    enum error_code rc = remove_remains(f, generation, &list, err);
    if (generation > 0 && list.newest == 0)
        (void)snprintf(f->absent, sizeof f->absent, "%s%" PRIu64 ".mdb", RUNS, generation);
    if (rc != ERR_OK || list.newest == 0)
        return rc;
    if (list.newest > generation + 1)
        return error_set(err, ERR_CORRUPT, "%s: is older than the runs beside it",
                         level[BASE].file->disk.file);
    if (list.newest > generation)
        rc = open_runs(f, generation, flags, &level[BASE], &level[OLD], err);
    if (rc == ERR_OK)
        rc = open_runs(f, list.newest, flags, stack_top(&f->now, OLD), &level[YOUNG], err);
    return rc;
}

enum error_code fileset_open(struct fileset *f, const struct store_options *o, struct error *err)
{
    struct listing list;
    enum error_code rc = init(f, o, err);
    if (rc == ERR_OK)
        rc = list_runs(f, 0, &list, err);
    if (rc != ERR_OK)
        return rc;
    bool checks_all = !o->is_checked && (o->unchecked_from == 0 || list.bytes < o->unchecked_from);
    unsigned flags = checks_all ? DISK_CHECKS_ALL : 0;
    f->is_checked = checks_all || o->is_checked;
    rc = open_or_create_base(f, flags, list.newest > 0, err);
    if (rc == ERR_OK)
        rc = open_all_runs(f, flags, err);
    for (const struct level *l = f->now.level; rc == ERR_OK && l < f->now.level + LEVELS; l++) {
        if (l->locator)
            l->locator->refs = 1;
        if (l->file)
            l->file->lacks_offsets = l->locator ? l->locator->n > 0 : l->rows > 0 && f->room;
    }
    return rc;
}

void fileset_close(struct fileset *f)
{
    for (int i = BASE; i < LEVELS; i++) {
        locator_free(f->now.level[i].locator);
        file_free(f->now.level[i].file);
    }
    for (struct file *file = f->replaced, *next; file; file = next) {
        next = file->next;
        file_free(file);
    }
    if (f->lock_fd >= 0)
        (void)close(f->lock_fd);
    free(f->folder);
    (void)pthread_mutex_destroy(&f->lock);
}

enum error_code fileset_install(const struct store_options *o, const char *copy, struct error *err)
{
    struct fileset f;
    struct listing list;
    enum error_code rc = init(&f, o, err);
    if (rc == ERR_OK)
        rc = disk_sync_path(copy, err);
    if (rc == ERR_OK)
        rc = move(&f, copy, fileset_path(&f, FILESET_BASE).text, err);
    if (rc == ERR_OK)
        rc = remove_remains(&f, 0, &list, err);
    fileset_close(&f);
    return rc;
}

/* --- stacks --- */

/* Returns the locator if that was its last reference. The caller frees it outside the lock. */
static struct locator *unref(struct locator *l)
{
    assert(!l || l->refs > 0);
    return l && --l->refs == 0 ? l : NULL;
}

void fileset_hold(struct fileset *f, struct stack *out)
{
    (void)pthread_mutex_lock(&f->lock);
    *out = f->now;
    for (const struct level *l = out->level; l < out->level + LEVELS; l++) {
        if (l->file)
            l->file->refs++;
        if (l->locator)
            l->locator->refs++;
    }
    (void)pthread_mutex_unlock(&f->lock);
}

void fileset_release(struct fileset *f, struct stack *s)
{
    (void)pthread_mutex_lock(&f->lock);
    for (struct level *l = s->level; l < s->level + LEVELS; l++) {
        assert(!l->file || l->file->refs > 0);
        if (l->file)
            l->file->refs--;
        l->locator = unref(l->locator);
    }
    (void)pthread_mutex_unlock(&f->lock);
    for (int i = BASE; i < LEVELS; i++)
        locator_free(s->level[i].locator);
    *s = (struct stack){0};
}

const struct level *stack_top(const struct stack *s, int level)
{
    while (level > BASE && !s->level[level].file)
        level--;
    return &s->level[level];
}

uint64_t stack_plain_base_bytes(const struct stack *s)
{
    const struct level *base = &s->level[BASE];
    return base->file ? dictionary_plain_bytes(&base->file->dictionary, base->bytes) : 0;
}

bool stack_is_packed(const struct stack *s)
{
    return s->level[BASE].file && s->level[BASE].file->disk.options.is_packed;
}

/* --- checkpoints --- */

/* The base gets a generation before it has runs: without one it stands for the whole state. */
static enum error_code make_young(struct fileset *f, const struct stack *s, struct error *err)
{
    const struct level *below = stack_top(s, OLD);
    struct level young = {0};
    uint64_t generation = below->file->disk.generation + (below->locator != NULL);
    enum error_code rc = generation ? ERR_OK : restamp(below, ++generation, err);
    if (rc == ERR_OK)
        rc = create(f, runs_path(f, generation, "").text, generation, below, err);
    if (rc == ERR_OK)
        rc = open_runs(f, generation, 0, below, &young, err);
    if (rc == ERR_OK) {
        fileset_set_young(f, &young);
        return ERR_OK;
    }
    locator_free(young.locator);
    file_free(young.file);
    return rc;
}

enum error_code fileset_need_young(struct fileset *f, struct error *err)
{
    struct stack s;
    fileset_hold(f, &s);
    enum error_code rc = s.level[YOUNG].file ? ERR_OK : make_young(f, &s, err);
    fileset_release(f, &s);
    return rc;
}

void fileset_set_young(struct fileset *f, const struct level *young)
{
    const struct level *was = &f->now.level[YOUNG];
    (void)pthread_mutex_lock(&f->lock);
    assert(young->file != f->now.level[OLD].file); /* no fold has begun during the checkpoint */
    assert(!was->file || (young->file == was->file && young->runs == was->runs + 1));
    young->locator->refs++;
    struct locator *unused = unref(was->locator);
    f->now.level[YOUNG] = *young;
    (void)pthread_mutex_unlock(&f->lock);
    locator_free(unused);
}

/* --- folds --- */

bool fileset_seal(struct fileset *f)
{
    struct level *level = f->now.level;
    (void)pthread_mutex_lock(&f->lock);
    if (!level[OLD].file) {
        level[OLD] = level[YOUNG];
        level[YOUNG] = (struct level){0};
    }
    bool is_all = !level[YOUNG].file;
    (void)pthread_mutex_unlock(&f->lock);
    return is_all;
}

static void replace(struct fileset *f, int level, struct level by)
{
    struct file *file = f->now.level[level].file;
    assert(file && file != by.file);
    file->next = f->replaced;
    f->replaced = file;
    f->now.level[level] = by;
}

enum error_code fileset_take_fold(struct fileset *f, struct row_table *table, struct error *err)
{
    struct level base = {0};
    struct path path = fileset_path(f, FILESET_BASE);
    enum error_code rc = open_base(f, FILESET_FOLD, 0, &base, err);
    if (rc == ERR_OK)
        rc = move(f, fileset_path(f, FILESET_FOLD).text, path.text, err);
    if (rc != ERR_OK) {
        row_table_free(table);
        file_free(base.file);
        return rc;
    }
    base.file->table = table;
    /* If a crash brings the runs back, the next start removes them. */
    uint64_t folded = base.file->disk.generation - 1;
    disk_name_file(&base.file->disk, path.text);
    (void)unlink(runs_path(f, folded, "").text);
    (void)unlink(runs_path(f, folded, "-lock").text);
    (void)pthread_mutex_lock(&f->lock);
    struct locator *unused = unref(f->now.level[OLD].locator);
    replace(f, BASE, base);
    replace(f, OLD, (struct level){0});
    (void)pthread_mutex_unlock(&f->lock);
    locator_free(unused);
    return ERR_OK;
}

static struct file *take_replaced(struct fileset *f, bool *is_none_left)
{
    (void)pthread_mutex_lock(&f->lock);
    struct file **at = &f->replaced;
    while (*at && (*at)->refs > 0)
        at = &(*at)->next;
    struct file *file = *at;
    if (file)
        *at = file->next;
    *is_none_left = !f->replaced;
    (void)pthread_mutex_unlock(&f->lock);
    return file;
}

bool fileset_retire(struct fileset *f)
{
    bool is_none_left;
    for (struct file *file; (file = take_replaced(f, &is_none_left));) {
        int fd = fcntl(disk_fd(&file->disk), F_DUPFD_CLOEXEC, 0);
        file_free(file);
        trickle_close(fd);
    }
    return is_none_left;
}
