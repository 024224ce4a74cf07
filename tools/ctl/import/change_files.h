/* Follows the files of `import --envelope` as a feed follows a partition, and prints the same
 * warnings (docs/reference/feed-warnings.md). */
#ifndef CTL_CHANGE_FILES_H
#define CTL_CHANGE_FILES_H

#include <base/error.h>

#include <stddef.h>

struct change_files;
struct cluster_config;
struct envelope;
struct options;
struct session;
struct table;

/* Before each reading of a file. `*files` is NULL at first; free it in the end. */
void change_files_begin(struct change_files **files, size_t file, struct envelope *v);
/* Prints the warnings of that reading to standard error. `path` may be NULL. */
void change_files_warn(const struct change_files *files, const char *path);
/* Notes a list of members without a time, if its mapping also reads their changes. `config` and
 * `map_path` may be NULL. */
void change_files_tell_undated(const struct table *t, const struct cluster_config *config,
                               const char *map_path);
/* Between table_take_map and table_begin. Gives the rows the message ids that their feed does.
 * Without a feed, it notes that they have come in under their own ids. ERR_CONFIG, ERR_CONFLICT. */
enum error_code change_files_choose_ids(struct session *s, const struct options *o, struct table *t,
                                        struct error *err);

#endif
