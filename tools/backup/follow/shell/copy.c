#include <follow/copy.h>

#include <base/file.h>
#include <base/alloc.h>
#include <core/transfer/fetch.h>
#include <profiles/split.h>

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    POLL_MS = 50,
    CONNECT_MS = 5000, /* without a connection: then another replica is better */
    WINDOW = 8,        /* chunks: more would queue before the node's other answers */
    PATH_SIZE = PATH_MAX + 64
};

static const char *temporary_folder(void)
{
    const char *folder = getenv("TMPDIR"); /* NOLINT(concurrency-mt-unsafe): nothing sets it */
    return folder && *folder ? folder : "/var/tmp";
}

static enum error_code fail_in_folder(struct error *err, int sys)
{
    return error_set_sys(err, ERR_IO, sys,
                         "cannot write to %.100s, which needs room for one shard (set TMPDIR)",
                         temporary_folder());
}

/* --- fetching --- */

struct fetching {
    const struct copy_order *o;
    struct nodes nodes;
    struct fetch *fetch;
    int fd;
    uint64_t asker, copy;
    msec_t began_ms;     /* of the copy's first chunk */
    msec_t connected_ms; /* when a request last left */
    bool is_done;
    struct error error;
};

static bool is_stopped(const struct copy_order *o)
{
    return *o->access->is_stopped || (o->is_void && *o->is_void);
}

static void send_ask(struct fetching *g, const struct transfer_ask *ask)
{
    struct buf out = {0};
    struct envelope e = {.type = MESSAGE_FETCH,
                         .shard = g->o->shard,
                         .epoch = g->o->map->epoch,
                         .request_id = g->asker};
    size_t at = envelope_begin(&out);
    transfer_ask_encode(ask, &out);
    envelope_finish(&out, at, &e);
    if (nodes_send(&g->nodes, g->o->node, buf_bytes(&out)))
        g->connected_ms = clock_mono_ms();
    else if (clock_mono_ms() - g->connected_ms >= CONNECT_MS && !g->is_done)
        (void)nodes_explain(&g->nodes, g->o->node, &g->error);
    buf_free(&out);
}

static void write_chunk(struct fetching *g, struct bytes data, uint64_t offset)
{
    size_t written = 0;
    int sys = g->error.code == ERR_OK ? file_write_at(g->fd, offset, data, &written) : 0;
    g->o->progress->fetched += written;
    if (sys)
        (void)fail_in_folder(&g->error, sys);
}

/* The next chunk is asked for only after this. */
static void keep_rate(const struct fetching *g)
{
    const struct copy_order *o = g->o;
    msec_t due = g->began_ms + (o->rate ? (msec_t)(o->progress->fetched * 1000 / o->rate) : 0);
    for (msec_t left; (left = due - clock_mono_ms()) > 0 && !is_stopped(o);)
        (void)poll(NULL, 0, left < POLL_MS ? (int)left : POLL_MS);
}

static void begin_file(struct fetching *g, const struct transfer_copy *copy)
{
    g->copy = copy->id;
    g->began_ms = clock_mono_ms();
    g->o->progress->fetched = 0;
    g->o->progress->size = copy->size;
    if (ftruncate(g->fd, 0) != 0)
        (void)fail_in_folder(&g->error, errno);
}

/* A WRITE comes alone, so no effect is read after the fetch was stepped again. */
static void perform(struct fetching *g, struct fetch_effects effects)
{
    for (size_t i = 0; i < effects.n && g->error.code == ERR_OK;) {
        struct fetch_effect e = effects.list[i++];
        if (e.type == FETCH_SEND) {
            send_ask(g, &e.ask);
        } else if (e.type == FETCH_BEGIN) {
            begin_file(g, e.copy);
        } else if (e.type == FETCH_DONE) {
            g->is_done = true;
        } else if (e.type == FETCH_FAILED) {
            g->error = *e.error;
        } else {
            write_chunk(g, e.data, e.offset);
            keep_rate(g);
            fetch_written(g->fetch, clock_mono_ms(), e.offset, true, &effects);
            i = 0;
        }
    }
}

/* A node that refuses the whole message has lost the shard, or stops. */
static void take_frame(struct fetching *g, struct bytes frame)
{
    struct envelope e;
    struct fetch_effects effects;
    if (envelope_decode(frame, &e, NULL) != ERR_OK || e.request_id != g->asker)
        return;
    if (e.type == MESSAGE_FETCH_REPLY) {
        fetch_receive(g->fetch, clock_mono_ms(), e.body, &effects);
        perform(g, effects);
    } else if (e.type == MESSAGE_ERROR && wire_error_decode(e.body, NULL) != ERR_BUSY) {
        (void)wire_error_decode(e.body, &g->error);
    }
}

static bool is_over(struct fetching *g)
{
    if (g->error.code == ERR_OK && !g->is_done && is_stopped(g->o))
        (void)error_set(&g->error, ERR_CANCELLED, "stopped");
    return g->is_done || g->error.code != ERR_OK;
}

