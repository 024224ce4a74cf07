/* The core of `oneidctl resume`: which steps run, which definitions come back, and what is left to
 * a person (docs/reference/resume.md). No I/O. */
#ifndef CTL_RESUME_DECIDE_H
#define CTL_RESUME_DECIDE_H

#include "note.h"

#include <cluster/hold.h>

enum resume_step {
    RESUME_SCHEMA,
    RESUME_DEFINITIONS,
    RESUME_WITHDRAWALS,
    RESUME_WEBHOOKS,
    RESUME_BACKUP,
    RESUME_CHECK,
    RESUME_OLD_FOLDERS,
    RESUME_STEPS
};

enum resume_state {
    RESUME_OPEN,     /* it has not run, or was interrupted */
    RESUME_NEEDLESS, /* there is nothing to do */
    RESUME_DONE,
    RESUME_DECLINED, /* by a no, by --skip, or for lack of --delete-old */
    RESUME_FAILED,
    RESUME_UNASKED, /* it needs a yes, and there is no terminal */
    RESUME_WITHHELD /* it reaches outward, and this is a rehearsal */
};

const char *resume_step_name(enum resume_step step);
const char *resume_state_name(enum resume_state state);
/* Sets `is_skipped` for each step of "a,b". False: one is unknown, or cannot be skipped. */
bool resume_parse_skips(const char *list, bool is_skipped[RESUME_STEPS]);

/* --- steps --- */

/* The cluster keeps what became of the first three steps, so that a later run on any
 * machine undoes no decision. The other steps can see whether they are needed. */
struct resume_record {
    enum resume_state of[RESUME_WITHDRAWALS + 1]; /* OPEN, DONE or DECLINED */
};
/* The record of another generation counts as empty. */
struct resume_record resume_record_take(struct bytes value, uint32_t generation);
void resume_record_put(const struct resume_record *r, uint32_t generation, struct buf *out);
/* True: the record has changed. */
bool resume_record_note(struct resume_record *r, enum resume_step step, enum resume_state state);

struct resume_wishes {
    bool is_skipped[RESUME_STEPS];
    bool is_confirmed; /* --yes */
    bool can_ask;
    bool releases; /* --release */
};
/* RESUME_OPEN: the step is to look for work. Else its state. */
enum resume_state resume_state_at_start(enum resume_step step, const struct resume_note *note,
                                        const struct resume_record *r);
enum resume_consent { RESUME_GO, RESUME_ASK, RESUME_STAY, RESUME_CANNOT_ASK };
/* For a step that has found work. Only a person can overturn an earlier no. */
enum resume_consent resume_consent_to(enum resume_step step, const struct resume_wishes *w,
                                      const struct resume_record *r);
/* True: no step before this one has failed or waits for a yes. RESUME_STEPS asks about all. */
bool resume_is_well_before(enum resume_step step, const enum resume_state states[RESUME_STEPS]);

/* --- the later catalogue --- */

enum resume_verdict {
    RESUME_SAME,  /* the later version is in force, or is the restored one */
    RESUME_BRING, /* the restored version is in force */
    RESUME_KEEP   /* somebody has changed it since the restore */
};
/* An empty text stands for a definition that does not exist. */
enum resume_verdict resume_verdict_of(struct bytes restored, struct bytes later,
                                      struct bytes running);

struct resume_change {
    struct resume_definition to; /* its text is empty for a drop */
    bool is_new;
    enum resume_verdict verdict; /* BRING or KEEP */
};
/* Returns their number. Free `*out`, which borrows from the note. */
size_t resume_changes(const struct resume_note *note, const struct resume_catalogue *running,
                      struct resume_change **out);

/* --- what is left --- */

/* An erase that an audit log has, and the restored cluster lacks. */
struct resume_erase {
    uint64_t one_id;
    msec_t at_ms; /* of its line, since 1970 UTC */
    bool is_forever;
    bool is_served; /* else the cluster does not know this One-ID */
};

struct resume_facts {
    enum resume_state states[RESUME_STEPS];
    const char *note_path, *withdrawals_path, *posts_path;
    int64_t n_left_out; /* posts that will not be sent again */
    enum hold hold;
    bool is_released;        /* this run has ended the hold */
    int64_t n_due;           /* steps of automations at that moment; -1: unknown */
    size_t n_waiting;        /* withdrawals that wait for their people */
    size_t n_unplaced;       /* withdrawals that the cluster cannot take */
    bool has_spends;         /* a counter has a `min` */
    bool has_coupons;        /* the cluster has kinds of coupon */
    bool has_campaigns;      /* that are paused */
    bool is_followed;        /* a following backup runs */
    bool has_plan;           /* the plan's file still exists */
    bool has_affected;       /* and the list of affected people */
    bool has_audit_logs;     /* those of the old cluster's routers were read */
    bool has_other_machines; /* their old folders are out of sight */
    bool has_units;          /* the packages' services run the cluster */
    size_t n_audited;        /* changes that only the audit logs have */
    size_t n_old_folders;    /* that still exist */
    size_t n_suspended;      /* entries of the directory */
    bool has_feeds;          /* that may not be running */
    bool has_sql_feeds;
    bool is_clearing_up; /* --delete-old, which usually follows the other tasks */
    struct buf erases;   /* each is a struct resume_erase */
    struct buf rewinds;  /* the commands for them, each with its NUL */
    struct buf webhooks_start, webhooks_now; /* restarted ones: names, with commas between them */
};

/* After the steps. No hold ends while withdrawals are missing, unless they were declined. */
bool resume_ends_hold(const struct resume_wishes *w, const struct resume_facts *f);

/* The archive has the opt-outs up to this time. */
msec_t resume_opt_outs_until_ms(const struct resume_note *note);

typedef void (*resume_left_cb)(void *ctx, const char *kind, const char *text);
/* In the order in which a person should do them. */
void resume_left(const struct resume_note *note, const struct resume_facts *f, resume_left_cb cb,
                 void *ctx);
/* The same after --release. */
void resume_left_by_release(const struct resume_note *note, const struct resume_facts *f,
                            resume_left_cb cb, void *ctx);

#endif
