/* The deterministic simulation of whole clusters: the real cores of nodes and routers
 * on one clock, one network that cuts, delays, loses, repeats and reorders, disks that
 * lose what was not synced, and stores in RAM.
 *
 * A shard is a group of 1, 3 or 5 replicas, each at a node of its own; nodes have replicas of
 * several shards. Beside them each shard has a *model*: a machine of its own that applies an entry
 * when the first replica does. Every replica must reach the model's state and answers at each
 * index. The model is what the committed log says, so the invariants of docs/internals/protocol.md
 * are checked on it (shadowed by `struct ghost`) after every command, and the properties of Raft
 * after every effect (tests/support/group_check.h). The history of the clients' requests must be
 * linearizable.
 *
 * The seed decides everything; a run stops at the first thing that is wrong.
 *
 * world.c   time, events, the run       plan.c       the seed's choices
 * net.c     packets, cuts               chaos.c      crashes, cuts, bad disks, clocks
 * routers.c the router's shell          hosts.c      the node's shell: processes, loops
 * jobs.c    its log and workers         files.c      its replicas' files (image.c)
 * spy.c     checks inside nodes         groups.c     groups seen from outside
 * lies.c    mutations on the wire       node_lies.c  mutations inside nodes
 * calls.c   requests on the wire        client.c     messages, retries, reads
 * schema.c  schema changes              upkeep.c     node tasks, LEAD, CHECK
 * count.c   counts of people            operator.c   unlinks, frees, erases
 * people.c  their required effects      sights.c     the reads that they allow
 * model.c   the model                   history.c    linearizability
 * ghost.c   the shadow                  check.c      its invariants
 * shop.c    versions, voids, refunds    sale.c       what they add up to
 * till.c    which of them count         basket.c     people compared with that
 * pages.c   histories and statements    book_lies.c  mutations of records
 * expiry.c  cells and their expiry      inbox_lies.c mutations of inboxes
 *
 * Imports:
 * imports.c     their rows and requests undos.c       what an undo must leave
 * relinks.c     links to try again      drill.c       previews and second imports, at rest
 * undo_lies.c   their mutations
 *
 * A member programme:
 * rewards.c     earning rules           wishes.c      consent, lists, birthdays
 * programme_lies.c their mutations
 *
 * Scopes:
 * guides.c      scoped writes, enrolments, handovers
 *
 * Look-up tables:
 * tables.c      writes, plain rows, joins   copies.c  the nodes' files
 *
 * Splits:
 * reshape.c     the operator's plans    forks.c       children's models, invariants
 * split_lies.c  their mutations         watcher.c     a watch through them
 *
 * Backups:
 * causes.c      clocks on the wire      cut.c         replays of the logs
 * restore.c     checks of cuts          census.c      their shadow and counts
 * resend.c      a router after them     going_back.c  erases after a cut
 * salvage.c     logs that end anywhere  generation.c  a restored cluster
 * archivers.c   the archiver's shell    shelf.c       its store
 * spans.c       the times that it lists
 */
#ifndef SIM_SIM_H
#define SIM_SIM_H

#include "image.h"
#include "mutation.h"
#include "sale.h"

#include <fake_disk.h>
#include <group_check.h>

#include <base/arena.h>
#include <base/rng.h>
#include <cluster/config.h>
#include <cluster/map.h>
#include <core/node.h>
#include <core/router.h>
#include <count/gather.h>
#include <profiles/split.h>
#include <proto/command.h>
#include <proto/envelope.h>
#include <segment_index/index.h>
#include <state/state.h>
#include <store/store.h>

#include <stdio.h>

enum {
    IDS_MAX = 48,
    FOUNDING_SHARDS_MAX = 5,
    SHARDS_MAX = 7,
    NODES_MAX = 7,
    ROUTERS_MAX = 3,
    MESSAGES_MAX = 128,
    TALLIES = 4, /* counters in which each message has two bits */
    TALLY_MESSAGES = 28,
    READS_MAX = 512,
    MESSAGE_IDS_MAX = 5,
    LOOPS_MAX = 3,
    SCHEMAS_MAX = 4,
    CHANGES_MAX = 16,
    IMPORT_OF_DRILL = 6, /* after those of the plan and a free number; it is imported again as 7 */
    IMPORTS_MAX = 8,
    FIRST_DAY = ONE_ID_EPOCH_MS / MSEC_PER_DAY + 1000, /* of each run */
    SALE_KEEP_DAYS = 30,
    SALE_DAYS_BACK = 35,               /* the oldest sale */
    RUNS_TWICE_EVERY = 25,             /* seeds */
    CLOCK_SLACK_MS = 1000,             /* maximum error of a good clock */
    ENDS_MAX = NODES_MAX + ROUTERS_MAX /* of the network: nodes, then routers */
};

/* One bit per identity. */
typedef uint64_t id_set;
/* One bit per import; bit 0 stands for all other senders. */
typedef uint32_t sender_set;

struct universe_id {
    struct identity id;
    char text[16];
    uint64_t digest;
    bool bridges;
    slot_id slot;
};

