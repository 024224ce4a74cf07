/* The fork of docs/internals/split.md: one parent, two attempts, a lower and an upper member.
 *
 * A group is its committed log; the parent's replicas differ only in which entries they have. Faults
 * stop at some point. Every other step can happen only so often, so each run then comes to rest, and
 * `at_rest` judges it.
 *
 * One of these picks what happens beside writes and the split: RETRIES, RELAYS, FORGETS, COUNTS, WATCHES, TRIMS.
 * Every other name under #ifdef plants a mistake; `run` lists them. */
#define LOG_SIZE 6
#ifdef RETRIES
#define ATTEMPTS 2
#define LOWER_WRITES 0
#else
#define ATTEMPTS 1
#define LOWER_WRITES 1
#endif
#ifdef WATCHES
#define UPPER_WRITES 3
#elif defined(TRIMS) || defined(FORGETS)
#define UPPER_WRITES 1
#else
#define UPPER_WRITES 2
#endif

mtype = { LOWER, UPPER, FORGET, READY, FORK, VOID };

typedef Rows {
    byte lower, upper; /* each member's number of writes */
    bit has_barrier;
    byte id;           /* the row O */
    mtype step;
    bit is_half, has_foreign
};
#define DIGEST(s) (s.lower + 2 * s.upper + 8 * s.has_barrier + 16 * s.id + 64 * s.step)

/* The parent. */
Rows parent;
byte last, fork_index;
mtype kind[LOG_SIZE + 1];
byte id_in[LOG_SIZE + 1];
Rows after[LOG_SIZE + 1];
byte ready_index;
mtype proposed;   /* a step on its way into the log, however late */
byte proposed_id;

/* Its three replicas, by role, have the entries above `trimmed`. The first two commit them. */
#define LEADER 0
#define PARTNER 1
#define LAGGARD 2
byte trimmed[3], laggard_has;

/* The child of each attempt. That of a void one lives on. */
Rows child[3];
bit is_founded[3];
byte mirrored[3];
byte late_from, late_to, late_id; /* a MIRROR of a deposed leader */
byte upper_at_fork;

/* Shard 0's map, and the router's. */
byte attempt, n_begun, map_fork_index;
bit is_cancelled;
byte router_attempt, router_child, router_fork_index;

/* Clients. */
byte acked_lower, acked_upper;
bit round_is_on, round_is_done, asked_parent, asked_child;
byte round_child, sum, sum_at_least;
byte parent_place, child_place, seen_upper;

bit is_calm, has_changed_leader;
hidden byte i;

#define SERVES(c) (child[c].is_half)
#ifdef EARLY_ANSWER
#define ANSWERS(c) (is_founded[c])
#else
#define ANSWERS(c) SERVES(c)
#endif

inline copy(to, from) {
    to.lower = from.lower; to.upper = from.upper; to.has_barrier = from.has_barrier;
    to.id = from.id; to.step = from.step
}

/* --- the machine --- */

#define IS_OPEN(s, n) (n > s.id || (n == s.id && s.step == READY))
#define TAKES(s, k, n) \
    (k == READY && n > s.id || k == VOID && IS_OPEN(s, n) || k == FORK && MAY_FORK(s, n))
#ifdef FORK_WITHOUT_READY
#define MAY_FORK(s, n) IS_OPEN(s, n)
#elif defined(FORK_AFTER_VOID)
#define MAY_FORK(s, n) (n == s.id && s.step != FORK)
#else
#define MAY_FORK(s, n) (n == s.id && s.step == READY)
#endif

inline apply(s, k, n) {
    if
    :: k == LOWER -> s.lower++
    :: k == UPPER -> s.upper++
    :: k == FORGET -> s.has_barrier = 1
    :: else -> s.id = n; s.step = k
    fi
}

/* Entries that the machine refuses change nothing, and are left out. */
inline log(k, n) {
    last++; kind[last] = k; id_in[last] = n;
    apply(parent, k, n);
    copy(after[last], parent);
    if
    :: k == READY -> ready_index = last
    :: k == FORK ->
        parent.is_half = 1; parent.has_foreign = 1; fork_index = last; upper_at_fork = parent.upper
    :: else
    fi
}

#ifdef ANY_FORK
#define IS_OWN(c, at) true
#else
#define IS_OWN(c, at) (id_in[at] == c)
#endif
#ifdef MIRROR_TWICE
#define IS_NEXT(c, at) (at <= mirrored[c] + 1)
#else
#define IS_NEXT(c, at) (at == mirrored[c] + 1)
#endif

inline mirror(c, from, to) {
    for (i : from .. to) {
        if
        :: !SERVES(c) && IS_NEXT(c, i) ->
            apply(child[c], kind[i], id_in[i]);
            mirrored[c] = i;
            assert(DIGEST(child[c]) == DIGEST(after[i]));                         /* invariant 2 */
            if
            :: kind[i] == FORK && IS_OWN(c, i) -> child[c].is_half = 1; child[c].has_foreign = 1
            :: else
            fi
        :: else
        fi
    }
}

/* --- the parent's replicas --- */

