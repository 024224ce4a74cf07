/* `oneidctl backup` and `oneidctl restore` hand their command line to oneid-backup. */
#ifndef CTL_ADMIN_BACKUP_H
#define CTL_ADMIN_BACKUP_H

#include "options.h"

extern const char BACKUP_HELP[], RESTORE_HELP[];

/* Is this one of the two commands? Its options are then those of its help. */
bool backup_is_command(const struct command *c);
/* True if the argument is an option whose value is the next argument. */
bool backup_needs_value(const char *arg);
/* Becomes oneid-backup if the command line is one of its, and exits if that is not installed.
 * Returns for other commands, and for --help. */
void backup_hand_over(int argc, char **argv);

#endif
