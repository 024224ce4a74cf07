/* The limit on open files and connections. */
#ifndef BASE_DESCRIPTORS_H
#define BASE_DESCRIPTORS_H

/* Raises the soft limit to the hard limit, so that unauthenticated connections cannot use up the
 * descriptors needed for files. Call it once when a server starts. */
void descriptors_allow_many(void);

#endif