#define HAS(r, at) (trimmed[r] < at && at <= (r == LAGGARD -> laggard_has : last))
#ifdef ONLY_THE_LEADER_RELAYS
#define IS_KEPT(at) HAS(LEADER, at)
#else
#define IS_KEPT(at) (HAS(LEADER, at) || HAS(PARTNER, at) || HAS(LAGGARD, at))
#endif

/* A replica trims up to its state, which may be anywhere in its log. */
#ifdef TRIM_IGNORES_CHILD
#define IS_PINNED(at) false
#else
#define IS_PINNED(at) (after[at].step == READY || after[at].step == FORK)
#endif
#define TRIM(r) \
    :: d_step { !is_calm && HAS(r, trimmed[r] + 1) && (map_fork_index || !IS_PINNED(trimmed[r] + 1)) -> \
                trimmed[r]++ }

inline swap(a, b) { late = trimmed[a]; trimmed[a] = trimmed[b]; trimmed[b] = late; late = 0 }

/* --- the parent's leader --- */

#define IS_UNDECIDED (attempt && !proposed && IS_OPEN(parent, attempt))
#define IS_READY (parent.id == attempt && parent.step == READY)
#define CAN_FEED (mirrored[attempt] >= last || HAS(LEADER, mirrored[attempt] + 1))
#if defined(FORK_WITHOUT_READY)
#define FORK_IS_DUE (is_founded[attempt] && CAN_FEED)
#elif defined(FORK_BEFORE_CHILD_IS_READY)
#define FORK_IS_DUE (IS_READY && CAN_FEED)
#else
#define FORK_IS_DUE (IS_READY && mirrored[attempt] >= ready_index && CAN_FEED)
#endif

inline propose(k) { proposed = k; proposed_id = attempt }

/* --- the router --- */

#ifdef ASSUME_ANY_ATTEMPT
#define KNOWS_FORK (router_attempt)
#else
#define KNOWS_FORK (router_attempt == parent.id)
#endif
#ifdef NO_RANGE
#define RANGE_FITS true
#else
#define RANGE_FITS (parent.is_half == (round_child != 0))
#endif
#define SHOWN(s, mine, other) (s.mine + (s.is_half -> 0 : s.other))

inline wrong_shard() { router_child = router_attempt; router_attempt = 0 }
inline begin_round() {
    round_is_on = 1; round_child = router_child; asked_parent = 0; asked_child = !router_child; sum = 0
}

inline at_rest() {
    assert(!attempt && (map_fork_index || is_cancelled));                         /* it ends */
    assert(acked_lower == LOWER_WRITES && acked_upper == UPPER_WRITES);
    assert(parent.lower == acked_lower);
    if
    :: map_fork_index ->
        assert(child[parent.id].upper == acked_upper);                            /* no write lost */
        assert(!parent.upper && !child[parent.id].lower);                         /* pruned */
        assert(child[parent.id].has_barrier == parent.has_barrier)                /* FORGET */
    :: else -> assert(!parent.is_half && parent.upper == acked_upper)             /* invariant 7 */
    fi;
#if defined(FORGETS) || defined(COUNTS)
    assert(round_is_done);
#endif
#ifdef WATCHES
    assert(seen_upper == UPPER_WRITES);
#endif
}

/* Only the child of the attempt that forked serves, or is turned to. */
#define IS_STRAY(c) ((SERVES(c) || router_child == c) && !(parent.is_half && parent.id == c))
#define IS_WRONG (IS_STRAY(1) || IS_STRAY(2) || parent.is_half && !map_fork_index && parent.id != attempt)

#define CHILD(c) \
    :: d_step { is_founded[c] && !SERVES(c) && IS_KEPT(mirrored[c] + 1) -> \
                late = mirrored[c] + 1; mirror(c, late, late); late = 0 } \
    :: d_step { !is_calm && !has_changed_leader && is_founded[c] && !SERVES(c) && \
                mirrored[c] < last && HAS(LEADER, mirrored[c] + 1) -> \
                has_changed_leader = 1; late_id = c; late_from = mirrored[c] + 1; late_to = last } \
    :: d_step { map_fork_index && child[c].has_foreign -> child[c].lower = 0; child[c].has_foreign = 0 }

