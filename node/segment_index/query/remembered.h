/* Remembered conditions: for each chunk, who satisfies a saved segment or an arm of a computed
 * trait. A reader evaluates only the members that nobody has evaluated since their last change.
 * Nothing of it is saved, and no result depends on it. docs/internals/measures.md has the design.
 */
#ifndef SEGMENT_INDEX_REMEMBERED_H
#define SEGMENT_INDEX_REMEMBERED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Both are limits of one chunk. */
enum { REMEMBERED_MAX = 128, REMEMBERED_RING = 4096 };

struct compiler;
struct expr;
struct node;
struct remembered;

/* Two hashes of a condition, of all definitions that it uses, and of its day. */
struct remembered_key {
    uint64_t hashes[2];
};

/* --- the writer --- */

struct remembered *remembered_new(void);
void remembered_free(struct remembered *m);
/* Call it for each change of one member. */
void remembered_touch(struct remembered *m, uint32_t ordinal);
/* Call it for any other change that a condition may notice. */
void remembered_forget(struct remembered *m);
size_t remembered_bytes(const struct remembered *m);

/* --- queries inside the gate --- */

/* `n` is compiled from the saved condition `e`. Gives it a key, if that is safe and worth it. */
void remembered_plan(struct compiler *k, const struct expr *e, struct node *n);
/* Moves the candidates without a result to `unknown`, and keeps those that satisfy the condition.
 * True: some are unknown. */
bool remembered_recall(struct remembered *m, const struct remembered_key *key, uint32_t chunk,
                       uint64_t *candidates, uint64_t *unknown);
/* `passed` has those of `evaluated` that satisfy the condition. */
void remembered_learn(struct remembered *m, const struct remembered_key *key, uint32_t chunk,
                      const uint64_t *evaluated, const uint64_t *passed);

#endif
