/* campaign: steps for an audience that is drawn once. */
#include "campaign.h"

#include "automation_show.h"
#include "commands.h"
#include "definitions.h"
#include "reviewed.h"
#include "show.h"
#include "template.h"
#include "webhook.h"

#include <base/grid.h>
#include <base/iso_time.h>
#include <formats/names.h>
#include <review/campaigns.h>
#include <review/results.h>

#include <jansson.h>

static int refuse(const struct error *err)
{
    complain("%s", err->msg);
    return EXIT_PROBLEM;
}

/* Prints the campaign's state after the change. */
static int change(const struct options *o, struct oneid_call *call)
{
    struct oneid_result *r = session_wait(call);
    const Oneid__V1__Campaign *c = campaigns_first(r);
    struct emit e;
    emit_init(&e, stdout);
    if (c && o->json)
        campaigns_emit_change(&e, r);
    else if (c && c->state == CAMPAIGN_SCHEDULED)
        (void)printf("scheduled for %s\n", iso_time_local(c->at_ms).text);
    else if (c)
        (void)puts(campaign_state_name(c->state));
    (void)fflush(stdout);
    const int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static int count(struct session *s, const struct options *o, struct oneid_call *trial,
                 const struct cluster_config *config, struct arena *arena)
{
    struct oneid_result *r = session_wait(trial);
    struct review review;
    struct error err;
    int rc = oneid_result_code(r) == ONEID_OK ? EXIT_OK : result_check(r);
    if (rc == EXIT_OK)
        rc = campaigns_start_dry_run(&review, r, false, arena, config, &err) == ERR_OK
                 ? reviewed_run(s, o, &review)
                 : refuse(&err);
    oneid_result_free(r);
    return rc;
}

static bool admits_messages(struct session *s, const struct automation *a,
                            const struct cluster_config *config, struct arena *arena)
{
    struct review review;
    review_start_messages(&review, arena, a, config);
    return reviewed_gather(s, &review) == EXIT_OK;
}

static int define(struct session *s, const struct options *o)
{
    struct arena arena = {0};
    struct buf text = {0};
    struct automation a;
    struct error err;
    int rc = EXIT_PROBLEM;
    const bool is_read = definitions_read_file(o->args[2], &text, &err) == ERR_OK;
    const struct cluster_config *config = is_read && s->config ? webhooks_fetch(s, &arena) : NULL;
    if (!is_read ||
        review_read_campaign(o->args[1], buf_bytes(&text), config, &arena, &a, &err) != ERR_OK ||
        template_copy(s, config, &a, &arena, &err) != ERR_OK) {
        definitions_complain_of_file(o->args[2], o->args[1], err.msg);
    } else if (admits_messages(s, &a, config, &arena)) {
        struct oneid_call *call = campaigns_define(s->client, o->args[1], 0,
                                                   (const char *)a.text.data, NULL, o->dry_run, 0);
        rc = o->dry_run ? count(s, o, call, config, &arena) : change(o, call);
    }
    buf_free(&text);
    arena_close(&arena);
    return rc;
}

static void show_figure(FILE *rows, const json_t *figure)
{
    if (json_is_number(figure))
        (void)fprintf(rows, "%.0f\t", json_number_value(figure));
    else
        (void)fputs("-\t", rows);
}

static void show_row(FILE *rows, const Oneid__V1__Campaign *c)
{
    static const char *const KEYS[] = {"sent", "bought", "sales"};
    json_t *figures = json_loads(c->figures, 0, NULL);
    show_text(rows, oneid_str_of(c->name));
    (void)fprintf(rows, "\t%s\t%s\t", campaign_state_name(c->state), iso_time_date(c->day).text);
    for (size_t i = 0; i < sizeof KEYS / sizeof *KEYS; i++)
        show_figure(rows, json_object_get(figures, KEYS[i]));
    show_figure(rows, json_object_get(json_object_get(figures, "extra_sales"), "value"));
    show_text(rows, oneid_str_of(c->title));
    (void)fputs(*c->title && *c->reason ? ": " : "", rows);
    show_text(rows, oneid_str_of(c->reason));
    (void)fputc('\n', rows);
    json_decref(figures);
}

static void show_page(const Oneid__V1__CampaignPage *page)
{
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "<  <  <  >  >  >  >  <");
    if (page->n_campaigns > 0)
        (void)fputs("name\tstate\tday\tsent\tbought\tsales\textra sales\ttitle\n", rows);
    for (size_t i = 0; i < page->n_campaigns; i++)
        show_row(rows, page->campaigns[i]);
    grid_end(&g);
    if (page->n_campaigns > 0)
        (void)puts("These figures are stored; 'oneidctl campaign results NAME' has the latest.");
    (void)fflush(stdout);
    if (*page->cursor)
        complain("note: there may be more: --cursor %s", page->cursor);
}

