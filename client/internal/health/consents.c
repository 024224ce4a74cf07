/* Which consent a step's post needs (health/messages.h). */
#include <health/messages.h>

#include <automation/template.h>
#include <cluster/provider.h>

static bool is_marketing(const struct automation_step *s)
{
    return s->post && !s->is_service && !(s->send && s->send->is_service);
}

static bool asks_consent(const struct automation_step *s, const struct cluster_webhook *w)
{
    return s->consent || (w && w->consent);
}

/* A brand's own receiver tells its channel only by its name. */
static const char *channel_of(const struct automation_step *s, const struct cluster_webhook *w)
{
    const struct cluster_provider *p = w ? w->provider : NULL;
    return p && provider_is_sms(p) ? "sms" : p && provider_is_wechat(p) ? "wechat" : s->post;
}

/* Is it marketing.sms for sms? */
static bool is_of_channel(const char *consent, const char *channel)
{
    const char *dot = strchr(consent, '.');
    return dot && strcmp(dot + 1, channel) == 0;
}

/* A purpose holds only if all its channels do, so `marketing` covers `marketing.sms`. */
static bool covers(const char *asked, const char *consent)
{
    return asked && (strcmp(asked, consent) == 0 ||
                     bytes_equal(bytes_of_str(asked), bytes_of(consent, strcspn(consent, "."))));
}

static bool is_asked(const struct automation_step *s, const struct cluster_webhook *w,
                     const char *consent)
{
    return covers(s->consent, consent) || (w && covers(w->consent, consent));
}

/* One of the schema's consents for the step's channel, if the step asks for none of them. */
static const char *find_unasked(const struct automation_step *s, const struct cluster_webhook *w,
                                const struct schema *schema)
{
    const char *found = NULL;
    for (size_t i = 0; schema && i < schema->n_consents; i++) {
        const char *name = schema->consents[i].name;
        if (!is_of_channel(name, channel_of(s, w)))
            continue;
        if (is_asked(s, w, name))
            return NULL;
        found = found ? found : name;
    }
    return found;
}

enum error_code messages_check_consent(const struct automation_step *s,
                                       const struct cluster_webhook *w, const struct schema *schema,
                                       struct error *err)
{
    if (!is_marketing(s))
        return ERR_OK;
    if (!asks_consent(s, w))
        return error_set(err, ERR_INVALID, AUTOMATION_POST_NEEDS_CONSENT);
    const char *unasked = find_unasked(s, w, schema);
    if (unasked)
        return error_set(err, ERR_INVALID,
                         CODED(consent_of_other_channel,
                               "its consent does not cover '%s', so it would reach people who have "
                               "said no there; give it 'consent: %s'"),
                         s->post, unasked);
    if (w && w->provider && provider_is_sms(w->provider) && !w->provider->states_receipts &&
        !w->version) /* the directory's have been asked when they were saved */
        return error_set(err, ERR_INVALID, PROVIDER_NEEDS_RECEIPTS, w->name);
    return ERR_OK;
}

bool messages_meet_unasked_no(const struct automation_step *s, const struct cluster_webhook *w,
                              const struct oneid_profile *p)
{
    bool has_no = false;
    for (size_t i = 0; is_marketing(s) && i < p->n_consents; i++) {
        const char *name = p->consents[i]->name;
        const bool is_own = is_of_channel(name, channel_of(s, w));
        if (is_own && is_asked(s, w, name))
            return false;
        has_no |= p->consents[i]->is_withdrawn && (is_own || !asks_consent(s, w));
    }
    return has_no;
}
