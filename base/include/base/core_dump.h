/* Keeps secret keys and profiles out of core dumps. */
#ifndef BASE_CORE_DUMP_H
#define BASE_CORE_DUMP_H

/* Turns core dumps off for this process and its children, unless the environment has
 * ONEID_CORE_DUMPS=1. Call it first in main(). A library must leave this to the application. */
void core_dump_disable(void);

#endif
