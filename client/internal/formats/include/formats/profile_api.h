/* A profile in the shapes of Segment's Profile API (docs/reference/http.md). */
#ifndef FORMATS_PROFILE_API_H
#define FORMATS_PROFILE_API_H

#include <formats/profile.h>
#include <oneid/history.h>
#include <oneid/people.h>

/* Selects a page of traits, identities or events. */
struct profile_api_page {
    const struct names *include, *exclude;
    size_t skip, limit;
    const char *url; /* of the next page, if there is one */
    size_t seen;     /* private; zero it */
};

/* Each writes a whole answer. */
typedef void (*profile_api_cb)(struct emit *e, const struct oneid_profile *p,
                               struct profile_api_page *page);

/* Traits and counters, then "level" and "tags". */
void profile_api_traits(struct emit *e, const struct oneid_profile *p,
                        struct profile_api_page *page);
void profile_api_external_ids(struct emit *e, const struct oneid_profile *p,
                              struct profile_api_page *page);
/* The last event of each name, newest first. */
void profile_api_events(struct emit *e, const struct oneid_profile *p,
                        struct profile_api_page *page);
void profile_api_metadata(struct emit *e, const struct oneid_profile *p,
                          struct profile_api_page *page);
/* Always empty: people belong to no accounts. */
void profile_api_links(struct emit *e, const struct oneid_profile *p,
                       struct profile_api_page *page);
/* The saved segments that the person is in now, as traits of the value true. */
void profile_api_audiences(struct emit *e, const struct oneid_preview *p,
                           struct profile_api_page *page);
/* A page of events. `next` is its cursor, and `url` that of the next page. */
void profile_api_history(struct emit *e, const struct oneid_history_page *page, const char *next,
                         const char *url, size_t limit);

#endif
