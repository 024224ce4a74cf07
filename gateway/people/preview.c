#include "change.h"
#include "seal.h"

#include <base/hash.h>
#include <formats/profile.h>
#include <base/coded.h>

/* --- permissions --- */

static bool may_name(const struct job *j, const struct key *k)
{
    return !key_id(k) || sight_changes(j, k->id.ns);
}

/* A link merges whole people, as an event does that names the same two identities. */
bool preview_is_permitted(const struct job *j, const struct change *c)
{
    struct oneid_identity pair[2];
    if (!sight_is_restricted(j))
        return true;
    if (c->action == ACTION_CURRENT && link_is_same_person(c))
        return may_name(j, &c->key) && may_name(j, &c->other);
    if (change_links(c))
        return link_pair(j, c, pair);
    if (c->action == ACTION_FREE && !(may_name(j, &c->key) && may_name(j, &c->other)))
        return false;
    for (size_t i = 1; i < c->n_ids; i++) {
        if (!sight_changes(j, c->ids[i].ns))
            return false;
    }
    return !c->first || sight_moves(j, oneid_result_graph(c->first));
}

/* --- tokens --- */

static uint64_t add_identity(uint64_t digest, const struct oneid_identity *id)
{
    return hash64_seed(bytes_of_str_of(id->value), hash64_seed(bytes_of_str(id->ns), digest));
}

/* Without `force`, `forever` and `keep_old`, which change nothing in a preview. */
static uint64_t digest_of_request(const struct change *c)
{
    uint64_t digest = hash_u64(hash_u64(c->key.one_id + c->action) + c->other.one_id);
    for (size_t i = 0; i < c->n_ids; i++)
        digest = add_identity(digest, &c->ids[i]);
    return key_id(&c->other) ? add_identity(digest, &c->other.id) : digest;
}

static struct shown state_of(const struct job *j, const struct change *c)
{
    const struct oneid_preview *p = oneid_result_preview(c->first);
    uint64_t request = digest_of_request(c);
    if (!preview_is_permitted(j, c))
        return (struct shown){.request = request, .is_forbidden = true};
    if (change_links(c))
        return (struct shown){.request = request,
                              .one_id = p->one_id,
                              .old = c->action == ACTION_CURRENT ? current_old(c) : 0,
                              .fingerprint = link_digest_of(j, c->first),
                              .second = link_digest(j, c)};
    return (struct shown){.request = request,
                          .one_id = p->one_id,
                          .fingerprint = p->fingerprint,
                          .epoch = p->epoch,
                          .second = c->second ? oneid_result_one_id(c->second) : 0};
}

static const char *make_token(const struct job *j, const struct shown *s)
{
    const uint64_t words[] = {s->request, s->one_id,       s->fingerprint, s->epoch,
                              s->second,  s->is_forbidden, s->old};
    struct buf content = {0};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        buf_put_u64(&content, words[i]);
    const char *token =
        seal_make(SEAL_TOKEN, exchange_source(j->x), buf_bytes(&content), exchange_arena(j->x));
    buf_free(&content);
    return token;
}

/* A shard would take the fingerprint 0 for any state. */
bool preview_open_token(struct job *j, struct change *c)
{
    struct shown *s = &c->shown;
    uint64_t *const words[] = {&s->request, &s->one_id,       &s->fingerprint, &s->epoch,
                               &s->second,  &s->is_forbidden, &s->old};
    struct bytes content = {0};
    if (!j->query.token)
        return job_fail(j, 400, "invalid", "token: missing; /v1/people/preview gives it");
    bool is_open = seal_open(SEAL_TOKEN, exchange_source(j->x), j->query.token,
                             exchange_arena(j->x), &content);
    struct reader in = reader_of(content);
    for (size_t i = 0; is_open && i < sizeof words / sizeof *words; i++)
        *words[i] = reader_u64(&in);
    return (is_open && s->request == digest_of_request(c) && (!s->one_id || s->fingerprint)) ||
           job_fail(j, 400, "invalid",
                    CODED(preview_token_wrong,
                          "token: expected that of your preview with the same action and keys"));
}

/* --- the answer --- */

static void emit_person(struct emit *e, const char *key, const struct job *j,
                        const struct oneid_result *r)
{
    if (!r)
        return;
    emit_object(e, key);
    profile_emit(e, sight_profile(j, oneid_result_preview(r)->leaves), NULL);
    emit_end(e);
}

static void emit_obstacles(struct emit *e, const struct job *j, const struct change *c,
                           bool is_forbidden)
{
    emit_array(e, "obstacles");
    if (is_forbidden) {
        emit_object(e, NULL);
        emit_string(e, "reason", "not_permitted");
        emit_bool(e, "forceable", false);
        emit_end(e);
    }
    if (change_links(c))
        link_emit_obstacles(e, j, c);
    else if (c->second && oneid_result_preview(c->first)->one_id)
        link_emit_lack_of_room(e, j, c);
    emit_end(e);
}

void preview_answer(struct job *j)
{
    const struct change *c = j->ctx;
    struct shown shown = state_of(j, c);
    struct emit *e = job_answer(j);
    emit_bool(e, "done", false);
    emit_string(e, "token", make_token(j, &shown));
    emit_obstacles(e, j, c, shown.is_forbidden);
    if (change_links(c)) {
        emit_person(e, "first", j, c->first);
        emit_bool(e, "same_person", link_is_same_person(c));
        link_emit_lifts(e, j, c);
    } else {
        struct graph_view view = sight_graph(j, oneid_result_graph(c->first));
        struct oneid_preview p =
            sight_preview(j, oneid_result_preview(c->first),
                          c->segments ? oneid_result_catalogue(c->segments) : NULL);
        people_emit_preview(e, &p, &view);
    }
    emit_person(e, "second", j, c->second);
    others_emit(e, &c->others);
    job_send(j);
}