/* --- the shadow --- */

struct ghost_edge {
    uint32_t a, b;    /* indexes into `held` */
    uint64_t message; /* hash of its id; 0: it has none */
    bool by_operator;
    bool is_forced; /* by any of its evidences */
};

struct ghost {
    one_id id;
    uint16_t shard;
    bool exists;
    bool dropped; /* it existed once */
    uint8_t state;
    uint32_t epoch, gate;
    one_id target;
    bool born_merging;
    id_set ids, ever;
    uint32_t version[IDS_MAX];
    one_id moved_to[IDS_MAX];
    uint64_t *held; /* digests of its identities, former ones too; in the world's arena */
    struct ghost_edge *edges;
    size_t n_held, n_edges;
    uint32_t strongest;         /* of its identities; IDS_MAX: none, or too many to tell */
    bool is_changed;            /* by the last command */
    const struct ghost *undone; /* itself before, if that command has undone it; else NULL */
    uint32_t import;            /* MERGING: the id that the command had */
    one_id *absorbed;
    size_t n_absorbed;
    uint64_t row_hash;
    uint64_t seen; /* the last refresh that saw its row */
};

struct ghost_entry {
    bool exists;
    one_id profile;
    uint32_t version;
};

/* --- clients --- */

/* See wishes.h. */
struct wish {
    bool has_statement, is_given, is_dated, has_tag, is_tag_on;
    uint32_t consent;
    msec_t at; /* 0: that of its first sending */
    msec_t received;
    uint32_t list;     /* the source whose list it is a row of; 0: it is an event */
    int32_t born;      /* a day; 0: it does not say */
    bool is_nightly;   /* a file's row, whose cells are compared with its source's last ones */
    msec_t born_since; /* the moment at which `born` counts */
};

/* See guides.h. */
enum errand { ERRAND_NONE, ERRAND_WRITE, ERRAND_WRITE_BY_ONE_ID, ERRAND_ENROL, ERRAND_HAND_OVER };

/* Some are copies of others: the same message id under other identities. */
struct message {
    char text[24]; /* message id */
    uint32_t ids[MESSAGE_IDS_MAX];
    uint32_t n_ids;
    msec_t ts;
    bool has_behaviour, is_visit; /* an order; a visit */
    int32_t day;
    bool is_ahead;        /* its time is later than any erase before its first sending */
    struct bytes request; /* encoded at its first send */
    struct bytes facts;   /* expected result; a link leaves none */
    enum mandate mandate;
    int64_t cash; /* below 0: a spend */
    /* A sale has no tally and no points. Its copies have the same content. */
    const struct sale *sale;
    char key[12];   /* of its record; empty: none */
    uint32_t first; /* the number in its tag and city: its own, or that of the sale it copies */
    bool has_copies, is_tied;
    uint32_t import; /* its number; 0: none */
    bool is_opening; /* it brings only cash */
    struct wish wish;
    enum errand errand;
    bool was_outside; /* its person, of its scope, at some time since its first sending */
    /* The message that a router makes of its no if it is refused, and the reverse. May be NULL. */
    struct message *withdrawal, *withdraws;
    /* Ground truth from the shards. */
    bool committed;
    bool was_undone;       /* then it is not committed, unless it has counted again */
    uint64_t committed_at; /* number of the command */
    bool is_twin;          /* not counted, because ... */
    uint32_t twin;         /* ... this one counts for the same person */
    one_id profile;
    id_set linked; /* primary and what was not refused, as of the first answer */
    id_set joined; /* the same with what copies linked later */
    id_set apart;  /* refused by a limit; final unless the limits change */
    uint64_t limits;
    /* The client's knowledge. */
    bool acked;
    uint32_t ack_number; /* acknowledgements before this one */
    uint32_t attempts;
    uint64_t sent_at, acked_at; /* steps of the run; sent_at: the first send */
    one_id told;
};

struct basket {
    struct sale_outcome all[MESSAGES_MAX];
    struct sale_reversal reversals[MESSAGES_MAX];
    size_t n, n_reversals;
};

struct read_op {
    uint32_t id;      /* identity looked for; IDS_MAX: by One-ID */
    uint32_t message; /* by One-ID: the message that was answered with it */
    one_id profile;
    bool want_profile;
    uint32_t acks; /* acknowledgements when it was asked */
    bool answered, is_busy;
    bool shown; /* with its content, or as not found */
    uint64_t asked_at, answered_at;
    uint64_t saw[MESSAGES_MAX / 64]; /* messages that it showed, by number */
};

/* An operator's UNLINK, FREE or ERASE. */
struct change {
    struct command command; /* type 0: not chosen yet */
    struct identity ids[3];
    bool must_erase;
    bool is_audited, is_applied, is_answered, is_refused;
};

struct import {
    uint64_t token; /* 0: it is not planned */
    uint32_t id;    /* 0: it has not begun */
    uint32_t after; /* it repeats the rows of this import, once that is undone; 0: none */
    msec_t began_ms, undo_ms;
    bool wants_undo, is_undo_answered;
    uint64_t decided_at; /* number of the command that decided its undo; 0: none has */
    struct bytes cursor; /* of a preview */
};

