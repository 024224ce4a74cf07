/* Warnings about backups. The shards know of them by the archivers' marks. */
#include "health_internal.h"

#include <base/coded.h>
#include <base/iso_time.h>
#include <cluster/generation.h>
#include <health/releases.h>
#include <health/status.h>

#include <inttypes.h>
#include <stdio.h>

/* As the alerts of docs/monitoring/alerts.yml. */
enum {
    MINUTE_MS = 60000,
    FOLLOWING_STALE_MS = 5 * MINUTE_MS,
    SINGLE_STALE_MS = 26 * 60 * MINUTE_MS
};

/* The clock of the replica's node counts, because this machine's may be wrong. */
static msec_t age_of(const struct cluster_status *v, const struct oneid_replica *r)
{
    const struct oneid_reports *any = cluster_status_any(v);
    for (size_t i = 0; i < any->n_nodes; i++) {
        const struct oneid_node *n = cluster_status_node(v, any->nodes[i]->node);
        if (cluster_status_replica(n, r->shard) == r)
            return n->wall_ms - r->restorable_ms;
    }
    return 0;
}

static void warn_of_age(const struct oneid_replica *r, msec_t age_ms, struct findings *f)
{
    char text[128];
    msec_t minutes = age_ms / MINUTE_MS;
    if (age_ms <= (r->is_followed ? FOLLOWING_STALE_MS : SINGLE_STALE_MS))
        return;
    (void)snprintf(text, sizeof text,
                   minutes < 120 ? "%s" CODED(minutes_ago, " (%" PRId64 " min ago)") ": %s"
                                 : "%s" CODED(hours_ago, " (%" PRId64 " hours ago)") ": %s",
                   iso_time_stamp(r->restorable_ms, ISO_SECONDS).text,
                   minutes < 120 ? minutes : minutes / 60,
                   r->is_followed ? CODED(backup_stalled, "the backup with --follow stands still")
                                  : CODED(no_backup_since, "no backup has finished since"));
    warning_add(f, WARNING_BACKUP_STALE, bytes_of_str(text));
}

void health_warn_of_backups(const struct cluster_status *v, struct findings *f)
{
    const struct oneid_replica *r = status_newest_backup(v);
    const struct oneid_map *map = cluster_status_map(v);
    bool is_needed = map && !epoch_is_rehearsal(map->epoch);
    if (!r && is_needed && releases_of(v).active > 0) /* a shard has reported */
        warning_add(f, WARNING_NO_BACKUP,
                    bytes_of_str(generation_of_epoch(map->epoch)
                                     ? CODED(word_since_restore, "since its restore")
                                     : CODED(word_yet, "yet")));
    if (!r)
        return;
    if (is_needed)
        warn_of_age(r, age_of(v, r), f);
    if (r->replaced_backup_ms != 0)
        warning_add(f, WARNING_BACKUP_BEGAN_ANEW,
                    bytes_of_str(iso_time_stamp(r->replaced_backup_ms, ISO_SECONDS).text));
    if (r->backup_deletion_fails)
        warning_add(f, WARNING_BACKUP_DELETION_FAILS,
                    bytes_of_str(CODED(word_erased_beyond_keep, "erased people beyond --keep")));
}
