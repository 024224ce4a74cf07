#include <base/logger.h>

#include "tempdir.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void read_file(const char *path, char *out, size_t cap)
{
    FILE *f = fopen(path, "r");
    assert_non_null(f);
    out[fread(out, 1, cap - 1, f)] = '\0';
    (void)fclose(f);
}

static void test_logger_writes_one_line_an_event(void **state)
{
    (void)state;
    char *dir = tempdir_make();
    const char *path = tempdir_path(dir, "x.log");
    struct log *log;
    struct error err;
    char text[4096] = "";
    assert_int_equal(log_open(path, "node-1", LOG_LEVEL_INFO, &log, &err), ERR_OK);
    log_event(log, LOG_LEVEL_INFO, "started", "shard=%d text=\"%s\"", 3, "two\nlines");
    log_event(log, LOG_LEVEL_DEBUG, "hidden", "x=%d", 1);
    log_event(NULL, LOG_LEVEL_ERROR, "nowhere", "x=%d", 1);
    char longer[3000];
    memset(longer, 'y', sizeof longer - 1);
    longer[sizeof longer - 1] = '\0';
    log_event(log, LOG_LEVEL_ERROR, "long", "%s", longer);
    read_file(path, text, sizeof text);
    assert_non_null(strstr(text, "info node-1 started shard=3 text=\"two lines\"\n"));
    assert_null(strstr(text, "hidden"));
    assert_int_equal(text[strlen(text) - 1], '\n');
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    log_close(log);
    tempdir_remove(dir);
}

static void test_logger_reopen_follows_a_rotation(void **state)
{
    (void)state;
    char *dir = tempdir_make();
    char path[512], old[512], text[4096] = "";
    (void)snprintf(path, sizeof path, "%s", tempdir_path(dir, "x.log"));
    (void)snprintf(old, sizeof old, "%s", tempdir_path(dir, "x.log.1"));
    struct log *log;
    struct error err;
    assert_int_equal(log_open(path, "r", LOG_LEVEL_INFO, &log, &err), ERR_OK);
    log_event(log, LOG_LEVEL_INFO, "before", "n=%d", 1);
    assert_int_equal(rename(path, old), 0);
    assert_int_equal(log_reopen(log, &err), ERR_OK);
    log_event(log, LOG_LEVEL_INFO, "after", "n=%d", 2);
    read_file(path, text, sizeof text);
    assert_non_null(strstr(text, "after"));
    assert_null(strstr(text, "before"));
    log_close(log);
    tempdir_remove(dir);
}

static void test_logger_outlasts_a_file_that_blocks(void **state)
{
    (void)state;
    enum { LINES = 1000 };
    static char text[1 << 20];
    char *dir = tempdir_make();
    const char *path = tempdir_path(dir, "fifo");
    struct log *log;
    size_t len = 0, kept = 0, dropped = 0, more = 0;
    assert_int_equal(mkfifo(path, 0600), 0);
    int fd = open(path, O_RDWR);
    assert_int_equal(log_open(path, "r", LOG_LEVEL_INFO, &log, NULL), ERR_OK);
    assert_int_equal(log_never_block(log, NULL), ERR_OK);
    for (int i = 0; i < LINES; i++)
        log_event(log, LOG_LEVEL_INFO, "line", "n=%0500d", i);
    for (; more < LINES && !strstr(text, "log_lines_dropped"); more++) {
        ssize_t n = read(fd, text + len, sizeof text - 1 - len);
        assert_true(n > 0);
        len += (size_t)n;
        log_event(log, LOG_LEVEL_INFO, "line", "n=%0500d", 0);
    }
    log_close(log);
    assert_int_equal(write(fd, "", 1), 1);
    assert_true(read(fd, text + len, sizeof text - 1 - len) > 0);
    for (const char *at = text; (at = strstr(at, " line n=")); at++)
        kept++;
    for (const char *at = text; (at = strstr(at, " lines=")); at++)
        dropped += strtoul(at + strlen(" lines="), NULL, 10);
    assert_true(dropped > 0);
    assert_int_equal(kept + dropped, LINES + more);
    (void)close(fd);
    tempdir_remove(dir);
}

struct drain {
    int fd;
    char text[1 << 20];
};

static void *read_to_the_end(void *drain)
{
    struct drain *d = drain;
    size_t len = 0;
    for (ssize_t n; (n = read(d->fd, d->text + len, sizeof d->text - 1 - len)) > 0;)
        len += (size_t)n;
    return NULL;
}

static void test_logger_counts_dropped_lines_at_its_end(void **state)
{
    (void)state;
    enum { LINES = 1000 };
    static struct drain d;
    char *dir = tempdir_make();
    const char *path = tempdir_path(dir, "fifo");
    struct log *log;
    pthread_t thread;
    size_t n = 0;
    assert_int_equal(mkfifo(path, 0600), 0);
    d.fd = open(path, O_RDONLY | O_NONBLOCK);
    assert_int_equal(fcntl(d.fd, F_SETFL, 0), 0);
    assert_int_equal(log_open(path, "r", LOG_LEVEL_INFO, &log, NULL), ERR_OK);
    assert_int_equal(log_never_block(log, NULL), ERR_OK);
    for (int i = 0; i < LINES; i++)
        log_event(log, LOG_LEVEL_INFO, "line", "n=%0500d", i);
    assert_int_equal(pthread_create(&thread, NULL, read_to_the_end, &d), 0);
    log_close(log);
    assert_int_equal(pthread_join(thread, NULL), 0);
    for (const char *at = d.text; (at = strstr(at, " line n=")); at++)
        n++;
    assert_true(n < LINES);
    for (const char *at = d.text; (at = strstr(at, " lines=")); at++)
        n += strtoul(at + strlen(" lines="), NULL, 10);
    assert_int_equal(n, LINES);
    (void)close(d.fd);
    tempdir_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_logger_writes_one_line_an_event),
        cmocka_unit_test(test_logger_reopen_follows_a_rotation),
        cmocka_unit_test(test_logger_outlasts_a_file_that_blocks),
        cmocka_unit_test(test_logger_counts_dropped_lines_at_its_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
