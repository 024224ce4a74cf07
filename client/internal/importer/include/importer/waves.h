/* Keeps a spend in its place among the rows of its person (docs/internals/window.md#spends).
 *
 * Each row belongs to a wave. A row that waits is due when all earlier waves have ended. A spend
 * gets a later wave than all rows in flight, and than those of its group that wait. The group's
 * next rows get a later one still.
 *
 * Each WAVES_RUN-th event of one buyer is placed like a spend, so none overtakes many others.
 *
 * Two groups may be one person in the cluster, as a card and a phone often are. That is assumed if
 * each names a namespace that the other lacks. A spend or a refund then also waits for the other
 * group. Any two groups may be one person, as two phones are, unless both name a namespace with
 * `limit: 1`. A spend then waits for the other group's earnings. Other rows never wait. No I/O and
 * no clock; one thread. */
#ifndef IMPORTER_WAVES_H
#define IMPORTER_WAVES_H

#include <cluster/schema.h>
#include <importer/groups.h>
#include <oneid/oneid.h>

#include <sys/queue.h>

enum {
    WAVES_IDENTITIES = 1 << 18, /* then the groups are forgotten */
    WAVES_RUN = 100,            /* a shard rates 256 later orders at once */
    WAVES_BUYERS = 4096,
    WAVES_NAMESPACES = 16, /* further ones count as the last */
    WAVES_SHAPES = 32      /* the marks of further ones apply to all spends and refunds */
};

/* All groups that name the same namespaces. */
struct waves_shape {
    uint16_t namespaces; /* a bit for each */
    uint64_t mark;       /* the greatest of theirs */
    uint64_t plain_mark; /* the greatest of their rows that are no spends */
};

struct waves_row {
    uint64_t wave;
    void *owner;
    TAILQ_ENTRY(waves_row) link;
};

/* A mark is twice the wave of a group's last spend or waiting row, plus 1 for a spend. */
struct waves {
    uint64_t oldest;    /* that has not ended */
    size_t n_flying[2]; /* rows of that wave and of the next one that are sent or due */
    TAILQ_HEAD(, waves_row) waiting, due; /* in the order of their entry */
    struct groups groups;
    uint64_t *marks;                  /* by the root of a group */
    uint64_t least_mark, last_mark;   /* the first stands in for groups that are forgotten */
    uint16_t *namespaces;             /* by the root of a group */
    uint64_t names[WAVES_NAMESPACES]; /* hashes of the namespaces, in the order of their bits */
    uint16_t single;                  /* the namespaces in which a person has one value */
    struct waves_shape shapes[WAVES_SHAPES];
    size_t n_names, n_shapes;
    struct waves_buyer {
        uint32_t key, n;
    } buyers[WAVES_BUYERS];  /* the frequent ones, by their keys */
    uint64_t shapeless_mark; /* of the groups that found no room in `shapes` */
};

/* False: out of memory. */
bool waves_open(struct waves *w);
/* Accepts a zeroed one. */
void waves_close(struct waves *w);
/* Without this, a spend waits for the earnings of all groups. */
void waves_know_schema(struct waves *w, const struct schema *schema);

/* Fills `row`, and keeps it until it leaves. False: it must wait until waves_take gives `owner`. */
bool waves_enter(struct waves *w, struct waves_row *row, const struct oneid_event *e, void *owner);
/* The row is settled, or has failed. Others may then be due. */
void waves_leave(struct waves *w, const struct waves_row *row);
/* The owner of the next row that is due; NULL: none. */
void *waves_take(struct waves *w);

#endif
