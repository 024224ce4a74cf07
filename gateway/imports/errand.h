/* A request with a file. All slow steps run on a thread, one at a time: they unpack, guess and
 * reconcile. While one runs, the loop leaves the fields alone that are marked as the step's. */
#ifndef IMPORTS_ERRAND_H
#define IMPORTS_ERRAND_H

#include <base/emit.h>
#include <importer/lookup_readers.h>
#include <importer/past.h>
#include <importer/spellings.h>
#include <importer/table.h>
#include <imports/imports.h>

#include <pthread.h>

struct errand;

struct errand_kind {
    /* The first step. `err` tells whether the table is open. */
    void (*prepare)(struct errand *a);
    /* These run on the loop. After `prepare`, unless the errand is cancelled. */
    void (*begin)(struct errand *a);
    /* May be NULL. The client has gone. */
    void (*on_gone)(struct errand *a);
    /* May be NULL. Frees what the kind holds. */
    void (*close)(struct errand *a);
};

/* Of a file that is read without being sent; gzip may unpack to a thousand times its size. */
#define ERRAND_TEXT_MAX (UINT64_C(4) << 30)

/* It is the first member of its kind's struct, in the exchange's arena. */
struct errand {
    struct exchange *x;
    atomic_bool is_cancelled;
    bool is_working; /* a step runs */
    struct grant *grant;
    struct spellings_lookup spellings;
    const char *into;     /* the look-up table that the route names; may be NULL */
    bool outlasts_client; /* it is not cancelled when the client goes */
    struct lookup_readers readers;
    struct past past;
    struct letter_case letter_case;
    void (*on_loaded)(struct errand *a);

    /* The step's. */
    struct error err;
    struct bytes file, file_name, mapping;
    bool corrects, keeps_undo, is_backfill, replaces;
    struct buf sheets; /* as in struct unpack_plan */
    struct table table;
    struct lookup_load load;
    uint64_t text_max;                 /* bytes; more is ERR_TOO_LARGE. 0: no bound */
    const struct schema_trait *wanted; /* by the guess; may be NULL */
    struct buf labels;                 /* a copy of the directory's */
    struct buf known;                  /* values for the guess, as in struct table */

    /* Private. */
    const struct errand_kind *kind;
    struct errand **list, *next;
    struct bytes body, unread;
    const char *type;
    struct oneid_result *schema, *automations; /* the latter may be NULL */
    bool shows_automations, sorts;
    bool states_backfill; /* as true or as false */
    char sheet[256], encoding[64], as_of[64];
    struct expected expected;
    struct schema_version *version;
    struct unpack *unpack;
    pthread_t thread;
    int done_fd;
    void (*step)(struct errand *a);
    void (*then)(struct errand *a);
};

/* Takes the zeroed errand. It fetches the schema, and opens the form's file. */
void errand_start(struct errand *a, struct exchange *x, const struct errand_kind *kind);
/* Runs `step` on a thread, and `then` on the loop. False: neither runs, and `err` says why. */
bool errand_work(struct errand *a, void (*step)(struct errand *a), void (*then)(struct errand *a));
/* For a step: takes the mapping, and begins the table. ERR_DENIED: the source may not write a
 * column. */
enum error_code errand_take_map(struct errand *a, struct bytes text, bool for_preview);
/* For a step: closes the table, and opens it anew. */
enum error_code errand_reopen(struct errand *a);
/* For a step, after errand_take_map: reconciles all rows. See reconcile_pass. */
enum error_code errand_pass(struct errand *a);
/* After errand_pass. True: the orders are scattered, and from the next errand_reopen they are
 * sorted. */
bool errand_turns_to_sort(struct errand *a);
/* For a step, after errand_pass: returns to the first row, and keeps the findings. */
enum error_code errand_reread(struct errand *a);

/* Asks the cluster for the values that are wanted, if the source may count them. They go to the
 * table's reconciliation, or else to `known` and `past`. Then it runs `then`, perhaps at once, and
 * also if the cluster is away or the errand is cancelled. */
void errand_learn(struct errand *a, void (*then)(struct errand *a));
/* Likewise looks up the formatted numbers of a first pass, if the source may read them. A preview
 * waits only briefly. `spellings.failure` then tells whether the cluster was away. */
void errand_look_up(struct errand *a, bool for_preview, void (*then)(struct errand *a));
/* With `into`, after errand_take_map: the cluster tries all rows. Then it runs `then`, unless the
 * errand is cancelled and has ended. */
void errand_try_rows(struct errand *a, void (*then)(struct errand *a));
/* After a good trial: fills `readers`, as far as the source may know them, and runs `then`. */
void errand_find_readers(struct errand *a, void (*then)(struct errand *a));
/* ERR_INVALID: the cluster may have automations, and the form does not say if its rows are news. */
enum error_code errand_check_news(struct errand *a);
/* If the cluster has automations: their key, into an object that is open. On any thread. */
void errand_emit_automations(const struct errand *a, struct emit *e);
/* Does the source have the right `read`? */
bool errand_may_read(const struct errand *a);

/* Frees the errand's memory; no step may be running. The caller then ends the exchange. */
void errand_close(struct errand *a);
/* Closes the errand, and ENDS the exchange with `err`. */
void errand_fail(struct errand *a);
/* Closes the errand, and ENDS the exchange without an answer. */
void errand_abandon(struct errand *a);

#endif
