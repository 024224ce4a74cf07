/* trait: the computed traits of the cluster. */
#include "commands.h"
#include "definitions.h"
#include "reviewed.h"
#include "show.h"
#include "webhook.h"

#include <base/grid.h>

#include <stdio.h>

static int define(struct session *s, const struct options *o)
{
    int rc = reviewed_change(s, o, REVIEW_TRAIT);
    if (rc == EXIT_OK && !o->dry_run)
        webhooks_begin(s, o->args[1]);
    return rc;
}

static int drop(struct session *s, const struct options *o)
{
    return definitions_change(o, "dropped", segments_emit_change,
                              oneid_trait_drop(s->client, o->args[1], 0));
}

static void show_table(const struct oneid_computed_traits *all)
{
    struct grid g = {0};
    FILE *rows = grid_begin(&g, stdout, "<  <7  ");
    for (size_t i = 0; i < all->n_traits; i++) {
        const struct oneid_computed_trait *t = all->traits[i];
        show_text(rows, t->name);
        (void)fprintf(rows, "\t%s\t", t->type[0] ? t->type : "-");
        show_text(rows, t->measure);
        (void)fprintf(rows, "%s\n", t->type[0] ? "" : "  (does not fit the schema)");
    }
    grid_end(&g);
}

/* Shows the trait that the argument names, or lists all. */
static int show(struct session *s, const struct options *o)
{
    const char *name = o->n_args > 1 ? o->args[1] : NULL;
    struct oneid_result *r = session_wait(oneid_computed_traits(s->client, name, 0));
    const struct oneid_computed_traits *all = oneid_result_computed_traits(r);
    if (all && o->json) {
        struct emit e;
        emit_init(&e, stdout);
        segments_emit_traits(&e, all);
    } else if (all && name && *name && all->n_traits > 0) {
        show_text(stdout, all->traits[0]->measure);
        (void)printf("\n");
    } else if (all) {
        show_table(all);
    }
    int rc = result_check(r);
    oneid_result_free(r);
    return rc;
}

static int run_trait(const struct options *o)
{
    static const struct definitions_verb VERBS[] = {
        {"define", 2, 2, define}, {"show", 1, 1, show}, {"list", 0, 0, show},
        {"drop", 1, 1, drop},     {NULL, 0, 0, NULL},
    };
    if (!reviewed_has_one_choice(o))
        return EXIT_USAGE;
    if ((o->dry_run || o->leave_out || o->let_in) && strcmp(o->args[0], "define") != 0) {
        complain("trait: only define takes --dry-run, --leave-out and --let-in");
        return EXIT_USAGE;
    }
    return definitions_run(o, VERBS, "define, show, list or drop");
}

static const struct command_option TRAIT_OPTIONS[] = {
    OPTION_FLAG("dry-run", dry_run,
                "define: count who would enter automations, but change nothing"),
    OPTION_FLAG("leave-out", leave_out, "define: these people do not enter"),
    OPTION_FLAG("let-in", let_in, "define: these people enter"), OPTIONS_END};
static const char TRAIT_ABOUT[] =
    "A computed trait is a named measure. It stands wherever a trait can, and holds for all old\n"
    "data at once. For example: trait define tier 'case points >= 5000: gold, else silver'\n"
    "\n"
    "  trait define NAME MEASURE  saves the measure under the name, or replaces it\n"
    "  trait show NAME            shows its measure\n"
    "  trait list                 lists all computed traits with their types\n"
    "  trait drop NAME            deletes it, unless other definitions use it";
COMMAND(TRAIT_COMMAND, "trait", "VERB", "Computed traits: define, show, list, drop",
        .run = run_trait, .n_args = 1, .takes_more = true, .about = TRAIT_ABOUT,
        .options = TRAIT_OPTIONS);
