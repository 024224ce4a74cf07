#include "damage.h"

#include <base/file.h>
#include <base/restart.h>

#include <fcntl.h>
#include <unistd.h>

static const char NOTE[] = "damaged";

void damage_note(const struct shard_folder *f, const char *why)
{
    (void)file_write_synced(shard_folder_file(f, NOTE).text, O_TRUNC, bytes_of_str(why));
    (void)file_sync_path(f->path);
}

bool damage_recall(const struct shard_folder *f, struct error *why)
{
    char text[DAMAGE_BYTES] = "";
    int fd = open(shard_folder_file(f, NOTE).text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t n = read(fd, text, sizeof text - 1);
    (void)close(fd);
    (void)error_set(why, ERR_CORRUPT, "%s", n > 0 ? text : "it was found damaged");
    return true;
}

void damage_forget(const struct shard_folder *f)
{
    if (unlink(shard_folder_file(f, NOTE).text) == 0)
        (void)file_sync_path(f->path);
}

void damage_found(struct process *p, const char *event, shard_id shard, const struct error *why)
{
    if (why->code != ERR_CORRUPT)
        process_fatal(p, event, shard, why);
    log_event(p->log, LOG_LEVEL_ERROR, event,
              "node=%u shard=%u code=%s action=\"the node starts again without this state\" "
              "text=\"%s\"",
              p->node, shard, error_name(why->code), why->msg);
    struct shard_folder f = shard_folder_of(p, shard);
    damage_note(&f, why->msg);
    log_flush(p->log);
    (void)restart_now();
    process_fatal(p, event, shard, why);
}