/* --- network --- */

/* Between a router and a node, or two nodes. */
struct packet {
    uint16_t shard, router, node; /* node: the receiver, or the one that answers a router */
    uint32_t life;                /* of the sender */
    node_id link;                 /* the router's; a stray read arrives at another node */
    uint16_t from;                /* the sending node */
    struct packet *next;          /* in a router's inbox */
    struct envelope e;            /* of `body`, after packet_open */
    struct buf body;
};

enum event_kind {
    EVENT_TO_NODE,   /* packet, of a router */
    EVENT_TO_ROUTER, /* packet */
    EVENT_TO_PEER,   /* packet, of another node */
    EVENT_TO_LINK,   /* packet: the answer to an EVENT_TO_PEER */
    /* Of hosts_schedule; a: node, c: its life. */
    EVENT_LOOP_WOKEN, /* b: loop, for which mail waits */
    EVENT_LOOP_DUE,   /* b: loop */
    EVENT_LOG,        /* b: number of log jobs that are due */
    EVENT_WORK,       /* mail: a job that is due */
    EVENT_LINK_ENDED, /* b: the other node */
    EVENT_RESTART,

    EVENT_TURN,   /* a: router, for which messages wait */
    EVENT_TIMER,  /* a: router */
    EVENT_LINKS,  /* a: router; it notices which nodes are up */
    EVENT_SEND,   /* a: message, client sends it (again) if it is not acked */
    EVENT_ARRIVE, /* a: message, b: router */
    EVENT_ACKED,  /* a: message; the router's answer reaches the client */
    EVENT_READ,   /* a: read */
    EVENT_CRASH_ROUTER,
    EVENT_CHAOS,
    EVENT_SECOND,      /* a second fault soon after the first */
    EVENT_STRIKE,      /* a: shard whose leader fails */
    EVENT_WATCH,       /* a: request of the watcher that is due */
    EVENT_TOTALS,      /* a client asks for stats */
    EVENT_LAGGARD,     /* a: node that misses a split */
    EVENT_RESHAPE,     /* an operator who grows the cluster visits */
    EVENT_UPKEEP,      /* an operator visits */
    EVENT_JUMP,        /* all wall clocks advance by days */
    EVENT_COUNT,       /* a: count that begins */
    EVENT_COUNT_SHARD, /* a: count + COUNTS_MAX * its round, b: shard that is read, c: its call */
    EVENT_CHANGE,      /* a: change that is sent, b: also if it was answered */
    EVENT_IMPORT,      /* a: import whose next request is due */
    EVENT_ARCHIVER,    /* a: archiver, b: what is due, c: its life */
    EVENT_TABLES,      /* their client sends a request */
    EVENT_RULES,       /* they switch to the newest */
    EVENT_SCHEMA       /* it changes */
};

struct event {
    msec_t at;
    uint64_t number; /* ties: first come, first served */
    enum event_kind kind;
    uint32_t a, b, c;
    struct packet *packet;
    struct mail *mail;
};

/* --- shards and their replicas --- */

/* The state of every replica after an entry. */
struct mark {
    uint64_t state; /* image_digest; 0: not taken */
    uint64_t written, answers, erasures;
    msec_t committed_ms;
    uint16_t n_slots;
    bool has_foreign; /* rows of another shard */
    bool is_of_split; /* the entry is a SPLIT or a PRUNE */
};

/* The model of a shard: the result of its committed log. */
struct model {
    struct store *store;
    struct machine *machine;
    struct index *index;
    struct schema_version *indexed; /* the index's schema; NULL: the file's */
    uint64_t led_term;              /* the newest that has had a leader */
    struct group_check group;
    struct mark *marks; /* see model_mark */
    size_t cap_marks;
    uint64_t committed; /* last applied index */
    bool is_at_split;   /* its last command was a SPLIT or a PRUNE */
    uint64_t known;     /* the highest index that a replica has known as committed */
    uint64_t foreign;   /* a hash of its foreign rows */
    struct {            /* forks.c; zero in a founding shard */
        uint64_t split;
        shard_id parent;
        uint64_t mirrored, fork_index; /* in the parent's log; the second may be 0: not yet */
        uint64_t forked_at;            /* in its own; 0: not yet */
        struct model *next_void;
    } child;
};

/* The part of a replica that ends with its process. */
struct live {
    struct group *group; /* inside the core; NULL: not started */
    struct state *state;
    uint64_t handed, history; /* of group_check_applied */
    uint64_t answers;         /* hash of the replies to the entry that is being applied */
    struct image frozen;      /* of the checkpoint that is being written */
    uint32_t n_users;         /* jobs that use the state */
    msec_t alone_ms;          /* monotonic: its last event as the sole voter, or with a lease */
    bool is_lent, is_sealed;
    uint64_t sealed, folded; /* the checkpoints that the present and the last fold cover */
};

