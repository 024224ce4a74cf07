#include "saga_internal.h"

#include <assert.h>

/* An operator's change of one profile. The command names the One-ID and epoch that a preview gave,
 * so no retry can hit the next owner of an identity. */

static void send_change(struct saga *s)
{
    const struct command *c = s->u.change.in.command;

    assert(!s->answered);
    saga_move(s, STATE_CHANGE);
    saga_send(s, CALL_CHANGE, 0, slot_of_one_id(c->profile), c);
}

void change_start(struct saga *s, const struct saga_change *in)
{
    s->u.change = (struct change){.in = *in};
    send_change(s);
}

void change_on_reply(struct saga *s, const struct reply *r)
{
    struct change *ch = &s->u.change;

    ch->status = r->status;
    ch->other = r->other;
    s->answer.profile = ch->in.command->profile;
    if (r->status == REPLY_ERASED) {
        s->answer.aspect = ASPECT_RECEIPT;
        s->answer.content = saga_copy(s, r->content);
    } else if (r->status == REPLY_PARTED && ch->in.command->type == COMMAND_UNLINK) {
        s->answer.profile = r->other;
        closing_add(s, 0, r->other, 0, r);
    }
}

static void finish(struct saga *s)
{
    if (!s->answered) {
        saga_answer(s);
        saga_move(s, STATE_TAIL);
    }
    if (closing_pump(s))
        saga_end(s);
}

void change_settle(struct saga *s)
{
    const struct change *ch = &s->u.change;

    if (ch->status == REPLY_MERGING || ch->status == REPLY_ERASING)
        help_start(s, ch->in.command->profile);
    else if (ch->status == REPLY_PARTED && ch->in.command->type == COMMAND_FREE && !s->answered)
        help_start(s, ch->other);
    else if (ch->status == REPLY_PARTED ||
             (ch->status == REPLY_ERASED && s->answer.content.len > 0))
        finish(s);
    else
        saga_fail(s, ERR_CONFLICT);
}

void change_after_help(struct saga *s)
{
    if (s->u.change.status == REPLY_PARTED)
        finish(s);
    else
        send_change(s);
}
