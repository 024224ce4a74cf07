#include "mailbox.h"

enum error_code mailbox_open(struct mailbox *b, struct net *net, const char *name,
                             struct error *err)
{
    enum error_code rc = inbox_open(net, name, &b->inbox, err);
    return rc == ERR_OK ? outbox_open(net, name, &b->outbox, err) : rc;
}

void mailbox_close(struct mailbox *b)
{
    struct mails left = {0};
    if (b->inbox)
        mailbox_take(b, &left);
    mails_free(&left);
    outbox_close(b->outbox);
    inbox_close(b->inbox);
    *b = (struct mailbox){0};
}

void mailbox_put(struct mailbox *b, struct mail *m)
{
    struct mails one = {0};
    mails_push(&one, m);
    mailbox_put_all(b, &one);
}

void mailbox_put_all(struct mailbox *b, struct mails *list)
{
    if (list->first && !outbox_put(b->outbox, list->first))
        mails_free(list);
    *list = (struct mails){0};
}

void mailbox_take(struct mailbox *b, struct mails *out)
{
    for (struct mail *first; (first = inbox_take(b->inbox));) {
        struct mails list = {first, first};
        while (list.last->next)
            list.last = list.last->next;
        mails_append(out, &list);
    }
}

void mailbox_wait(struct mailbox *b, long timeout_ms)
{
    struct waitable wait = {.inbox = b->inbox};
    (void)endpoint_wait(&wait, 1, timeout_ms);
}
