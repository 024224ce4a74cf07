/* Keeps a second cluster from writing into an archive (docs/internals/backup.md). Both calls refuse
 * with ERR_MISMATCH, and say what to do. Other errors are those of the archive. */
#ifndef FOLLOW_ADMISSION_H
#define FOLLOW_ADMISSION_H

#include <archive/archive.h>
#include <follow/nodes.h>

/* Rehearsals and other clusters share no archive. It only reads. */
enum error_code admission_check_kind(struct archive *a, uint32_t generation, struct error *err);

/* The same, and no other generation still backs up there. Blocks for a few seconds if one has
 * written lately. `every_ms`: between the rounds of this writer. Any thread. */
enum error_code admission_check(struct archive *a, const struct nodes_access *access,
                                const struct cluster_map *map, msec_t every_ms, struct error *err);

#endif
