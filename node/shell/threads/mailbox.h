/* Carries mail from any thread to one receiver, in order. A list costs one wake-up. A mailbox
 * refuses nothing: mail is bounded where it is made (turn/queues.h). */
#ifndef PROCESS_MAILBOX_H
#define PROCESS_MAILBOX_H

#include <core/turn/mail.h>
#include <net/endpoint.h>

struct mailbox {
    struct inbox *inbox; /* the receiver may pass it to endpoint_wait */
    struct outbox *outbox;
};

/* `name` is unique within the net. */
enum error_code mailbox_open(struct mailbox *b, struct net *net, const char *name,
                             struct error *err);
/* Frees the waiting mail. No sender may be left. Accepts a zeroed or half-open mailbox. */
void mailbox_close(struct mailbox *b);

/* Any thread. They take the mail. */
void mailbox_put(struct mailbox *b, struct mail *m);
void mailbox_put_all(struct mailbox *b, struct mails *list);

/* The receiver. Appends all waiting mail to `out`. */
void mailbox_take(struct mailbox *b, struct mails *out);
/* The receiver. -1: no limit. */
void mailbox_wait(struct mailbox *b, long timeout_ms);

#endif
