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
    struct buf touched;  /* the One-IDs, as u64, whose digests this entry may have changed */
};

/* After the watches are loaded. */
void followed_load(struct machine *m);
void followed_close(struct machine *m);
/* Call it when a profile is saved; needless while `n` is 0. */
void followed_note(struct machine *m, struct profile *p);
/* Emits the digests of the noted profiles. For a newly followed namespace it reads all profiles. */
void followed_end_entry(struct machine *m);
/* For a rebuild: emits the digests of a profile as it was loaded. */
void followed_emit(struct machine *m, struct profile *p);

#endif
