/* Texts that a caller hands back but cannot read: refs and tokens. Their keys derive from the
 * source's hash, so every gateway opens them. The holder of a plain key knows that hash, so a seal
 * holds nothing that its source may not learn, and gives no right. Pure functions; call sodium_init
 * first. */
#ifndef PEOPLE_SEAL_H
#define PEOPLE_SEAL_H

#include <base/arena.h>
#include <cluster/gateways.h>

enum seal_kind { SEAL_REF, SEAL_TOKEN };

/* Equal content gives equal texts, which have no colon. Aborts when out of memory. */
const char *seal_make(enum seal_kind kind, const struct cluster_source *source,
                      struct bytes content, struct arena *arena);
/* Does the text look like a seal of this kind? */
bool seal_is(enum seal_kind kind, const char *text);
/* A NUL follows the content. False: the text was not made for this source and kind. */
bool seal_open(enum seal_kind kind, const struct cluster_source *source, const char *text,
               struct arena *arena, struct bytes *content);

#endif
