/* Ctrl-C cancels in-flight requests, and the command ends cleanly. */
#ifndef CTL_INTERRUPT_H
#define CTL_INTERRUPT_H

#include <oneid/oneid.h>

#include <stdbool.h>

/* From now on the first SIGINT or SIGTERM only makes `interrupted` true. */
void interrupt_catch(void);
/* From now on SIGINT and SIGTERM cancel this client's calls; NULL: no client. */
void interrupt_watch(struct oneid_client *client);
bool interrupted(void);
/* Returns `call`, cancelled if the signal came before it started. */
struct oneid_call *interrupt_cover(struct oneid_call *call);

#endif
