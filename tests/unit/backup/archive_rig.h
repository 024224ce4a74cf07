/* An archive in a temporary folder, with two shards whose entries are a function of their index. */
#ifndef TESTS_ARCHIVE_RIG_H
#define TESTS_ARCHIVE_RIG_H

#include <archive_internal.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { RIG_SHARDS = 2, RIG_TICK_MS = 10 }; /* entry i sets the clock to i * RIG_TICK_MS */

struct rig {
    char *dir;
    char url[512], key[512], copy[512];
    struct archive *archive; /* open for writing */
    struct error err;
    uint32_t generation;
    msec_t salvage;
};

int rig_setup(void **state);
int rig_teardown(void **state);
#define RIG_TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)

struct archive_options rig_options(const struct rig *r);
/* Closes the archive, and opens the one of `o`. */
enum error_code rig_reopen(struct rig *r, struct archive_options o);
/* The file of an object. The text lives until the second next call. */
const char *rig_file(const struct rig *r, const char *name);
void rig_write(const char *path, struct bytes content);
void rig_read(const char *path, struct buf *out);

struct archive_point rig_point(uint64_t index);
/* Appends the entries from `first` to `last`. */
void rig_entries(size_t shard, uint64_t first, uint64_t last, struct buf *out);
enum error_code rig_round(struct rig *r, uint64_t first0, uint64_t last0, uint64_t first1,
                          uint64_t last1);
/* Each copy is the file `copy`. An index of 0 leaves the shard out. */
enum error_code rig_base(struct rig *r, msec_t id, uint64_t index0, uint64_t index1);
/* Reads the copies and the log of a base, and checks every entry. */
enum error_code rig_restore(struct rig *r, uint32_t generation, msec_t id,
                            uint64_t ends[RIG_SHARDS]);
/* The listing must promise exactly what can be read. Returns the number of bases. */
size_t rig_check_list(struct rig *r);

#endif
