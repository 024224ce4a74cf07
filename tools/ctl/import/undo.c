#include "undo.h"

#include "health/ticker.h"
#include "interrupt.h"
#include "session.h"

#include <client/undo.h>
#include <formats/imports.h>

#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>

enum { PAUSE_FIRST_MS = 20, PAUSE_MAX_MS = 500 };

struct undo {
    const struct options *options;
    struct session session;
    struct ticker *ticker;
    uint32_t id;
    struct oneid_result *state, *preview; /* the last answers; NULL: none */
    struct imports_campaigns campaigns;
};

static bool is_file(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && !S_ISDIR(st.st_mode);
}

bool undo_is_meant(const struct options *o)
{
    if (strcmp(o->args[0], "undo") != 0)
        return false;
    uint32_t id;
    if (o->n_args == 2 && !is_file("undo") && !imports_parse_id(bytes_of_str(o->args[1]), &id))
        return true; /* such as the name of the imported file: undo_run asks for the ID */
    for (size_t i = 0; i < o->n_args; i++) {
        if (!is_file(o->args[i]))
            continue;
        if (o->n_args == 2 && !is_file(o->args[1 - i]))
            complain("note: %s is a file here, so these are files to import. To undo an import, "
                     "run the command in another folder",
                     o->args[i]);
        return false;
    }
    return true;
}

/* Takes `r`, and keeps it in `last` if it is an answer. */
static int keep(struct undo *u, struct oneid_result **last, struct oneid_result *r)
{
    if (oneid_result_code(r) == ONEID_OK) {
        oneid_result_free(*last);
        *last = r;
        return EXIT_OK;
    }
    ticker_hush(u->ticker);
    if (interrupted())
        complain("interrupted");
    else if (oneid_result_code(r) == ONEID_ERR_UNDONE)
        complain("%s", oneid_result_text(r));
    else
        complain_code(oneid_result_code(r), oneid_result_text(r));
    oneid_result_free(r);
    return EXIT_PROBLEM;
}

static int make_preview(struct undo *u)
{
    const char *cursor = NULL;
    ticker_say(u->ticker, "working out the preview");
    do {
        struct oneid_call *call = oneid_undo_preview(u->session.client, u->id, cursor, 0);
        if (keep(u, &u->preview, session_wait(call)) != EXIT_OK)
            return EXIT_PROBLEM;
        cursor = oneid_result_cursor(u->preview);
        ticker_say(u->ticker, "working out the preview: %" PRIu64 " people so far",
                   oneid_result_undo_preview(u->preview)->people);
    } while (cursor[0]);
    struct oneid_result *running = session_wait(imports_ask_campaigns(u->session.client));
    imports_take_campaigns(running, &u->campaigns);
    oneid_result_free(running);
    ticker_hush(u->ticker);
    return EXIT_OK;
}

static int show_preview(struct undo *u)
{
    const struct options *o = u->options;
    FILE *out = o->json ? stderr : stdout;
    if (make_preview(u) != EXIT_OK)
        return EXIT_PROBLEM;
    if (o->json && (o->preview || o->yes))
        return EXIT_OK;
    undo_show_import(out, oneid_result_import(u->state));
    undo_show_preview(out, oneid_result_undo_preview(u->preview), &u->campaigns);
    (void)fflush(out);
    return EXIT_OK;
}

static int decide(struct undo *u)
{
    const char *choice = u->options->opt_outs;
    const uint64_t lost = oneid_result_undo_preview(u->preview)->lost_withdrawals;
    if (lost > 0 && !choice) {
        complain("nothing was undone: %" PRIu64 " %s would lose an opt-out. Add --opt-outs keep if "
                 "the import's opt-outs are true, or --opt-outs remove if they are wrong",
                 lost, lost == 1 ? "person" : "people");
        return EXIT_PROBLEM;
    }
    const bool keeps = choice && strcmp(choice, "keep") == 0;
    if (!is_agreed(u->options, "Undo this import? Only importing it again brings it back."))
        return EXIT_PROBLEM;
    interrupt_watch(u->session.client);
    struct oneid_result *r = session_wait(undo_decide(u->session.client, u->id, keeps));
    enum oneid_code code = oneid_result_code(r);
    int rc = code == ONEID_OK ? EXIT_OK : result_check(r); /* a shard may learn of it later */
    if (code == ONEID_ERR_TIMEOUT || code == ONEID_ERR_UNAVAILABLE || code == ONEID_ERR_CANCELLED)
        complain("the undo may have begun; run the command again");
    oneid_result_free(r);
    return rc;
}

