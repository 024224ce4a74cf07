/* liboneid: why identities are one person, and changing that (docs/reference/people.md).
 *
 * oneid.h has the rules for calls and results. Some of these calls make several requests, all
 * within one deadline. Comments name the parts of a result by their accessors. */
#ifndef ONEID_PEOPLE_H
#define ONEID_PEOPLE_H

#include <oneid/oneid.h>

#ifdef __cplusplus
extern "C" {
#endif

/* --- explaining; needs the role reader --- */

struct oneid_graph_node {
    struct oneid_identity id; /* namespace "former": the data of an identity that was freed */
    bool has_data;            /* events lie under it */
    bool is_founder;          /* the One-ID was first given to it */
    bool leaves;              /* in a preview */
};

/* The first message that named two identities together. */
struct oneid_edge {
    size_t a, b;                 /* indexes into nodes; a is the stronger one */
    struct oneid_str message_id; /* empty: an unlink named them together, or without by_operator one
                                    is a hash of the other */
    struct oneid_str source;     /* by_operator: the name of the key; empty without keys */
    int64_t ts_ms;
    bool by_operator;
};

/* One side of an unlink or a free. The other side has the same number. */
struct oneid_separation {
    size_t node;
    uint64_t number; /* of an unlink: the One-ID that it gave out */
    int64_t at_ms;
    bool has_left, is_free;
    struct oneid_str by; /* the name of the operator's key */
};

struct oneid_graph {
    const struct oneid_graph_node *const *nodes; /* at least one; the edges connect all of them */
    size_t n_nodes;
    const struct oneid_edge *const *edges;
    size_t n_edges;
    const struct oneid_separation *const *separations;
    size_t n_separations;
    size_t asked; /* the node that the question named */
};

/* Indexes are into the result's `graph`, which is that of the first identity. */
struct oneid_why {
    uint64_t other;     /* One-ID of the second identity; the result's one_id if they are one */
    const size_t *path; /* one person: a shortest chain of edges, from graph->asked on */
    size_t n_path;
    const size_t
        *apart; /* two people: the separations between them; none: they were never linked */
    size_t n_apart;
};

/* `graph` and `one_id`. By One-ID when `id` is NULL. ONEID_ERR_NOT_FOUND. */
ONEID_CALL struct oneid_call *oneid_graph_of(struct oneid_client *c,
                                             const struct oneid_identity *id, uint64_t one_id,
                                             uint32_t deadline_ms);
/* `why` and `graph`. ONEID_ERR_NOT_FOUND: the text says which identity has no person. */
ONEID_CALL struct oneid_call *oneid_ask_why(struct oneid_client *c, const struct oneid_identity *a,
                                            const struct oneid_identity *b, uint32_t deadline_ms);
ONEID_API const struct oneid_graph *oneid_result_graph(const struct oneid_result *r);
ONEID_API const struct oneid_why *oneid_result_why(const struct oneid_result *r);

/* A refused pair; repeats share one entry. Time, One-ID and message are those of the last
 * refusal. */
struct oneid_refused_link {
    uint64_t number, one_id;
    uint16_t shard;
    int64_t at_ms;
    struct oneid_identity id, with; /* `with.ns` NULL: none */
    const char *reason;
    struct oneid_str message_id, source;
    uint64_t times;
};

struct oneid_refused_links {
    const struct oneid_refused_link *const *links;
    size_t n_links;
};

/* Gets at most `limit` refused links. `cursor`: of the page before; NULL or "": from the start. */
ONEID_CALL struct oneid_call *oneid_refused(struct oneid_client *c, const char *cursor,
                                            uint32_t limit, uint32_t deadline_ms);
ONEID_API const struct oneid_refused_links *
oneid_result_refused_links(const struct oneid_result *r);

/* --- changing --- */

enum oneid_change_kind {
    /* Role writer. ids[0] keeps the One-ID. The other ids, 1 to 63, become another person, with the
     * identities that only they connect to ids[0]. Events do not join the two again. */
    ONEID_UNLINK = 1,
    /* Role writer. ids[0] loses its owner. Its data stays with the person, who cannot get it
       again. */
    ONEID_FREE,
    /* Role admin. The person of ids[0], or with n_ids 0 that of one_id. */
    ONEID_ERASE
};

struct oneid_change {
    size_t size; /* sizeof(struct oneid_change) */
    enum oneid_change_kind kind;
    bool forever; /* ERASE: new events of these identities are refused, too */
    const struct oneid_identity *ids;
    size_t n_ids;
    uint64_t one_id;
    const struct oneid_identity *to; /* FREE: this identity's person gets it; NULL: nobody yet */
};

/* A saved segment that the person is in now, or that a side would be in. */
struct oneid_segment_change {
    struct oneid_str name;
    bool now, stays, leaves;
};

/* A no that one side of an unlink would lose, because it lies under an identity of the other. */
struct oneid_lost_withdrawal {
    const char *consent;
    bool leaves;   /* the side that loses it */
    bool is_given; /* that side's consent would then hold */
};

struct oneid_preview {
    /* As they would be. UNLINK: both; `leaves` has no One-ID yet (0). FREE: `stays` only. ERASE:
     * `leaves` only. */
    const struct oneid_profile *stays, *leaves;
    const struct oneid_segment_change *const *segments;
    size_t n_segments;
    uint64_t one_id, fingerprint; /* with `epoch`: the state that was shown */
    uint32_t epoch;
    uint64_t
        change_digest; /* of the kind and the ids or One-ID; 0: oneid_make_change cannot check */
    const struct oneid_lost_withdrawal *const *lost_withdrawals;
    size_t n_lost_withdrawals;
    /* The numbers of used coupons that an unlink parts from their orders. They stay used. */
    const char *const *parted_coupons;
    size_t n_parted_coupons;
    /* The numbers of unused coupons that both sides keep, because both keep the order that gave
     * them. */
    const char *const *shared_coupons;
    size_t n_shared_coupons;
    /* The steps of automations with `take_back` whose gifts an unlink takes back, and gives back.
     * `stays` and `leaves` do not show that yet. */
    uint32_t lost_gifts, regained_gifts;
    /* The orders whose entries in a closed month an unlink or an erase changes
     * (docs/reference/paid.md#closed-months). */
    uint64_t closed_orders;
};

struct oneid_receipt_node {
    uint16_t node;
    bool answers;
    bool is_clean; /* none of its files has a byte of the person */
};

struct oneid_receipt {
    int64_t at_ms;
    struct oneid_str by; /* the name of the operator's key */
    bool forever;
    uint64_t identities, messages; /* removed; messages as far as their ids were remembered */
    /* By shard, to compare with oneid_replica.scrubbed. None while shards still delete their rows.
     * A shard that has split off since has none, or 0. */
    const uint64_t *marks;
    size_t n_marks;
    const struct oneid_receipt_node *const *nodes; /* oneid_erased only */
    size_t n_nodes;
};

/* Changes nothing; needs the role reader. `preview`, `graph`, `one_id`. The preview is all zero
 * where only the second step of a FREE with `to` is left. ONEID_ERR_NOT_FOUND; ONEID_ERR_CONFLICT:
 * the text says why the change cannot be made. */
ONEID_CALL struct oneid_call *oneid_preview_change(struct oneid_client *c,
                                                   const struct oneid_change *change,
                                                   uint32_t deadline_ms);
/* `shown`: a preview of this change that somebody has agreed to. ONEID_ERR_CONFLICT if other
 * identities would leave by now; nothing is changed then. NULL: the change applies to the person's
 * current state. ONEID_ERR_USAGE: it is the preview of another kind, other ids or another One-ID.
 *
 * `one_id`: after UNLINK of the person who left; after FREE of the old owner, or of the new one
 * with `to`; after ERASE of the erased person, with `receipt`.
 *
 * After a timeout the change may have been made. A repetition with the same `shown` is safe. One
 * without it would free or erase a person who has got the identity meanwhile. */
ONEID_CALL struct oneid_call *oneid_make_change(struct oneid_client *c,
                                                const struct oneid_change *change,
                                                const struct oneid_preview *shown,
                                                uint32_t deadline_ms);

/* Role writer. Says that `b` is of the person of `a`, who must exist, and ends unlinks between the
 * two. `force` (role admin) also overrides limits, `bridges: false`, frees and erasures. `one_id`;
 * ONEID_ERR_CONFLICT with the reason in `outcome`. */
ONEID_CALL struct oneid_call *oneid_link(struct oneid_client *c, const struct oneid_identity *a,
                                         const struct oneid_identity *b, bool force,
                                         uint32_t deadline_ms);

/* Role writer. Links an identity that somebody has with its hashes (docs/reference/hashes.md), as
 * an event would. `one_id`, and `outcome` with the hashes that were refused. ONEID_ERR_NOT_FOUND.
 */
ONEID_CALL struct oneid_call *
oneid_link_hashes(struct oneid_client *c, const struct oneid_identity *id, uint32_t deadline_ms);

/* Role writer. `e` has a message id, one identity, traits with `merge: latest`, and
 * may have a source. Opens a profile unless the identity or a hash of it is known, and does not
 * tell which (docs/reference/enrolling.md). */
ONEID_CALL struct oneid_call *oneid_enrol(struct oneid_client *c, const struct oneid_event *e,
                                          uint32_t deadline_ms);

/* The `receipt` of an erase, with each node's progress. By One-ID when `id` is NULL; by an identity
 * as long as it has no new owner. ONEID_ERR_NOT_FOUND: no such person was erased. */
ONEID_CALL struct oneid_call *oneid_erased(struct oneid_client *c, const struct oneid_identity *id,
                                           uint64_t one_id, uint32_t deadline_ms);

ONEID_API const struct oneid_preview *oneid_result_preview(const struct oneid_result *r);
ONEID_API const struct oneid_receipt *oneid_result_receipt(const struct oneid_result *r);

/* --- the search (docs/reference/search.md) --- */

struct oneid_match {
    uint64_t one_id;
    const char *by;            /* "key", "trait", "last4" or "coupon" */
    const char *field;         /* the event, trait or namespace */
    struct oneid_str identity; /* with "last4": the whole value */
    struct oneid_str name;     /* of the first searched trait that the key sees; may be empty */
};

struct oneid_matches {
    const struct oneid_match *const *matches; /* at most 20 people */
    size_t n_matches;
    const char *const *searched; /* the fields with `search` that the key sees */
    size_t n_searched;
    bool has_more;
};

/* The `matches` of any of 1 to 4 texts: a name, four digits, a name and four digits, or an order
 * number. The result is also partial while an index is filled. */
ONEID_CALL struct oneid_call *oneid_search(struct oneid_client *c, const char *const *texts,
                                           size_t n, uint32_t deadline_ms);
ONEID_API const struct oneid_matches *oneid_result_matches(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
