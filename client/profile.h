/* Looking up people (oneid.h). */
#ifndef CLIENT_PROFILE_H
#define CLIENT_PROFILE_H

#include "result.h"

extern const struct result_type PROFILE_RESULT;

/* Unpacks a profile; an empty one gives NULL. ERR_MALFORMED, ERR_NOMEM. */
enum error_code profile_unpack(struct builder *b, struct bytes packed, struct arena *scratch,
                               struct oneid_profile **out);
/* history.c and points.c: the other packed parts of a person. */
enum error_code history_unpack(struct builder *b, struct bytes packed, struct arena *scratch,
                               struct oneid_history_page *out, const char **cursor);
enum error_code statement_unpack(struct builder *b, struct bytes packed, struct arena *scratch,
                                 struct oneid_statement *out);

#endif
