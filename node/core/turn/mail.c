#include <core/turn/mail.h>

#include <base/alloc.h>

#include <assert.h>
#include <stdlib.h>

struct mail *mail_new(enum mail_kind kind)
{
    struct mail *m = alloc_or_abort(sizeof *m); /* calloc bypasses glibc's per-thread cache */
    *m = (struct mail){.kind = kind};
    return m;
}

void mail_free(struct mail *m)
{
    if (!m)
        return;
    if (m->opening) {
        buf_free(&m->opening->first_entry);
        replica_close(m->opening->replica);
        free(m->opening);
    }
    queues_release(&m->charge);
    buf_free(&m->bytes);
    buf_free(&m->place);
    committed_free(m->committed);
    free(m->entries);
    free(m->error);
    free(m);
}

void mail_charge(struct mail *m, struct queues *q, enum queue_kind kind, unsigned holder)
{
    size_t bytes = sizeof *m + m->bytes.len; /* spare capacity is not touched */
    for (size_t i = 0; i < m->write.n_entries; i++)
        bytes += m->write.entries[i].data.len;
    assert(!m->charge.queues);
    m->charge = queues_charge(q, kind, holder, bytes);
}

bool mail_admit(struct mail *m, struct queues *q, enum queue_kind kind, unsigned holder)
{
    if (!queues_admit(q, kind, holder))
        return false;
    mail_charge(m, q, kind, holder);
    return true;
}

static struct mail *of_message(enum mail_kind kind, const struct envelope *e, struct buf *message)
{
    struct mail *m = mail_new(kind);
    envelope_finish(message, 0, e);
    m->envelope.type = e->type;
    m->bytes = *message;
    *message = (struct buf){0};
    return m;
}

struct mail *mail_answer(const struct peer *to, const struct envelope *e, struct buf *message)
{
    struct mail *m = of_message(MAIL_ANSWER, e, message);
    m->peer = *to;
    return m;
}

struct mail *mail_to_node(node_id node, const struct envelope *e, struct buf *message)
{
    struct mail *m = of_message(MAIL_SEND, e, message);
    m->node = node;
    return m;
}

struct mail *mail_error(const struct peer *to, const struct envelope *asked, uint64_t epoch,
                        enum error_code code, const char *text, node_id leader)
{
    struct buf message = {0};
    struct envelope e = {.type = MESSAGE_ERROR,
                         .shard = asked->shard,
                         .epoch = epoch,
                         .request_id = asked->request_id,
                         .items = leader};
    (void)envelope_begin(&message);
    wire_error_encode(code, text, &message);
    return mail_answer(to, &e, &message);
}

void mails_push(struct mails *q, struct mail *m)
{
    m->next = NULL;
    mails_append(q, &(struct mails){m, m});
}

struct mail *mails_pop(struct mails *q)
{
    struct mail *m = q->first;
    if (!m)
        return NULL;
    q->first = m->next;
    if (!q->first)
        q->last = NULL;
    m->next = NULL;
    return m;
}

void mails_append(struct mails *to, struct mails *from)
{
    if (!from->first)
        return;
    if (to->last)
        to->last->next = from->first;
    else
        to->first = from->first;
    to->last = from->last;
    *from = (struct mails){0};
}

void mails_free(struct mails *q)
{
    for (struct mail *m; (m = mails_pop(q));)
        mail_free(m);
}

bool mail_cancels(const struct mail *cancel, struct peer peer, uint64_t request_id)
{
    return peer.id == cancel->peer.id &&
           (cancel->flag || request_id == cancel->envelope.request_id);
}

size_t mails_cancel(struct mails *q, const struct mail *cancel)
{
    struct mails kept = {0};
    size_t n = 0;
    for (struct mail *m; (m = mails_pop(q));) {
        if (mail_cancels(cancel, m->peer, m->envelope.request_id)) {
            mail_free(m);
            n++;
        } else {
            mails_push(&kept, m);
        }
    }
    *q = kept;
    return n;
}
