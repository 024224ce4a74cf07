/* The names that a key may use among the fields of a sidebar. */
#ifndef PREPARE_SIDEBAR_NAMES_H
#define PREPARE_SIDEBAR_NAMES_H

#include <permit/permit.h>

/* Is it a part of every profile, or a visible namespace, trait or event? */
bool sidebar_is_in_profile(const struct grant *g, const struct schema *schema, struct bytes name);
/* The schema without what the key may not see. It borrows from both. False: no memory. */
bool sidebar_visible_schema(const struct grant *g, const struct schema *schema, struct arena *arena,
                            struct schema *out);

/* The most similar visible name; empty: none is similar. */
struct bytes sidebar_suggest(struct permit_view *v, const struct schema *schema, struct bytes name);
struct bytes sidebar_suggest_event(const struct grant *g, const struct schema *schema,
                                   struct bytes name);

#endif
