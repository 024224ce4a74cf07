/* liboneid: inspecting and administering a cluster (docs/nodes.md). oneid.h has the rules for
 * calls and results. Changes need the role admin; the rest needs an unrestricted reader. */
#ifndef ONEID_ADMIN_H
#define ONEID_ADMIN_H

#include <oneid/oneid.h>

#ifdef __cplusplus
extern "C" {
#endif

/* --- the schema --- */

struct oneid_schema {
    const char *text; /* the schema's sections of a cluster file */
    uint32_t version;
    uint32_t rules;         /* the active ones (docs/upgrades.md) */
    const char *step_event; /* the built-in event of automations, which `text` lacks; "": none */
    const char *built_in_events; /* the names of all such events, with commas between them */
};

ONEID_CALL struct oneid_call *oneid_schema_get(struct oneid_client *c, uint32_t deadline_ms);
/* Replaces the schema of the running cluster. ONEID_ERR_CONFLICT, and nothing changes: stored data
 * would mean something else, or the version in force is not `replaces` (0: any). `convert` allows
 * another merge policy, and enum to string or back. */
ONEID_CALL struct oneid_call *oneid_schema_apply(struct oneid_client *c, const char *text,
                                                 uint32_t replaces, bool convert,
                                                 uint32_t deadline_ms);
/* Of both: the schema in force. */
ONEID_API const struct oneid_schema *oneid_result_schema(const struct oneid_result *r);

struct oneid_schema_version {
    uint32_t version;
    int64_t time_ms;        /* of its log entry; 0: unknown, and so is its author */
    const char *author;     /* the name of the key that applied it; "": there was no key */
    const char *source;     /* that a gateway's key acted for, such as "account:anna"; "": none */
    const char *text;       /* as in struct oneid_schema */
    const char *step_event; /* likewise */
};

struct oneid_schema_history {
    const struct oneid_schema_version *const *versions; /* newest first; the first is in force */
    size_t n_versions;
};

/* Gets the versions that the cluster keeps (docs/reference/schema.md). To go back to one, apply its
 * text. */
ONEID_CALL struct oneid_call *oneid_schema_history(struct oneid_client *c, uint32_t deadline_ms);
ONEID_API const struct oneid_schema_history *
oneid_result_schema_history(const struct oneid_result *r);

/* --- statistics and checks --- */

struct oneid_shard {
    uint16_t shard, node;
    bool reachable;
    uint64_t profiles, identities, events, merges, refused, duplicates, merging, tombstones,
        dedup_cut,     /* message ids evicted before their window ended */
        counted_apart; /* messages that count for two people who turned out to be one */
    uint64_t applied, disk_bytes, memtable_bytes, index_bytes, index_members;
    uint64_t catalogue;  /* version of the saved segments */
    const char *kernels; /* instruction set of its queries */
    bool is_pruning;     /* after a split: profiles, identities and tombstones are estimates */
};

struct oneid_figures {
    const struct oneid_shard *const *shards;
    size_t n_shards;
    uint64_t map_epoch, in_flight_merges;
};

ONEID_CALL struct oneid_call *oneid_stats(struct oneid_client *c, uint32_t deadline_ms);
/* Also of oneid_check. */
ONEID_API const struct oneid_figures *oneid_result_figures(const struct oneid_result *r);

struct oneid_findings {
    const char *const *findings; /* none: all is well */
    size_t n_findings;
    uint64_t checked_rows, rows;
    const uint16_t *pending; /* shards that are still checking */
    size_t n_pending;
    size_t n_across;      /* of the findings: those of the cross-check, which oneid_mend mends */
    const char *left_out; /* why the cross-check did not run, or did not end; "": it did */
};

/* Each shard's leader checks all its rows, and the router then compares the shards with each other.
 * That may take minutes. So a result with `pending`
 * shards only reports progress: call again, with `elapsed_ms` since the first call, which passes 0.
 * A repeated call pauses for up to a second before it asks. Callers share a running check. */
ONEID_CALL struct oneid_call *oneid_check(struct oneid_client *c, uint32_t elapsed_ms,
                                          uint32_t deadline_ms);
ONEID_API const struct oneid_findings *oneid_result_findings(const struct oneid_result *r);

struct oneid_mended {
    const char *kind; /* a stable name, such as "merge_lost" */
    const char *text;
    uint64_t one_id, other; /* 0: none */
    bool is_mended;
    bool is_lost;             /* data of the person is gone: send its events again */
    struct oneid_identity id; /* ns NULL: unknown, or of an erased person */
};
struct oneid_mends {
    const struct oneid_mended *const *mends;
    size_t n_mends;
    const char *left_out; /* why the mending has stopped early; "": it has not */
};

/* Runs the cross-check and mends what it finds; needs the role admin. Begin without a cursor, and
 * call again with oneid_result_cursor until that is empty. Each result has the next findings, and
 * the mending ends a minute after the last call. ONEID_ERR_TOO_OLD: another router has answered;
 * begin again. ONEID_ERR_CONFLICT: the cluster is not upgraded, or another caller has begun. */
ONEID_CALL struct oneid_call *oneid_mend(struct oneid_client *c, const char *cursor,
                                         uint32_t deadline_ms);
ONEID_API const struct oneid_mends *oneid_result_mends(const struct oneid_result *r);

/* --- status --- */

/* A role of a later server is reported as ONEID_SPARE. */
enum oneid_role { ONEID_STANDBY, ONEID_VOTER, ONEID_SPARE };

/* A replica of a shard, as its peers know it. `folder` tells the replicas of one node apart: a new
 * data folder, or a shard that the node got back, is a new replica. */
struct oneid_peer {
    uint16_t node;
    uint64_t folder;
    enum oneid_role role;
    uint64_t match; /* at the leader: its log is stored there up to this index */
};

/* A digest of the state at one log index. All replicas have the same digest there. */
struct oneid_mark {
    uint64_t index; /* 0: none */
    uint64_t digest;
};

/* The program that a process runs, and the rules that it supports (docs/upgrades.md). */
struct oneid_release {
    const char *name; /* such as "0.3.0"; "": a release before 0.3 */
    uint32_t oldest_rules, newest_rules;
};

/* A replica's own report. */
struct oneid_replica {
    uint16_t shard;
    uint64_t folder; /* its own, as in oneid_peer */
    int64_t said_ms; /* the age of this report */
    bool is_leader, is_changing;
    bool is_fetching;   /* it is fetching another replica's state */
    const char *damage; /* why its state is unusable, so that it serves nothing; "": it is usable */
    uint16_t leader;    /* node; 0: not known */
    uint16_t wanted;    /* the leader that the cluster map prefers */
    uint32_t wanted_voters;
    uint64_t term, commit, applied, first, last, snapshot; /* of its log */
    int64_t led_ms;                                        /* 0: does not lead */
    const struct oneid_peer *const *peers;
    size_t n_peers;
    uint64_t memtable_bytes, memtable_limit, disk_bytes, index_bytes, index_members, catalogue;
    int64_t dirty_ms;        /* age of the oldest change that is in no checkpoint */
    bool checkpoint_fails;   /* its disk is full */
    uint64_t merging, stuck; /* merges in flight; of these older than a minute */
    const struct oneid_mark *const *marks;
    size_t n_marks;
    uint64_t erasures; /* rises with each erase; the same on all replicas at one log index */
    uint64_t scrubbed; /* the greatest `erasures` of which its files and the node's log are clean */
    bool
        is_scrub_late; /* its last scrub failed, or it has waited for longer than `scrub_seconds` */
    uint32_t rules;    /* the active ones; 0: it has no state */
    int64_t restorable_ms;        /* the newest time that a backup restores; 0: there is none */
    bool is_followed;             /* that backup follows the log */
    uint64_t events, profiles;    /* in its state */
    uint64_t reads;               /* answered since its node started */
    uint32_t first_slot, n_slots; /* that its state owns */
    uint64_t mirrored;            /* the child of a split, until it forks: the parent's log index */
    bool is_pruning;              /* it still has rows of the other side of a split */
    bool has_foreign_bytes;       /* its files may have such rows */
    bool awaits_listings;         /* at the leader: a split of the shard waits for open listings */
    int64_t replaced_backup_ms;   /* an archive began anew: the newest time of the one before it */
    bool backup_deletion_fails;   /* an archive's old backups are not being deleted */
    uint64_t rollbacks;      /* times since its node started that its disk proved to be older */
    bool withholds_vote;     /* ... and it has not caught up since */
    int64_t behind_ms;       /* a new replica whose lag does not shrink: that lag; else 0 */
    uint32_t pace;           /* of a task's work on it, in per cent */
    bool holds_copy;         /* at the leader: a further copy waits until the load falls */
    int64_t still_ms;        /* since it last applied an entry */
    uint64_t applied_before; /* what it had applied 10 s or more before this report */
    bool is_checking;        /* it checks its files or rows, or waits for its turn */
    uint64_t saved_bytes;    /* by packed rows: a copy has about that much more than disk_bytes */
    uint64_t table_bytes;    /* of the look-up tables' rows, which only shard 0 has */
    int64_t tables_lag_ms;   /* for how long its node has known of newer tables than it reads */
};

/* A copy of a state that is on its way to a replica. */
struct oneid_fetch {
    uint16_t shard, node; /* of that replica; the sender */
    uint64_t done,
        total;     /* bytes. 0 in all: the copy is being made. Equal: it is being installed */
    uint64_t rate; /* bytes a second, lately */
};

/* Why a process does not work with a node. Those of a later server are left out. */
enum oneid_trouble {
    ONEID_NOT_MET,      /* they have not agreed on the founders yet */
    ONEID_OTHER_FILE,   /* the node's cluster file has other nodes, shards or replicas */
    ONEID_KEY_UNLISTED, /* the process's list has no key of the node */
    ONEID_KEY_REFUSED,  /* the node does not allow the process's key */
    ONEID_NO_HANDSHAKE, /* the node hangs up: it has another key or none, or refuses the address */
    ONEID_OTHER_RESTORE /* their folders are not of the same restore */
};

struct oneid_link {
    uint16_t node;
    enum oneid_trouble trouble;
    const char *text; /* of ONEID_OTHER_RESTORE: cause and remedy, after "node N "; else "" */
};

/* The settings that decide whom a process talks to, as it runs with them. */
struct oneid_setup {
    const char *cluster;      /* the name in its cluster file */
    const char *network;      /* its cluster_network: "10.0.0.0/24,10.0.1.7/32"; "": any address */
    const char *fingerprint;  /* of its own key; "": security is none */
    uint64_t keys_digest;     /* of the allowed keys in force, without comments and order */
    const char *keys_mistake; /* the first mistake of that file; "": none */
    bool are_keys_stale;      /* the whole file is unusable, so an earlier list is in force */
    const struct oneid_link *const *links; /* nodes that it cannot connect to for a known reason */
    size_t n_links;
};

/* A node's report to the router. */
struct oneid_node {
    uint16_t node;
    bool answers;     /* false: only `text` is valid */
    const char *text; /* why it does not */
    int64_t heard_ms; /* the router's clock when the answer came */
    int64_t wall_ms;  /* the node's clock when it answered */
    int64_t up_ms;
    uint64_t folder, map_epoch, map_digest, schema_digest;
    bool disk_full, is_stopping;
    bool has_remains; /* its files may hold data that `replicas` does not account for */
    uint64_t disk_free, disk_total, log_bytes, refused;
    uint32_t checkpoint_seconds;
    const struct oneid_replica *const *replicas;
    size_t n_replicas;
    const struct oneid_release *release;
    uint32_t rules; /* that its folder has recorded; only programs that support them open it */
    int64_t disk_hang_ms; /* its log has waited so long for the disk; 0: less than 2 s */
    /* These are valid also if `answers` is false. */
    const struct oneid_setup *setup; /* NULL: it is silent */
    bool is_forming; /* it runs, but has neither founded nor joined a cluster; `answers` is false */
    const struct oneid_link *const *awaited; /* that it then waits for, or finds foreign */
    size_t n_awaited;
    const struct oneid_fetch *const *fetches;
    size_t n_fetches;
    uint64_t memory_bytes, state_bytes_max; /* its memory budget; its `map_gb` */
    const char *zone;                       /* in its own cluster file; "": none */
    uint32_t weight;                        /* likewise */
    uint64_t check_steps;                   /* rises while it checks a shard */
};

/* Events that were refused, or parts that were left out; names, never values. */
struct oneid_ignored {
    struct oneid_str source, what; /* `what`: which part, and why */
    uint64_t count;
    int64_t last_ms;
    int64_t first_ms;
};

/* A gateway that has asked this router within the last five seconds. */
struct oneid_gateway {
    uint16_t gateway;
    const char *release;
    const char
        *exposed; /* sources that may write, that browsers use, and that are not public: "a,b" */
    /* The time in which the whole chain of certificates that it serves is valid. 0: it has no TLS.
     */
    int64_t valid_from_ms, valid_until_ms;
};

/* Only for oneid-gateway: what it adds to a call. Any text may be NULL. */
struct oneid_relay {
    size_t size;             /* sizeof(struct oneid_relay) */
    const char *source;      /* that it asks for; the audit log names it */
    const char *permissions; /* of that source; each line is a list, as in "fields=city,level" */
    const char *exposed;     /* for oneid_nodes and oneid_ping, as in struct oneid_gateway */
    const char *reason, *ticket;           /* of a change of a person, for the audit log */
    int64_t valid_from_ms, valid_until_ms; /* as `exposed` */
};
/* Applies to the next operation of this thread, and borrows `relay` until then. Returns `c`:
 *
 *     oneid_count(oneid_relay(c, &relay), "tag(vip)", 0) */
ONEID_API struct oneid_client *oneid_relay(struct oneid_client *c, const struct oneid_relay *relay);
/* Only for oneid-gateway; role writer. As oneid_resolve, and the audit log notes that the identity
 * is shown unmasked. */
ONEID_CALL struct oneid_call *oneid_reveal(struct oneid_client *c, const struct oneid_identity *id,
                                           uint32_t deadline_ms);
/* Only for oneid-gateway; role writer. An audited event by One-ID, with the relay's source, reason
 * and ticket (docs/reference/adjustments.md). A trial gets the same outcome, and changes nothing.
 * Beside the One-ID, it may name the identity that gets its data. */
ONEID_CALL struct oneid_call *oneid_adjust(struct oneid_client *c, const struct oneid_event *e,
                                           bool is_trial, uint32_t deadline_ms);

/* The requests of one kind that a router has answered since it started. Two reports give rates and
 * percentiles (docs/reference/http-cluster.md). */
struct oneid_traffic {
    const char *kind; /* "events", "reads" or "queries"; a later release may have more */
    uint64_t requests;
    uint64_t errors; /* of these, failed by the cluster; wrong requests do not count */
    uint64_t sum_us; /* of the times in `buckets` */
    /* A bucket counts the requests that took longer than the bound before, up to its own. The last
     * has no bound. */
    const uint64_t *buckets, *bounds_us;
    size_t n_buckets;
};

struct oneid_router {
    uint16_t router;
    int64_t wall_ms, up_ms;
    uint64_t map_epoch, map_digest, schema_digest, catalogue, refused, in_flight;
    const struct oneid_ignored *const *ignored; /* since it was started */
    size_t n_ignored;
    uint64_t ignored_others; /* the counts of reasons that have no row */
    const struct oneid_release *release;
    uint32_t rules; /* the active ones, as far as it knows; 0: it does not know yet */
    const struct oneid_gateway *const *gateways;
    size_t n_gateways;
    const struct oneid_setup *setup; /* NULL: it is of release 0.2 */
    const char *waits;               /* why it answers only oneid_status; "": it serves */
    const struct oneid_traffic *const *traffic;
    size_t n_traffic;
    uint64_t check_steps; /* rises while it compares the shards */
    bool is_comparing;    /* it does so now */
    int audit_errno;      /* why it cannot write its audit log; 0: it can */
};

struct oneid_reports {
    const struct oneid_node *const *nodes; /* all in the router's map, or else in its file */
    size_t n_nodes;
    const struct oneid_router *router; /* the one that answered */
};

/* Asks each node for its report, and waits a second for silent ones. */
ONEID_CALL struct oneid_call *oneid_status(struct oneid_client *c, uint32_t deadline_ms);
ONEID_API const struct oneid_reports *oneid_result_reports(const struct oneid_result *r);

struct oneid_ignored_list {
    const struct oneid_ignored *const *rows;
    size_t n_rows;
    uint64_t others; /* the counts of reasons that have no row */
};

/* Lists the refusals and ignored parts of all processes (docs/reference/ignored.md). The counts of
 * other processes than the asked router may be a second old. `source` NULL: all; "-": of events
 * without one. */
ONEID_CALL struct oneid_call *oneid_ignored_get(struct oneid_client *c, const char *source,
                                                uint32_t deadline_ms);
ONEID_API const struct oneid_ignored_list *oneid_result_ignored(const struct oneid_result *r);
/* Role admin. Deletes the rows that oneid_ignored_get would return. */
ONEID_CALL struct oneid_call *oneid_ignored_clear(struct oneid_client *c, const char *source,
                                                  uint32_t deadline_ms);
/* Role writer; for gateways. Adds a packed IgnoredList (oneid/v1/status.proto) to the list. */
ONEID_CALL struct oneid_call *oneid_ignored_add(struct oneid_client *c, struct oneid_str report,
                                                uint32_t deadline_ms);

/* Asks a shard's leader to transfer leadership to `node`. ONEID_OK: the transfer has begun, or that
 * node leads. Leadership later returns to the map's choice. */
ONEID_CALL struct oneid_call *oneid_lead(struct oneid_client *c, uint16_t shard, uint16_t node,
                                         uint32_t deadline_ms);
/* Tells a replica to drop its state and fetch another replica's; its node restarts.
 * ONEID_ERR_CONFLICT: the other voters that answer are no majority. */
ONEID_CALL struct oneid_call *oneid_resync(struct oneid_client *c, uint16_t shard, uint16_t node,
                                           uint32_t deadline_ms);

/* Switches the cluster to newer rules, for good. Check first that every router supports them; the
 * router checks the nodes. ONEID_ERR_CONFLICT: one is silent or too old. A repeated call goes on
 * where the last one stopped. `pending` of oneid_result_catalogue (segments.h) has the shards that
 * have yet to switch; routers see to them. */
ONEID_CALL struct oneid_call *oneid_upgrade(struct oneid_client *c, uint32_t rules,
                                            uint32_t deadline_ms);

/* --- the cluster map and node tasks --- */

/* A later release may send values that the three enums of the map do not name. */
enum oneid_node_state {
    ONEID_NODE_IN,
    ONEID_NODE_DRAINED, /* gets no replicas; its present ones are moving to other nodes */
    ONEID_NODE_LEAVING  /* the same, and then it is removed from the map */
};

struct oneid_map_node {
    uint16_t node;
    enum oneid_node_state state;
    const char *endpoint;
    uint32_t replicas; /* that the map assigns to it */
    uint32_t leads;    /* of these, that it should lead */
    uint32_t leaving;  /* that it still has to give up */
};

struct oneid_holder {
    uint16_t node;
    bool wanted;  /* false: it must give up the shard */
    bool settled; /* it had the shard when the shard last matched the map */
};

struct oneid_placement {
    uint16_t shard;
    bool moving;   /* does not match the map yet */
    uint32_t task; /* that changed it last; 0: none did */
    const struct oneid_holder *const *holders;
    size_t n_holders;
    uint32_t first_slot, n_slots; /* of 16384 */
    bool is_child;                /* a split has made it */
    uint16_t parent;              /* of a child */
    uint32_t n_new;               /* wanted holders that have come with `task` */
};

/* A shard's place in a plan (docs/growing.md). */
struct oneid_step {
    uint16_t shard;
    uint16_t parent;       /* with a border: the shard that is split */
    uint32_t border;       /* the first slot that `shard` takes from it; 0: `shard` exists */
    const uint16_t *nodes; /* leader first */
    size_t n_nodes;
};

enum oneid_task_kind {
    ONEID_TASK_ADD = 1,   /* `node` comes in and gets its share of replicas */
    ONEID_TASK_DRAIN,     /* the replicas of `node` go to others; it stays, empty */
    ONEID_TASK_REMOVE,    /* likewise, and it is removed from the map */
    ONEID_TASK_REPLACE,   /* `other` replaces `node`, which is removed from the map */
    ONEID_TASK_REBALANCE, /* evens out replicas and leaders; `node` is 0 */
    ONEID_TASK_RESHAPE    /* changes the number of replicas, or splits shards; `node` is 0 */
};

enum oneid_task_state {
    ONEID_TASK_RUNNING = 1,
    ONEID_TASK_DONE,
    ONEID_TASK_CANCELLING, /* its moves are being reversed */
    ONEID_TASK_CANCELLED
};

struct oneid_task {
    uint32_t id;
    enum oneid_task_kind kind;
    enum oneid_task_state state;
    uint16_t node, other;       /* other: of REPLACE, else 0 */
    uint32_t n_shards, left;    /* that it changes; that are still moving */
    int64_t began_ms, ended_ms; /* 0: it has not ended */
    uint32_t rate_kb;           /* KiB a second that a node may fetch for it; 0: any */
    /* RESHAPE: the cluster's numbers before it, and those that it aims at. Else 0. */
    uint32_t shards_before, shards_after, replicas_before, replicas_after;
};

struct oneid_map {
    uint64_t epoch;
    uint32_t n_replicas;                       /* that each shard should have */
    const struct oneid_map_node *const *nodes; /* by rising number */
    size_t n_nodes;
    const struct oneid_task *const *tasks; /* the newest 32, by rising id */
    size_t n_tasks;
    const struct oneid_placement *const *shards;
    size_t n_shards;
    const struct oneid_step *const *splits; /* that are still to come, in their order */
    size_t n_splits;
    /* The new shard of the first split, while that is under way; else NULL. It has no slots yet. */
    const struct oneid_placement *child;
    uint32_t failed_attempts; /* at the first split */
};

/* Gets the map. `known`: the router's copy, which is available even while shard 0 is down. */
ONEID_CALL struct oneid_call *oneid_nodes(struct oneid_client *c, bool known, uint32_t deadline_ms);
/* Also of the node tasks below. */
ONEID_API const struct oneid_map *oneid_result_map(const struct oneid_result *r);

/* These begin a task and do not wait for its end. A repeated call names the same task.
 * ONEID_ERR_NOT_FOUND: there is no such node. ONEID_ERR_CONFLICT: the cluster cannot do it now.
 * `endpoint` is that of the new node; NULL: the map has that node, drained. */
ONEID_CALL struct oneid_call *oneid_node_add(struct oneid_client *c, uint16_t node,
                                             const char *endpoint, uint32_t deadline_ms);
ONEID_CALL struct oneid_call *oneid_node_drain(struct oneid_client *c, uint16_t node,
                                               uint32_t deadline_ms);
ONEID_CALL struct oneid_call *oneid_node_remove(struct oneid_client *c, uint16_t node,
                                                uint32_t deadline_ms);
ONEID_CALL struct oneid_call *oneid_node_replace(struct oneid_client *c, uint16_t node,
                                                 uint16_t other, const char *endpoint,
                                                 uint32_t deadline_ms);
/* Takes back the unfinished moves of a task. ONEID_ERR_CONFLICT: it has ended. */
ONEID_CALL struct oneid_call *oneid_node_cancel(struct oneid_client *c, uint32_t task,
                                                uint32_t deadline_ms);
/* The task's id. */
ONEID_API uint32_t oneid_result_task(const struct oneid_result *r);
/* Begins a node task that restores missing replicas and evens out replicas and leaders. `last_task`
 * is the id of the newest task in the map that the caller saw; 0: it had none. A repeated call
 * names the same task. ONEID_ERR_CONFLICT: a task is running, or another one has begun since. */
ONEID_CALL struct oneid_call *oneid_rebalance(struct oneid_client *c, uint32_t last_task,
                                              uint32_t deadline_ms);

/* A node task with the caller's own placement, as oneidctl makes it. */
struct oneid_task_plan {
    size_t size; /* sizeof(struct oneid_task_plan) */
    enum oneid_task_kind kind;
    uint16_t node, other; /* as in struct oneid_task */
    const char *endpoint; /* as for oneid_node_add */
    uint32_t last_task;   /* as for oneid_rebalance */
    uint32_t n_replicas;  /* RESHAPE: 1, 3 or 5 */
    uint32_t rate_kb;     /* as in struct oneid_task */
    /* Moves run at once. Then the splits of a RESHAPE run in their order; each new shard has the
     * next number. */
    const struct oneid_step *const *steps;
    size_t n_steps;
};
/* Begins the task. ONEID_ERR_INVALID: a step does not fit the map. ONEID_ERR_CONFLICT: as above. */
ONEID_CALL struct oneid_call *
oneid_task_begin(struct oneid_client *c, const struct oneid_task_plan *plan, uint32_t deadline_ms);

/* --- daily allowances (docs/reference/allowances.md) --- */

enum { ONEID_CHARGES_MAX = 64, ONEID_RESERVATION_ID_SIZE = 16 };

struct oneid_allowance_charge {
    const char *name;
    uint64_t amount;
    uint64_t limit; /* of the day's sum */
};

struct oneid_allowance_use {
    const char *name;
    uint64_t used;
};

struct oneid_allowances {
    const struct oneid_allowance_use *const *uses; /* today */
    size_t n_uses;
    const char *exceeded; /* the name for which a reservation was refused; NULL: none */
};

/* Both need a key that is listed as gateway-N. `holder` is the `source` of a relay. */
ONEID_CALL struct oneid_call *oneid_allowances(struct oneid_client *c, const char *holder,
                                               uint32_t deadline_ms);
/* Makes all charges or none. A refusal is ONEID_OK with `exceeded`. `id` has
 * ONEID_RESERVATION_ID_SIZE bytes and is unique among all holders; a repeated one costs nothing. */
ONEID_CALL struct oneid_call *oneid_allowance_reserve(struct oneid_client *c, const char *holder,
                                                      const uint8_t *id,
                                                      const struct oneid_allowance_charge *charges,
                                                      size_t n, uint32_t deadline_ms);
ONEID_API const struct oneid_allowances *oneid_result_allowances(const struct oneid_result *r);

/* --- the audit log --- */

struct oneid_audit_lines {
    struct oneid_str text; /* lines of JSON, the oldest first */
    uint64_t offset;       /* of the text in the log; 0: no line is older */
};

/* Role admin. Gets the lines in the last MiB before the offset `end`; 0: the newest. Each router
 * has a log of its own, so give the client only one. */
ONEID_CALL struct oneid_call *oneid_audit_lines(struct oneid_client *c, uint64_t end,
                                                uint32_t deadline_ms);
ONEID_API const struct oneid_audit_lines *oneid_result_audit_lines(const struct oneid_result *r);

#ifdef __cplusplus
}
#endif

#endif
