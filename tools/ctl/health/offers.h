/* Tries the lists `show` of public sources before a member's read does. */
#ifndef CTL_OFFERS_H
#define CTL_OFFERS_H

#include "session.h"

/* Notes each unknown name on standard error. It reads no person. */
void offers_check(struct session *s);

#endif
