/* Gives offline machines their versions of the look-up tables. Errors go to `tables_error`. */
#ifndef OFFLINE_TABLES_H
#define OFFLINE_TABLES_H

#include <offline/offline.h>

/* After a machine is opened, and after each TABLES_VERSION. */
void offline_tables_give(struct offline *o, struct offline_shard *s);
/* After each slow entry: copies shard 0's new changes before they can expire. */
void offline_tables_fill(struct offline *o, struct offline_shard *s);

#endif
