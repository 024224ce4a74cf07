/* Protects the lists that a source's `show` offers to members. Only files have such sources, so
 * gateways and oneidctl check a change before they send it. */
#ifndef RECOMMEND_SHOWN_H
#define RECOMMEND_SHOWN_H

#include <client/models.h>
#include <cluster/config.h>
#include <formats/schema_preview.h>

struct shown_change {
    const Oneid__V1__Model *old;
    Oneid__V1__Model next; /* a deletion has no recommender */
    struct arena *arena;
};

/* Keeps `old`, which may be NULL, and the arena. `d` NULL: a deletion. False: the change removes
 * no list, or the router will refuse its text. */
bool shown_removes_lists(struct shown_change *c, const Oneid__V1__Model *old,
                         const struct models_definition *d, struct arena *arena);
/* Call it after shown_removes_lists. ERR_CONFLICT: the source shows a list that would be gone. */
enum error_code shown_check(const struct shown_change *c, const struct cluster_source *source,
                            struct error *err);
/* Adds a refusal for each field of the source's `show` that the change would break. */
void shown_guard_schema(struct schema_preview *p, const struct cluster_source *source);

#endif
