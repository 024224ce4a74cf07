/* One conversion of a cluster of release 0.1, and its steps in the order that main.c takes them.
 * The working folder is the cluster's data folder. One thread.
 *
 * Nothing is written into an old folder. The new ones are built in WORK_FOLDER. Memory does not
 * grow with the number of people: old rows are mapped, and new ones are written in batches. */
#ifndef CONVERT_CONVERSION_H
#define CONVERT_CONVERSION_H

#include "folders.h"
#include "machine_internal.h"
#include "old_file.h"

#include <stdio.h>

struct old_node {
    struct old_file log;
    struct bytes members; /* its record of the cluster's nodes; the format is still the same */
    uint64_t folder;      /* its folder's number, from that record */
};

struct shard {
    struct old_file old;         /* the replica that has applied most */
    uint64_t needed;             /* the last command in any replica's log */
    uint64_t index;              /* the new logs begin at a snapshot of this entry */
    uint64_t term;               /* the highest that any replica has seen */
    struct shard_stats counters; /* the old ones */
    struct store *store;
    struct machine *machine;
};

/* For the summary. All but the first two are lines of the report. */
struct tally {
    uint64_t people, respelled, guessed, refused, coinciding, unreachable, segments;
};

struct conversion {
    const struct cluster_config *config;
    const struct folders *folders;
    struct cluster_map map;
    struct old_node nodes[CLUSTER_NODES_MAX]; /* in the order of `folders` */
    struct shard shards[CLUSTER_SHARDS_MAX];
    struct buf coincidences; /* of struct coincidence */
    FILE *report;
    struct tally tally;
};

/* The spelling of an identity has gone to another person. */
struct coincidence {
    one_id holder;   /* that person */
    shard_id shard;  /* of the identity's old fragment */
    uint64_t handle; /* of that fragment */
};

static inline struct shard *shard_at(struct conversion *c, slot_id slot)
{
    return &c->shards[c->map.shard_of_slot[slot]];
}

/* old_cluster.c: opens the old files, and refuses a cluster that is not whole and at rest. */
enum error_code old_cluster_open(struct conversion *c, struct error *err);
void old_cluster_close(struct conversion *c);

/* shards.c: writes one new state for each shard, and checks it. */
enum error_code shards_convert(struct conversion *c, struct error *err);
void shard_close(struct shard *s);

/* nodes.c: writes each node's new folder, with a log and copies of its shards' states. */
enum error_code nodes_write(struct conversion *c, struct error *err);

/* --- parts of shards_convert. Results live in the scratch arena of `m`, or of the shard's machine.
 * A row that does not decode marks that machine as damaged. --- */

/* identities.c: gives an identity of a live profile its index entry, under today's spelling if that
 * is free. Returns the shard of the entry. */
struct shard *identity_claim(struct conversion *c, struct machine *m, one_id holder,
                             const struct record_id *id);
/* The identity as it is stored from now on. Valid after all claims. */
struct identity identity_converted(struct conversion *c, struct machine *m, struct identity old);
/* Reports the old identities of a live profile that need attention. Valid after all claims. */
void identities_report(struct conversion *c, struct machine *m, const struct profile *p);

/* fragments.c: writes the profile's fragments and behaviour, and sets its view and message ids. */
void fragments_convert(struct shard *s, struct profile *p);
/* Appends the message ids of an old fragment, as memory_import takes them. */
void fragment_put_messages(struct shard *s, uint64_t handle, struct buf *out);

#endif
