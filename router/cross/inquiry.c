/* Shards are read one after the other while they work. So a verdict counts only if a second reading
 * gives the same answers: states and versions only move forward, so these held at one moment. */
#include "cross_internal.h"

#include <base/arena_must.h>
#include <base/hash.h>

#include <assert.h>

enum { READINGS_MAX = 12, ARENA_KEPT = 16 << 10 };

static struct bytes pack(struct inquiry *q, const ProtobufCMessage *m)
{
    size_t len = protobuf_c_message_get_packed_size(m);
    uint8_t *room = arena_must(&q->arena, len + 1);
    return bytes_of(room, protobuf_c_message_pack(m, room));
}

static void send(struct inquiry *q, shard_id shard, const struct command *c)
{
    q->call.shard = shard;
    q->call.command = *c;
    q->is_waiting = true;
    q->x->ready[q->x->n_ready++] = q->call.number;
}

/* --- for judges --- */

const Answer *inquiry_ask(struct inquiry *q, shard_id shard, const Question *question)
{
    static const Answer NONE;
    if (q->asked < LIST_LEN(q->answers, const Answer *))
        return LIST_AT(q->answers, const Answer *)[q->asked++];
    if (!q->is_waiting)
        send(q, shard,
             &(struct command){.type = COMMAND_INSPECT, .content = pack(q, &question->base)});
    return &NONE;
}

const Record *inquiry_record(struct inquiry *q, one_id profile, uint64_t digest, one_id loser)
{
    static const Record ABSENT;
    const Answer *a =
        inquiry_ask(q, shard_of_profile(q, profile),
                    QUESTION(RECORD, .profile = profile, .digest = digest, .loser = loser));
    return a->record ? a->record : &ABSENT;
}

const Index *inquiry_index(struct inquiry *q, struct identity id)
{
    static const Index NONE;
    const Answer *a = inquiry_ask(q, q->x->o.map->shard_of_slot[slot_of_identity(id)],
                                  QUESTION(INDEX, .ns = id.ns, .value = binary_of_bytes(id.value)));
    return a->index ? a->index : &NONE;
}

static void plan(struct inquiry *q, shard_id shard, const struct command *c)
{
    struct cross_call call = {.shard = shard, .command = *c};
    buf_put(&q->mends, &call, sizeof call);
}

void inquiry_mend(struct inquiry *q, shard_id shard, const Mend *mend)
{
    if (!q->is_waiting)
        plan(q, shard, &(struct command){.type = COMMAND_MEND, .content = pack(q, &mend->base)});
}

void inquiry_command(struct inquiry *q, enum command_type type, one_id profile, uint32_t epoch)
{
    plan(q, shard_of_profile(q, profile),
         &(struct command){.type = type, .profile = profile, .epoch = epoch});
}

/* The target's gate closes first, as in any refused merge. */
bool inquiry_thaw(struct inquiry *q, one_id profile, const Record *r)
{
    if (r->state != STATE(MERGING))
        return false;
    q->verdict.is_step = true;
    inquiry_mend(
        q, shard_of_profile(q, r->target),
        MEND(CLOSE_GATE, .profile = r->target, .other = profile, .version = r->target_gate));
    inquiry_command(q, COMMAND_ABORT, profile, r->epoch);
    return true;
}

void inquiry_sums(struct inquiry *q)
{
    send(q, q->shard, &(struct command){.type = COMMAND_CHECK, .want_content = true});
}

/* --- the course of an inquiry --- */

static void close_inquiry(struct inquiry *q)
{
    q->judge = NULL;
    q->x->spare[q->x->n_spare++] = q->call.number;
    if (q->arena.used > ARENA_KEPT)
        arena_shrink(&q->arena, ARENA_KEPT);
    else
        arena_reset(&q->arena);
}

static void report(struct inquiry *q, bool is_mended)
{
    static const char *const WORDS[][2] = {
#define X(name, stable_name, text) [KIND_##name] = {stable_name, text},
        CROSS_KIND_LIST(X)
#undef X
    };
    const struct verdict *v = &q->verdict;
    struct cross *x = q->x;
    const struct schema_namespace *ns = schema_namespace_by_id(x->o.schema, v->id.ns);
    Oneid__V1__CrossFinding f = {GENERATED(cross_finding),
                                 .kind = (char *)(uintptr_t)WORDS[v->kind][0],
                                 .text = (char *)(uintptr_t)WORDS[v->kind][1],
                                 .profile = v->profile,
                                 .other = v->other,
                                 .is_mended = is_mended,
                                 .is_lost = v->is_lost,
                                 .ns = (char *)(uintptr_t)(ns ? ns->name : "")};
    if (ns)
        f.value = binary_of_bytes(v->id.value);
    x->outcome.found++;
    x->o.on_finding(x->o.ctx, &f);
}