/* A replica of a shard at a node. */
struct hosted {
    struct world *world;
    uint16_t node;
    shard_id shard;
    uint64_t id; /* 0: the log has none */
    uint32_t since;
    uint64_t split; /* the attempt that began its group; 0: none did */
    struct fake_disk log;
    uint64_t scrubbed; /* erasures, as recorded in the log */
    struct image saved, fetched;
    bool is_damaged, has_fetched;
    uint64_t rewritten;           /* `saved` has no bytes that were deleted up to this index */
    struct replica_status status; /* after its last event */
    struct live live;
};

struct sim_loop {
    struct mails inbox;
    bool is_woken; /* an EVENT_LOOP_WOKEN is scheduled */
    msec_t timer_at, paused_until, stepped_ms;
    uint32_t spins; /* turns without events at stepped_ms */
};

struct sim_node {
    struct world *world;
    uint16_t number;
    node_id id;
    msec_t skew;       /* of its wall clock */
    msec_t clock_rate; /* of its monotonic clock, see leases.h */

    /* The disk. */
    folder_id folder; /* proposed while `members` is empty */
    struct buf members, map;
    uint32_t rules; /* recorded with the members */
    bool is_restored;
    struct hosted hosted[SHARDS_MAX];
    struct buf copy_files[COPY_FILES];
    size_t copy_synced[COPY_FILES];
    uint32_t slow_ms;
    msec_t full_until, hangs_until;

    /* The processor; see slow_nodes.h. */
    msec_t starved_until;
    uint32_t command_ms;

    /* The process. */
    bool up;
    uint32_t life;
    struct node *core;
    struct table_copy *copy;
    uint16_t n_loops;
    struct sim_loop loops[LOOPS_MAX];
    bool has_link[NODES_MAX];
    struct mails log;   /* jobs that wait for it */
    uint32_t n_working; /* jobs at workers */
    msec_t drain_until; /* 0: it was not told to stop */
};

/* --- routers --- */

/* TRESPASS: a message that is sent with a reader's key. */
enum call_kind {
    CALL_MESSAGE,
    CALL_READ,
    CALL_CHANGE,
    CALL_SCHEMA,
    CALL_UPKEEP,
    CALL_TRESPASS,
    CALL_WATCH,
    CALL_TOTALS,
    CALL_IMPORT,
    CALL_TABLES
};

/* One sending of a request. */
struct call {
    enum call_kind kind;
    uint32_t number; /* among those of its kind */
    uint32_t router, life;
    msec_t sent_ms; /* when the router took it */
    bool is_answered, is_patient;
    bool is_abandoned; /* its connection closed, so it needs no answer */
};

struct calls {
    struct call *all;
    size_t n, cap;
};

struct sim_link {
    bool is_open, is_up;
    uint32_t life; /* of the node, when it came up */
};

struct sim_router {
    struct world *world;
    struct router *core;
    uint16_t number;
    uint32_t life;       /* from 1 */
    uint32_t generation; /* that its process has met */
    struct sim_link links[NODES_MAX];
    struct packet *inbox; /* of nodes, for the next turn */
    struct calls waiting; /* of clients, until it listens */
    bool is_woken;        /* an EVENT_TURN is scheduled */
    bool is_dying;        /* its last answers are lost */
    msec_t timer_at;
    int n_paused; /* keys */
};

/* --- counts --- */

enum { COUNTS_MAX = 2 };

/* A query to all shards. */
struct count {
    struct gather *gather; /* NULL: none is in flight */
    struct gather_effects fx;
    const struct command *asked[SHARDS_MAX];
    uint32_t round;             /* replies to earlier ones are lost */
    struct cluster_map *map;    /* as far as it knows */
    uint32_t began_with;        /* shards */
    uint64_t people, newcomers; /* as of its beginning */
    /* Of a listing. */
    struct buf cursor;     /* empty: the next page is a first one */
    id_set phones, listed; /* phones held at its start; phones of the people on its pages */
    one_id held_by[SHARDS_MAX][IDS_MAX]; /* phones' holders when each shard fixed its members */
    uint64_t held_for[SHARDS_MAX];       /* the listing */
    uint32_t held_slots[SHARDS_MAX];     /* a fork ends a shard's listings */
    uint64_t twice, bound;
};

/* --- world --- */

