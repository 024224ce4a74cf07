/* One file of a copy: pages of changes, in the order of their numbers. One thread at a time.
 *
 * Each page is stored as u32 length, u64 checksum, and its bytes. The checksum's seed is the owner.
 * A function that finds damage cuts the file off there, so its range shrinks. */
#ifndef TABLE_COPY_CHANGE_LOG_H
#define TABLE_COPY_CHANGE_LOG_H

#include <table_copy/copy.h>

struct change_log_page {
    uint64_t after;
    uint64_t at; /* in the file */
};

/* Zero it, and set the first three. */
struct change_log {
    const struct copy_disk *disk;
    enum copy_file file;
    uint64_t owner;
    struct copy_range range;
    uint64_t goal; /* a published version that `after` has yet to reach */
    uint64_t bytes;
    struct change_log_page *pages;
    size_t n, cap;
};

/* Returns the changes. If the head is malformed, out->range.after is 0. */
struct bytes copy_page_take(struct bytes page, struct copy_page *out);

void change_log_load(struct change_log *j);
/* Empties it, and leaves its file alone. */
void change_log_close(struct change_log *j);
bool change_log_is_continued_by(const struct change_log *j, const struct copy_page *p);
/* Appends a page that continues it, and syncs. Returns 0 or an errno, like the next two. */
int change_log_append(struct change_log *j, struct bytes page);
/* Its file replaces that of `to`, and it is left empty. */
int change_log_move(struct change_log *j, struct change_log *to);
/* Writes it anew, without the changes that only versions below `oldest` need. */
int change_log_rewrite(struct change_log *j, uint64_t oldest);

/* Makes a version of its range from `base`, which is NULL or an earlier one of that range. NULL:
 * the file is damaged. */
const struct lookup *change_log_make(struct change_log *j, const struct lookup *base,
                                     uint64_t version);
/* A version of its range that is a few MiB of changes below this one; 0: there is none. */
uint64_t change_log_version_near(const struct change_log *j, uint64_t version);
/* Do many MiB of changes lie between these two versions? */
bool change_log_is_far(const struct change_log *j, uint64_t base, uint64_t version);
/* As table_copy_serve. */
bool change_log_serve(struct change_log *j, uint64_t after, struct buf *out);

#endif
