/* Taking identities out of a profile: UNLINK, FREE and ERASE, and their previews. Each is one step
 * of one shard. Records must be fully fetched, and views loaded. */
#ifndef PROFILES_PART_H
#define PROFILES_PART_H

#include "machine_internal.h"

/* The identities that a change would take out of a profile. */
struct parting {
    const char *obstacle; /* why the change is impossible; NULL: it is possible */
    bool *leaves;         /* by index in the record */
    uint64_t fingerprint; /* of the leaving identities; never 0 */
};

/* `change`: ASPECT_UNLINK, ASPECT_FREE or ASPECT_ERASE, of the command's identities. */
struct parting part_plan(struct machine *m, const struct record *r, enum aspect change,
                         const struct command *c);
/* The identities of one side with the edges among them, and nothing else. */
struct record part_side(struct machine *m, const struct record *r, const bool *leaves, bool side);
bool part_is_connected(struct machine *m, const struct record *r);
/* A union-find over the indexes of identities, in the scratch arena. */
uint32_t *part_singles(struct machine *m, size_t n);
uint32_t part_root(uint32_t *parent, uint32_t i);
/* False: they were joined already. */
bool part_unite(uint32_t *parent, uint32_t a, uint32_t b);
/* Before part_move: retires the pointers of these digests, and seals the set. From rules 20 on, the
 * record keeps its newest retired ones, for restores. */
void part_retire_moved(struct machine *m, struct record *from, struct number_set *digests);
/* Records where an identity has gone, and increments its version there. */
void part_move(struct machine *m, struct record *from, struct record_id *id,
               struct record_moved moved);
/* Does the identity's fragment hold any data? */
bool part_has_data(struct machine *m, const struct record_id *id);
/* Has it data, or the edge of a message? A hash that only routers have added has neither. */
bool part_is_named(struct machine *m, const struct record *r, size_t at);
/* Is it of a namespace that does not bridge, or the former of such an identity? */
bool part_is_shared(const struct machine *m, const struct record_id *id);
/* The facts of a fragment, as those of a former identity. */
struct bytes part_former_facts(struct machine *m, struct bytes facts);

/* UNLINK, FREE, ERASE. */
void part_change(struct machine *m, const struct command *c, struct arena *arena,
                 struct reply *out);
/* Moves exactly `leaves` to a new profile, and saves both. Edges of the operator `by` connect each
 * side, neither of which is empty. Returns the new One-ID, and sets the reply's holders; 0: there
 * is no One-ID left. */
one_id part_split(struct machine *m, struct profile *p, const bool *leaves, struct bytes by,
                  struct arena *arena, struct reply *out);
/* Frees identities and saves the profile. `by`: the operator's FREE; NULL: a limit frees them, and
 * the person may get them again. Returns their ERASING record; 0: there is no One-ID left. */
one_id part_free(struct machine *m, struct profile *p, const bool *leaves,
                 const struct command *by);

/* preview.c: the packed graph, with a preview if the command's aspect asks for one. False: no
 * memory. */
bool preview_pack(struct machine *m, msec_t now_ms, struct profile *p, const struct command *c,
                  struct arena *arena, struct bytes *out);

#endif
