/* Looks for bytes in a file. Aborts the test when it cannot read it. */
#ifndef TESTS_FILE_SEARCH_H
#define TESTS_FILE_SEARCH_H

#include <base/bytes.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static inline bool file_has(const char *path, struct bytes mark)
{
    struct buf all = {0};
    char part[4096];
    bool has = false;
    FILE *f = fopen(path, "rb");
    if (!f)
        abort();
    for (size_t n = sizeof part; n == sizeof part;) {
        n = fread(part, 1, sizeof part, f);
        buf_put(&all, part, n);
    }
    (void)fclose(f);
    for (size_t i = 0; i + mark.len <= all.len && !has; i++)
        has = all.data[i] == mark.data[0] && memcmp(all.data + i, mark.data, mark.len) == 0;
    buf_free(&all);
    return has;
}

#endif
