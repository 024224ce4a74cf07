/* automation: the steps that the cluster takes once for each person. */
#include "automation_show.h"
#include "campaign.h"
#include "commands.h"
#include "webhook.h"
#include "definitions.h"
#include "local/processes.h"
#include "people/person.h"
#include "reviewed.h"
#include "template.h"

#include <baseline/baseline.h>
#include <client/campaigns.h>

#include <inttypes.h>

static int store(struct session *s, const struct options *o, struct review *r)
{
    int rc = reviewed_run(s, o, r);
    if (rc != EXIT_OK)
        return rc;
    struct baseline b = {.client = s->client, .name = r->change.name};
    baseline_wait(&b);
    (void)fflush(stdout);
    if (b.code != ONEID_OK)
        complain("note: it has not begun yet (%s); a gateway will begin it", b.reason);
    return EXIT_OK;
}

static int define(struct session *s, const struct options *o)
{
    struct arena arena = {0};
    struct buf text = {0};
    struct automation a;
    struct error err;
    struct review r;
    int rc = EXIT_PROBLEM;
    const bool is_read = definitions_read_file(o->args[2], &text, &err) == ERR_OK;
    const struct cluster_config *config = is_read && s->config ? webhooks_fetch(s, &arena) : NULL;
    if (!is_read || review_read(o->args[1], buf_bytes(&text), config, &arena, &a, &err) != ERR_OK ||
        template_copy(s, config, &a, &arena, &err) != ERR_OK) {
        definitions_complain_of_file(o->args[2], o->args[1], err.msg);
    } else if (o->dry_run) {
        review_start_dry_run(&r, &arena, &a, config, o->leave_out, o->let_in);
        rc = reviewed_run(s, o, &r);
    } else {
        review_start_define(&r, &arena, &a, config, o->leave_out, o->let_in);
        rc = store(s, o, &r);
    }
    buf_free(&text);
    arena_close(&arena);
    return rc;
}

static int show(struct session *s, const struct options *o)
{
    struct arena arena = {0};
    struct review r;
    review_start_show(&r, &arena, o->args[1], o->days, o->of,
                      s->config ? webhooks_fetch(s, &arena) : NULL);
    int rc = reviewed_run(s, o, &r);
    arena_close(&arena);
    return rc;
}