struct plan {                      /* the seed's choices */
    uint32_t n_shards, n_replicas; /* at the founding */
    uint32_t n_nodes, n_routers, n_ids, n_messages, n_reads;
    uint32_t loss, dup, slow; /* of 1000 packets */
    uint32_t stray;           /* of 1000 reads: sent to a random node */
    bool ordered;             /* peers use connections: no duplicates, no reordering */
    msec_t delay_max, slow_max;
    uint32_t wake_max, disk_max, election_ms; /* ms */
    uint32_t loops_max, max_inflight, checkpoint_seconds, scrub_seconds;
    struct node_limits node_limits;
    uint32_t stop, stuck_disk; /* of 1000 */
    msec_t idle_ms;            /* time that faults continue after the last new message */
    bool rests;                /* the run also waits for slow background work, see rest() */
    uint32_t router_crashes, jumps;
    uint32_t crash, crash_within, blackout, cut, mend, slow_disk, bad_disk, clock,
        pause; /* of 1000 */
    bool has_admin, reshapes, has_laggards;
    uint32_t cancel; /* of 1000 visits to a running task */
    bool archives, archiver_dies;
    bool archiver_pauses; /* one ends as soon as a time is restorable, so that a gap follows */
    uint32_t generation;  /* 0: the cluster is new */
    bool restores;        /* the logs are kept, and cut at the end */
    bool has_leases;
    bool has_slow_nodes;
    bool is_only_slow; /* nothing is lost or reordered between routers and nodes */
    bool hears_ends;   /* nodes detect closed connections, sometimes wrongly */
    bool changes_schema, changes_people;
    bool keeps_newest; /* of phones */
    uint32_t n_changes;
    uint32_t n_imports, undo_days;
    bool has_drill;
    bool steps_lag;       /* as behind a long queue, so that commands meet people who wait */
    uint32_t n_strangers; /* the last identities: two people and a device, whom few messages name */
    bool has_sales, spends_miles, has_guides;
    bool has_programme, rates_people; /* the second: by level and birthday */
    bool has_bonuses; /* `inherit`, and rules with `per`, `days`, `weekdays` and `if` */
    bool has_tables;
    bool expires_tables;  /* a week may pass during the faults; then no file or folder is lost */
    bool gains_key;       /* sales are plain events in the first schema */
    uint32_t first_rules; /* older ones switch to the newest under load */
    bool has_laggard;     /* the last shard misses the key and the switch until the faults end */
    uint32_t n_keys, history_days, jump_days;
    uint32_t book_block_bytes, book_bytes_max;
    uint32_t wipe;         /* of 1000 */
    uint32_t damage;       /* of 1000 */
    uint64_t digest_every; /* entries */
    msec_t issue_ms;       /* messages are issued in this time */
    uint32_t hot;          /* of 100 messages: those that use a hot identity */
    struct router_limits limits;
    uint32_t deadline_ms; /* of requests */
    uint32_t coalesce_ms;
};

struct world {
    uint64_t seed;
    enum mutation mutation;
    bool trace;
    struct rng rng;
    struct plan plan;
    struct sim_node *running; /* handles the current event, or handled the last one */
    uint32_t turning;         /* likewise, the router */
    msec_t now, days_ms;
    uint64_t steps;               /* events so far */
    struct sim_node *laggard;     /* reshape.c keeps it down; may be NULL */
    bool has_begun, healed;       /* faults happen between the two */
    bool cut[ENDS_MAX][ENDS_MAX]; /* [from][to] */
    struct {
        uint32_t stage, leader, voter;
        msec_t at_ms;
    } coup; /* see leases.c */
    msec_t last_arrival[ENDS_MAX][ENDS_MAX];
    struct cluster_config *config, *schemas[SCHEMAS_MAX];
    struct buf reply;            /* of model_hash_reply */
    struct cluster_map map;      /* the first one */
    struct arena arena, scratch; /* scratch: of one event */
    struct event *heap;
    size_t n_heap, cap_heap;
    uint64_t n_events;
    struct universe_id ids[IDS_MAX];
    id_set of_namespace[4];   /* in the schema's order */
    id_set evidence[IDS_MAX]; /* others that an ABSORB or an unfinished copy has linked with it */
    struct model shards[SHARDS_MAX]; /* `n_shards`, and perhaps a child that has not forked */
    /* As the models have forked; the map follows later. */
    uint32_t n_shards;
    shard_id shard_of_slot[SLOT_COUNT];
    struct sim_node nodes[NODES_MAX];
    struct sim_router routers[ROUTERS_MAX];
    struct calls calls; /* taken by routers; a request id is the index of its first call */
    struct message messages[MESSAGES_MAX];
    struct read_op reads[READS_MAX];
    uint32_t n_reads, acks;
    struct change changes[CHANGES_MAX];
    struct import imports[IMPORTS_MAX];
    struct lives *lives;           /* people.c */
    struct undos *undos;           /* undos.c */
    struct relinks *relinks;       /* relinks.c */
    struct drill *drill;           /* drill.c */
    struct sights *sights;         /* sights.c */
    struct till *till;             /* till.c */
    struct watcher *watcher;       /* watcher.c */
    struct tables *tables;         /* tables.c */
    struct forks *forks;           /* forks.c */
    struct causes *causes;         /* causes.c */
    struct archivers *archivers;   /* archivers.c */
    struct generation *generation; /* generation.c */
    bool is_census;                /* it is the view of census.c */
    struct ghost *ghosts;
    size_t n_ghosts, cap_ghosts;
    struct ghost_entry index[IDS_MAX];
    uint64_t pass, commands;
    struct count counts[COUNTS_MAX];
    struct rng count_rng;
    uint64_t people, newcomers; /* people with a phone: now, and ever */
    uint64_t hash;
    bool failed;
    char failure[320];
    struct {
        uint64_t twins, merges, refused, claims, helped, dropped, dups, crashes, reads, gotos;
        uint64_t elections, referrals, lost, checkpoints, changes, transfers, wipes, cuts, pauses,
            ordered, ends, clocks, counts, bounds, listings, damages, schemas, waiting, expiries;
        uint64_t installs, trims, truncations, loads, lendings, stops, scrubs, removals, tasks,
            cancels, checks, wakings, stale_reads, handovers, reopenings, rollbacks, lease_reads;
        uint64_t moves, maps, denials, timeouts, failovers, slow_nodes, delayed, outlasted;
        uint64_t unlinks, frees, displaced, erases, relinks, rebirths, replays, spends, shorts,
            old_ids, discards;
        uint64_t corrections, refunds, voids, reunions, partings, blocks, retirements, too_old,
            too_large, late_keys, switches, missed_switches, debts;
        uint64_t undos, second_undos, closed, undone_events, late_rows, parted, emptied, released,
            cut_devices, spares, spare_sales, spare_openings, stale_absorbs, retried_links,
            returned, previews, second_imports, undone_restores;
        uint64_t earnings, bonuses, exchanges, held_spends, statements, refused_withdrawals,
            lost_withdrawals, unchanged_cells;
        uint64_t first_applies, first_freezes, first_absorbs, first_unlinks, first_frees,
            first_erases;
        uint64_t enrolments, known_enrolments, scoped_writes, outside_writes, overtaken_writes,
            reassignments;
        uint64_t trained_traits, table_versions, joins, older_joins, lost_copies, rewritten_copies,
            awaited_copies, long_absences;
        uint64_t restores, open_restores, resumptions, old_nodes, old_routers;
        uint64_t predictions, peeked_people, proposals, opens, late_opens, fences;
        uint64_t backups, spans, gaps, holds, reerases, mends, losses;
        uint64_t reshapes, forks, second_forks, open_forks, void_splits, relayed_twice, prunes,
            lost_founders, moved_members, split_restores;
    } seen; /* event counts: a simulation in which nothing happens proves nothing */
};

