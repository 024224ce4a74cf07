/* Turns the rows of a table into events, as a mapping says (docs/csv.md). One owner, one thread. */
#ifndef FORMATS_CSV_EVENT_H
#define FORMATS_CSV_EVENT_H

#include <cluster/column_map.h>
#include <formats/csv.h>

#include <base/coded.h>

#define CSV_WHOLE_LINE INT64_MAX

struct csv_lookup; /* formats/csv_lookup.h */

struct csv_event {
    struct oneid_event event;           /* message_id is empty unless the row has one */
    const struct oneid_value *balances; /* totals of counters; not part of the event */
    size_t n_balances;
    size_t n_expiring;            /* so many of the balances, from the first, have `last_day` */
    struct oneid_str last_day;    /* may be empty */
    struct oneid_value refunded;  /* the `amount` that the order has lost; no name: none */
    struct oneid_str refunded_at; /* empty: the order's time */
    const decimal_t *returned;    /* each line's part in that, or CSV_WHOLE_LINE */
    size_t n_returned;            /* 0, or as many as the event has lines */
    uint64_t hash;   /* of the key columns' text, in any order, and of the event's name */
    uint64_t record; /* 0: no key. Two events with one value here would replace each other */
    bool is_refund;
    bool is_exchange; /* a refund whose lines have signs */
    bool is_unpaid;   /* nothing is sent, and only the flags are set: it does not count yet, or */
    bool is_left_out; /* `values` leaves it out, or it is a return that names no sale */
    bool is_footer;   /* it is left out, as a row of totals or a footer */
    bool has_unsplit; /* a list has a usual separator that is none in the mapping */
    bool is_walk_in;  /* only its receipt names somebody */
    /* The names of `name_of`. With `into`, the row itself, and there is no event. */
    const struct csv_lookup *lookups;
    size_t n_lookups;
};

/* Why a feed does not take a mapping with column_map_risks_whole_refunds. */
#define CSV_WHOLE_REFUNDS                                                                          \
    CODED(refunds_are_whole, "the refunds have no amount, so each would refund its whole order; "  \
                             "map it as 'field amount', or add accept: {no_amount: yes}")

struct csv_events;
/* Keeps `map` and the head's cells. ERR_CONFIG: the head lacks a mapped column, or has it twice.
 * ERR_NOMEM. */
enum error_code csv_events_open(const struct column_map *map, const struct csv_row *head,
                                struct csv_events **out, struct error *err);
void csv_events_close(struct csv_events *e);
/* As csv_next, but it gives the consecutive rows of one order together: `row` is the first, with
 * the text of all. Without `may_wait`, the input so far is taken for the whole. With CSV_WAIT and
 * CSV_FAILED, `row->line` is the first line that has not been given. */
enum csv_status csv_events_next(struct csv_events *e, struct csv *csv, bool may_wait,
                                struct csv_row *row, struct complaint *why);
/* The rows of the order that is held, as csv_events_next would give them. False: there are none, or
 * they would be refused. */
bool csv_events_peek(const struct csv_events *e, struct csv_row *rows);
/* How such rows may be sent, so that the whole order can still take their place. */
enum csv_early { CSV_EARLY_NOT, CSV_EARLY_ORIGINAL, CSV_EARLY_VERSION };
/* Right after csv_events_read has taken them. */
enum csv_early csv_events_judge_early(const struct csv_events *e, const struct csv_row *rows);
/* As csv_rewind. */
void csv_events_rewind(struct csv_events *e, struct csv *csv);
/* For rows from elsewhere than csv_events_next: gives each the cells that the mapping makes. They
 * last until the next call. False: out of memory. */
bool csv_events_make_cells(struct csv_events *e, struct csv_row *rows);
/* The event borrows from the row and lives until the next call. NULL: refused; the complaint's
 * column counts cells. */
struct csv_event *csv_events_read(struct csv_events *e, const struct csv_row *row,
                                  struct complaint *why);
/* The strongest readable identity of refused rows. It ends the event of csv_events_read. May be
 * NULL. */
const struct oneid_identity *csv_events_read_strongest(struct csv_events *e,
                                                       const struct csv_row *rows);
/* For rows that are refused or left out: an event with only their noes, their source, and their
 * readable identities, the strongest first. It may have no identity. It takes the place of the
 * event of csv_events_read. NULL: they say no to nothing. */
