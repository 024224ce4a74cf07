/* The identities to which a channel sends. Two people may share one, and a no holds for it. */
#ifndef CLUSTER_ADDRESS_H
#define CLUSTER_ADDRESS_H

#include <cluster/schema.h>

static inline bool address_has_channel(const struct schema_namespace *ns,
                                       const struct schema_consent *consent)
{
    const char *channel = consent->name + strcspn(consent->name, ".");
    if (ns->shares_opt_out)
        return strcmp(channel, ".sms") == 0;
    if (ns->normalize == NORMALIZE_EMAIL || strcmp(ns->name, "email") == 0)
        return strcmp(channel, ".email") == 0;
    return strstr(ns->name, "openid") && strcmp(channel, ".wechat") == 0;
}

#endif