/* The only one. It is global for the wrappers (wrap.h), which have no argument for it. */
extern struct world the_world;

/* world.c */
void world_open(struct world *w, uint64_t seed, enum mutation mutation, bool trace);
void world_run(struct world *w);
void world_close(struct world *w);
/* Runs until all work is done, or for 100 s. */
void world_await_rest(struct world *w);
struct event *world_schedule(struct world *w, msec_t in_ms, enum event_kind kind);
bool world_chance(struct world *w, uint32_t of_1000);
uint32_t world_between(struct world *w, uint32_t least, uint32_t most);
msec_t world_wall(const struct world *w);
void world_fail(struct world *w, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* One line of the trace; its text is hashed if it is printed, or the seed runs twice. */
void world_trace(struct world *w, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void *world_alloc(struct world *w, size_t size);
uint32_t world_id_of(const struct world *w, struct identity id); /* IDS_MAX: not one of ours */
struct named_identity world_name_of(const struct world *w, struct identity id);
/* Is this guard disabled? Most mutations end when the faults end. */
bool world_lacks(const struct world *w, enum mutation m);

/* plan.c */
bool plan_seed_reshapes(uint64_t seed);
/* Valid until the next call. */
const struct plan *plan_of_seed(uint64_t seed);
void plan_make(struct world *w);
void plan_ids(struct world *w);
void plan_books(const struct world *w, struct machine_options *o);
void plan_faults(struct world *w);

/* schema.c */
void schema_open(struct world *w);
void schema_close(struct world *w);
void schema_visit(struct world *w);
void schema_raise_rules(struct world *w);
void schema_put(struct world *w, uint32_t schema, struct buf *out);
void schema_on_answer(struct world *w, uint32_t schema, const struct response *a);
bool schema_is_everywhere(const struct world *w);
/* Each change has made one version, which has its author. */
void schema_check_history(struct world *w);
/* Is this packet of a router lost, so that a shard stays behind? */
bool schema_is_held_back(struct world *w, struct packet *p);

/* model.c */
void model_open(struct world *w, uint32_t shard);
/* Gives the child its machine, on this store. */
void model_open_child(struct world *w, uint32_t shard, struct store *store);
void model_close(struct model *s);
/* The number of a log index among the marks: 0 is the empty state. */
uint64_t model_slot(const struct model *s, uint64_t index);
const struct mark *model_mark(const struct model *s, uint64_t index);
/* Both set the mark of `committed`, the second from the machine. */
void model_add_mark(struct model *s, struct mark m);
void model_end_entry(struct world *w, struct model *s, uint64_t answers);
/* `index` receives the changes; may be NULL. */
struct machine *model_machine(struct world *w, uint32_t shard, struct store *store,
                              struct index *index);
/* A replica knows that this entry is committed: the model applies it, if it is new. */
void model_commit(struct world *w, struct model *s, const struct replica_entry *e);
/* In the midst of a command: the model may have undone people that it would change. */
void model_on_undo_first(struct world *w, uint32_t shard, const struct command *c);
void model_trace_command(struct world *w, uint32_t shard, const struct command *c,
                         const struct reply *r);
uint64_t model_hash_reply(struct world *w, uint64_t before, const struct reply *r);
/* The replica has just applied entry `index`, with replies of this hash. */
void model_compare_entry(const struct hosted *h, uint64_t index, uint64_t answers);
void model_compare_state(const struct hosted *h, uint64_t index);

/* chaos.c */
void chaos_strike(struct world *w);
void chaos_strike_leader(struct world *w, uint32_t shard);
void chaos_end(struct world *w);

/* net.c */
struct packet *packet_new(void);
void packet_free(struct packet *p);
/* Decodes the envelope of a packet. */
void packet_open(struct packet *p);
/* Takes the packet and sends it. */
void packet_send(struct world *w, struct packet *p, enum event_kind kind);
/* May it arrive now? */
bool packet_arrives(const struct world *w, const struct packet *p, enum event_kind kind);

/* lies.c; also lets reads stray to other nodes, which must do no harm */
void lies_to_node(struct world *w, struct packet *p);
void lies_to_router(struct world *w, struct packet *p);
/* Forges a node's answer to an open packet. Takes the body. */
void lies_answer(struct world *w, const struct packet *p, enum message_type type, struct buf *body);

/* book_lies.c */
void book_lies_on_command(struct world *w, struct command *c);

/* routers.c */
const struct router_ports *routers_ports(void);
void routers_start(struct world *w, uint32_t router, uint32_t generation);
void routers_stop(struct world *w, uint32_t router);
void routers_crash(struct world *w, uint32_t router);
void routers_wake(struct world *w, uint32_t router);
void routers_on_packet(struct world *w, struct packet *p); /* takes */
/* A node has crashed or started. */
void routers_tell_links(struct world *w);
void routers_turn(struct world *w, uint32_t router, enum event_kind cause);
bool routers_are_idle(const struct world *w);

/* calls.c */
void calls_send(struct world *w, uint32_t router, enum call_kind kind, uint32_t number);
/* Gives the router the first waiting calls as one message. */
void calls_deliver(struct world *w, struct sim_router *r);
void calls_on_message(struct world *w, uint64_t connection, struct bytes message);
void calls_check_at_rest(struct world *w);

/* client.c */
void client_plan(struct world *w);
bool client_has_same_ids(const struct message *a, const struct message *b);
/* Keeps the primary identity among them, and chooses the others anew. */
void client_vary_ids(struct world *w, struct message *m);
/* A withdrawal has none, and is known by its proof. */
bool client_has_tag(const struct message *m, struct bytes facts);
bool client_has_spend(const struct message *m);
/* Does it have a tally, and add its number to the points? */
bool client_has_tally(const struct message *m);
void client_send(struct world *w, uint32_t message);
void client_on_answer(struct world *w, uint32_t message, const struct response *a);
void client_on_acked(struct world *w, uint32_t message);
/* True: it is sent like a row of an import (proto/patience.h). */
bool client_is_patient(const struct world *w, uint32_t message);
void client_put_message(struct world *w, uint32_t message, struct buf *out);
/* The name of the counter `tally`, below TALLIES. */
struct bytes client_tally(uint32_t tally);
void client_ask(struct world *w, uint32_t router, uint32_t id);
void client_put_read(struct world *w, uint32_t read, struct buf *out);
void client_on_read(struct world *w, uint32_t read, const struct response *a);

/* ghost.c */
struct ghost *ghost_find(struct world *w, one_id p);
/* Copies the command's changes into the shadow, and checks them. */
void ghost_refresh(struct world *w, uint32_t shard, const struct command *c, const struct reply *r);
/* Replaces the shadow with that of the machines as they are. */
void ghost_load_all(struct world *w);
void ghost_close(struct world *w);
/* Does this profile hold its identities as of now? */
bool ghost_is_effective(struct world *w, const struct ghost *g);

/* False for a claim, which is not a person yet. */
bool ghost_is_person(struct world *w, const struct ghost *g);
/* The message of an APPLY; NULL: the run has failed. */
struct message *ghost_message_of(struct world *w, const struct command *c);

/* expiry.c */
/* Compares the stored behaviour of a profile that has content with its messages. */
void expiry_check(struct world *w, const struct ghost *g);
bool expiry_is_done(struct world *w);

/* operator.c */
void operator_plan(struct world *w);
/* A few more, which are due at once. */
void operator_add_changes(struct world *w);
void operator_send(struct world *w, uint32_t change, bool is_late_copy);
void operator_put(struct world *w, uint32_t change, struct buf *out);
void operator_on_applied(struct world *w, const struct command *c);
void operator_on_answer(struct world *w, uint32_t change, const struct response *a);
bool operator_is_done(const struct world *w);

/* people.c: all but the first two need plan.changes_people */
/* Does the message's data belong to this profile? */
bool people_owns(const struct world *w, const struct ghost *g, uint32_t message);
/* Has the message counted, and not been erased? */
bool people_keeps(const struct world *w, uint32_t message);
/* The identity that a committed message's data is under has become a former one. */
bool people_is_freed(const struct world *w, uint32_t message);
void people_open(struct world *w);
/* Call after the shadow has applied a command. */
void people_note(struct world *w, uint32_t shard, const struct command *c, const struct reply *r);
/* The digest of the identity that a message's data belongs to; it may be a former one. */
uint64_t people_owner_of(const struct world *w, uint32_t message);
bool people_is_erased(const struct world *w, one_id person);
/* The person with whom a committed message was erased; 0: it was not. */
one_id people_erased_with(const struct world *w, uint32_t message);
/* Was the identity freed or erased, and is still in the index? */
bool people_is_ending(const struct world *w, uint32_t id);
/* The person that an identity or a One-ID leads to; NULL: none. */
const struct ghost *people_of_identity(struct world *w, uint32_t id);
/* `*is_known`: false if the One-ID no longer has a guaranteed answer. */
const struct ghost *people_of_one_id(struct world *w, one_id p, bool *is_known);
/* Has any identity of the message ever been erased? */
bool people_names_erased(const struct world *w, const struct message *m);
/* The person must meet the condition in the segment index. */
void people_check_indexed(struct world *w, const struct ghost *g, const char *condition);
void people_check_at_rest(struct world *w);

/* shop.c */
/* Makes a sale of the message, which has its identities. */
void shop_plan(struct world *w, uint32_t message);
/* Makes the message a copy of a sale, which is sent at another time. */
void shop_repeat(struct world *w, uint32_t message, struct message *of);
/* Adds the sale to an event that has the message's city. Borrows from the scratch. */
void shop_put(struct world *w, const struct message *m, struct event_message *e);
const char *shop_counter(enum sale_counter c);
const char *shop_sku(uint32_t sku);
const char *shop_kind(uint32_t kind); /* 0: empty */

/* till.c: all but the last need plan.has_sales */
void till_open(struct world *w);
/* Call after people.c has applied a command. `m`: the sale of an APPLY, or NULL. */
/* Before any other note of the command: is its sale a patch? */
void till_note_form(struct world *w, const struct command *c);
void till_note(struct world *w, uint32_t shard, const struct message *m, const struct command *c,
               const struct reply *r);
/* The message may become a spare; an undo takes it away; its spare counts for this person. */
void till_keep_spare(struct world *w, uint32_t shard, const struct message *m);
void till_take_back(struct world *w, uint32_t message);
void till_count_spare(struct world *w, const struct message *m, const struct ghost *g);
/* Is its record retired there, or may the book be full? */
bool till_may_refuse(const struct world *w, const struct message *m, const struct ghost *g);
/* What the person's records and plain sales come to, if they count. */
void till_fill(const struct world *w, const struct ghost *g, struct basket *out);
/* The keys of the person's records, as bits. */
uint32_t till_keys(const struct world *w, const struct ghost *g);
/* Has any person ever owed miles? */
bool till_has_seen_debt(const struct world *w);
/* Has all gone from the history that has outlived it? */
bool till_is_retired(struct world *w);

/* basket.c: needs plan.has_sales */
int64_t basket_balance(const struct basket *b, enum sale_counter c);
/* The part of the balance that cannot be spent on that day. */
int64_t basket_pending(const struct world *w, const struct basket *b, enum sale_counter c,
                       int32_t day);
int32_t basket_last_day(const struct sale_outcome *o); /* of miles */
/* The miles that the view owes beyond its lots. Below 0: it has some that never expire. */
int64_t basket_debt(struct bytes view);
bool basket_has_negative_lot(struct bytes view);
void basket_check_view(struct world *w, const struct ghost *g, struct bytes view);
/* Its stored view and its index rows. Does nothing unless `g` is LIVE. */
void basket_check_person(struct world *w, const struct ghost *g);

/* pages.c: needs plan.has_sales, and a LIVE profile */
void pages_check(struct world *w, const struct ghost *g);

/* sights.c */
void sights_open(struct world *w);
/* After each command, and when a read is asked. */
void sights_note(struct world *w);
/* `profile` 0: not found. `ids` and the read's `saw` count if it wanted the profile. */
void sights_check(struct world *w, uint32_t read, one_id profile, id_set ids);

/* check.c */
void check_time(struct world *w, uint32_t shard, msec_t now);
void check_state(struct world *w);                /* after every command: cheap, on the shadow */
uint64_t check_limits_now(const struct world *w); /* of all namespaces: differs when one does */
void check_books(struct world *w);                /* at intervals: walks all machines */
void check_at_rest(struct world *w);

/* count.c */
void count_open(struct world *w);
void count_close(struct world *w);
/* Updates the number of people after each command. */
void count_note(struct world *w);
void count_begin(struct world *w, uint32_t slot);
void count_ask_shard(struct world *w, const struct event *e);
void count_ask_totals(struct world *w);
/* `at_least`: the events when it was asked. */
void count_on_totals(struct world *w, uint32_t at_least, const struct response *a);
void count_on_fork(struct world *w, uint32_t parent, uint32_t child);

/* history.c */
void history_check(struct world *w);

#endif