const struct oneid_event *csv_events_read_opt_out(struct csv_events *e, const struct csv_row *rows);
/* Has one of the columns of identities a cell? */
bool csv_events_has_id_cell(const struct csv_events *e, const struct csv_row *rows);
/* As csv_events_read_opt_out, for rows that csv_events_next has refused. If their cells cannot be
 * told apart, they may say no: the event is then empty. */
const struct oneid_event *csv_events_salvage_opt_out(struct csv_events *e,
                                                     const struct csv_row *rows);

/* --- how rows were read; `rows` are those that csv_events_next gave, and `row` is one of them */

/* A column of the file, or one that the mapping makes. */
struct csv_place {
    struct bytes name;
    const struct column *column; /* NULL: skipped */
    bool is_key;                 /* it tells rows apart */
    bool is_part;                /* of a joined column */
};

/* May respell the key of a look-up table's row, from a cell of `c`. `event` may be NULL. */
typedef void (*csv_spell_cb)(void *ctx, const struct column_map *map,
                             const struct schema_event *event, const struct column *c,
                             struct bytes *key, struct arena *arena);
/* `ctx` NULL: all keys keep their spelling. So do the parts of an order's key. */
void csv_events_spell(struct csv_events *e, csv_spell_cb spell, void *ctx);

/* The columns of the file, then the made ones. A row has the latter's cells after its n_cells. */
const struct csv_place *csv_events_places(const struct csv_events *e, size_t *n);
/* The text of place `i`, translated by `values`; empty if it is missing. */
struct bytes csv_value(const struct csv_events *e, const struct csv_row *row, size_t i);

/* Its elements that are not empty, in `arena`. `c` may translate them, or be NULL. False: out of
 * memory. */
bool csv_list_split(const struct column_map *m, const struct column *c, struct bytes text,
                    struct arena *arena, struct oneid_value *out);

enum csv_certainty {
    CSV_LISTED, /* the mapping names it */
    CSV_KNOWN,  /* all of it is made of known words */
    CSV_UNKNOWN,
    CSV_CONTRADICTORY /* its words disagree, with each other or with the reading */
};

struct csv_reading {
    enum column_reading reading; /* up to READING_REFUND */
    enum csv_certainty certainty;
    bool is_of_refund; /* the row is a refund's */
};

/* Place `i` has COLUMN_VOID. */
struct csv_reading csv_events_status(struct csv_events *e, const struct csv_row *rows,
                                     const struct csv_row *row, size_t i);
/* The entry of `values` for the cell, or NULL. */
const struct column_value *csv_listed(const struct csv_events *e, const struct csv_row *row,
                                      size_t i);
bool csv_is_total(const struct csv_row *row);
/* By the usual words. */
struct csv_reading csv_status_of(struct bytes text, bool is_refund);
/* The type of a receipt or an after-sales case: a sale stands, a return is a refund, and an
 * exchange is left out. */
struct csv_reading csv_type_of(struct bytes text);

/* A cell of a `consent`, an `optout` or a `calendar`. A yes consents, withdraws, or is lunar. */
enum csv_answer { CSV_ANSWER_NONE, CSV_ANSWER_YES, CSV_ANSWER_NO, CSV_ANSWER_UNKNOWN };
enum csv_answer csv_answer_of(enum column_role role, struct bytes text);

enum csv_outcome {
    CSV_COUNTED,
    CSV_CANCELLED,
    CSV_UNPAID,
    CSV_LEFT_OUT,
    CSV_REFUND,
    CSV_REFUND_NOT_MADE,
    CSV_REFUND_WITHDRAWN
};

/* Money is in the schema's currency. A refund's is positive, unless an exchange costs more. */
struct csv_account {
    enum csv_outcome outcome;  /* unless csv_events_read refuses the rows */
    bool has_money, is_refund; /* whatever its outcome, a refund's money has no minus */
    bool lacks_sale;           /* a return that is left out only because it names no sale */
    decimal_t money;
    decimal_t cancelled; /* lines that are cancelled or left out; not part of `money` */
    decimal_t refunded;  /* the refund `total` */
    struct bytes key;    /* of the order; for a return, of its sale */
    uint64_t scope;      /* a hash of the key's other parts, such as the shop */
    size_t n_rows;
};

