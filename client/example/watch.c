/* Prints the phone of each member who enters or leaves a saved segment, until the segment is
 * dropped. After kill -9 it may repeat its last batch, but it loses nothing. */
#include <oneid/segments.h>

#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Prints the batch, and only then replaces the cursor file, atomically. */
static void handle(const struct oneid_result *r, const char *path)
{
    const struct oneid_transitions *batch = oneid_result_transitions(r);
    for (size_t i = 0; i < batch->n_transitions; i++) {
        const struct oneid_transition *t = batch->transitions[i];
        printf("%s %s\n", t->enter ? "enter" : "leave", t->n_ids ? t->ids[0].value.data : "-");
        if (fflush(stdout) != 0)
            err(1, "cannot print");
    }
    char next[4200];
    snprintf(next, sizeof next, "%s.new", path);
    FILE *f = fopen(next, "w");
    if (!f || fputs(oneid_result_cursor(r), f) < 0 || fflush(f) != 0 || fsync(fileno(f)) != 0 ||
        fclose(f) != 0 || rename(next, path) != 0)
        err(1, "cannot write %s", path);
}

static enum oneid_code watch_once(struct oneid_client *c, const char *segment, const char *path)
{
    char *cursor = NULL;
    FILE *f = fopen(path, "r");
    bool is_empty = f && (getline(&cursor, &(size_t){0}, f) < 0 || cursor[0] == '\0');
    if (f ? fclose(f) != 0 : errno != ENOENT)
        err(1, "cannot read %s", path);
    if (is_empty) { /* that would skip to the present; the router refuses other torn cursors */
        warnx("%s holds no cursor", path);
        free(cursor);
        return ONEID_ERR_INVALID;
    }
    struct oneid_watch_options o = {
        .size = sizeof o, .limit = 100, .namespaces = (const char *[]){"phone"}, .n_namespaces = 1};
    struct oneid_result *r = oneid_wait(oneid_watch(c, segment, cursor ? cursor : "start", &o, 0));
    enum oneid_code code = oneid_result_code(r);
    if (code == ONEID_OK)
        handle(r, path);
    else
        warnx("%s", oneid_result_text(r));
    oneid_result_free(r);
    free(cursor);
    return code;
}

int main(int argc, char **argv)
{
    if (argc < 4)
        errx(2, "usage: watch SEGMENT CURSOR_FILE ROUTER... [ROUTER_KEY...]");
    struct oneid_options o = {
        .size = sizeof o, .key_file = getenv("ONEID_KEY"), .trust_file = getenv("ONEID_TRUST")};
    o.routers = (const char *const *)argv + 3;
    o.n_routers = (size_t)(argc - 3) / (o.key_file ? 2 : 1);
    o.server_keys = o.key_file ? o.routers + o.n_routers : NULL;
    struct oneid_client *client;
    if (oneid_open(&o, &client) != ONEID_OK)
        errx(1, "%s", oneid_error_text());
    for (enum oneid_code code = ONEID_OK; code == ONEID_OK || oneid_is_retryable(code);)
        code = watch_once(client, argv[1], argv[2]);
    oneid_close(client);
    return 1;
}
