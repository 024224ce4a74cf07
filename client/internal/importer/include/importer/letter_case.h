/* Gives a key in another case, such as tea-1, the spelling of its table's row. An exact match wins
 * (docs/internals/tables.md#the-case-of-keys). One owner, and one thread at a time. */
#ifndef IMPORTER_LETTER_CASE_H
#define IMPORTER_LETTER_CASE_H

#include <base/clock.h>
#include <cluster/tables.h>
#include <formats/csv_event.h>
#include <importer/tally.h>

/* Zero it to start. A SQL feed's masks have a bit for each query's place. */
struct letter_case {
    struct oneid_client *client; /* for listings that wait; may be NULL */
    uint64_t readers, members;   /* those that have noted a name; a member's identity */
    uint64_t outdated;           /* they have sent a name that has another spelling now */
    struct tally seen;

    /* Private. `listed` has a bit for each table of the schema. */
    uint64_t listed;
    const struct schema_table *listing;
    struct buf cursor;
    msec_t due_ms[SCHEMA_TABLES_MAX];
};

/* NULL: the column holds no keys of a bound table. `event` may be NULL. */
const struct schema_table *letter_case_table(const struct column_map *m,
                                             const struct schema_event *event,
                                             const struct column *c);
/* Asks for the next page of the mapping's tables. NULL: all are listed. */
struct oneid_call *letter_case_ask(struct letter_case *s, const struct column_map *m,
                                   struct oneid_client *c);
/* After a failure, the rest of that table stays unknown. */
void letter_case_take(struct letter_case *s, const struct oneid_result *r);
/* Lists the table with `client`, and waits. Returns a failure, which the caller frees, or NULL. */
struct oneid_result *letter_case_list(struct letter_case *s, const struct schema_table *table);
/* A csv_spell_cb. With `client`, a key without an exact match lists its table again. */
void letter_case_spell(void *letter_case, const struct column_map *m,
                       const struct schema_event *event, const struct column *c, struct bytes *key,
                       struct arena *arena);
void letter_case_close(struct letter_case *s);

/* --- for the queries of a SQL feed --- */

enum { LETTER_CASE_TABLES = 64 }; /* the owner of the tables' keys; the others are places */

struct letter_name {
    uint64_t folded;   /* a hash of its kind, and its text in lower case; 0: it has no letters */
    uint64_t capitals; /* a bit for each of the first letters */
};

/* `kind`: a namespace's id, or the complement of a table's. */
struct letter_name letter_case_name(uint64_t kind, struct bytes text);
/* The first spelling of a pass counts. False: this is another. A new name outdates the queries
 * among `readers` that have spelled it otherwise. */
bool letter_case_note(struct letter_case *s, size_t owner, uint64_t pass, struct letter_name n,
                      uint64_t readers);
/* False: the owner lacks the name. A twin's own spelling holds until a whole pass has lacked it. */
bool letter_case_respell(struct letter_case *s, size_t owner, struct letter_name n,
                         struct bytes *cell, struct arena *arena);

#endif
