/* Watching a segment of an index, and reading its journal. */
#ifndef TESTS_WATCH_RIG_H
#define TESTS_WATCH_RIG_H

#include "index_model.h"
#include "index_internal.h"
#include "tempdir.h"

#include <segment_index/watch.h>

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { PAGE_MAX = 64 };

static inline void watch(struct rig *r, const char *name, const char *text)
{
    struct index_watch w = {bytes_of_str(name), bytes_of_str(text)};
    index_set_watches(r->ix, &w, 1);
}

static inline enum error_code read_some(struct rig *r, const char *name,
                                        struct index_watch_place *place, size_t limit,
                                        struct index_watch_transition *out, size_t *n)
{
    return index_watch_read(r->ix, bytes_of_str(name), place, limit, 0, out, n, place, &r->err);
}

/* The events after `place`, as "+1 -2" in order; moves it. */
static inline const char *events_after(struct rig *r, const char *name,
                                       struct index_watch_place *place)
{
    static char text[1024];
    struct index_watch_transition e[PAGE_MAX];
    size_t n = 0, len = 0;
    text[0] = '\0';
    do {
        assert_int_equal(read_some(r, name, place, PAGE_MAX, e, &n), ERR_OK);
        for (size_t i = 0; i < n; i++)
            len += (size_t)snprintf(text + len, sizeof text - len, "%s%c%llu", len ? " " : "",
                                    e[i].enter ? '+' : '-', (unsigned long long)e[i].member);
    } while (n > 0 || place->from != INDEX_WATCH_AFTER);
    return text;
}

static inline void end(struct rig *r, uint64_t log_index)
{
    index_end_entry(r->ix, log_index, (msec_t)log_index * 1000);
    rig_publish(r);
}

static inline struct index_watch_place from_all(void)
{
    return (struct index_watch_place){.from = INDEX_WATCH_ALL};
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)

#endif
