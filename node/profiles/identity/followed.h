/* The namespaces that a watch follows with id(NAME). Only for these, the index gets a digest of
 * each person's identities and of the current one. Nothing of this is stored in rows. */
#ifndef PROFILES_FOLLOWED_H
#define PROFILES_FOLLOWED_H

#include <base/bytes.h>

struct machine;
struct profile;

/* Zero it to start. */
struct followed {
    struct followed_namespace *list;
    size_t n;
    uint64_t generation; /* of the watches that `list` comes from */
    bool prefers_stated; /* by the rules under which the digests were made */
    struct buf touched;  /* the One-IDs, as u64, whose digests this entry may have changed */
    bool has_filled;     /* this entry has read a page of followed_fill */
};

/* After the watches are loaded. */
void followed_load(struct machine *m);
void followed_close(struct machine *m);
/* Do these fields of a watch name a namespace that no watch which has begun follows? */
bool followed_lacks(const struct machine *m, struct bytes fields);
/* Follows a change of the watches or the schema. If digests are new or have another meaning, it
 * reads all profiles. */
void followed_sync(struct machine *m);
/* Emits the digests of one page of the profiles behind the One-ID `after`. Returns the page's last
 * One-ID, or 0 if all are done. An entry reads only one whole page; further calls return `after`.
 * Call followed_sync before the watch is added. */
uint64_t followed_fill(struct machine *m, uint64_t after);
/* Call it when a profile is saved; needless while `n` is 0. */
void followed_note(struct machine *m, struct profile *p);
/* Calls followed_sync, and emits the digests of the noted profiles. */
void followed_end_entry(struct machine *m);
/* For a rebuild: emits the digests of a profile as it was loaded. */
void followed_emit(struct machine *m, struct profile *p);

#endif