static int list(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(oneid_automations(s->client, NULL, 0));
    const struct oneid_automations *all = oneid_result_automations(r);
    struct arena arena = {0};
    struct emit e;
    emit_init(&e, stdout);
    if (all && o->json)
        review_emit_list(&e, all, webhooks_fetch(s, &arena));
    else if (all)
        automation_show_list(all);
    arena_close(&arena);
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static int hold(struct session *s, const struct options *o)
{
    const char *reason = o->n_args > 2 ? o->args[2] : NULL;
    int rc = definitions_change(o, "paused", segments_emit_change,
                                oneid_automation_pause(s->client, o->args[1], reason, 0));
    (void)fflush(stdout);
    if (rc == EXIT_OK && !o->json)
        complain("note: people who match only during the pause will not enter");
    return rc;
}

static int resume(struct session *s, const struct options *o)
{
    return reviewed_change(s, o, REVIEW_RESUME);
}

static int drop(struct session *s, const struct options *o)
{
    return definitions_change(o, "dropped", segments_emit_change,
                              oneid_automation_drop(s->client, o->args[1], 0));
}

/* --- a test message, which the gateway with the lease sends --- */

struct mailbox {
    uint32_t version;
    char text[512];
};

/* Writes `text`, or only reads if that is NULL. */
static int use_mailbox(struct session *s, const char *text, struct mailbox *m)
{
    struct oneid_result *r =
        session_wait(text ? oneid_bookmark_set(s->client, AUTOMATION_TEST_BOOKMARK,
                                               oneid_str_of(text), m->version, 0)
                          : oneid_bookmarks(s->client, AUTOMATION_TEST_BOOKMARK, 0));
    const struct oneid_bookmarks *all = oneid_result_bookmarks(r);
    if (all && all->n_bookmarks > 0) {
        m->version = all->bookmarks[0]->version;
        (void)snprintf(m->text, sizeof m->text, "%s", all->bookmarks[0]->value.data);
    }
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static int ask_for_test(struct session *s, const struct options *o, struct mailbox *m)
{
    struct person_key key;
    struct automation_test valid;
    const bool is_campaign = o->command == &CAMPAIGN_COMMAND;
    char text[sizeof m->text];
    if (!person_parse_key(o->args[3], &key))
        return EXIT_USAGE;
    struct oneid_result *r = session_wait(oneid_get(s->client, key.id, key.one_id, 0));
    int rc = result_check(r);
    (void)snprintf(text, sizeof text, "ask %s %s %016" PRIx64, o->args[1], o->args[2],
                   rc == EXIT_OK ? oneid_result_profile(r)->one_id : 0);
    oneid_result_free(r);
    if (!automation_read_test(bytes_of_str(text), &valid) || strcmp(valid.step, o->args[2]) != 0) {
        complain(is_campaign
                     ? "campaign test: expected the names of a campaign and of its step"
                     : "automation test: expected the names of an automation and of its step");
        return EXIT_USAGE;
    }
    r = session_wait(is_campaign ? campaigns_get(s->client, o->args[1], 0)
                                 : oneid_automations(s->client, o->args[1], 0));
    rc = rc == EXIT_OK ? result_check(r) : rc;
    oneid_result_free(r);
    if (rc == EXIT_OK)
        rc = use_mailbox(s, NULL, m);
    return rc == EXIT_OK ? use_mailbox(s, text, m) : rc;
}

/* The gateway writes twice: it takes the request, and it answers. */
int automation_send_test(struct session *s, const struct options *o)
{
    enum { WRITE_WAIT_MS = 30000 };
    struct mailbox m = {0};
    struct emit e;
    int rc = ask_for_test(s, o, &m);
    const uint32_t asked = m.version;
    const msec_t asked_ms = clock_mono_ms();
    while (rc == EXIT_OK && m.version < asked + 2 &&
           clock_mono_ms() < asked_ms + (msec_t)(m.version - asked + 1) * WRITE_WAIT_MS) {
        processes_rest();
        rc = use_mailbox(s, NULL, &m);
    }
    if (rc != EXIT_OK)
        return rc;
    char *reason = strchr(m.text, ' ');
    const char *outcome = m.text;
    if (reason)
        *reason++ = '\0';
    if (m.version != asked + 2 || !reason || strcmp(outcome, "ask") == 0 ||
        strcmp(outcome, "taken") == 0) {
        complain("%s", m.version == asked
                           ? "no gateway runs automations, so nothing was sent; see oneidctl check"
                           : "the gateway's answer is missing; the message may have been sent");
        return EXIT_PROBLEM;
    }
    if (o->json) {
        e = emit_begin(stdout);
        emit_string(&e, "outcome", outcome);
        emit_string(&e, "reason", reason);
        emit_end(&e);
    } else {
        (void)printf("%s%s%s\n", outcome, *reason ? ": " : "", reason);
    }
    return strcmp(outcome, "done") == 0 ? EXIT_OK : EXIT_PROBLEM;
}

static int run_automation(const struct options *o)
{
    static const struct definitions_verb VERBS[] = {
        {"define", 2, 2, define},
        {"list", 0, 0, list},
        {"show", 1, 1, show},
        {"pause", 1, 2, hold},
        {"resume", 1, 1, resume},
        {"drop", 1, 1, drop},
        {"test", 3, 3, automation_send_test},
        {"results", 1, 1, campaign_show_results},
        {"end", 1, 1, campaign_end_automation},
        {NULL, 0, 0, NULL},
    };
    const bool resumes = strcmp(o->args[0], "resume") == 0;
    if (!reviewed_has_one_choice(o))
        return EXIT_USAGE;
    if ((o->dry_run || o->leave_out || o->let_in) && !resumes &&
        strcmp(o->args[0], "define") != 0) {
        complain("automation: only define and resume take --dry-run, --leave-out and --let-in");
        return EXIT_USAGE;
    }
    const bool is_results = strcmp(o->args[0], "results") == 0;
    if (!definitions_allow(o, o->skip, "resume", "--skip") ||
        !definitions_allow(o, o->from || o->to, "results", "--from and --to"))
        return EXIT_USAGE;
    if (((o->days && !is_results) || o->of) && strcmp(o->args[0], "show") != 0) {
        complain("automation: only show takes --days and --of; results takes --days");
        return EXIT_USAGE;
    }
    return definitions_run(o, VERBS,
                           "define, list, show, results, test, pause, resume, end or drop");
}

static const struct command_option AUTOMATION_OPTIONS[] = {
    OPTION_FLAG("dry-run", dry_run,
                "define: check it and count who would begin, but change nothing\n"
                "resume: count who would enter, and the overdue steps"),
    OPTION_FLAG("leave-out", leave_out,
                "define: those whom an edit would let enter get nothing\n"
                "resume: those who wait to enter get nothing"),
    OPTION_FLAG("let-in", let_in, "define: those whom an edit would let enter do so"),
    OPTION_DAYS("show: the effect up to so many days after a step (default: 7)\n"
                "results: count so many days after each entry"),
    OPTION_TEXT("from", "DATE", from, "results: only entries from this day on"),
    OPTION_TEXT("to", "DATE", to, "results: only entries up to this day"),
    OPTION_ONCE("skip", "A,B,...", skip,
                "resume: skip the people whom a provider refuses with these codes"),
    OPTION_ONCE("of", "EVENT.FIELD", of,
                "show: the effect on this event and field (default: order.amount)"),
    OPTIONS_END};
static const char AUTOMATION_ABOUT[] =
    "An automation gives points, tags and traits, or posts to a webhook, once for each person who\n"
    "meets its condition. A gateway runs it. FILE is YAML or JSON; - is standard input.\n"
    "\n"
    "  automation define NAME FILE     starts it, or edits it\n"
    "  automation list                 lists all automations with their states\n"
    "  automation show NAME            shows the people at each step, and its effect\n"
    "  automation results NAME         shows its sales, its cost and its extra sales\n"
    "  automation test NAME STEP KEY   sends that step's post to one person, and records nothing\n"
    "  automation pause NAME [REASON]  holds all its steps back\n"
    "  automation resume NAME          goes on with those who are due; lifts the brake for today\n"
    "  automation end NAME             frees its place, and lists it among the ended campaigns\n"
    "  automation drop NAME            deletes it; people keep the steps that they had";
COMMAND(AUTOMATION_COMMAND, "automation", "VERB",
        "Automations: define, list, show, results, test, pause, end, ...", .run = run_automation,
        .n_args = 1, .takes_more = true, .about = AUTOMATION_ABOUT, .options = AUTOMATION_OPTIONS);
