#include "node_folder.h"

#include <base/file.h>
#include <core/membership/meta.h>
#include <restored/restored.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>

static const char MEMBERS_NAME[] = "members", RULES_NAME[] = "rules";
static const msec_t EPOCH_MS = INT64_C(1577836800000); /* 2020-01-01 */

enum error_code node_folder_lock(const char *folder, int *fd, struct error *err)
{
    char path[600];
    *fd = -1;
    if (strlen(folder) >= sizeof path)
        return error_set(err, ERR_USAGE, "the path of the data folder is too long");
    enum error_code rc = file_make_folders(folder, err);
    if (rc != ERR_OK)
        return rc;
    (void)snprintf(path, sizeof path, "%s/lock", folder);
    *fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (*fd < 0)
        return error_set_sys(err, ERR_IO, errno, "%s", path);
    if (flock(*fd, LOCK_EX | LOCK_NB) != 0)
        return error_set(err, ERR_USAGE, "%s: another oneid-node is running on this folder",
                         folder);
    return ERR_OK;
}

/* @log log_tail_truncated: An incomplete last write was cut off. */
enum error_code node_folder_open_log(const struct process *p, struct shared_log *log,
                                     struct cluster_map *map, struct error *err)
{
    char path[600];
    struct wal *wal;
    (void)snprintf(path, sizeof path, "%s/log", p->folder);
    struct wal_options o = {.path = path, .cluster_id = p->slots->cluster_id, .node = p->node};
    enum error_code rc = wal_open(&o, &wal, err);
    if (rc != ERR_OK)
        return rc;
    shared_log_init(log, wal);
    if (wal_torn_bytes(wal) > 0)
        log_event(p->log, LOG_LEVEL_INFO, "log_tail_truncated", "bytes=%llu",
                  (unsigned long long)wal_torn_bytes(wal));
    memset(map, 0, sizeof *map);
    rc = meta_load_map(wal, p->config, map, err);
    return rc == ERR_NOT_FOUND ? ERR_OK : rc;
}

enum error_code node_folder_load_restore(const struct process *p, struct shared_log *log,
                                         const struct cluster_map *stored,
                                         struct cluster_map *first, uint64_t *plan,
                                         struct error *err)
{
    *plan = 0;
    enum error_code rc = restored_log_read(log->wal, first, plan, err);
    if (rc == ERR_OK && stored->epoch == 0)
        rc = meta_check_map(first, p->config, err);
    return rc == ERR_NOT_FOUND ? ERR_OK : rc;
}

static enum error_code new_folder(folder_id *out, struct error *err)
{
    uint64_t seconds = (uint64_t)((clock_wall_ms() - EPOCH_MS) / 1000);
    uint16_t random;
    if (getrandom(&random, sizeof random, 0) != sizeof random)
        return error_set_sys(err, ERR_IO, errno, "random numbers");
    *out = (seconds & UINT32_MAX) << FOLDER_RANDOM_BITS | random;
    return ERR_OK;
}

static enum error_code store(struct shared_log *log, struct members *m, struct error *err)
{
    struct buf b = {0};
    members_encode(m, &b);
    enum error_code rc = wal_begin(log->wal, err);
    if (rc == ERR_OK)
        rc = node_folder_put_members(log->wal, buf_bytes(&b), m->rules, err);
    rc = shared_log_finish(log, rc, err);
    m->is_unsaved = rc != ERR_OK;
    buf_free(&b);
    return rc;
}

static enum error_code load_rules(const struct process *p, struct shared_log *log, uint32_t *rules,
                                  struct error *err)
{
    struct buf b = {0};
    enum error_code rc = wal_get_meta(log->wal, RULES_NAME, &b, err);
    struct reader r = reader_of(buf_bytes(&b));
    *rules = rc == ERR_OK ? reader_u32(&r) : RULES_OLDEST;
    buf_free(&b);
    return rc == ERR_OK || rc == ERR_NOT_FOUND ? rules_check(*rules, p->folder, err) : rc;
}

enum error_code node_folder_load_members(const struct process *p, struct shared_log *log,
                                         uint64_t plan, struct members *out, struct error *err)
{
    struct buf b = {0};
    folder_id folder = 0;
    uint32_t rules;
    enum error_code rc = load_rules(p, log, &rules, err);
    if (rc == ERR_OK)
        rc = new_folder(&folder, err);
    if (rc != ERR_OK)
        return rc;
    members_init(out, p->slots, p->node, folder);
    out->plan = plan;
    out->rules = rules;
    rc = wal_get_meta(log->wal, MEMBERS_NAME, &b, err);
    if (rc == ERR_NOT_FOUND)
        rc = store(log, out, err);
    else if (rc == ERR_OK)
        rc = members_decode(out, buf_bytes(&b), err);
    buf_free(&b);
    return rc;
}

enum error_code node_folder_put_members(struct wal *wal, struct bytes encoded, uint32_t rules,
                                        struct error *err)
{
    uint8_t number[4];
    bytes_store_u32(number, rules);
    enum error_code rc = wal_put_meta(wal, RULES_NAME, bytes_of(number, sizeof number), err);
    return rc == ERR_OK ? wal_put_meta(wal, MEMBERS_NAME, encoded, err) : rc;
}
