/* The shell of `oneidctl resume`. A step looks for work, gets consent, acts, and returns its state.
 * It reports its problems. */
#ifndef CTL_RESUME_INTERNAL_H
#define CTL_RESUME_INTERNAL_H

#include "audited.h"
#include "decide.h"
#include "session.h"

#include <limits.h>

struct resuming {
    struct options o; /* for the commands that the steps reuse: with --yes, without --json */
    struct resume_wishes wishes;
    struct session session;
    uint32_t generation;
    char note_path[PATH_MAX], withdrawals_path[PATH_MAX], posts_path[PATH_MAX];
    struct resume_note note;
    struct resume_record record;
    uint32_t record_version; /* of its bookmark; 0: there is none */
    struct resume_facts facts;
    struct resume_change *changes; /* of definitions that are still to be made */
    size_t n_changes;
    bool is_list_open; /* some withdrawals of the list are left to a later run */
    struct audited audited;
    struct buf old_folders; /* paths, each with its NUL */
};

/* RESUME_OPEN: the step may act. Else its state. */
enum resume_state resume_get_consent(struct resuming *r, enum resume_step step,
                                     const char *question);

/* --- start.c --- */
/* Starts this machine's nodes and routers unless something else runs them, and opens the session.
 * Returns the exit status once all shards answer, or the deadline has passed. */
int resume_start(struct resuming *r, const struct cluster_config *c);
/* Starts them, or tells the operator to. Returns the exit status. */
int resume_start_gateways(struct resuming *r);
/* Does a node run in this folder? */
bool resume_is_folder_in_use(const char *folder);

/* --- catalogue.c --- */
/* RESUME_NEEDLESS, RESUME_DONE or RESUME_FAILED. */
enum resume_state resume_pause_automations(struct resuming *r);
/* Sets the states of both steps, which depend on each other. The pauses count as definitions. */
void resume_catalogue(struct resuming *r, enum resume_state pauses);

/* --- withdrawals.c --- */
enum resume_state resume_withdrawals(struct resuming *r);

/* --- erases.c --- */
/* Notes the audit logs' erases that the cluster lacks. Returns the exit status. */
int resume_look_at_erases(struct resuming *r);

/* --- posts.c. Returns the exit status --- */
int resume_leave_out_posts(struct resuming *r);

/* --- hold.c. Both return the exit status --- */
/* Reads the hold, and keeps it if the operator wants that. */
int resume_choose_hold(struct resuming *r);
/* Ends it if resume_ends_hold says so. */
int resume_end_hold(struct resuming *r);

/* --- outward.c --- */
enum resume_state resume_webhooks(struct resuming *r);
enum resume_state resume_backup(struct resuming *r);
/* Notes the feeds that must be rewound. Returns the exit status. */
int resume_look_at_feeds(struct resuming *r);

/* --- old_folders.c --- */
enum resume_state resume_old_folders(struct resuming *r);

#endif
