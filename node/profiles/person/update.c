/* UPDATE: an event by One-ID. Choosing the identity and counting the event are one step at one LIVE
 * profile, so no merge, unlink, free or erase comes between them. The test of a scope belongs to
 * that step, and comes first: a duplicate or a refused spend would tell of an outsider. */
#include "consents.h"
#include "erase.h"
#include "within.h"

static bool has_namespace(const struct record *r, struct bytes namespaces)
{
    for (size_t at = 0; at + sizeof(uint32_t) <= namespaces.len; at += sizeof(uint32_t)) {
        if (record_count(r, bytes_load_u32(namespaces.data + at)) > 0)
            return true;
    }
    return namespaces.len == 0;
}

static void apply_to_witness(struct machine *m, const struct record *r, struct identity witness,
                             const struct command *c, struct arena *arena, struct reply *out)
{
    if (!has_namespace(r, c->content)) {
        *out = (struct reply){
            .status = REPLY_REFUSED,
            .error = ERR_DENIED,
            .text = bytes_of_str("one_id: the person has no identity that the key may write")};
        return;
    }
    struct command event = *c;
    event.ids = &witness;
    event.n_ids = 1;
    apply_event(m, &event, arena, out);
}

void update_profile(struct machine *m, const struct command *c, struct arena *arena,
                    struct reply *out)
{
    struct profile p;
    if (!profile_load_with(m, c->profile, c->ids, c->n_ids, &p)) {
        *out = (struct reply){.status = REPLY_ABSENT};
        return;
    }
    ptrdiff_t at =
        c->n_ids ? record_find(&p.rec, c->ids[0]) : (ptrdiff_t)profile_witness(m, &p.rec);
    if (p.rec.state == PROFILE_ERASING) /* its FORGET may have come before this entry */
        erase_mark_files(m);
    if (p.rec.state != PROFILE_LIVE || at < 0) {
        reply_locate(m, &p, c, arena, out);
        return;
    }
    if (c->within.len > 0 && !within_admits(m, &p, c, out)) {
        if (out->is_outside)
            out->status = REPLY_ABSENT;
        return;
    }
    bool is_by_one_id = c->n_ids == 0 || c->ids[0].ns == NAMESPACE_DIGEST;
    struct bytes noes = {0};
    if (is_by_one_id && machine_rules(m) >= RULES_WITHDRAWALS && !c->is_trial)
        noes = consents_noes_of(m, &p, c->facts);
    uint64_t within = out->within;
    apply_to_witness(m, &p.rec, p.rec.ids[at].id, c, arena, out);
    out->within = within;
    if (noes.len > 0 && out->status == REPLY_OK)
        consents_spread(m, p.id, c->import, noes);
}
