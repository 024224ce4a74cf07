/* What an open import has added to a fragment, kept so that it can be taken out again
 * (docs/internals/undo.md).
 *
 * Facts cannot be subtracted, so each import has a layer of them beside the fragment's firm facts.
 * Cells and ledgers can, so they hold all events, and notes say what each import has put there.
 * Notes also hold spares: messages that are duplicates only through open imports. */
#ifndef PROFILES_LAYERS_H
#define PROFILES_LAYERS_H

#include "marks.h"

/* --- layers.c; the caller writes the fragment --- */

/* The join of its firm facts and its layers. */
struct bytes layers_whole(struct machine *m, const struct fragment *f);
/* Empty: the import has no layer. */
struct bytes layers_of(const struct fragment *f, uint32_t import);
bool layers_has(const struct fragment *f, uint32_t import);
/* Names each import of which a fully fetched record has anything, perhaps often. An import with a
 * version in the book has a layer too. `cb` writes no row. */
void layers_each_import(struct machine *m, const struct record *r, import_cb cb, void *ctx);
/* Joins to the layer of `import`; 0: to the firm facts. */
void layers_add(struct machine *m, struct fragment *f, uint32_t import, struct bytes facts);
/* Replaces the firm facts and each layer's by what `change` returns. True: any differs. */
typedef struct bytes (*layers_change_cb)(void *ctx, struct bytes facts);
bool layers_change(struct machine *m, struct fragment *f, layers_change_cb change, void *ctx);
/* Adds to `imports` the layers that have the counter; the firm facts stand for the import 0. */
struct bytes layers_with_counter(struct machine *m, const struct fragment *f, name_id counter,
                                 struct bytes imports);
/* Likewise for those that have a dated opening balance of it. */
struct bytes layers_with_opening(struct machine *m, const struct fragment *f, name_id counter,
                                 struct bytes imports);
/* Joins those of closed imports to the firm facts, and drops those of undone ones. */
void layers_settle(struct machine *m, struct fragment *f);
bool layers_check(struct bytes layers);

/* --- notes.c; the caller writes the fragment --- */

/* Appends an event, as its cell has taken it, to the `cells` of notes_add_counted. */
void notes_put_cell(struct machine *m, struct buf *cells, const struct behaviour *b);
void notes_add_counted(struct machine *m, struct fragment *f, uint32_t import,
                       const struct arrival *a, struct bytes cells);
/* Keeps the APPLY or UPDATE until one of its `lenders` closes, or all are undone. False: an
 * earlier copy stands in for it. */
bool notes_add_spare(struct machine *m, struct fragment *f, const struct command *c,
                     struct bytes lenders);

/* Adds to `imports` those of the spares that would bring the counter. */
struct bytes notes_with_counter(struct machine *m, const struct fragment *f, name_id counter,
                                struct bytes imports);
void notes_each_import(struct machine *m, const struct fragment *f, import_cb cb, void *ctx);

/* Adds the ids of the fragment's spares, as copies_spared_hash has them. */
void notes_remember_spares(struct machine *m, const struct fragment *f, struct memory *mem);

/* A spare that counts now. */
struct due_spare {
    size_t at; /* its identity's index in the record */
    size_t number;
    msec_t arrived_ms;
    uint32_t import;
    struct bytes command;
};
struct due_spares {
    struct due_spare *items; /* in the scratch arena */
    size_t n, cap;
};
/* Takes the undone imports' events out of cells and ledger, and drops the notes that have served.
 * The fragment has no waiting events. */
void notes_settle(struct machine *m, uint64_t handle, struct fragment *f, size_t at,
                  struct due_spares *due);
/* Counts them in the order of their arrival. `ids` and `people` are by `at`; a person 0 is gone. */
void notes_count_spares(struct machine *m, struct due_spares *due, const struct record_id *ids,
                        const one_id *people);

/* For portable content: each note as u64 hash, bytes value. In the scratch arena. */
struct bytes notes_export(struct machine *m, const struct fragment *f);
bool notes_check(struct machine *m, struct bytes notes);
/* Gives checked notes to a fragment that has none. */
void notes_import(struct machine *m, struct fragment *f, struct bytes notes);

#endif
