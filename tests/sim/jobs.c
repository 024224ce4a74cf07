#include "jobs.h"

#include "files.h"
#include "forks.h"
#include "hosts.h"
#include "tables.h"
#include "watcher.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { LOAD_MAX = 16, RETRY_MS = 50, COLD_MS = 700, MID_JOB_WEIGHT = 60 };

static msec_t disk_delay(struct sim_node *n)
{
    return world_between(n->world, 0,
                         (n->world->has_begun ? n->world->plan.disk_max : 1) + n->slow_ms);
}

static bool is_full(const struct sim_node *n)
{
    return n->full_until > n->world->now;
}

static void fail(const struct hosted *h, const char *text)
{
    world_fail(h->world, "n%u s%u: %s", h->node, h->shard, text);
}

/* --- the log --- */

static void write_replica(struct hosted *h, const struct replica_write *write)
{
    struct world *w = h->world;
    struct group_check *g = &forks_model_of(h)->group;

    if (write->n_entries > 0) {
        uint64_t index = write->entries[0].index;
        group_check_durable(g, h->id, write->entries, write->n_entries,
                            fake_disk_term_before(&h->log, index));
        w->seen.truncations += index < h->log.first + h->log.n;
    }
    w->seen.trims += write->has_trim;
    if (write->has_trim && write->trim_upto > h->saved.applied)
        fail(h, "it trims entries that no checkpoint has");
    if (write->has_trim && write->trim_upto >= h->log.first && w->plan.reshapes)
        forks_check_trim(h, write->trim_upto);
    const char *wrong = fake_disk_write(&h->log, write);
    if (wrong || g->failed)
        fail(h, wrong ? wrong : g->what);
}

static bool is_record(const struct mail *m)
{
    return m->kind == MAIL_WRITE || m->kind == MAIL_SAVE_MAP || m->kind == MAIL_SAVE_MEMBERS;
}

static void write_record(struct sim_node *n, const struct mail *m)
{
    struct buf *value = m->kind == MAIL_SAVE_MAP ? &n->map : &n->members;

    if (m->kind == MAIL_SAVE_MEMBERS)
        n->rules = (uint32_t)m->number;
    if (m->kind == MAIL_WRITE) {
        write_replica(&n->hosted[m->shard], &m->write);
    } else if (value->len == 0 || m->kind != MAIL_SAVE_MAP ||
               !world_lacks(n->world, MUTATION_MAP_UNSAVED)) {
        buf_reset(value);
        buf_put(value, m->bytes.data, m->bytes.len);
    }
}

static void load(struct hosted *h, struct mail *m)
{
    struct replica_entry list[LOAD_MAX];
    size_t bytes = sizeof list;

    m->n = fake_disk_read(&h->log, m->number, list, m->n < LOAD_MAX ? m->n : LOAD_MAX);
    for (size_t i = 0; i < m->n; i++)
        bytes += list[i].data.len;
    m->entries = malloc(bytes);
    assert(m->entries);
    uint8_t *data = (uint8_t *)(m->entries + LOAD_MAX);
    for (size_t i = 0; i < m->n; i++) {
        m->entries[i] = list[i];
        m->entries[i].data.data = memcpy(data, list[i].data.data, list[i].data.len);
        data += list[i].data.len;
    }
    h->world->seen.loads += m->n > 0;
}

static void record_scrub(struct hosted *h, uint64_t erasures)
{
    const struct model *s = forks_model_of(h);

    if (model_mark(s, h->rewritten)->erasures < erasures ||
        model_mark(s, h->log.first - 1)->erasures < erasures)
        fail(h, "it records a scrub while its files hold erased data");
    h->scrubbed = erasures;
    h->world->seen.scrubs++;
}

static void forget(struct sim_node *n, struct hosted *h)
{
    const struct map_replica *wanted = cluster_map_holder(files_map(n), h->shard, n->id);

    if (wanted && wanted->since == h->since)
        fail(h, "it removes a replica that its durable map wants");
    files_forget_log(h);
    n->world->seen.removals++;
}

