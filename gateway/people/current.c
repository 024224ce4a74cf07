/* POST /v1/people/current gives a person a new phone or e-mail address:
 *
 *   [free it from its holder, or merge] ──> link it ──> call it current ──> [free the old one]
 *
 * A repeat finds that nobody has it, or that the person has, and so goes on where a failure left.
 * The token names the old one, which by then may no longer be current.
 */
#include "change.h"

#include <base/coded.h>
#include <base/hash.h>
#include <cluster/landline.h>

#include <sodium.h>

bool current_take(struct job *j, struct change *c)
{
    struct bytes value;
    if (!job_identity(j, "to", j->query.to, &c->other))
        return false;
    struct oneid_identity *id = &c->other.id;
    const struct schema_namespace *ns =
        schema_namespace_by_name(job_schema(j), bytes_of_str(id->ns));
    if (!ns || !ns->keeps_newest)
        return job_fail(j, 400, "invalid", "to: expected a namespace with over_limit: newest");
    enum identity_verdict verdict =
        schema_normalize(ns, bytes_of_str_of(id->value), exchange_arena(j->x), &value);
    if (verdict != IDENTITY_OK)
        return job_fail(j, 400, "invalid", "the value of namespace '%s' %s", ns->name,
                        identity_verdict_text(verdict));
    /* Events may have ten digits, as landlines do. But no area code begins with 13 to 19. */
    if (ns->normalize == NORMALIZE_PHONE && landline_is_mainland(value) && value.data[3] == '1' &&
        value.data[4] >= '3')
        return job_fail(j, 400, "invalid", "to: a mobile number has 11 digits; check it");
    id->value = (struct oneid_str){(const char *)value.data, value.len};
    return true;
}

/* 0: it is the new value, or of another namespace. */
static uint64_t digest_of_old(const struct change *c, const struct oneid_identity *id)
{
    const bool is_old = strcmp(id->ns, c->other.id.ns) == 0 && !link_is_other(c, id);
    return is_old ? hash64(bytes_of_str_of(id->value)) | 1 : 0;
}

uint64_t current_old(const struct change *c)
{
    const struct oneid_profile *p = oneid_result_preview(c->first)->leaves;
    uint64_t digest = 0;
    for (size_t i = 0; i < p->n_current; i++)
        digest |= digest_of_old(c, &p->current[i]);
    return digest;
}

static struct oneid_change free_of(const struct oneid_identity *id)
{
    return (struct oneid_change){
        .size = sizeof(struct oneid_change), .kind = ONEID_FREE, .ids = id, .n_ids = 1};
}

/* The shard frees it from the person of the preview, and from nobody who has got it since. */
static void free_value(struct job *j, const struct oneid_identity *id,
                       const struct oneid_result *preview, job_step_cb then)
{
    const struct oneid_preview *seen = oneid_result_preview(preview);
    const struct oneid_preview holder = {.one_id = seen->one_id, .epoch = seen->epoch};
    const struct oneid_change change = free_of(id);
    job_call(j, oneid_make_change(job_client(j), &change, &holder, 0), then);
}

static void on_released(struct job *j, const struct oneid_result *r)
{
    if (job_check(j, r))
        change_answer_done(j, oneid_result_one_id(r));
}

static void release_old(struct job *j, const struct oneid_result *r)
{
    const struct change *c = j->ctx;
    if (!job_check(j, r))
        return;
    const struct oneid_graph *g = oneid_result_graph(r);
    for (size_t i = 0; c->shown.old && !j->query.keep_old && i < g->n_nodes; i++) {
        if (digest_of_old(c, &g->nodes[i]->id) == c->shown.old) {
            free_value(j, &g->nodes[i]->id, job_keep(j, r), on_released);
            return;
        }
    }
    change_answer_done(j, oneid_result_one_id(r));
}

static void on_stated(struct job *j, const struct oneid_result *r)
{
    if (job_check(j, r))
        job_call(j, change_ask_person(j, &(struct key){.one_id = oneid_result_one_id(r)}),
                 release_old);
}

/* Its message id is new each time, because a person may return to an earlier number. */
static void state_current(struct job *j)
{
    const struct change *c = j->ctx;
    char id[sizeof "current-" + 16];
    uint64_t random;
    randombytes_buf(&random, sizeof random);
    oneid_format(random, stpcpy(id, "current-"));
    const struct oneid_event e = {.size = sizeof e,
                                  .message_id = oneid_str_of(id),
                                  .ids = &c->other.id,
                                  .n_ids = 1,
                                  .current = &c->other.id,
                                  .n_current = 1};
    job_call(j, oneid_ingest(job_client(j), &e, 0), on_stated);
}

static void on_linked(struct job *j, const struct oneid_result *r)
{
    if (change_check(j, r))
        state_current(j);
}

/* Nobody holds it here, so `never_link` means that it was freed from her. Force overrides only
 * that: an erase's ban is refused earlier. */
static void on_tried(struct job *j, const struct oneid_result *r)
{
    const struct change *c = j->ctx;
    const struct oneid_outcome *o = oneid_result_outcome(r);
    if (oneid_result_code(r) == ONEID_ERR_CONFLICT && o && o->n_refused > 0 &&
        strcmp(o->refused[0]->reason, "never_link") == 0)
        job_call(j, oneid_link(job_client(j), &c->pair[0], &c->pair[1], true, 0), on_linked);
    else
        on_linked(j, r);
}

/* The reason tells this link from others in the audit log. So a value that is hers already is
 * linked again. */
static void link_value(struct job *j)
{
    const struct change *c = j->ctx;
    j->query.reason = "new_number";
    job_call(j, oneid_link(job_client(j), &c->pair[0], &c->pair[1], false, 0), on_tried);
}

static void on_available(struct job *j, const struct oneid_result *r)
{
    if (change_check(j, r))
        link_value(j);
}

static bool is_reason(const struct job *j, const char *reason)
{
    return strcmp(j->query.reason, reason) == 0;
}

/* After a free the holder is gone, but she must still be the person of the preview. */
static bool has_changed(const struct job *j, const struct change *c)
{
    if (link_is_same_person(c))
        return false;
    return c->second ? link_digest(j, c) != c->shown.second
                     : link_digest_of(j, c->first) != c->shown.fingerprint;
}

void current_make(struct job *j, struct change *c)
{
    enum { RIGHTS = SOURCE_ADJUST | SOURCE_FREE };
    const bool has_pair = link_pair(j, c, c->pair);
    if ((exchange_source(j->x)->rights & RIGHTS) != RIGHTS)
        job_fail(j, 403, "forbidden", "this also needs the rights adjust and free; ask an admin");
    else if (has_changed(j, c))
        change_fail_changed(j);
    else if (!has_pair && link_is_same_person(c))
        state_current(j);
    else if (!has_pair)
        job_fail(j, 409, "conflict",
                 CODED(link_needs_identity, "a person without a usable identity cannot be linked"));
    else if (!c->second || link_is_same_person(c))
        link_value(j);
    else if (is_reason(j, "number_changed_hands"))
        free_value(j, &c->other.id, c->second, on_available);
    else if (is_reason(j, "same_person") && (!link_is_freed(c) || link_is_return(c)))
        job_call(j,
                 oneid_link(job_client(j), &c->pair[0], &c->pair[1],
                            link_is_for_desk(j, c) || link_is_return(c), 0),
                 on_available);
    else
        job_fail(j, 409, "conflict",
                 "another person has it: the reason number_changed_hands takes it, and %s",
                 link_is_freed(c) ? "only an admin's forced link joins two whom a free has parted"
                                  : "same_person joins the two");
}
