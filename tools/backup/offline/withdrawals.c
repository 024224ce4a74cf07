#include <offline/withdrawals.h>

#include "erased_internal.h"

#include <base/alloc.h>
#include <base/emit.h>
#include <base/hash.h>
#include <base/iso_time.h>
#include <profiles/withdrawn.h>

#include <stdlib.h>

enum { POST_LAG_MS = 600000 }; /* a record's time is earlier than its entry in the log */

struct withdrawals {
    struct offline *cut;
    struct arena arena;
    bool has_read_cut;
    msec_t posts_since_ms;
    struct numbered posts;  /* as `later` */
    struct buf left_out;    /* as withdrawals_left_out */
    struct numbered named;  /* the hashes of its names */
    struct numbered in_cut; /* the digests of its withdrawals */
    struct numbered later;  /* by digest: struct withdrawn */
    struct numbered freed;  /* the digests of those whose identity was freed after the cut */
    struct numbered spread; /* the digests of copies that a no by One-ID would make again */
};

struct withdrawals *withdrawals_new(struct offline *cut, msec_t whole_ms)
{
    struct withdrawals *w = zalloc_or_abort(sizeof *w);
    w->cut = cut;
    w->posts_since_ms = whole_ms - POST_LAG_MS;
    return w;
}

void withdrawals_free(struct withdrawals *w)
{
    if (!w)
        return;
    arena_close(&w->arena);
    buf_free(&w->left_out);
    free(w);
}

/* The copy has a NUL behind it. */
static struct bytes keep(struct withdrawals *w, struct bytes text)
{
    uint8_t *copy = arena_must_zero(&w->arena, text.len + 1);
    if (text.len > 0)
        memcpy(copy, text.data, text.len);
    return bytes_of(copy, text.len);
}

static const char *keep_name(struct withdrawals *w, const char *name)
{
    return name ? (const char *)keep(w, bytes_of_str(name)).data : NULL;
}

static void on_earlier(void *ctx, const struct withdrawn *no)
{
    struct withdrawals *w = ctx;
    (void)numbered_take(&w->in_cut, &w->arena, no->claim ? no->claim : no->digest, 0);
}

static void note_left_out(struct withdrawals *w, struct bytes automation)
{
    if (numbered_find(&w->named, hash64(automation)))
        return;
    (void)numbered_take(&w->named, &w->arena, hash64(automation), 0);
    buf_put(&w->left_out, automation.data, automation.len);
    buf_put_u8(&w->left_out, '\n');
}

const struct buf *withdrawals_left_out(const struct withdrawals *w)
{
    return &w->left_out;
}

static void on_later(void *ctx, const struct withdrawn *no)
{
    struct withdrawals *w = ctx;
    if (numbered_find(&w->in_cut, no->claim ? no->claim : no->digest))
        return;
    if (!no->consent && no->webhook.len == 0) {
        note_left_out(w, no->automation);
        return;
    }
    struct withdrawn *kept =
        numbered_take(no->consent ? &w->later : &w->posts, &w->arena, no->digest, sizeof *kept);
    *kept = *no;
    kept->id.value = keep(w, no->id.value);
    kept->ns = keep_name(w, no->ns);
    kept->consent = keep_name(w, no->consent);
    kept->source = keep(w, no->source);
    kept->proof = keep(w, no->proof);
    kept->automation = keep(w, no->automation);
    kept->step = keep(w, no->step);
    kept->webhook = keep(w, no->webhook);
}

static void scan(struct withdrawals *w, struct offline *o, withdrawn_cb cb)
{
    for (size_t i = 0; i < o->n_shards; i++) {
        if (!o->shards[i].machine)
            continue;
        withdrawn_each(o->shards[i].machine, cb, w);
        withdrawn_each_post(o->shards[i].machine, w->posts_since_ms, cb, w);
    }
}

/* NULL: its shard is closed. */
static struct machine *machine_of(const struct offline *o, struct identity id)
{
    return o->shards[o->map->shard_of_slot[slot_of_identity(id)]].machine;
}

static void note_frees(struct withdrawals *w, const struct offline *later, size_t first)
{
    for (size_t i = first; i < w->later.n; i++) {
        const struct withdrawn *no = w->later.items[i].value;
        struct machine *m = machine_of(later, no->id);
        if (m && withdrawn_tenure_of(m, no->id) >
                     withdrawn_tenure_of(machine_of(w->cut, no->id), no->id))
            (void)numbered_take(&w->freed, &w->arena, no->digest, 0);
    }
}

/* It is the same for the copies of a no under several identities of one person. */
static uint64_t statement_of(const struct withdrawn *no)
{
    uint64_t hash =
        hash_u64(hash_u64(no->person) + (uint64_t)no->at_ms) + (uint64_t)no->received_ms;
    hash = hash64_seed(bytes_of_str(no->consent), hash);
    return hash64_seed(no->proof, hash64_seed(no->source, hash));
}

/* Has the person this identity in the cut, and none that has left since? */
static bool is_same_person(struct withdrawals *w, struct offline *later, const struct withdrawn *no)
{
    struct machine *m = machine_of_one_id(later, no->person);
    if (!m)
        return false;
    struct arena_mark mark = arena_mark(&w->arena);
    struct lineage_record was, is;
    lineage_load(machine_of_one_id(w->cut, no->person), no->person, &w->arena, &was);
    lineage_load(m, no->person, &w->arena, &is);
    bool is_same = was.state == PROFILE_LIVE && lineage_find_id(&was, identity_digest(no->id));
    for (size_t i = 0; is_same && i < was.n_ids; i++)
        is_same = lineage_find_id(&is, was.ids[i].key.digest) != NULL;
    arena_rewind(&w->arena, mark);
    return is_same;
}