static int list(struct session *s, const struct options *o)
{
    const struct campaigns_filter f = {o->from, o->to, o->owner, o->state, o->cursor, o->limit};
    Oneid__V1__CampaignQuery q;
    struct error err;
    struct emit e;
    if (campaigns_read_filter(&f, &q, &err) != ERR_OK) {
        complain("campaign list: %s", err.msg);
        return EXIT_USAGE;
    }
    struct oneid_result *r = session_wait(campaigns_list(s->client, &q, 0));
    emit_init(&e, stdout);
    if (campaigns_of(r) && o->json)
        campaigns_emit_list(&e, r);
    else if (campaigns_of(r))
        show_page(campaigns_of(r));
    const int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static int show(struct session *s, const struct options *o)
{
    struct oneid_result *r = session_wait(campaigns_get(s->client, o->args[1], 0));
    struct arena arena = {0};
    struct review review;
    struct error err;
    struct emit e;
    int rc = result_check(r);
    if (rc == EXIT_OK)
        rc = campaigns_start_show(&review, r, &arena, s->config ? webhooks_fetch(s, &arena) : NULL,
                                  &err) == ERR_OK
                 ? reviewed_gather(s, &review)
                 : refuse(&err);
    emit_init(&e, stdout);
    if (rc == EXIT_OK && o->json)
        campaigns_emit_show(&e, r, &review);
    else if (rc == EXIT_OK)
        automation_show_review(&review);
    arena_close(&arena);
    oneid_result_free(r);
    return rc;
}

int campaign_show_results(struct session *s, const struct options *o)
{
    struct arena arena = {0};
    struct buf text = {0};
    struct results r;
    struct emit e;
    results_start(&r, &arena,
                  &(struct results_query){.name = o->args[1],
                                          .is_campaign = o->command == &CAMPAIGN_COMMAND,
                                          .days = o->days,
                                          .from = o->from,
                                          .to = o->to,
                                          .now_ms = clock_wall_ms()});
    const int rc = reviewed_gather(s, &r.review);
    emit_init(&e, stdout);
    if (rc == EXIT_OK && o->json) {
        results_emit(&e, &r);
    } else if (rc == EXIT_OK) {
        results_format(&r, &text);
        (void)fwrite(text.data, 1, text.len, stdout);
    }
    buf_free(&text);
    arena_close(&arena);
    return rc;
}

static int hold(struct session *s, const struct options *o)
{
    return change(o, campaigns_pause(s->client, o->args[1], o->n_args > 2 ? o->args[2] : NULL, 0));
}

static int resume(struct session *s, const struct options *o)
{
    const char *codes[NAMES_MAX];
    struct arena arena = {0};
    size_t n = 0;
    int rc = EXIT_USAGE;
    if (!o->skip || names_split(&arena, o->skip, codes, NAMES_MAX, &n))
        rc = change(o, campaigns_resume(s->client, o->args[1], 0, codes, n, NULL, 0));
    else
        complain("campaign: --skip takes up to %d codes, with commas between them", NAMES_MAX);
    arena_close(&arena);
    return rc;
}

static int end(struct session *s, const struct options *o)
{
    return change(o, campaigns_end(s->client, o->args[1], 0, 0));
}

int campaign_end_automation(struct session *s, const struct options *o)
{
    return change(o, campaigns_end_automation(s->client, o->args[1], 0));
}

static int drop(struct session *s, const struct options *o)
{
    return change(o, campaigns_drop(s->client, o->args[1], 0, 0));
}

static int run_campaign(const struct options *o)
{
    static const struct definitions_verb VERBS[] = {
        {"define", 2, 2, define},
        {"list", 0, 0, list},
        {"show", 1, 1, show},
        {"results", 1, 1, campaign_show_results},
        {"pause", 1, 2, hold},
        {"resume", 1, 1, resume},
        {"end", 1, 1, end},
        {"drop", 1, 1, drop},
        {"test", 3, 3, automation_send_test},
        {NULL, 0, 0, NULL},
    };
    const bool filters = o->from || o->to || o->owner || o->state || o->limit || o->cursor;
    if (!definitions_allow(o, o->dry_run, "define", "--dry-run") ||
        !definitions_allow(o, o->days, "results", "--days") ||
        !definitions_allow(o, o->skip, "resume", "--skip") ||
        !definitions_allow(o, filters, "list", "a filter, --limit and --cursor"))
        return EXIT_USAGE;
    return definitions_run(o, VERBS,
                           "define, list, show, results, test, pause, resume, end or drop");
}

static const struct command_option CAMPAIGN_OPTIONS[] = {
    OPTION_FLAG("dry-run", dry_run, "define: check it and count its messages, but change nothing"),
    OPTION_DAYS("results: count so many days after each entry (default: 7)"),
    OPTION_ONCE("skip", "A,B,...", skip,
                "resume: skip the people whom a provider refuses with these codes"),
    OPTION_TEXT("from", "DATE", from, "list: only campaigns from this day on"),
    OPTION_TEXT("to", "DATE", to, "list: only campaigns up to this day"),
    OPTION_ONCE("owner", "NAME", owner, "list: only those of this owner, such as account:li"),
    OPTION_ONCE("state", "STATE", state, "list: only draft, scheduled, running, paused or ended"),
    OPTION_LIMIT("list: the most on the page (default: 100; at most 1000)"),
    OPTION_TEXT("cursor", "CURSOR", cursor, "list: go on after an earlier page"),
    OPTIONS_END};
static const char CAMPAIGN_ABOUT[] =
    "A campaign draws its audience once, and takes those people through its steps. A gateway runs\n"
    "it. FILE is YAML or JSON; - is standard input.\n"
    "\n"
    "  campaign define NAME FILE     schedules it, or edits it; without `at` it is a draft\n"
    "  campaign list                 lists campaigns from the latest day, with their sales\n"
    "  campaign show NAME            shows the people at each step\n"
    "  campaign results NAME         shows its sales, its cost and its extra sales\n"
    "  campaign test NAME STEP KEY   sends that step's message to one person, and records nothing\n"
    "  campaign pause NAME [REASON]  holds all its steps back\n"
    "  campaign resume NAME          goes on with those who are due\n"
    "  campaign end NAME             takes no more steps, and keeps its results\n"
    "  campaign drop NAME            deletes it; its name cannot be used again";
COMMAND(CAMPAIGN_COMMAND, "campaign", "VERB",
        "Campaigns: define, list, show, results, test, pause, end, ...", .run = run_campaign,
        .n_args = 1, .takes_more = true, .about = CAMPAIGN_ABOUT, .options = CAMPAIGN_OPTIONS);
