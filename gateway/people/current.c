/* POST /v1/people/current gives a person a new phone or e-mail address:
 *
 *   [free it from its holder] ──> link it ──┬──> call it current
 *   or merge with its holder ───────────────┘
 *
 * A repeat finds that nobody has it, or that the person has, and so goes on where a failure left.
 */
#include "change.h"

#include <base/coded.h>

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
    id->value = (struct oneid_str){(const char *)value.data, value.len};
    return true;
}

static void on_stated(struct job *j, const struct oneid_result *r)
{
    if (job_check(j, r))
        change_answer_done(j, oneid_result_one_id(r));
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

/* The reason tells this link from others in the audit log. So a value that is hers already is
 * linked again. */
static void link_value(struct job *j)
{
    const struct change *c = j->ctx;
    j->query.reason = "new_number";
    job_call(j, oneid_link(job_client(j), &c->pair[0], &c->pair[1], false, 0), on_linked);
}

static void on_freed(struct job *j, const struct oneid_result *r)
{
    if (change_check(j, r))
        link_value(j);
}

/* The shard frees it from this holder, and from nobody who has got it since. */
static void free_value(struct job *j, const struct change *c)
{
    const struct oneid_preview *seen = oneid_result_preview(c->second);
    const struct oneid_preview holder = {.one_id = seen->one_id, .epoch = seen->epoch};
    const struct oneid_change change = {
        .size = sizeof change, .kind = ONEID_FREE, .ids = &c->other.id, .n_ids = 1};
    job_call(j, oneid_make_change(job_client(j), &change, &holder, 0), on_freed);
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
    else if (is_reason(j, "same_person"))
        job_call(j, oneid_link(job_client(j), &c->pair[0], &c->pair[1], link_is_for_desk(j, c), 0),
                 on_linked);
    else if (is_reason(j, "number_changed_hands") && !link_is_freed(c))
        free_value(j, c);
    else
        job_fail(j, 409, "conflict",
                 "another person has it: the reason same_person joins the two, and "
                 "number_changed_hands takes it, unless a free keeps them apart");
}
