/* Begins an automation with `from: now`: marks the people who match already, and then lets it run.
 * A program that defines one does this before it says "done", so all later events count. It needs
 * no lease, and several programs may do it at once.
 *
 * With `left_out`, it only marks people. */
#ifndef BASELINE_BASELINE_H
#define BASELINE_BASELINE_H

#include <automation/automation.h>
#include <oneid/automations.h>

/* The owner zeroes it and sets the first group of fields. */
struct baseline {
    struct oneid_client *client;
    const char *name;                  /* of the automation */
    const char *left_out;              /* a condition that a mark turns false; may be NULL */
    const struct automation *unstored; /* with `left_out`: it is about to be defined; or NULL */
    void (*done)(void *ctx);
    void *ctx;

    enum oneid_code code; /* ONEID_OK: all are marked, now or earlier */
    char reason[160];
    uint64_t n_marked;

    struct arena arena;
    struct automation definition;
    uint64_t created;
    struct buf expr; /* of those who would begin, with a NUL */
    struct buf run;  /* AUTOMATION_RUN, with a NUL */
    struct automation_due mark;
    struct oneid_result *page;
    size_t n_sent; /* of the page */
    size_t n_open; /* calls */
    unsigned listings;
    bool may_have_missed; /* this listing, because of merges */
};

/* Polls the client until it is done. */
void baseline_wait(struct baseline *b);
/* Calls `done` exactly once, perhaps before it returns. `b` must not move until then. */
void baseline_then(struct baseline *b);

#endif
