#ifndef CTL_UPGRADE_FEEDS_H
#define CTL_UPGRADE_FEEDS_H

#include "session.h"

#include <stdio.h>

/* The Kafka feeds of the cluster file whose mappings are refused. It skips a file that this machine
 * lacks. */
void upgrade_show_feeds(struct session *s, FILE *out);

#endif
