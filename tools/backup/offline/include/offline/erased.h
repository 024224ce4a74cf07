/* Carries the erases after a cut into the restored state, so that a restore revives nobody
 * (docs/internals/backup.md). It compares states, and so also finds erases in a gap of the log.
 *
 * The order of calls: erased_add, erased_collect for each generation, erased_apply.
 * A core, for one thread. It aborts when memory is out. */
#ifndef OFFLINE_ERASED_H
#define OFFLINE_ERASED_H

#include <offline/offline.h>

struct erased;

struct erased *erased_new(void);
/* Accepts NULL. */
void erased_free(struct erased *e);

/* An erase that an audit log names. Add it before erased_collect, which then also finds the
 * person's identities, message ids and merges if the erase came after the archive's end. */
void erased_add(struct erased *e, one_id id, msec_t at_ms, bool forever);

/* The erased people that were added or found so far. */
size_t erased_count(const struct erased *e);
one_id erased_person(const struct erased *e, size_t i);

/* Notes the erases after `after_ms`, the time of the cut. `later` is the newest state of a
 * generation. It need not be a cut, shards may be closed, and it is only read. Errors as
 * offline_error. */
enum error_code erased_collect(struct erased *e, struct offline *later, msec_t after_ms,
                               struct error *err);

enum erased_outcome {
    /* `profile` of the cut was the person, or went into the person later. It is erased. */
    ERASED_WHOLE,
    /* An unlink after the cut parted `profile`. The person's part is erased, and the rest lives on
     * as `rest`, which may be a new One-ID. */
    ERASED_PART,
    /* The cut has no profile of the person. The receipt and the barriers are written. */
    ERASED_BARRED,
    /* For the operator: `profile` holds an identity that the person had later, and is unchanged.
     * Events that are sent again under that identity count for it. If it is the same person, erase
     * it; else free the identity again. */
    ERASED_HELD,
    /* For the operator: the archive lacks some of the person's identities. Events that are sent
     * again under these bring the person back. */
    ERASED_UNBARRED,
    /* For the operator: `profile` has data that went towards the person, through a record that the
     * archive lacks. If it was unlinked there, it is another person's; if it was freed, it is not.
     */
    ERASED_UNSURE
};
struct erased_report {
    enum erased_outcome outcome;
    one_id person; /* the One-ID that was erased after the cut */
    msec_t at_ms;
    bool forever;
    one_id profile, rest; /* 0: the outcome has none */
};
/* A person has one report or more. */
typedef void (*erased_report_cb)(void *ctx, const struct erased_report *r);

/* Repeats the erases in `cut`, which is settled, has RULES_SERVED, and stays settled. Its `now_ms`
 * should be the latest known time. An erase that it has already changes nothing and is not
 * reported. `cb` may be NULL. The written entries name identities of erased people, as the log of
 * any erase does.
 *
 * ERR_CONFLICT: `cut` is not as described. Other errors as offline_error. */
enum error_code erased_apply(struct erased *e, struct offline *cut, erased_report_cb cb, void *ctx,
                             struct error *err);

#endif
