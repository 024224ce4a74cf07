#include <prepare/people.h>

#include <base/hash.h>
#include <prepare/hashes.h>
#include <proto/sent_row.h>

#include <inttypes.h>
#include <stdio.h>

static enum error_code keep(struct arena *arena, struct bytes from, struct bytes *out,
                            struct error *err)
{
    *out = arena_copy(arena, from);
    return from.len == 0 || out->data ? ERR_OK : error_set(err, ERR_NOMEM, "request");
}

static enum error_code take_usable(const struct named_identity *i, const struct schema *schema,
                                   struct arena *arena, struct identity *out, struct error *err)
{
    enum error_code rc = prepare_identity(i, schema, arena, out, err);
    return rc == ERR_OK ? keep(arena, out->value, &out->value, err) : rc;
}

/* Also accepts identities that people hold but events cannot name: former ones, and those that were
 * blocked after they were linked. */
static enum error_code take_held(const struct named_identity *i, const struct schema *schema,
                                 struct arena *arena, struct identity *out, struct error *err)
{
    const struct schema_namespace *ns = schema_namespace_by_name(schema, i->ns);
    if (bytes_equal(i->ns, bytes_of_str(NAMESPACE_FORMER_NAME)) && i->value.len > 0 &&
        i->value.len <= IDENTITY_VALUE_MAX) {
        out->ns = NAMESPACE_FORMER;
        return keep(arena, i->value, &out->value, err);
    }
    if (!ns)
        return take_usable(i, schema, arena, out, err);
    struct schema_namespace open = *ns;
    struct bytes value;
    open.n_block = 0;
    if (ns->hash && schema_normalize(&open, i->value, arena, &value) == IDENTITY_BAD_FORM)
        open.hash = NULL; /* it may be from before the namespace became a hash */
    return take_usable(i, &(struct schema){.namespaces = &open, .n_namespaces = 1}, arena, out,
                       err);
}

static enum error_code take_all_held(const struct request *q, const struct schema *schema,
                                     struct arena *arena, struct identity **out, struct error *err)
{
    enum error_code rc = ERR_OK;
    *out = arena_alloc(arena, (q->n_ids + 1) * sizeof **out);
    if (!*out)
        return error_set(err, ERR_NOMEM, "request");
    for (size_t i = 0; i < q->n_ids && rc == ERR_OK; i++)
        rc = take_held(&q->ids[i], schema, arena, &(*out)[i], err);
    return rc;
}

enum error_code prepare_read(const struct request *q, const struct schema *schema,
                             struct arena *arena, struct saga_read *out, struct error *err)
{
    struct identity *leaving;
    *out =
        (struct saga_read){.want_profile = q->type != REQUEST_RESOLVE && q->type != REQUEST_REVEAL};
    if (out->want_profile)
        out->aspect = q->type == REQUEST_HISTORY ? ASPECT_HISTORY : q->aspect;
    bool is_look_up = out->aspect == ASPECT_PROFILE || out->aspect == ASPECT_HISTORY;
    out->stale_ok = q->stale_ok && is_look_up;
    if (q->id.ns.len == 0) {
        out->profile = q->profile;
        return ERR_OK;
    }
    if (is_look_up && q->type != REQUEST_REVEAL)
        return take_usable(&q->id, schema, arena, &out->id, err);
    enum error_code rc = take_all_held(q, schema, arena, &leaving, err);
    out->leaving = leaving;
    out->n_leaving = q->n_ids;
    return rc == ERR_OK ? take_held(&q->id, schema, arena, &out->id, err) : rc;
}

enum error_code prepare_change(const struct request *q, const struct schema *schema, const char *by,
                               struct arena *arena, struct saga_change *out, struct error *err)
{
    struct command *c = arena_alloc(arena, sizeof *c);
    if (!c)
        return error_set(err, ERR_NOMEM, "request");
    *c = (struct command){.type = q->type == REQUEST_UNLINK ? COMMAND_UNLINK
                                  : q->type == REQUEST_FREE ? COMMAND_FREE
                                                            : COMMAND_ERASE,
                          .profile = q->profile,
                          .epoch = q->epoch,
                          .cursor = q->fingerprint,
                          .forever = q->forever,
                          .n_ids = q->n_ids};
    out->command = c;
    if (q->type == REQUEST_FREE && bytes_equal(q->ticket, bytes_of_str(SENT_HANDOVER)))
        by = SENT_HANDOVER;
    enum error_code rc = take_all_held(q, schema, arena, &c->ids, err);
    return rc == ERR_OK ? keep(arena, bytes_of_str(by), &c->source, err) : rc;
}

