/* CHECK at a shard: asked for again and again until there is an answer.
 *
 *   NONE ── asked ──▶ WAITING ── a checkpoint holds what there was ──▶ WALKING ──▶ NONE, found
 *
 * The walk is a look at every row and takes up to minutes, so a thread of its own does it
 * (check_thread.c), on a view of the last checkpoint; here is never more than a few steps.
 *
 * Followers are asked by their leader (check_peers.c) and look at the file alone. Once a day every
 * replica does so unasked: damage shall not wait until the others are lost, too.
 *
 * Who asks says how long ago it did so first. A walk that ended since then is its answer; one that
 * is under way will be; else one begins. So nobody has to be remembered: several share a walk, and
 * a leader that has just come knows of none and begins one. */
#include "parts.h"

#include <base/clock.h>

#include <stdio.h>

enum { FORGET_MS = 10 * 60 * 1000, LOOK_EVERY_MS = 24 * 60 * 60 * 1000 };

static bool is_due(const struct shard *s)
{
    return s->check.phase == CHECK_WAITING && ((s->dirty_since == 0 && !s->checkpointing) ||
                                               store_durable_index(s->store) >= s->check.wanted);
}

/* Its books are those of the leader, who has them walked. */
static bool is_follower(const struct shard *s)
{
    return !s->leader && atomic_load_explicit(&s->is_grouped, memory_order_relaxed);
}

static void send_walk(struct shard *s, enum error_code code, bool with_books)
{
    struct message *m = message_new(MESSAGE_CHECK);
    m->n = with_books;
    m->shard = s;
    m->seq = s->check.last;
    m->code = code;
    s->check.phase = CHECK_WALKING;
    s->check.looked_ms = clock_mono_ms();
    message_send(s->to_check, m);
}

static void walk(struct shard *s, enum error_code code)
{
    send_walk(s, code, !is_follower(s));
}

static void number_walk(struct check *k)
{
    k->last++;
    atomic_store_explicit(&k->rows, 0, memory_order_relaxed);
    atomic_store_explicit(&k->walk, k->last, memory_order_release);
}

static void begin(struct shard *s)
{
    struct check *k = &s->check;
    k->phase = CHECK_WAITING;
    k->wanted = s->applied;
    atomic_store_explicit(&k->of, store_rows(s->store), memory_order_relaxed);
    number_walk(k);
    if (is_due(s) || is_follower(s))
        walk(s, ERR_OK);
}

void check_add_damage(const struct shard *s, msec_t age_ms, struct arena *arena, struct reply *out)
{
    const struct damage *d = &s->damage;
    char text[DAMAGE_BYTES + 80];
    if (d->why[0] == '\0' || (!d->is_lost && clock_mono_ms() - d->found_ms >= age_ms))
        return;
    (void)snprintf(text, sizeof text, "its state was damaged, %s: %s",
                   d->is_lost ? "another replica's is being fetched" : "and was replaced", d->why);
    (void)check_add_finding(out, text, arena);
}

static void answer_found(const struct check *k, struct arena *arena, struct reply *out)
{
    struct reply *found;
    size_t n;
    struct error err;
    if (reply_decode(buf_bytes(&k->found), 1, arena, &found, &n, &err) == ERR_OK)
        *out = *found;
    else
        *out = (struct reply){.status = REPLY_ERROR, .error = ERR_NOMEM};
}

void check_answer(struct shard *s, const struct command *c, struct arena *arena, struct reply *out)
{
    struct check *k = &s->check;
    msec_t now = clock_mono_ms();
    bool is_found = k->found.len > 0 && now - k->found_ms < (msec_t)c->age_ms;
    *out = (struct reply){.status = REPLY_OK};
    if (is_found) {
        k->asked_ms = now;
        answer_found(k, arena, out);
        check_add_damage(s, (msec_t)c->age_ms + (s->leader ? 0 : 2 * CHECK_MARGIN_MS), arena, out);
    }
    bool has_peers = s->leader && atomic_load_explicit(&s->is_grouped, memory_order_relaxed);
    bool all = !has_peers || check_peers(s, now - (msec_t)c->age_ms, now, arena, out);
    if (is_found && all)
        return;
    if (s->stopping) {
        *out = (struct reply){.status = REPLY_ERROR, .error = ERR_SHUTDOWN};
        return;
    }
    if (!is_found && k->phase == CHECK_NONE)
        begin(s);
    *out = (struct reply){.status = REPLY_BUSY,
                          .other = k->last,
                          .cursor = atomic_load_explicit(&k->rows, memory_order_relaxed),
                          .population = atomic_load_explicit(&k->of, memory_order_relaxed)};
}

bool check_wants_checkpoint(const struct shard *s)
{
    return s->check.phase == CHECK_WAITING && !is_due(s);
}

void check_without_checkpoint(struct shard *s)
{
    if (s->check.phase == CHECK_WAITING)
        walk(s, ERR_DISK_FULL);
}

void check_walked(struct shard *s, struct message *m)
{
    struct check *k = &s->check;
    if (k->phase != CHECK_WALKING || m->seq != k->last)
        return; /* it was ended, and others may have begun since */
    k->phase = CHECK_NONE;
    if (m->content.len == 0 || (m->n == 0 && !is_follower(s)))
        return; /* who asks again begins another */
    buf_free(&k->found);
    k->found = m->content;
    m->content = (struct buf){0};
    k->found_ms = k->asked_ms = clock_mono_ms();
}

void check_tick(struct shard *s, msec_t now)
{
    struct check *k = &s->check;
    if (is_due(s))
        walk(s, ERR_OK);
    if (k->looked_ms == 0)
        k->looked_ms = now; /* all was looked at when it was opened */
    if (k->phase == CHECK_NONE && !s->stopping && now - k->looked_ms >= LOOK_EVERY_MS) {
        number_walk(k);
        send_walk(s, ERR_OK, false);
    }
    if (k->found.len > 0 && now - k->asked_ms >= FORGET_MS)
        buf_free(&k->found);
}

void check_stop(struct shard *s)
{
    s->check.phase = CHECK_NONE;
    atomic_store_explicit(&s->check.walk, 0, memory_order_release);
}

void check_close(struct shard *s)
{
    check_stop(s);
    buf_free(&s->check.found);
    check_forget_peers(&s->check);
}
