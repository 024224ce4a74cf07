/* For the tests of the store. Include cmocka first. */
#ifndef TESTS_STORE_RIG_H
#define TESTS_STORE_RIG_H

#include <store/store.h>

/* A writer that waits for a reader must fold, or the reader has ever more runs to read. */
static inline void fold_all(struct store *s)
{
    bool is_done;
    assert_true(store_fold_begin(s));
    assert_int_equal(store_fold_step(s, UINT64_MAX, &is_done, NULL), ERR_OK);
    store_refresh(s);
    (void)store_retire(s);
}

#endif
