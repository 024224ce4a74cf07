/* Chooses the base that a restore begins with, from the list of an archive. No I/O. */
#ifndef RESTORE_CHOICE_H
#define RESTORE_CHOICE_H

#include <archive/archive.h>
#include <cluster/map.h>

struct spans {
    struct archive_span *list; /* as archive_list gives them */
    size_t n;
};

/* The span for `at_ms`; for 0, the one with the newest time. That is a salvage if nothing was
 * archived after it, unless `is_rewind`. ERR_NOT_FOUND names the nearest restorable times. */
enum error_code choice_of_span(struct spans s, msec_t at_ms, bool is_rewind,
                               const struct archive_span **out, struct error *err);
/* The newest time of a backup, or the time of a salvage. */
msec_t choice_end_of(const struct archive_span *s);
/* The generation's newest base of one kind; NULL: none. */
const struct archive_span *choice_newest(struct spans s, uint32_t generation, bool is_salvage);
/* The generation of a restore at `now_ms`. It is a rehearsal if the archive is of one. */
uint32_t choice_of_generation(struct spans s, msec_t now_ms);
/* The replicas of a restored cluster: those of `archived`, as far as the file's nodes allow. A
 * greater number in the file counts, unless the cluster has lowered its own since. */
uint32_t choice_of_replicas(const struct cluster_map *archived, const struct cluster_config *c);

#endif
