#include "profile.h"

#include "client.h"

#include <oneid/admin.h>

static const struct oneid_metric *const *metrics_of(struct builder *b,
                                                    const struct profile_event *from, size_t n)
{
    struct oneid_metric *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++) {
        to[i] = (struct oneid_metric){
            .event = builder_text(b, from[i].name),
            .count = from[i].count,
            .first_ms = from[i].first,
            .last_ms = from[i].last,
            .sums = builder_values(b, from[i].sums, from[i].n_sums),
            .n_sums = from[i].n_sums,
            .last_fields = builder_values(b, from[i].last_fields, from[i].n_last_fields),
            .n_last_fields = from[i].n_last_fields};
    }
    return POINTERS_TO(b, to, n);
}

static const struct oneid_consent_state *const *
consents_of(struct builder *b, const struct profile_consent *from, size_t n)
{
    struct oneid_consent_state *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (struct oneid_consent_state){builder_text(b, from[i].name), from[i].is_given,
                                             !from[i].is_given};
    return POINTERS_TO(b, to, n);
}

static const char *text_or_null(struct builder *b, struct bytes text)
{
    return text.len > 0 ? builder_text(b, text) : NULL;
}

static const struct oneid_card *const *cards_of(struct builder *b, const struct profile_card *from,
                                                size_t n)
{
    struct oneid_card *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++)
        to[i] = (struct oneid_card){builder_text(b, from[i].name), text_or_null(b, from[i].until)};
    return POINTERS_TO(b, to, n);
}

static const struct oneid_grant *const *grants_of(struct builder *b,
                                                  const struct profile_grant *from, size_t n)
{
    struct oneid_grant *to = builder_array(b, n, sizeof *to);
    for (size_t i = 0; to && i < n; i++) {
        const struct profile_grant *g = &from[i];
        to[i] = (struct oneid_grant){.id = g->id,
                                     .from = builder_text(b, g->from),
                                     .until = text_or_null(b, g->until),
                                     .state = builder_text(b, g->state),
                                     .cause = builder_text(b, g->cause),
                                     .source = builder_str(b, g->source),
                                     .event = builder_text(b, g->event),
                                     .detail = builder_str(b, g->detail)};
        *(g->is_card ? &to[i].card : &to[i].level) = builder_text(b, g->name);
    }
    return POINTERS_TO(b, to, n);
}

static struct oneid_profile *profile_of(struct builder *b, const struct profile_view *v)
{
    struct oneid_profile *p = builder_array(b, 1, sizeof *p);
    struct oneid_identity *ids = builder_array(b, v->n_ids, sizeof *ids);
    struct oneid_channel *channels = builder_array(b, v->n_channels, sizeof *channels);
    if (!p)
        return NULL;
    for (size_t i = 0; ids && i < v->n_ids; i++)
        ids[i] = builder_identity(b, v->ids[i].ns, v->ids[i].value);
    for (size_t i = 0; channels && i < v->n_channels; i++)
        channels[i] = (struct oneid_channel){builder_str(b, v->channels[i].source),
                                             v->channels[i].first, v->channels[i].last};
    *p = (struct oneid_profile){
        .one_id = v->id,
        .ids = ids,
        .n_ids = v->n_ids,
        .current = builder_identities(b, v->current, v->n_current),
        .n_current = v->n_current,
        .traits = builder_values(b, v->traits, v->n_traits),
        .n_traits = v->n_traits,
        .counters = builder_values(b, v->counters, v->n_counters),
        .n_counters = v->n_counters,
        .tags = builder_strs(b, v->tags, v->n_tags),
        .n_tags = v->n_tags,
        .channels = POINTERS_TO(b, channels, v->n_channels),
        .n_channels = v->n_channels,
        .metrics = metrics_of(b, v->events, v->n_events),
        .n_metrics = v->n_events,
        .level = v->level.len ? builder_text(b, v->level) : NULL,
        .consents = consents_of(b, v->consents, v->n_consents),
        .n_consents = v->n_consents,
        .given_up = builder_strs(b, v->given_up, v->n_given_up),
        .n_given_up = v->n_given_up,
        .level_until = text_or_null(b, v->level_until),
        .cards = cards_of(b, v->cards, v->n_cards),
        .n_cards = v->n_cards,
        .grants = grants_of(b, v->grants, v->n_grants),
        .n_grants = v->n_grants,
        .is_walk_in = v->is_walk_in,
    };
    return p;
}

