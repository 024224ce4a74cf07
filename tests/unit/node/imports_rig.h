/* Imports in a world of records_rig.h, and the part of a router in their undo. */
#ifndef TESTS_IMPORTS_RIG_H
#define TESTS_IMPORTS_RIG_H

#include "records_rig.h"

#include <proto/imports.h>

/* The orders of records_rig.h, with members, devices, and phones that have hashes. */
int imports_setup(void **state);
int imports_setup_with(void **state, uint32_t rules);
#define IMPORTS_TEST(name) cmocka_unit_test_setup_teardown(name, imports_setup, world_teardown)

/* A number from the environment. */
unsigned setting(const char *name, unsigned otherwise);

/* a1: an account, as id_of. m1: a member, one to a person. d1: a device. p1: a phone, two to a
 * person, with the hash h1. */
struct identity named(struct world *w, const char *word);
/* 0: nobody has it. */
one_id owner(struct world *w, const char *word);

/* As send_event, but with the identities of `named`, tags (+new, -old) and the word `opening`.
 * `import` may be 0. */
struct saga_start import_start(struct world *w, uint32_t import, const char *text);
struct saga_answer import_event(struct world *w, uint32_t import, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
#define IMPORT(import, ...) assert_int_equal(import_event(w, import, __VA_ARGS__).code, ERR_OK)
#define FIRM(...) IMPORT(0, __VA_ARGS__)
/* An UNLINK, FREE or ERASE by its saga. */
struct saga_answer change_person(struct world *w, enum command_type type, const char *words);

/* It can be undone for that many more days. */
uint32_t import_begin(struct world *w, uint32_t days);
/* NULL: it is not listed. */
const Oneid__V1__ImportEntry *import_entry(struct world *w, uint32_t import);
/* Only at shard 0. */
struct reply import_decide_undo(struct world *w, uint32_t import);
void import_sync(struct world *w);
/* False: the shard has nothing to do. */
bool import_step(struct world *w, unsigned shard, uint32_t limit);
/* All steps and sweeps. */
void import_settle(struct world *w);
/* Tries the links again that were refused since the import began. */
void import_relink(struct world *w, uint32_t import);
/* All of the above, and world_check. */
void import_undo(struct world *w, uint32_t import);
/* Of all pages and shards. `amounts` are not added up. */
Oneid__V1__UndoFigures import_preview(struct world *w, uint32_t import);
/* `name`: a counter, or an event with its field, which may be "". */
int64_t preview_amount(const Oneid__V1__UndoFigures *f, const char *name, const char *field);

/* The person's identities as their words, sorted, without hashes and formers. "": nobody. */
const char *identities(struct world *w, const char *word);
/* All that reads show of the person but the One-ID. "": nobody. */
const char *portrait(struct world *w, const char *word);
uint64_t count_people(struct world *w);
/* Rows of all shards whose keys begin with the letter. */
size_t count_rows(struct world *w, char kind);
/* Does any key or row contain the identity's value? */
bool is_stored(struct world *w, const char *word);

#endif
