/* POST /v1/people/current gives a person a new phone or e-mail address:
 *
 *   [free it from its holder] ──> link it ──> call it current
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
    if (job_check(j, r))
        state_current(j);
}

static bool is_reason(const struct job *j, const char *reason)
{
    return strcmp(j->query.reason, reason) == 0;
}

/* A value that is hers already is linked again, which leaves the line in the audit log. */
void current_make(struct job *j, const struct change *c)
{
    enum { RIGHTS = SOURCE_ADJUST | SOURCE_FREE };
    struct oneid_identity pair[2];
    const bool is_held = c->second && !link_is_same_person(c), has_pair = link_pair(j, c, pair);
    const struct oneid_change free = {
        .size = sizeof free, .kind = ONEID_FREE, .ids = &pair[1], .n_ids = 1, .to = &pair[0]};
    if ((exchange_source(j->x)->rights & RIGHTS) != RIGHTS)
        job_fail(j, 403, "forbidden", "this also needs the rights adjust and free; ask an admin");
    else if (is_held && link_digest(j, c) != c->shown.second)
        change_fail_changed(j);
    else if (!has_pair && link_is_same_person(c))
        state_current(j);
    else if (!has_pair)
        job_fail(j, 409, "conflict",
                 CODED(link_needs_identity, "a person without a usable identity cannot be linked"));
    else if (!is_held || is_reason(j, "same_person"))
        job_call(
            j, oneid_link(job_client(j), &pair[0], &pair[1], is_held && link_is_for_desk(j, c), 0),
            on_linked);
    else if (is_reason(j, "number_changed_hands") && !link_is_freed(c))
        job_call(j, oneid_make_change(job_client(j), &free, NULL, 0), on_linked);
    else
        job_fail(j, 409, "conflict",
                 "another person has it: the reason same_person joins the two, and "
                 "number_changed_hands takes it, unless a free keeps them apart");
}
