/* `oneidctl backup` and `oneidctl restore` hand their command line to oneid-backup. */
#ifndef CTL_ADMIN_BACKUP_H
#define CTL_ADMIN_BACKUP_H

/* Becomes oneid-backup if the command line is one of its, and exits if that is not installed.
 * Returns for other commands, and for --help. */
void backup_hand_over(int argc, char **argv);

#endif
