/* Texts are compared byte for byte, so tag(VIP) finds nobody where the tag is vip. */
#ifndef CTL_OTHER_CASE_H
#define CTL_OTHER_CASE_H

#include "session.h"

/* For an expression that has matched nobody: notes each text that nobody has, but somebody has in
 * another case, or that has a slip of an input method, or is null or a trait's name. It counts
 * further expressions, so it does nothing with --json. */
void other_case_tell(const struct options *o, struct oneid_client *client);

#endif