static int wait_for_end(struct undo *u)
{
    interrupt_watch(u->session.client);
    for (int pause_ms = PAUSE_FIRST_MS;; pause_ms += pause_ms < PAUSE_MAX_MS ? PAUSE_FIRST_MS : 0) {
        struct oneid_call *call = oneid_undo_progress(u->session.client, u->id, 0);
        if (keep(u, &u->state, session_wait(call)) != EXIT_OK)
            break;
        const struct oneid_import *import = oneid_result_import(u->state);
        if (import->state == ONEID_IMPORT_UNDONE) {
            ticker_hush(u->ticker);
            return EXIT_OK;
        }
        if (oneid_result_is_partial(u->state))
            ticker_say(u->ticker, "waiting for a shard that does not answer; see oneidctl check");
        else if (import->people_left > 0)
            ticker_say(u->ticker, "about %" PRIu64 " people left", import->people_left);
        else
            ticker_say(u->ticker, "trying the links that the import had hindered");
        (void)poll(NULL, 0, pause_ms);
    }
    complain("the undo goes on in the cluster; to wait for it again, run oneidctl import undo "
             "%" PRIu32,
             u->id);
    return EXIT_PROBLEM;
}

static void tell_outcome(const struct undo *u)
{
    const struct oneid_import *import = oneid_result_import(u->state);
    if (!u->options->json) {
        if (import->state == ONEID_IMPORT_UNDONE)
            (void)printf("Import %" PRIu32 " is undone.\n", u->id);
        return;
    }
    struct emit e = emit_begin(stdout);
    emit_bool(&e, "done", import->state == ONEID_IMPORT_UNDONE);
    imports_emit_one(&e, "import", import);
    if (u->preview)
        imports_emit_preview(&e, "preview", oneid_result_undo_preview(u->preview), &u->campaigns);
    else
        emit_null(&e, "preview");
    emit_end(&e);
}

/* An undo that was decided before is only waited for. */
static int carry_out(struct undo *u)
{
    if (keep(u, &u->state, session_wait(oneid_imports(u->session.client, u->id, 0))) != EXIT_OK)
        return EXIT_PROBLEM;
    enum oneid_import_state state = oneid_result_import(u->state)->state;
    bool is_decided = state == ONEID_IMPORT_UNDOING || state == ONEID_IMPORT_UNDONE;
    if ((!is_decided || u->options->preview) && show_preview(u) != EXIT_OK)
        return EXIT_PROBLEM;
    if (u->options->preview)
        return EXIT_OK;
    if (is_decided)
        complain("note: %s", state == ONEID_IMPORT_UNDONE ? "already undone; nothing changes now"
                                                          : "this undo was begun before");
    return is_decided || decide(u) == EXIT_OK ? wait_for_end(u) : EXIT_PROBLEM;
}

/* NULL: the command line is right. */
static const char *find_misuse(const struct options *o, uint32_t *id)
{
    if (o->n_args != 2 || !imports_parse_id(bytes_of_str(o->args[1]), id))
        return "give the ID of one import, not its file; oneidctl imports lists the IDs";
    if (o->map || o->guess || o->out || o->encoding || o->sheet || o->correct || o->earn_again ||
        o->group || o->rejects || o->no_undo || o->backfill || o->news || o->paid || o->new_key)
        return "of the options of an import, it takes only --preview, --opt-outs and --yes";
    if (o->opt_outs && strcmp(o->opt_outs, "keep") != 0 && strcmp(o->opt_outs, "remove") != 0)
        return "--opt-outs is keep or remove";
    return NULL;
}

int undo_run(const struct options *o)
{
    struct undo u = {.options = o};
    const char *misuse = find_misuse(o, &u.id);
    if (misuse) {
        complain("import undo: %s", misuse);
        return EXIT_USAGE;
    }
    int rc = session_open(&u.session, o);
    u.ticker = ticker_open("import undo");
    if (rc == EXIT_OK)
        rc = carry_out(&u);
    ticker_close(u.ticker);
    if (rc == EXIT_OK)
        tell_outcome(&u);
    oneid_result_free(u.state);
    oneid_result_free(u.preview);
    session_close(&u.session);
    return rc;
}
