/* The disk of one simulated replica: its log as the log thread keeps it, without I/O. Everything
 * here is durable; in-flight writes belong to the shell (fake_replica.h). */
#ifndef FAKE_DISK_H
#define FAKE_DISK_H

#include <raft/replica.h>

struct fake_entry {
    uint64_t term;
    uint8_t type;
    struct bytes data; /* owned */
};

struct fake_disk {
    uint64_t term, vote;
    struct replica_snapshot snapshot; /* conf is owned */
    struct fake_entry *entries;       /* entries[0] is `first` */
    size_t n, capacity;
    uint64_t first;
};

/* Makes a heap copy, and frees it. */
struct bytes fake_copy(struct bytes b);
void fake_free(struct bytes b);

/* Formats an empty disk; with `entry_1`, that of a founding voter. */
void fake_disk_format(struct fake_disk *d, struct bytes entry_1);
void fake_disk_close(struct fake_disk *d);
/* Replaces `to`, which is zeroed or formatted. */
void fake_disk_copy(struct fake_disk *to, const struct fake_disk *from);
/* One transaction. Returns NULL, or the reason why a log would refuse it; then no entry is
 * written. */
const char *fake_disk_write(struct fake_disk *d, const struct replica_write *w);
/* Drops all entries; the log restarts after the snapshot. */
void fake_disk_install(struct fake_disk *d, const struct replica_snapshot *s);
/* Drops the newest entry, which a correct disk never does. */
void fake_disk_lose_last(struct fake_disk *d);
/* Borrows up to n entries from `index` on, and returns their number. */
size_t fake_disk_read(const struct fake_disk *d, uint64_t index, struct replica_entry *out,
                      size_t n);
/* The term of the entry before `index`; 0: unknown. */
uint64_t fake_disk_term_before(const struct fake_disk *d, uint64_t index);

#endif
