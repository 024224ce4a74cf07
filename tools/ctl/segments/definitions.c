#include "definitions.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void definitions_show_change(const char *done, const struct oneid_catalogue *c)
{
    (void)printf("%s (version %" PRIu64 ")", done, c->version);
    for (size_t i = 0; i < c->n_pending; i++)
        (void)printf("%s%u", i ? ", " : "; still syncing to shards ", c->pending[i]);
    (void)printf("\n");
}

int definitions_change(const struct options *o, const char *done,
                       void (*emit)(struct emit *e, const struct oneid_result *r),
                       struct oneid_call *call)
{
    struct oneid_result *r = session_wait(call);
    const struct oneid_catalogue *c = oneid_result_catalogue(r);
    if (c && o->json) {
        struct emit e;
        emit_init(&e, stdout);
        emit(&e, r);
    } else if (c) {
        definitions_show_change(done, c);
    }
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

int definitions_run(const struct options *o, const struct definitions_verb *verbs,
                    const char *expected)
{
    const char *command = o->command->name;
    const struct definitions_verb *v = verbs;
    while (v->name && strcmp(v->name, o->args[0]) != 0)
        v++;
    if (!v->name) {
        complain("%s: expected %s", command, expected);
        return EXIT_USAGE;
    }
    size_t n = o->n_args - 1;
    if (n < v->least || n > v->most) {
        complain("%s %s: %s (quote names and expressions; see %s --help)", command, v->name,
                 n < v->least ? "something is missing" : "too many arguments", command);
        return EXIT_USAGE;
    }
    struct session s;
    int rc = session_open_interruptible(&s, o);
    if (rc == EXIT_OK)
        rc = v->run(&s, o);
    session_close(&s);
    return rc;
}
