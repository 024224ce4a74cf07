/* The file of a router's audit log. */
#ifndef SERVE_AUDIT_FILE_H
#define SERVE_AUDIT_FILE_H

#include <base/bytes.h>

/* Opens the file for each line, so that it can be moved away at any time. Returns 0, or an errno.
 */
int audit_file_append(const char *folder, uint16_t router, struct bytes line);

#endif
