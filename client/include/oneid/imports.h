/* liboneid: imports that can be undone (docs/reference/client.md#imports). oneid.h has the
 * conventions. A sender begins an import, gives its id to each event, and ends it. */
#ifndef ONEID_IMPORTS_H
#define ONEID_IMPORTS_H

#include <oneid/oneid.h>

#ifdef __cplusplus
extern "C" {
#endif

enum oneid_import_state {
    ONEID_IMPORT_OPEN,   /* it can be undone */
    ONEID_IMPORT_CLOSED, /* it stays for good */
    ONEID_IMPORT_UNDOING,
    ONEID_IMPORT_UNDONE,
    ONEID_IMPORT_OTHER /* a state that this library does not know */
};
/* "open", "closed", "undoing", "undone" or "other". */
ONEID_API const char *oneid_import_state_name(enum oneid_import_state state);

struct oneid_import {
    uint32_t id; /* never 0 */
    enum oneid_import_state state;
    int64_t began_ms;           /* since 1970 UTC */
    const char *sender;         /* the key's name, or the source or account of a gateway */
    const char *file;           /* as its sender has named it */
    struct oneid_date last_day; /* on which it can be undone */
    bool has_ended;             /* its sender has told the next two */
    bool is_complete;
    uint64_t rows;
    const char *undone_by; /* like `sender`; "" before an undo */
    int64_t undone_ms;     /* when the undo was decided; 0 before */
    uint64_t people_left;  /* only of oneid_undo_progress; an estimate */
};

struct oneid_imports {
    const struct oneid_import *const *imports; /* newest first */
    size_t n_imports;
};

/* Role writer. `file` is any name in UTF-8, or NULL; the list keeps its last 256 bytes.
 * ONEID_OK without an import: the cluster keeps none, so send plain events. That is so with
 * `limits.import_undo_days: 0`. */
ONEID_CALL struct oneid_call *oneid_import_begin(struct oneid_client *c, const char *file,
                                                 uint32_t deadline_ms);
/* Role writer. Notes the figures for the list; the first ones stay. An import can be undone with or
 * without its end. ONEID_ERR_NOT_FOUND; ONEID_ERR_DENIED: it is of another sender. */
ONEID_CALL struct oneid_call *oneid_import_end(struct oneid_client *c, uint32_t id, uint64_t rows,
                                               bool is_complete, uint32_t deadline_ms);
/* Lists the import `id`, or with 0 all. A restricted key sees only its own.
 * ONEID_ERR_NOT_FOUND. */
ONEID_CALL struct oneid_call *oneid_imports(struct oneid_client *c, uint32_t id,
                                            uint32_t deadline_ms);
ONEID_API const struct oneid_imports *oneid_result_imports(const struct oneid_result *r);
/* The first of them, also of oneid_import_begin and oneid_undo_progress. NULL: there is none. */
ONEID_API const struct oneid_import *oneid_result_import(const struct oneid_result *r);

/* What an undo takes from all people together. A negative amount is one that it gives back. */
struct oneid_undo_amount {
    const char *event;   /* without a field: how many such events or records. NULL: a counter */
    const char *field;   /* of the event: its sum, in millionths. NULL: none */
    const char *counter; /* the balances. NULL: an event */
    int64_t amount;
};

struct oneid_undo_preview {
    uint64_t people;            /* who have something of the import */
    uint64_t people_gone;       /* whom nothing else has named */
    uint64_t people_parted;     /* people split off, because only the import had merged them */
    uint64_t people_changed;    /* who stay whole, with other traits or tags */
    uint64_t identities, links; /* that go */
    const struct oneid_undo_amount *const *amounts; /* events, then counters; by name; none is 0 */
    size_t n_amounts;
    uint64_t copies; /* messages of others that were duplicates of its rows, and then count */
    const uint32_t *copying_imports; /* the open imports among those others; rising */
    size_t n_copying_imports;
    /* People with a decision that the import may have changed, and that stands. */
    uint64_t with_spends;        /* a spend was paid or refused */
    uint64_t with_refused_links; /* or with a displaced identity; these are tried again */
    uint64_t with_operators;     /* an unlink or a free */
    uint64_t with_writes;        /* a write by One-ID */
    uint64_t with_limits;        /* a size limit has kept something out */
    uint64_t overdrawn;          /* people of whom a balance turns negative */
    uint64_t lost_withdrawals;   /* people who lose a no to a consent */
    uint64_t with_gifts;         /* people who keep steps of automations that it has caused */
    int64_t gift_points;         /* the points of these steps */
    uint64_t with_exits;         /* people whose run it has ended by the automation's `exit` */
    /* Coupons that would no longer match an order: they were used again or cancelled, or part from
     * it. */
    uint64_t mismatched_coupons;
    const char *const *first_mismatched; /* the numbers of up to ten of them */
    size_t n_first_mismatched;
    uint64_t changed_orders; /* records that stay, with other fields, lines or another time */
};

/* Role admin. Changes nothing. Begin with the cursor NULL, and repeat the call with
 * oneid_result_cursor until that is "". Each call works for about a second, and has the totals so
 * far, so only the last one counts. They begin again at 0 if a shard splits meanwhile.
 * ONEID_ERR_NOT_FOUND; ONEID_ERR_TOO_OLD: the import is closed; ONEID_ERR_UNDONE. */
ONEID_CALL struct oneid_call *oneid_undo_preview(struct oneid_client *c, uint32_t id,
                                                 const char *cursor, uint32_t deadline_ms);
ONEID_API const struct oneid_undo_preview *oneid_result_undo_preview(const struct oneid_result *r);

/* Role admin. ONEID_OK, also for a repeat: the undo is decided for good, and the cluster carries it
 * out by itself. The import's opt-outs stay. ONEID_ERR_NOT_FOUND; ONEID_ERR_TOO_OLD: the import is
 * closed. */
ONEID_CALL struct oneid_call *oneid_undo(struct oneid_client *c, uint32_t id, uint32_t deadline_ms);
/* Like oneid_imports for one import, with `people_left`. The undo is over in the state
 * ONEID_IMPORT_UNDONE. oneid_result_is_partial: `people_left` lacks a shard. */
ONEID_CALL struct oneid_call *oneid_undo_progress(struct oneid_client *c, uint32_t id,
                                                  uint32_t deadline_ms);

#ifdef __cplusplus
}
#endif

#endif
