/* A change and its preview take the same way. Steps in brackets are left out where not needed:
 *
 *   keys ──> [visible segments] ──> [second person] ──> [the change's preview] ──> answer or change
 *
 * change.c has that way, preview.c the answer of a preview and its token, and link.c the rules of a
 * link. current.c links a new phone, and calls it the current one. The cluster has no preview of a
 * link, so that of an erase gives each of its two people. */
#ifndef PEOPLE_CHANGE_H
#define PEOPLE_CHANGE_H

#include "others.h"
#include "sight.h"

enum action { ACTION_UNLINK, ACTION_LINK, ACTION_FREE, ACTION_ERASE, ACTION_CURRENT, ACTIONS };

/* The content of a token: the state that a preview has shown. */
struct shown {
    uint64_t request;                    /* a digest of the action and the keys */
    uint64_t one_id, fingerprint, epoch; /* as in struct oneid_preview; a link has link_digest_of */
    uint64_t second;       /* a link's digest of both people, or the One-ID of a new owner */
    uint64_t old;          /* of current_old */
    uint64_t is_forbidden; /* then only `request` is set: a fingerprint tells of hidden values */
};

struct change {
    enum action action;
    bool is_preview;
    struct key key, other; /* `other`: of a link, or `to`; all zero: none */
    struct oneid_identity ids[EVENT_IDENTITIES_MAX]; /* those of `key` and `leaves` */
    size_t n_ids;
    struct shown shown; /* of the request's token */
    /* NULL: it was not asked for, or found nobody. */
    const struct oneid_result *segments, *second, *first;
    struct others others;          /* of an erase's preview */
    struct oneid_identity pair[2]; /* of a new phone's link */
};

static inline bool change_links(const struct change *c)
{
    return c->action == ACTION_LINK || c->action == ACTION_CURRENT;
}

/* --- change.c --- */

/* The person's graph and profile, as the preview of an erase. */
struct oneid_call *change_ask_person(struct job *j, const struct key *k);
/* These two END. */
void change_answer_done(struct job *j, uint64_t person);
void change_fail_changed(struct job *j);
/* As job_check, for the result of a change. Only false ends. */
bool change_check(struct job *j, const struct oneid_result *r);

/* --- current.c --- */

/* Reads `to` into `other`. False: ENDS the exchange. */
bool current_take(struct job *j, struct change *c);
/* A digest of the value that `other` replaces as the current one of `first`. 0: none. */
uint64_t current_old(const struct change *c);
/* ENDS. */
void current_make(struct job *j, struct change *c);

/* --- preview.c --- */

/* May the source make the change, as far as `first` and `second` tell? */
bool preview_is_permitted(const struct job *j, const struct change *c);
/* False: ENDS the exchange. */
bool preview_open_token(struct job *j, struct change *c);
/* ENDS. */
void preview_answer(struct job *j);

/* --- link.c; all need `first` --- */

bool link_is_same_person(const struct change *c);
bool link_is_other(const struct change *c, const struct oneid_identity *id);
/* The two identities that the link names. False: the source may change none of a person's. */
bool link_pair(const struct job *j, const struct change *c, struct oneid_identity pair[2]);
/* These change with the identities and separations of one person, and of either. */
uint64_t link_digest_of(const struct job *j, const struct oneid_result *person);
uint64_t link_digest(const struct job *j, const struct change *c);
/* A desk may join two cards of one customer. True if the caller is one, both people exist, and
 * `force` would override only limits of identities that it may change. */
bool link_is_for_desk(const struct job *j, const struct change *c);
/* A free keeps the two people apart. */
bool link_is_freed(const struct change *c);
/* The second person has only one identity, and that was freed from the first. */
bool link_is_return(const struct change *c);
/* These two write obstacles into an array that is open: those of a link, and of the link with which
 * a free ends if it has a new owner. */
void link_emit_obstacles(struct emit *e, const struct job *j, const struct change *c);
void link_emit_lack_of_room(struct emit *e, const struct job *j, const struct change *c);
/* The key `lifts`. */
void link_emit_lifts(struct emit *e, const struct job *j, const struct change *c);

#endif