/* As ONEID_NULL, such a value would remove its trait if the application sent it back. */
static void drop_unknown_values(struct profile_view *v)
{
    v->n_traits = values_keep_known(v->traits, v->n_traits);
    v->n_counters = values_keep_known(v->counters, v->n_counters);
    for (size_t i = 0; i < v->n_events; i++) {
        struct profile_event *e = &v->events[i];
        e->n_sums = values_keep_known(e->sums, e->n_sums);
        e->n_last_fields = values_keep_known(e->last_fields, e->n_last_fields);
    }
}

enum error_code profile_unpack(struct builder *b, struct bytes packed, struct arena *scratch,
                               struct oneid_profile **out)
{
    struct profile_view *view = NULL;
    struct error err;
    enum error_code rc = packed.len ? profile_decode(packed, scratch, &view, &err) : ERR_OK;
    if (view)
        drop_unknown_values(view);
    *out = view ? profile_of(b, view) : NULL;
    return rc;
}

static enum error_code read_profile(struct oneid_result *out, const struct response *r,
                                    struct arena *scratch)
{
    struct oneid_profile *profile;
    if (r->aspect != ASPECT_PROFILE || r->view.len == 0)
        return ERR_MALFORMED;
    enum error_code rc = profile_unpack(&out->memory, r->view, scratch, &profile);
    out->profile = profile;
    return rc;
}

const struct result_type PROFILE_RESULT = {PART_PROFILE, read_profile};

struct oneid_call *oneid_resolve(struct oneid_client *c, const struct oneid_identity *id,
                                 uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_RESOLVE, .id = input_identity(&in, id)}};
    return client_start(c, &in, &s, deadline_ms);
}

struct oneid_call *oneid_reveal(struct oneid_client *c, const struct oneid_identity *id,
                                uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = {.type = REQUEST_REVEAL, .id = input_identity(&in, id)}};
    return client_start(c, &in, &s, deadline_ms);
}

struct oneid_call *oneid_get(struct oneid_client *c, const struct oneid_identity *id,
                             uint64_t person, uint32_t deadline_ms)
{
    struct input in = {0};
    struct step s = {.request = input_person(&in, ASPECT_PROFILE, id, person),
                     .type = &PROFILE_RESULT,
                     .routing = client_take_routing()};
    return client_start(c, &in, &s, deadline_ms);
}

const struct oneid_profile *oneid_result_profile(const struct oneid_result *r)
{
    return result_has(r, PART_PROFILE) ? r->profile : NULL;
}

const struct oneid_value *oneid_profile_value(const struct oneid_profile *p, const char *name)
{
    if (!p)
        return NULL;
    const struct oneid_value *trait = oneid_find_value(p->traits, p->n_traits, name);
    return trait ? trait : oneid_find_value(p->counters, p->n_counters, name);
}

const struct oneid_metric *oneid_profile_metric(const struct oneid_profile *p, const char *event)
{
    const struct oneid_metric *found = NULL;
    for (size_t i = 0; p && i < p->n_metrics; i++) {
        const struct oneid_metric *m = p->metrics[i];
        if (event ? strcmp(m->event, event) == 0 : !found || m->last_ms > found->last_ms)
            found = m;
    }
    return found;
}

bool oneid_profile_has_consent(const struct oneid_profile *p, const char *name)
{
    for (size_t i = 0; p && name && i < p->n_consents; i++) {
        if (strcmp(p->consents[i]->name, name) == 0)
            return p->consents[i]->is_given;
    }
    return false;
}
