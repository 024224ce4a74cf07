/* Replaces the nodes' folders so that a kill at any point loses nothing. Paths are relative to the
 * data folder.
 *
 *   1. The new folders are built in WORK_FOLDER.
 *   2. Each gets a mark, and no release starts on a marked folder.
 *   3. Each node-N becomes node-N.v0.1, and the new folder takes its name.
 *   4. WORK_FOLDER is removed. This commits the conversion.
 *   5. The marks are removed.
 *
 * A run that finds WORK_FOLDER undoes these steps and begins again, because release 0.1 may have
 * run since. A run that finds only marks does step 5. */
#ifndef CONVERT_FOLDERS_H
#define CONVERT_FOLDERS_H

#include <cluster/config.h>

#define WORK_FOLDER "converting"
#define REPORT_FILE "convert-report.jsonl"
#define KEPT_SUFFIX ".v0.1"

enum folder_state { FOLDER_ABSENT, FOLDER_OLD, FOLDER_MARKED, FOLDER_NEW };

struct folders {
    enum folder_state state; /* of all; MARKED: some of them may be NEW */
    node_id nodes[CLUSTER_NODES_MAX];
    size_t n;
    int locks[1 + CLUSTER_NODES_MAX]; /* of the data folder, and of each old folder */
    size_t n_locks;
};

/* Undoes an unfinished conversion, lists the nodes' folders, and locks the old ones. The caller
 * closes `f`, also after an error. */
enum error_code folders_open(struct folders *f, struct error *err);
void folders_close(struct folders *f);
/* The node's index in `nodes`, or -1. */
ptrdiff_t folders_find(const struct folders *f, node_id node);

/* Steps 2 to 4. */
enum error_code folders_swap(const struct folders *f, struct error *err);
/* Step 5. */
enum error_code folders_unmark(const struct folders *f, struct error *err);
/* Puts the old folders back and removes WORK_FOLDER. Does nothing if there is none. */
enum error_code folders_undo(struct error *err);
/* Removes a file, or a folder with all in it. */
enum error_code folders_remove(const char *path, struct error *err);

#endif