active proctype cluster() {
    byte late;
#ifndef RELAYS
    has_changed_leader = 1;
#endif
    do
    :: d_step { !is_calm -> is_calm = 1 }

    /* Shard 0. */
    :: d_step { !attempt && !map_fork_index && !is_cancelled -> n_begun++; attempt = n_begun }
    :: d_step { !is_calm && !is_cancelled && !map_fork_index -> is_cancelled = 1 }
    :: d_step { attempt && parent.id == attempt && parent.step == VOID ->
                is_cancelled = is_cancelled || attempt == ATTEMPTS; attempt = 0 }
#ifdef END_ON_PARENTS_WORD
    :: d_step { attempt && parent.is_half -> map_fork_index = fork_index; attempt = 0 }
#else
    :: d_step { attempt && SERVES(attempt) -> map_fork_index = mirrored[attempt]; attempt = 0 }
#endif

    /* The child. Its copy may be of any replica, however far behind. */
    :: atomic { attempt && !is_founded[attempt] && !parent.is_half ->
                select(late : 0 .. last);
                copy(child[attempt], after[late]); mirrored[attempt] = late; late = 0;
                is_founded[attempt] = 1 }
    CHILD(1)
    CHILD(2)
    :: d_step { late_id -> mirror(late_id, late_from, late_to); late_id = 0; late_from = 0; late_to = 0 }

    /* The parent. A deposed leader's step may meet its successor's VOID. */
    :: d_step { IS_UNDECIDED && !IS_READY && is_founded[attempt] -> propose(READY) }
    :: d_step { IS_UNDECIDED && FORK_IS_DUE -> propose(FORK) }
    :: d_step { attempt && IS_OPEN(parent, attempt) &&
                (!is_calm || is_cancelled || is_founded[attempt] && !CAN_FEED) -> log(VOID, attempt) }
    :: d_step { proposed ->
                if :: TAKES(parent, proposed, proposed_id) -> log(proposed, proposed_id) :: else fi;
                proposed = 0; proposed_id = 0 }
    :: d_step { map_fork_index && parent.has_foreign ->
                assert(parent.upper == upper_at_fork);                            /* invariant 3 */
                parent.upper = 0; parent.has_foreign = 0 }
#ifdef TRIMS
    TRIM(LEADER)
    TRIM(PARTNER)
    TRIM(LAGGARD)
    :: d_step { laggard_has < last ->                            /* a copy replaces its whole log */
                trimmed[LAGGARD] = (laggard_has < trimmed[LEADER] -> last : trimmed[LAGGARD]);
                laggard_has = last }
    :: d_step { !is_calm -> swap(LEADER, PARTNER) }
    :: d_step { !is_calm && laggard_has == last -> swap(PARTNER, LAGGARD) }
#endif

    /* The router reads the map, or believes the parent's WRONG_SHARD. */
    :: d_step { map_fork_index && !router_fork_index ->
                router_child = parent.id; router_attempt = 0; router_fork_index = map_fork_index }
#ifndef TRIMS
    :: d_step { !router_child && !map_fork_index && attempt > router_attempt -> router_attempt = attempt }
    :: d_step { !router_child && parent.is_half && KNOWS_FORK -> wrong_shard() }
#endif

    /* Writes. */
    :: d_step { acked_lower < LOWER_WRITES ->
                if :: parent.is_half -> parent.lower++ :: else -> log(LOWER, 0) fi; acked_lower++ }
    :: d_step { acked_upper < UPPER_WRITES && !router_child && !parent.is_half ->
                assert(!SERVES(1) && !SERVES(2));                                 /* invariant 1 */
                log(UPPER, 0); acked_upper++ }
    :: d_step { acked_upper < UPPER_WRITES && router_child && ANSWERS(router_child) ->
                assert(child[router_child].upper == acked_upper);
                child[router_child].upper++; acked_upper++ }
    :: d_step { IS_WRONG -> assert(!IS_WRONG) }                                   /* invariant 1 */

#if defined(FORGETS) || defined(COUNTS)
    /* A round asks each shard that the router knew at its start, in any order. */
    :: d_step { !round_is_on && !round_is_done ->
                sum_at_least = acked_lower + acked_upper; begin_round() }
    :: d_step { round_is_on && !asked_parent && RANGE_FITS ->
#ifdef FORGETS
                if :: parent.is_half -> parent.has_barrier = 1 :: else -> log(FORGET, 0) fi;
#endif
                sum = sum + SHOWN(parent, lower, upper); asked_parent = 1 }
    :: d_step { round_is_on && !asked_child && ANSWERS(round_child) ->
#ifdef FORGETS
                child[round_child].has_barrier = 1;
#endif
                sum = sum + SHOWN(child[round_child], upper, lower); asked_child = 1 }
    :: d_step { round_is_on && round_child != router_child -> begin_round() }
    :: d_step { round_is_on && asked_parent && asked_child ->
                assert(sum_at_least <= sum && sum <= acked_lower + acked_upper);  /* exact */
                round_is_on = 0; round_is_done = 1; round_child = 0; sum = 0; sum_at_least = 0 }
#endif

#ifdef WATCHES
    /* The upper member's writes are its enters and exits. They come once each, in order: invariant 5. */
    :: d_step { parent_place < last ->
                parent_place++;
                if
                :: kind[parent_place] == UPPER ->
                    seen_upper++; assert(seen_upper == after[parent_place].upper)
                :: else
                fi }
#if defined(CURSOR_DOES_NOT_WAIT)
#define PLACE_IS_FREE true
#elif defined(CURSOR_TRUSTS_NO_INDEX)
#define PLACE_IS_FREE (parent_place >= router_fork_index)
#else
#define PLACE_IS_FREE (router_fork_index && parent_place >= router_fork_index)
#endif
    :: d_step { router_child && SERVES(router_child) && PLACE_IS_FREE &&
                upper_at_fork + child_place < child[router_child].upper ->
                child_place++; seen_upper++; assert(seen_upper == upper_at_fork + child_place) }
#endif

    :: timeout -> at_rest(); break
    od
}
