/* Holds back appends to non-voters until their entries are committed.
 *
 * A configuration takes effect as soon as it is in a log, committed or not. A leader that proposed
 * a standby as a voter and then lost leadership needs that standby's vote. If the standby had an
 * entry of another leader that no other replica has, it would refuse forever, and could not lead
 * either. With committed entries only, a majority of the voters has every entry of a standby. */
#ifndef RAFT_HOLD_H
#define RAFT_HOLD_H

#include <raft.h>

#include <stdbool.h>
#include <stddef.h>

enum { HOLDS_MAX = 64 };

struct holds {
    struct raft_message waiting[HOLDS_MAX]; /* without entries, oldest first */
    size_t n;
};

struct replica;

/* True: the append is held, or dropped because too many wait. The engine sees a slow network or a
 * lost message. */
bool hold_append(struct replica *r, const struct raft_message *m);
/* Sends the appends that are committed now, and drops those of earlier terms. */
void hold_advance(struct replica *r);

#endif