struct csv_account csv_events_account(struct csv_events *e, const struct csv_row *rows);
/* For a sale without a refund that was just read: does a cell say so? With `is_whole`, an empty one
 * does too. */
bool csv_events_is_unrefunded(struct csv_events *e, const struct csv_row *rows, bool is_whole);
/* Do all rows repeat, as after a join with a second child table, and would fewer do for the order's
 * amount? `if_unpriced` is the answer if they repeat, and the order or a line has no amount. */
bool csv_events_repeat_lines(struct csv_events *e, const struct csv_row *rows, bool if_unpriced);
/* Converts from that currency; an empty code is the schema's own. 0: the schema has no rate. */
decimal_t csv_rate_of(const struct schema *s, struct bytes code);
/* Does the row count for nothing, even if others of its order do? */
bool csv_is_dropped(struct csv_events *e, const struct csv_row *rows, const struct csv_row *row);
/* One row's share: the amount of its line. An order's own amount is all the first row's. False:
 * there is none, or it cannot be read. */
bool csv_events_money(const struct csv_events *e, const struct csv_row *rows,
                      const struct csv_row *row, decimal_t *out);

/* --- names, identities and the guess --- */

/* NULL, or why the cluster will not link it: "is empty", ... `normal` is the value to show. */
const char *csv_identity_problem(const struct schema *s, const struct oneid_identity *id,
                                 struct arena *arena, struct bytes *normal);
/* The column of the mapping that a cell of the head stands for, or NULL. */
const struct column *csv_column_of(const struct column_map *map, struct bytes name);
/* A csv_name_cb: does the struct column_map name this column? */
bool csv_is_mapped(const void *map, struct bytes name);

/* A csv_name_cb: does the guess know this name, given the struct schema? */
bool csv_is_familiar(const void *schema, struct bytes name);
/* Is the line that was found a row of values? */
bool csv_lacks_head(const struct csv_row *head, const struct schema *schema);

/* The cluster's earlier receipts and keys (importer/past.h). Zero: nothing is known. */
struct csv_past {
    enum csv_orders {
        CSV_ORDERS_UNKNOWN, /* or none has a receipt */
        CSV_ORDERS_NONE,
        CSV_ORDERS_WITH_RECEIPTS
    } orders; /* of csv_guess_walk_in_event */
    /* For a look-up table: values of the fields that it is for, and keys of its rows. */
    struct csv_keys {
        const uint64_t *hashes; /* of csv_key_hash, in order */
        size_t n;
    } used, listed;
};
/* The first with `walk_in`, or NULL. */
const struct schema_namespace *csv_receipt_namespace(const struct schema *schema);
/* The schema's order. NULL: it has none, or no walk-ins. */
const struct schema_event *csv_guess_walk_in_event(const struct schema *schema);

/* The rows that a guess judges: at most 10,000, in 32 MiB, drawn from all that it is given. */
struct csv_sample;
/* Keeps `head`. NULL: out of memory. */
struct csv_sample *csv_sample_open(const struct csv_row *head);
void csv_sample_close(struct csv_sample *s);
/* Keeps the directory's entry of labels, which may be empty. For a sender with restrictions, the
 * guess maps no `spend`. */
void csv_sample_tell(struct csv_sample *s, struct bytes labels, bool is_restricted);
/* Keeps the keys of `past`. */
void csv_sample_tell_past(struct csv_sample *s, const struct csv_past *past);
/* Reads the rows that `csv` holds. CSV_WAIT: feed it and call again. CSV_END: no more are of use,
 * or can be read. CSV_FAILED: out of memory. */
enum csv_status csv_sample_take(struct csv_sample *s, struct csv *csv);
/* The enum trait whose words the guess translates to those of the cluster; NULL: there is none. */
const struct schema_trait *csv_guess_trait(const struct schema *schema);
enum { CSV_PROBLEM_MAX = 500 };
/* Appends the text of a mapping file to `out`. Of the cells, it has only known words for types and
 * enums. `known`: the cluster's values of csv_guess_trait, each with a NUL; may be empty.
 * `problem`: empty, or why the file must not be imported like this, and what to do. `notes`
 * may be NULL; else it gets a static text or NULL for each cell of the head. False: out of memory.
 */
bool csv_guess(const struct csv_sample *sample, const struct schema *schema, struct bytes known,
               struct buf *out, const char **notes, char problem[CSV_PROBLEM_MAX]);

#endif
