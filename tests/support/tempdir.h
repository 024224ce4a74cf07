/* A temporary folder for one test, removed with its contents. Aborts the test on failure. */
#ifndef TESTS_TEMPDIR_H
#define TESTS_TEMPDIR_H

/* Makes a new folder below $TMPDIR (or /tmp); the path is freed by tempdir_remove. */
char *tempdir_make(void);
void tempdir_remove(char *path);
/* "<dir>/<name>" in a static buffer, overwritten by the next call. */
const char *tempdir_path(const char *dir, const char *name);

#endif