enum error_code prepare_link(const struct request *q, const struct schema *schema, const char *by,
                             struct arena *arena, struct saga_ingest *out, struct error *err)
{
    struct identity *ids = arena_alloc(arena, 2 * sizeof *ids);
    char message_id[32];
    if (!ids)
        return error_set(err, ERR_NOMEM, "request");
    *out = (struct saga_ingest){
        .ids = ids, .n_ids = 2, .mandate = q->force ? MANDATE_FORCE : MANDATE_OPERATOR};
    enum error_code rc = take_usable(&q->ids[0], schema, arena, &ids[0], err);
    if (rc == ERR_OK)
        rc = take_usable(&q->ids[1], schema, arena, &ids[1], err);
    if (rc != ERR_OK)
        return rc;
    if (identity_equal(ids[0], ids[1]))
        return error_set(err, ERR_INVALID,
                         CODED(needs_two_identities, "two different identities are expected"));
    const struct schema_namespace *second = schema_namespace_by_id(schema, ids[1].ns);
    out->n_bridging = q->force || (second && second->bridges) ? 2 : 1;
    (void)snprintf(message_id, sizeof message_id, "link-%016" PRIx64, q->fingerprint);
    rc = keep(arena, bytes_of_str(message_id), &out->message_id, err);
    return rc == ERR_OK ? keep(arena, bytes_of_str(by), &out->source, err) : rc;
}

enum error_code prepare_link_hashes(const struct request *q, const struct schema *schema,
                                    const struct hashers *hashers, struct arena *arena,
                                    struct saga_ingest *out, struct error *err)
{
    const struct schema_namespace *ns = schema_namespace_by_name(schema, q->id.ns);
    struct identity *id = arena_alloc(arena, sizeof *id);
    bool has_hash = false;
    for (size_t i = 0; ns && hashers && i < hashers->n; i++)
        has_hash = has_hash || hashers->all[i].of->id == ns->id;
    if (!has_hash)
        return error_set(err, ERR_CONFLICT, "the cluster's schema has no hash of this namespace");
    if (!id)
        return error_set(err, ERR_NOMEM, "request");
    *out = (struct saga_ingest){.ids = id,
                                .n_ids = 1,
                                .n_bridging = ns->bridges,
                                .message_id = bytes_of_str("hash link"),
                                .mandate = MANDATE_HASHES};
    enum error_code rc = hashes_require(hashers, ns->id, err);
    if (rc == ERR_OK)
        rc = take_usable(&q->id, schema, arena, id, err);
    return rc == ERR_OK ? hashes_add(hashers, arena, out, err) : rc;
}

/* NULL: the namespace is gone, or the value is blocked by now. */
static const struct schema_namespace *usable_namespace(const struct schema *schema,
                                                       struct identity id, struct arena *arena)
{
    const struct schema_namespace *ns = schema_namespace_by_id(schema, id.ns);
    struct bytes value;
    return ns && id.value.len > 0 &&
                   schema_normalize(ns, id.value, arena, &value) != IDENTITY_BLOCKED
               ? ns
               : NULL;
}

enum error_code prepare_relink(const struct refused_row *row, const struct schema *schema,
                               const struct hashers *hashers, struct arena *arena,
                               struct saga_ingest *out)
{
    const struct schema_namespace *ns = usable_namespace(schema, row->id, arena);
    struct identity *ids = arena_alloc(arena, 2 * sizeof *ids);
    one_id *hints = arena_zalloc(arena, EVENT_IDENTITIES_MAX * sizeof *hints);
    bool is_former = row->with.ns == NAMESPACE_FORMER;
    const struct schema_namespace *with =
        is_former ? NULL : usable_namespace(schema, row->with, arena);
    struct error err;
    if (!ids || !hints)
        return ERR_NOMEM;
    if (!ns || (!is_former && !with) || identity_equal(row->id, row->with))
        return ERR_INVALID;
    ids[0] = row->with;
    ids[1] = row->id;
    *out = (struct saga_ingest){
        .ids = ids,
        .n_ids = 2,
        .n_bridging = ns->bridges && (is_former || with->bridges) ? 2 : 1,
        .message_id = row->message_id.len ? row->message_id : bytes_of_str("relink"),
        .scope = hash64_seed(bytes_of_str("relink"), 0), /* nobody takes it for the message */
        .ts = row->ts,
        .source = row->source,
        .import = row->import,
        .is_relink = true};
    if (hashes_add(hashers, arena, out, &err) == ERR_NOMEM)
        return ERR_NOMEM;
    /* An enrolment's value comes before its own hash, and so needs a profile first (enrol.c). */
    if (row->reason == REFUSAL_LIMIT && !identity_equal(out->ids[0], row->with)) {
        out->is_relink = false;
        out->spares_erased = true;
    }
    hints[0] = row->profile;
    out->hints = is_former ? hints : NULL; /* no index leads to it */
    return ERR_OK;
}