/* The log's part of OPEN, INSTALL and REMOVE. A worker does the rest. */
static void begin_file_job(struct sim_node *n, struct hosted *h, struct mail *m)
{
    if (h->live.n_users > 0)
        fail(h, "it closes a state that a job uses");
    if (m->kind == MAIL_OPEN)
        files_prepare(h, m->opening);
    else if (m->kind == MAIL_INSTALL)
        fake_disk_install(&h->log, &m->write.snapshot);
    else
        forget(n, h);
    jobs_to_worker(n, m);
    (void)hosts_may_crash(n, MID_JOB_WEIGHT);
}

static void run_log_job(struct sim_node *n, struct mail *m)
{
    struct hosted *h = &n->hosted[m->shard];

    if (is_record(m)) {
        write_record(n, m);
    } else if (m->kind == MAIL_LOAD) {
        load(h, m);
    } else if (is_full(n)) {
        m->code = ERR_DISK_FULL;
    } else if (m->kind == MAIL_SCRUB_LOG) {
        record_scrub(h, m->number);
    } else {
        begin_file_job(n, h, m);
        return;
    }
    hosts_post(n, m);
}

static bool must_wait(struct sim_node *n, const struct mail *m)
{
    bool needs_room = is_record(m) || m->kind == MAIL_INSTALL || m->kind == MAIL_REMOVE;

    if (needs_room && n->world->mutation != MUTATION_STUCK_LEADER)
        node_board(n->core)->disk_full = is_full(n);
    return n->hangs_until > n->world->now || (needs_room && is_full(n));
}

/* All waiting jobs share one sync. */
static void schedule_log(struct sim_node *n, msec_t in_ms)
{
    uint32_t count = 0;

    for (const struct mail *m = n->log.first; m; m = m->next)
        count++;
    if (count > 0)
        hosts_schedule(n, in_ms, EVENT_LOG)->b = count;
}

void jobs_to_log(struct sim_node *n, struct mail *m)
{
    if (m->kind == MAIL_SAVE_MEMBERS && world_lacks(n->world, MUTATION_MEMBERS_UNSAVED))
        hosts_post(n, mail_new(MAIL_SAVE_MEMBERS));
    mails_push(&n->log, m);
    if (n->log.first == m)
        schedule_log(n, disk_delay(n));
}

void jobs_run_log(struct sim_node *n, uint32_t count)
{
    node_board(n->core)->is_cold = (n->world->now / COLD_MS + n->id) % 4 == 0;
    for (; count > 0 && n->up && !must_wait(n, n->log.first); count--)
        run_log_job(n, mails_pop(&n->log));
    schedule_log(n, count > 0 ? RETRY_MS : disk_delay(n));
}

void jobs_cut_log(struct sim_node *n)
{
    for (const struct mail *m = n->log.first; m && is_record(m) && world_chance(n->world, 500);
         m = m->next)
        write_record(n, m);
}

bool jobs_are_members_saved(const struct sim_node *n)
{
    for (const struct mail *m = n->log.first; m; m = m->next) {
        if (m->kind == MAIL_SAVE_MEMBERS)
            return false;
    }
    return n->members.len > 0;
}

/* --- workers --- */

static void checkpoint(struct hosted *h, struct mail *m)
{
    m->code = store_write_frozen(m->state->store, NULL);
    m->index_code = h->world->healed || world_chance(h->world, 950) ? ERR_OK : ERR_DISK_FULL;
    image_move(&h->saved, &h->live.frozen);
    h->world->seen.checkpoints++;
}

/* The new base lacks only the rows that were deleted before the fold began. The old files keep them
 * until they are retired. */