static void send_mend(struct inquiry *q)
{
    const struct cross_call *next = &LIST_AT(q->mends, struct cross_call)[q->mended];
    q->is_mending = true;
    send(q, next->shard, &next->command);
}

/* False: it has been read too often. */
static bool read_again(struct inquiry *q, uint64_t heard_before)
{
    buf_reset(&q->answers);
    q->heard_before = heard_before;
    q->heard = 1;
    return ++q->readings < READINGS_MAX;
}

/* True: the inquiry goes on. */
static bool act_on_verdict(struct inquiry *q)
{
    struct cross *x = q->x;
    if (x->o.mode == CROSS_SCREEN) {
        x->is_suspect = true;
    } else if (x->o.mode == CROSS_FIND) {
        report(q, false);
    } else if (q->mends.len == 0) {
        x->outcome.postponed++;
    } else {
        q->mended = 0;
        send_mend(q);
        return true;
    }
    return false;
}

static void run_judge(struct inquiry *q)
{
    for (;;) {
        q->asked = 0;
        q->verdict = (struct verdict){0};
        buf_reset(&q->mends);
        q->judge(q);
        if (q->is_waiting)
            return;
        if (q->verdict.kind == KIND_NONE)
            break;
        if (q->verdict.is_certain || q->heard == q->heard_before) {
            if (act_on_verdict(q))
                return;
            break;
        }
        if (!read_again(q, q->heard)) {
            q->x->outcome.postponed++;
            break;
        }
    }
    close_inquiry(q);
}

void inquiry_open(struct cross *x, void (*judge)(struct inquiry *q), shard_id shard,
                  const Item *item)
{
    assert(x->n_spare > 0);
    struct inquiry *q = &x->inquiries[x->spare[--x->n_spare]];
    q->judge = judge;
    q->shard = shard;
    q->item = *item;
    q->item.value = binary_of_bytes(arena_must_copy(&q->arena, bytes_of_binary(item->value)));
    q->is_mending = false;
    q->readings = 0;
    (void)read_again(q, 0);
    run_judge(q);
}

/* --- replies --- */

/* STALE may also answer the second copy of a mend that was made. So the finding is reported in any
 * case; if something is left of it, the next pass finds that. */
static void on_mended(struct inquiry *q, const struct reply *r)
{
    if (r->status == REPLY_OK && ++q->mended < LIST_LEN(q->mends, struct cross_call)) {
        send_mend(q);
        return;
    }
    q->is_mending = false;
    if (!q->verdict.is_step) {
        report(q, true);
        close_inquiry(q);
        return;
    }
    q->x->outcome.postponed++;
    if (read_again(q, 0))
        run_judge(q);
    else
        close_inquiry(q);
}

static void on_sums(struct inquiry *q, const struct reply *r)
{
    if (r->version == 0 && r->error == ERR_DISK_FULL)
        (void)error_set(&q->x->outcome.error, ERR_DISK_FULL,
                        "the leader of shard %u has a full disk", q->shard);
    else if (r->version == 0 || !link_sums_merge(&q->x->sums, r->content))
        (void)error_set(&q->x->outcome.error, ERR_CONFLICT, "shard %u is damaged", q->shard);
    close_inquiry(q);
}

static void on_answer(struct inquiry *q, const struct reply *r)
{
    const Answer *a = generated_unpack(&oneid__v1__cross_answer__descriptor, r->content, &q->arena,
                                       &q->x->outcome.error);
    if (!a)
        return;
    buf_put(&q->answers, (const void *)&a, sizeof(const Answer *));
    q->heard = hash64_seed(r->content, q->heard);
    run_judge(q);
}

void cross_reply(struct cross *x, uint32_t number, const struct reply *r)
{
    struct inquiry *q = &x->inquiries[number];
    assert(q->judge && q->is_waiting);
    q->is_waiting = false;
    if (x->outcome.error.code != ERR_OK)
        return;
    if (r->status != REPLY_OK && (r->status != REPLY_STALE || !q->is_mending))
        (void)error_set(&x->outcome.error, r->error ? r->error : ERR_INTERNAL,
                        "shard %u answers %s: %.*s", q->call.shard, error_name(r->error),
                        (int)r->text.len, r->text.len ? (const char *)r->text.data : "");
    else if (q->is_mending)
        on_mended(q, r);
    else if (q->call.command.type == COMMAND_CHECK)
        on_sums(q, r);
    else
        on_answer(q, r);
    x->outcome.is_over = x->outcome.error.code != ERR_OK;
}
