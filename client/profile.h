/* Looking up people (oneid.h). */
#ifndef CLIENT_PROFILE_H
#define CLIENT_PROFILE_H

#include "result.h"

extern const struct result_type PROFILE_RESULT;

/* Unpacks a profile; an empty one gives NULL. ERR_MALFORMED, ERR_NOMEM. */
enum error_code profile_unpack(struct builder *b, struct bytes packed, struct arena *scratch,
                               struct oneid_profile **out);

#endif