static void fold(struct hosted *h, struct mail *m)
{
    struct live *l = &h->live;

    if (m->kind == MAIL_FOLD) {
        m->flag = world_chance(h->world, 600);
        l->folded = m->flag ? l->sealed : l->folded;
        l->is_sealed = !m->flag;
    } else if (world_chance(h->world, 200)) {
        m->code = ERR_BUSY;
    } else if (l->folded > h->rewritten) {
        h->rewritten = l->folded;
    }
}

static void work(struct hosted *h, struct mail *m)
{
    switch ((int)m->kind) {
    case MAIL_OPEN:
        files_open(h, m);
        break;
    case MAIL_INSTALL:
        files_install(h, m);
        break;
    case MAIL_REMOVE:
        files_remove(h);
        break;
    case MAIL_FETCH:
        files_fetch(h, m);
        break;
    case MAIL_APPLY:
        m->code = state_apply_all(m->state, m->committed, m->error);
        h->world->seen.lendings++;
        break;
    case MAIL_CHECKPOINT:
        checkpoint(h, m);
        break;
    case MAIL_FIND_COPIES:
        m->code = !m->flag && world_chance(h->world, 200) ? ERR_BUSY : ERR_OK;
        break;
    case MAIL_CHECK:
        if (h->live.state && h->live.state->walk == m->number)
            reply_encode(&(struct reply){.status = REPLY_OK}, &m->bytes);
        break;
    case MAIL_FIND_FOREIGN:
        files_find_foreign(h, m);
        break;
    case MAIL_TABLES:
        node_run_tables_job(node_board(h->world->nodes[h->node].core), m);
        break;
    case MAIL_READ_AHEAD:
        break;
    default:
        fold(h, m);
    }
}

static bool borrows_state(const struct mail *m)
{
    return m->kind == MAIL_APPLY;
}

void jobs_to_worker(struct sim_node *n, struct mail *m)
{
    struct hosted *h = &n->hosted[m->shard];
    bool is_long = m->kind == MAIL_FETCH || m->kind == MAIL_CHECK || m->kind == MAIL_CHECKPOINT;

    if (m->kind == MAIL_WATCH && h->live.state)
        hosts_use_network(n, watcher_serve(h, m));
    struct mail *joined = m->kind == MAIL_QUERY ? tables_serve(h, m) : NULL;
    if (joined)
        hosts_use_network(n, joined);
    else if (m->kind == MAIL_QUERY) /* a router counts the watched segment each day */
        hosts_use_network(n, mail_error(&m->peer, &m->envelope, node_board(n->core)->epoch,
                                        ERR_INVALID, "not simulated", 0));
    if (m->kind >= MAIL_CANCEL_FETCH) { /* no job */
        mail_free(m);
        return;
    }
    if (borrows_state(m) && h->live.is_lent)
        fail(h, "it lends its state twice");
    h->live.is_lent = h->live.is_lent || borrows_state(m);
    h->live.n_users += m->state != NULL;
    n->n_working++;
    msec_t in_ms = disk_delay(n);
    hosts_schedule(n, in_ms + world_between(n->world, 0, is_long ? 200 : 3), EVENT_WORK)->mail = m;
}

void jobs_run_work(struct sim_node *n, struct mail *m)
{
    struct hosted *h = &n->hosted[m->shard];
    bool writes_state = m->kind == MAIL_CHECKPOINT || m->kind == MAIL_FOLD;

    h->live.is_lent = h->live.is_lent && !borrows_state(m);
    h->live.n_users -= m->state != NULL;
    n->n_working--;
    if (is_full(n) && (writes_state || m->kind == MAIL_FETCH)) {
        m->code = ERR_DISK_FULL;
    } else {
        work(h, m);
    }
    world_trace(n->world, "n%u s%u job %d number %" PRIu64 ": %s", h->node, h->shard, (int)m->kind,
                m->number, error_name(m->code));
    hosts_post(n, m);
    (void)hosts_may_crash(n, m->kind == MAIL_APPLY ? 1 : MID_JOB_WEIGHT / 6);
}