/* An event for each copy would keep an import's identities through its undo. */
static void note_spread(struct withdrawals *w, struct offline *later, size_t first)
{
    struct numbered copies = {0};
    for (size_t i = first; i < w->later.n; i++) {
        size_t *n =
            numbered_take(&copies, &w->arena, statement_of(w->later.items[i].value), sizeof *n);
        ++*n;
    }
    for (size_t i = first; i < w->later.n; i++) {
        const struct withdrawn *no = w->later.items[i].value;
        const size_t *n = numbered_find(&copies, statement_of(no));
        if (*n > 1 && is_same_person(w, later, no))
            (void)numbered_take(&w->spread, &w->arena, no->digest, 0);
    }
}

enum error_code withdrawals_collect(struct withdrawals *w, struct offline *later, struct error *err)
{
    if (!w->has_read_cut)
        scan(w, w->cut, on_earlier);
    w->has_read_cut = true;
    size_t first = w->later.n;
    scan(w, later, on_later);
    note_frees(w, later, first);
    note_spread(w, later, first);
    return offline_error(later, err);
}

static void begin_line(struct emit *e, const struct withdrawn *no, bool is_by_one_id,
                       struct buf *out)
{
    char person[17];
    one_id_format(no->person, person);
    *e = emit_begin_buf(out);
    if (is_by_one_id) {
        emit_string(e, "one_id", person);
    } else {
        emit_string(e, "namespace", no->ns);
        emit_text(e, "value", no->id.value);
    }
}

static void put_line(const struct withdrawn *no, bool is_by_one_id, struct buf *out)
{
    struct emit e;
    begin_line(&e, no, is_by_one_id, out);
    emit_string(&e, "consent", no->consent);
    emit_string(&e, "at", iso_time_stamp(no->at_ms, ISO_MILLISECONDS).text);
    emit_string(&e, "received", iso_time_stamp(no->received_ms, ISO_MILLISECONDS).text);
    emit_text(&e, "source", no->source);
    emit_text(&e, "proof", no->proof);
    emit_end(&e);
}

static uint8_t state_in_cut(struct withdrawals *w, one_id person)
{
    struct arena_mark mark = arena_mark(&w->arena);
    struct lineage_record r;
    lineage_load(machine_of_one_id(w->cut, person), person, &w->arena, &r);
    arena_rewind(&w->arena, mark);
    return r.state;
}

static enum withdrawn_target target_in_cut(const struct offline *cut, const struct withdrawn *no)
{
    if (!no->ns)
        return WITHDRAWN_UNKNOWN;
    return withdrawn_target_of(machine_of(cut, no->id), no->id, no->received_ms);
}

/* A person may have got the identity after the cut, from its owner in the cut or by a link that
 * nobody sends again. So that person's One-ID gets a line too. `resume` tells of an unknown One-ID.
 */
uint64_t withdrawals_put(struct withdrawals *w, struct buf *out)
{
    struct numbered by_one_id = {0}; /* the statements that have such a line */
    uint64_t n = 0;
    for (size_t i = 0; i < w->later.n; i++) {
        const struct withdrawn *no = w->later.items[i].value;
        enum withdrawn_target target = target_in_cut(w->cut, no);
        uint8_t state = state_in_cut(w, no->person);
        bool is_spread = state == PROFILE_LIVE && numbered_find(&w->spread, no->digest);
        if (!is_spread && no->ns && target != WITHDRAWN_ERASED) {
            put_line(no, false, out);
            n++;
        }
        bool may_miss = target == WITHDRAWN_KNOWN ? numbered_find(&w->freed, no->digest) != NULL
                                                  : state != 0 || !no->ns;
        if ((is_spread || may_miss) && state != PROFILE_ERASED &&
            !numbered_find(&by_one_id, statement_of(no))) {
            (void)numbered_take(&by_one_id, &w->arena, statement_of(no), 0);
            put_line(no, true, out);
            n++;
        }
    }
    return n;
}

bool withdrawals_has_posts(const struct withdrawals *w)
{
    return w->posts.n > 0;
}

/* A person who was made after the cut gets another One-ID. */
uint64_t withdrawals_put_posts(struct withdrawals *w, struct buf *out)
{
    uint64_t n = 0;
    for (size_t i = 0; i < w->posts.n; i++) {
        const struct withdrawn *post = w->posts.items[i].value;
        const uint8_t state = state_in_cut(w, post->person);
        struct emit e;
        if (state == PROFILE_ERASED || target_in_cut(w->cut, post) == WITHDRAWN_ERASED)
            continue;
        begin_line(&e, post, state == PROFILE_LIVE || !post->ns, out);
        emit_text(&e, post->is_of_campaign ? "campaign" : "automation", post->automation);
        emit_text(&e, "step", post->step);
        emit_text(&e, "post", post->webhook);
        emit_integer(&e, "run", post->run);
        emit_string(&e, "at", iso_time_stamp(post->at_ms, ISO_MILLISECONDS).text);
        emit_end(&e);
        n++;
    }
    return n;
}
