/* Counts the people whom a schema's new levels would let into automations, and may mark them first
 * (docs/internals/automations.md). It does not change the schema. */
#ifndef BASELINE_THRESHOLDS_H
#define BASELINE_THRESHOLDS_H

#include <cluster/levels.h>
#include <formats/schema_preview.h>
#include <oneid/oneid.h>

/* The owner zeroes it and sets the first group of fields. */
struct thresholds {
    struct oneid_client *client;
    struct schema_preview *preview; /* it gets the numbers, or a note that they are unknown */
    bool leaves_out;
    void (*done)(void *ctx);
    void *ctx;

    enum oneid_code code; /* not ONEID_OK: some of the people may be unmarked */
    char reason[256];

    struct thresholds_work *work;
};

/* Polls the client until it is done. */
void thresholds_wait(struct thresholds *t);
/* True: it calls `done` later, once, and `t` must not move until then. False: it is done. */
bool thresholds_start(struct thresholds *t);

/* For a preview that has been counted. ERR_CONFLICT: people would enter an automation, or may. */
enum error_code thresholds_refuse_entrants(const struct schema_preview *p, struct error *err);

/* An account of a statement as the basis of a level. `lots` has room for its entries and lots. */
struct level_counter thresholds_counter_of(const struct oneid_account *a, struct level_lot *lots);

#endif
