/* Records the posts that went out after the restored time, so that gateways skip them. The step's
 * own record would take the person past the gifts before it, which the restore has taken back. */
#include "resume_internal.h"

#include <automation/automation.h>
#include <oneid/automations.h>

#include <jansson.h>

#include <stdlib.h>

enum { AT_ONCE = 256 };

struct sent_post {
    json_t *json; /* owns the texts */
    const char *automation, *step, *webhook, *at;
    bool is_of_campaign; /* `automation` is then a campaign's name */
    json_int_t run;
    struct oneid_call *call;
};

static const char *field_of(const struct sent_post *p)
{
    return p->is_of_campaign ? "campaign" : "automation";
}

/* "": the cluster lacks it. */
static const char *event_of(const struct oneid_automations *events, const struct sent_post *p)
{
    return p->is_of_campaign ? events->campaign_event : events->step_event;
}

/* False: the line is no post. */
static bool find_person(struct oneid_client *c, const char *line, struct sent_post *p)
{
    struct oneid_identity id = {0};
    const char *hex = "";
    uint64_t person = 0;
    p->json = json_loads(line, 0, NULL);
    p->is_of_campaign = json_object_get(p->json, "campaign") != NULL;
    if (json_unpack(p->json, "{s?s, s?s%, s?s, s:s, s:s, s:s, s:s, s:I}", "namespace", &id.ns,
                    "value", &id.value.data, &id.value.len, "one_id", &hex, field_of(p),
                    &p->automation, "step", &p->step, "post", &p->webhook, "at", &p->at, "run",
                    &p->run) != 0 ||
        (!id.ns && !oneid_parse(hex, &person))) {
        json_decref(p->json);
        return false;
    }
    p->call = oneid_get(c, id.ns ? &id : NULL, person, 0);
    return true;
}

/* After an earlier restore, the name may have the prefix already. */
static struct oneid_call *record(struct oneid_client *c, const char *event,
                                 const struct sent_post *p, uint64_t person)
{
    char name[AUTOMATION_NAME_MAX + 2], key[AUTOMATION_KEY_SIZE];
    (void)snprintf(name, sizeof name, AUTOMATION_RESTORED_PREFIX "%s",
                   p->automation + strspn(p->automation, AUTOMATION_RESTORED_PREFIX));
    (void)snprintf(key, sizeof key, "%s/%.40s/%u", name, p->step, (unsigned)p->run);
    const char *const texts[][2] = {{"key", key},         {field_of(p), name}, {"step", p->step},
                                    {"post", p->webhook}, {"outcome", "done"}, {"state", "ended"}};
    struct oneid_value fields[AUTOMATION_FIELDS_MAX] = {
        {.name = "run", .type = ONEID_INTEGER, .integer = p->run}};
    struct oneid_event e = {.size = sizeof e,
                            .time = oneid_str_of(p->at),
                            .source = oneid_str_of(STEP_SOURCE),
                            .one_id = person,
                            .name = event,
                            .fields = fields,
                            .n_fields = 1};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        fields[e.n_fields++] = (struct oneid_value){
            .name = texts[i][0], .type = ONEID_TEXT, .text = oneid_str_of(texts[i][1])};
    return oneid_ingest(c, &e, 0);
}

/* The first round takes the people, and the second their records. `rc`: the status so far. */
static int end_batch(struct resuming *r, const struct oneid_automations *events,
                     struct sent_post *batch, size_t n, int rc)
{
    for (size_t i = 0; i < 2 * n; i++) {
        struct sent_post *p = &batch[i % n];
        if (!p->call)
            continue;
        struct oneid_result *answer = session_wait(p->call);
        const enum oneid_code code = oneid_result_code(answer);
        p->call = i < n && code == ONEID_OK ? record(r->session.client, event_of(events, p), p,
                                                     oneid_result_profile(answer)->one_id)
                                            : NULL;
        r->facts.n_left_out += i >= n && code == ONEID_OK;
        if (rc == EXIT_OK && code != ONEID_ERR_NOT_FOUND && code != ONEID_ERR_ERASED)
            rc = result_check(answer);
        if (!p->call)
            json_decref(p->json);
        oneid_result_free(answer);
    }
    return rc;
}

static int record_list(struct resuming *r, const struct oneid_automations *events)
{
    struct sent_post batch[AT_ONCE];
    FILE *file = fopen(r->posts_path, "re");
    char *text = NULL;
    size_t cap = 0, n = 0, line = 1;
    int rc = EXIT_OK;
    for (; file && rc == EXIT_OK && getline(&text, &cap, file) >= 0; line++) {
        if (!find_person(r->session.client, text, &batch[n])) {
            complain("%s, line %zu: this is no post; correct or delete it", r->posts_path, line);
            rc = EXIT_PROBLEM;
        } else if (!*event_of(events, &batch[n++])) {
            complain("the cluster has no %s yet; define it or delete its lines from %s, and run "
                     "this again",
                     field_of(&batch[n - 1]), r->posts_path);
            rc = EXIT_PROBLEM;
        } else if (n == AT_ONCE) {
            rc = end_batch(r, events, batch, n, rc);
            n = 0;
        }
    }
    if (!file || ferror(file)) {
        complain("%s cannot be read; put it back. With an empty file, its posts are sent again",
                 r->posts_path);
        rc = EXIT_PROBLEM;
    }
    if (file)
        (void)fclose(file);
    free(text);
    return end_batch(r, events, batch, n, rc);
}

int resume_leave_out_posts(struct resuming *r)
{
    if (r->note.withdrawals_error)
        complain("note: the archive's later posts could not all be read, so some may come again");
    if (r->note.n_posts == 0)
        return EXIT_OK;
    struct oneid_result *listed = session_wait(oneid_automations(r->session.client, NULL, 0));
    int rc = result_check(listed);
    if (rc == EXIT_OK)
        rc = record_list(r, oneid_result_automations(listed));
    oneid_result_free(listed);
    return rc;
}
