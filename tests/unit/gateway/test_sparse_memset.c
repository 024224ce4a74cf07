/* The build names the function sparse_memset here, so that the sanitizers can check it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>

#include <cmocka.h>

void *sparse_memset(void *to, int byte, size_t len);

enum { SIZE = 128 * 1024, LARGEST_PAGE = 64 * 1024 };

static size_t pick(size_t n)
{
    static uint64_t state = 1;
    state = state * 6364136223846793005U + 1442695040888963407U;
    return (size_t)(state >> 33) % n;
}

static void test_it_gives_the_result_of_memset(void **state)
{
    static uint8_t ours[SIZE], model[SIZE];
    (void)state;
    for (int round = 0; round < 3000; round++) {
        size_t from = 1 + pick(9000), len = pick(100000);
        int byte = pick(20) ? 0 : 7;
        const size_t spots[] = {from - 1, from, from + len - 1, from + len, pick(SIZE)};
        for (size_t i = 0; i < sizeof spots / sizeof *spots; i++)
            ours[spots[i]] = model[spots[i]] = (uint8_t)pick(2);
        memset(model + from, byte, len);
        assert_ptr_equal(sparse_memset(ours + from, byte, len), ours + from);
        assert_int_equal(memcmp(ours, model, SIZE), 0);
    }
}

static void test_it_writes_no_page_of_zeros(void **state)
{
    uint8_t *pool = mmap(NULL, SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    (void)state;
    assert_int_equal(mprotect(pool, LARGEST_PAGE, PROT_READ), 0);
    pool[LARGEST_PAGE] = 1;
    (void)sparse_memset(pool, 0, (size_t)80 * 1024);
    assert_int_equal(pool[LARGEST_PAGE], 0);
    assert_int_equal(munmap(pool, SIZE), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_it_gives_the_result_of_memset),
                                       cmocka_unit_test(test_it_writes_no_page_of_zeros)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
