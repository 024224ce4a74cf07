/* How shard 0 stores the look-up tables. A scan would walk the whole memtable, so rows are found by
 * numbers: a row keeps its *place* in its table, and each change of a copied row is numbered.
 *
 *   'Y'                             the head
 *   'Y' 'k' u32 table, key          a row
 *   'Y' 'p' u32 table, be64 place   u8 1, the key; or u8 0, varint next free place
 *   'Y' 'v' be64 number             a change
 *   'Y' 's'                         the files that are set aside (table_stages.h)
 *   'Y' 't' be64 stage, be64 number a batch of such a file: a TableWrite
 *   'Y' 'w' be64 bucket             u64 nonce and TableWritten of a recent write */
#ifndef CATALOGUE_TABLE_STORE_H
#define CATALOGUE_TABLE_STORE_H

#include "machine_internal.h"

#include <cluster/built_in_tables.h>
#include <proto/table_rows.h>

enum { TABLE_FILES_MAX = 16, TABLE_HOLD_MS = 10 * 60 * 1000, TABLE_KEPT_MS = 7 * MSEC_PER_DAY };
enum { TABLE_STATES_MAX = SCHEMA_TABLES_MAX + BUILT_IN_PARTS_MAX };

/* Of a table with rows, or of a part of a built-in one. */
struct table_state {
    name_id id;
    uint64_t rows, bytes;
    uint64_t places;    /* they count from 1 */
    uint64_t free;      /* the first free place; 0: none */
    uint64_t unadapted; /* the places up to this one may have rows from before a schema change */
    uint64_t adapted;   /* the last change that adapted such a row */
    bool is_numbered;   /* its changes are. It has been a copied table since it was empty */
    bool is_joining;    /* the upkeep is numbering its rows */
    bool is_built_in;
    uint64_t run;     /* the training that has written last */
    uint64_t begun;   /* the rows up to this version are from before that run */
    uint64_t dropped; /* the rows up to this version are hidden, and the upkeep deletes them */
};

struct tables_head {
    uint64_t edits;   /* the newest version of any row */
    uint64_t last;    /* the newest change */
    uint64_t version; /* readers get the changes up to this one */
    uint64_t oldest;  /* the changes up to this one have deleted those that they replace */
    uint64_t floor;   /* the last removal among these; it has deleted itself too */
    uint64_t changes_bytes;
    msec_t held_ms;   /* of the first change after `version` */
    msec_t expiry_ms; /* of the first change after `oldest`; later, during a pause of expiry */
    size_t n_files, n_tables;
    struct table_file {
        uint64_t id;
        msec_t heard_ms;
    } files[TABLE_FILES_MAX];
    struct table_state tables[TABLE_STATES_MAX];
};

struct table_row {
    uint64_t place; /* 0: there is no such row */
    uint64_t version;
    uint64_t number; /* of its last change; 0: it has none */
    msec_t updated_ms;
    struct bytes cells; /* each is u32 column, u8 type, bytes value */
};

struct table_change {
    uint64_t replaces; /* 0: none */
    msec_t time_ms;
    name_id table;
    bool is_removal;
    struct bytes key, cells;
};

struct stored_cell {
    name_id column;
    enum cell_type type;
    struct bytes value; /* never empty */
};

void table_head_get(struct machine *m, struct tables_head *h);
/* Leaves out the tables without rows. */
void table_head_put(struct machine *m, const struct tables_head *h);
/* NULL: the table has no rows. */
struct table_state *table_state_of(struct tables_head *h, name_id table);

/* What these three give borrows from the store. */
struct table_row table_row_get(struct machine *m, name_id table, struct bytes key);
/* Empty: the place is free. */
struct bytes table_key_at(struct machine *m, name_id table, uint64_t place);
bool table_change_get(struct machine *m, uint64_t number, struct table_change *out);
/* The numbers of the first changes after this one. Returns how many there are. */
size_t table_changes_after(struct machine *m, uint64_t after, uint64_t *out, size_t most);

/* Gives a new row its place. */
void table_row_put(struct machine *m, struct table_state *t, struct bytes key,
                   struct table_row *row);
void table_row_delete(struct machine *m, struct table_state *t, struct bytes key, uint64_t place);
/* Numbers the change, and stores it without its lists. */
uint64_t table_change_add(struct machine *m, struct tables_head *h, struct table_change c);
void table_change_delete(struct machine *m, struct tables_head *h, uint64_t number);
/* The size of a change with these cells. */
uint64_t table_change_bytes(struct bytes key, struct bytes cells);

/* The packed answer that a recent write has had. */
bool table_answer_get(struct machine *m, uint64_t nonce, struct bytes *out);
void table_answer_put(struct machine *m, uint64_t nonce, struct bytes answer);

/* A file whose batches are set aside. Those from `first` to before `end` are still there. */
struct table_stage {
    uint64_t id, first, end;
    name_id table;
    msec_t heard_ms;
    enum stage_state { STAGE_FILLING, STAGE_WHOLE, STAGE_DROPPED } state;
};

struct table_stages {
    size_t n;
    struct table_stage all[TABLE_FILES_MAX];
};

void table_stages_get(struct machine *m, struct table_stages *s);
void table_stages_put(struct machine *m, const struct table_stages *s);
/* From this time on, the upkeep has work with it. */
msec_t table_stage_due(const struct table_stage *s);
/* Adds a batch at its end. */
void table_stage_push(struct machine *m, struct table_stage *s, struct bytes batch);
/* Removes its first batch, and gives a copy in the scratch arena. */
struct bytes table_stage_pop(struct machine *m, struct table_stage *s);

/* False: there is no further cell. */
bool table_cell_next(struct reader *r, struct stored_cell *out);
void table_cell_put(struct buf *out, struct stored_cell c);
/* Appends the value of a cell that has passed table_cell_is_valid. */
void table_value_put(struct buf *out, const Oneid__V1__TableCell *c);
/* Appends the sorted list `old` with the items of `c`, and without those that it removes. False:
 * the items are not sorted. */
bool table_set_put(struct buf *out, struct bytes old, const Oneid__V1__TableCell *c);
/* Undoes table_value_put, in the scratch arena. */
Oneid__V1__TableCell *table_cell_unpack(struct machine *m, struct stored_cell c);
char *table_string(struct machine *m, struct bytes text);

#endif
