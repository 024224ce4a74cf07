/* The node's server and its links to other nodes. They belong to the thread of loop 0. */
#ifndef HOST_SOCKETS_H
#define HOST_SOCKETS_H

#include "threads/process.h"

struct sockets;

/* Binds. Close `*out` after a failure, too. */
enum error_code sockets_open(struct process *p, const char *listen, struct sockets **out,
                             struct error *err);
/* Accepts NULL. */
void sockets_close(struct sockets *s);

/* Waits for a message, mail for loop 0, or the timeout. Appends a bounded number of REQUEST,
 * LINK_REPLY and LINK_ENDED events. */
void sockets_receive(struct sockets *s, long timeout_ms, struct mails *events);
/* True: the mail is of a kind in effects.network. */
bool sockets_is_effect(const struct mail *m);
/* Takes and performs the effects, with one write for each connection. */
void sockets_perform(struct sockets *s, struct mails *effects);

#endif