static void run_fetch(struct fetching *g)
{
    struct fetch_effects effects;
    struct frame frame = {0};
    const struct link *link = g->nodes.n > 0 ? g->nodes.links[0].link : NULL;
    g->connected_ms = clock_mono_ms();
    while (link && !link_is_up(link) && !is_over(g) &&
           clock_mono_ms() - g->connected_ms < CONNECT_MS)
        nodes_wait(&g->nodes, -1, POLL_MS);
    fetch_start(g->fetch, clock_mono_ms(), &effects);
    perform(g, effects);
    while (!is_over(g)) {
        nodes_wait(&g->nodes, -1, POLL_MS);
        node_id from;
        for (; !is_over(g) && nodes_receive(&g->nodes, &from, &frame); frame_close(&frame))
            take_frame(g, frame_bytes(&frame));
        fetch_tick(g->fetch, clock_mono_ms(), &effects);
        perform(g, effects);
    }
}

static enum error_code fetch_into(const struct copy_order *o, int fd, struct error *err)
{
    struct fetching *g = zalloc_or_abort(sizeof *g);
    g->o = o;
    g->fd = fd;
    g->asker = nodes_random();
    g->nodes.access = o->access;
    g->fetch = fetch_new(&(struct fetch_options){
        .at_least = o->at_least, .size_max = UINT64_C(1) << 46, .window = WINDOW});
    nodes_connect(&g->nodes, o->map, o->node);
    if (g->fetch)
        run_fetch(g);
    else
        (void)error_set(&g->error, ERR_NOMEM, "no memory to fetch a state");
    *err = g->error;
    if (!g->is_done && g->copy != 0) /* the node's copy holds up its scrubs */
        send_ask(g, &(struct transfer_ask){.type = TRANSFER_CLOSE, .copy = g->copy});
    nodes_wait(&g->nodes, -1, 0);
    nodes_close(&g->nodes);
    fetch_free(g->fetch);
    free(g);
    return err->code;
}

/* --- reading the copy --- */

static enum error_code read_machine(const struct copy_order *o, const char *folder,
                                    struct error *err)
{
    struct store_options options = {.path = folder,
                                    .map_bytes = (uint64_t)o->access->config->map_gb << 30,
                                    .cluster_id = o->map->cluster_id,
                                    .shard = o->shard,
                                    .is_checked = true}; /* by the node, and by checksums since */
    struct store *store;
    struct machine *m;
    enum error_code rc = store_open(&options, &store, err);
    if (rc != ERR_OK)
        return rc;
    rc = machine_open(&(struct machine_options){.store = store, .map = o->map, .shard = o->shard},
                      &m, err);
    if (rc == ERR_OK) {
        o->base->copies[o->shard].at = (struct archive_point){
            store_durable_index(store), machine_clock(m), machine_digest(m), machine_erasures(m)};
        o->base->copies[o->shard].n_slots = machine_split(m)->range.n;
        o->base->rules = machine_rules(m) > o->base->rules ? machine_rules(m) : o->base->rules;
        machine_close(m);
    }
    store_close(store);
    return rc;
}

static void remove_in(const char *folder, const char *name)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    (void)unlink(path);
}

/* A store needs a folder. This one has only a link to the file. */
static enum error_code describe(const struct copy_order *o, const char *file, struct error *err)
{
    char folder[PATH_MAX], path[PATH_SIZE];
    (void)snprintf(folder, sizeof folder, "%s/oneid-backup-XXXXXX", temporary_folder());
    if (!mkdtemp(folder))
        return fail_in_folder(err, errno);
    (void)snprintf(path, sizeof path, "%s/data.mdb", folder);
    enum error_code rc =
        symlink(file, path) == 0 ? read_machine(o, folder, err) : fail_in_folder(err, errno);
    remove_in(folder, "data.mdb");
    remove_in(folder, "owner.lock");
    (void)rmdir(folder);
    return rc;
}

static enum error_code copy_through(const struct copy_order *o, int fd, struct error *err)
{
    char file[32];
    (void)snprintf(file, sizeof file, "/proc/self/fd/%d", fd);
    enum error_code rc = fetch_into(o, fd, err);
    if (rc == ERR_OK)
        rc = describe(o, file, err);
    if (rc != ERR_OK)
        return error_wrap(err, "from node %u", o->node);
    return archive_put_copy(o->archive, o->base, o->shard, file, &o->progress->stored, err);
}

enum error_code copy_shard(const struct copy_order *o, struct error *err)
{
    char path[PATH_MAX];
    o->progress->size = o->progress->fetched = o->progress->stored = 0;
    (void)snprintf(path, sizeof path, "%s/oneid-backup-XXXXXX", temporary_folder());
    int fd = mkstemp(path);
    if (fd < 0)
        return fail_in_folder(err, errno);
    (void)unlink(path);
    enum error_code rc = copy_through(o, fd, err);
    (void)close(fd);
    return rc;
}
