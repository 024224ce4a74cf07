/* export-person: all data of one person in one file. */
#include "commands.h"
#include "person.h"
#include "session.h"

#include <base/clock.h>
#include <base/whole_file.h>
#include <exporter/person_file.h>

#include <sys/stat.h>

static void warn_of_others(struct oneid_client *c, uint64_t person)
{
    struct others others = {0};
    struct oneid_result *graph = session_wait(oneid_graph_of(c, NULL, person, 0));
    others.is_partial = !oneid_result_graph(graph);
    struct oneid_result *links = others.is_partial ? NULL : others_of_graph(c, graph, &others);
    others_show(stderr, &others, true);
    oneid_result_free(links);
    oneid_result_free(graph);
}

static int gather(struct person_file *f, const struct options *o)
{
    struct session s;
    int rc = session_open_interruptible(&s, o);
    if (rc == EXIT_OK && s.config)
        (void)clock_set_timezone(s.config->timezone); /* each time shows its offset */
    while (rc == EXIT_OK && f->step != PERSON_FILE_DONE) {
        struct oneid_result *r = session_wait(person_file_ask(f, s.client));
        enum oneid_code code = person_file_take(f, r);
        if (code != ONEID_OK) {
            complain_code(code, f->text);
            rc = EXIT_PROBLEM;
        }
        oneid_result_free(r);
    }
    if (rc == EXIT_OK && !f->left_out) /* a restricted key gets no graph */
        warn_of_others(s.client, f->person);
    session_close(&s);
    return rc;
}

static int run_export_person(const struct options *o)
{
    struct person_key key;
    struct whole_file file = {0};
    struct error err;
    if (!person_parse_key(o->args[0], &key))
        return EXIT_USAGE;
    struct person_file f = {.id = key.id, .one_id = key.one_id};
    bool has_failed = o->out && whole_file_open(&file, o->out, S_IRUSR | S_IWUSR, &err) != ERR_OK;
    int rc = has_failed ? EXIT_PROBLEM : gather(&f, o);
    if (rc == EXIT_OK) {
        (void)fwrite(f.head.data, 1, f.head.len, o->out ? file.out : stdout);
        (void)fwrite(f.history.data, 1, f.history.len, o->out ? file.out : stdout);
        has_failed = o->out && whole_file_keep(&file, &err) != ERR_OK;
    }
    if (has_failed)
        complain("%s", err.msg);
    whole_file_drop(&file);
    person_file_close(&f);
    return has_failed ? EXIT_PROBLEM : rc;
}

static const struct command_option EXPORT_PERSON_OPTIONS[] = {
    OPTION_TEXT("out", "FILE", out, "write this file, which only its owner may read"), OPTIONS_END};
COMMAND(EXPORT_PERSON_COMMAND, "export-person", "KEY", "Export all data of one person as JSON",
        .run = run_export_person, .n_args = 1,
        .about = "KEY is ns:value or a One-ID. It needs an admin's key, and is audited.",
        .options = EXPORT_PERSON_OPTIONS);
