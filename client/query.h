/* Counts and listings (segments.h). */
#ifndef CLIENT_QUERY_H
#define CLIENT_QUERY_H

#include "result.h"

/* The pages of oneid_list and oneid_export. */
extern const struct result_type MEMBERS_RESULT, ROWS_RESULT;

#endif
