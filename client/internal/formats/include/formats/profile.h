/* A profile as JSON: the answer of `oneidctl get --json` and of the gateway. */
#ifndef FORMATS_PROFILE_H
#define FORMATS_PROFILE_H

#include <formats/names.h>
#include <formats/value.h>

/* Writes the profile's keys into an object that is open. `fields` NULL: all. Otherwise the One-ID
 * and the named parts: keys such as "tags", or single namespaces, traits, counters and events. */
void profile_emit(struct emit *e, const struct oneid_profile *p, const struct names *fields);

bool profile_is_current(const struct oneid_profile *p, const struct oneid_identity *id);
/* Is the namespace among the `given_up` of a profile or a transition? */
bool profile_is_given_up(const struct oneid_str *given_up, size_t n, const char *ns);
/* An old phone still finds its person, but may have a new holder. `id` is normalised. */
bool profile_is_outdated(const struct oneid_profile *p, const struct oneid_identity *id);
/* Sorted copies that the caller frees. They abort when out of memory. */
struct oneid_identity *profile_sort_ids(const struct oneid_profile *p);
struct oneid_str *profile_sort_tags(const struct oneid_profile *p);

#endif
