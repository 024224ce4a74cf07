/* The people of this shard who have something of an import, and the steps that undo or close it
 * (docs/internals/undo.md).
 *
 * A person is in an import's queue from the moment that their record names the import. Entries of
 * people who have since merged, left or been settled stay until a step skips them.
 *
 * The numbers of the import's refused pairs are entries too. A step tries each entry as both. */
#ifndef PROFILES_IMPORT_QUEUE_H
#define PROFILES_IMPORT_QUEUE_H

#include <proto/command.h>

struct machine;

struct import_queues {
    struct buf imports; /* those with a queue, each as u32 */
    msec_t next_ms;     /* of the next step */
    size_t n_undone, n_closed;
    uint64_t next_pair; /* of the round that empties unneeded rows for undos; 0: there is none */
    uint32_t tried;     /* in the machine of a preview: this import counts as undone */
};

void import_queue_load(struct machine *m);
/* After the catalogue has changed. */
void import_queue_reconsider(struct machine *m);
/* After the catalogue's `relinks_from_ms` has changed. */
void import_queue_begin_round(struct machine *m);
void import_queue_add(struct machine *m, uint32_t import, one_id person);
bool import_queue_exists(const struct machine *m, uint32_t import);
/* May an event of this import count here? If not, fills the reply. */
bool import_queue_admits(struct machine *m, uint32_t import, struct reply *out);

struct import_page {
    struct bytes people; /* each as u64, in the scratch arena */
    uint64_t next;       /* the place of the next page; 0: there is none */
};
/* The first page has the place 0. */
struct import_page import_queue_page(struct machine *m, uint32_t import, uint64_t place);

void import_queue_step(struct machine *m, const struct command *c, struct arena *arena,
                       struct reply *out);
void import_queue_read(struct machine *m, msec_t now_ms, const struct command *c,
                       struct arena *arena, struct reply *out);

#endif
