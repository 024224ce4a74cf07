/* The command line of import. */
#include "commands.h"
#include "import.h"
#include "session.h"
#include "undo.h"

#include <base/iso_time.h>

#include <string.h>
#include <strings.h>

static bool names_table(const struct options *o)
{
    static const char *const ENDINGS[] = {".csv", ".tsv", ".csv.gz", ".tsv.gz"};
    for (size_t i = 0; i < o->n_args; i++) {
        for (size_t k = 0; k < sizeof ENDINGS / sizeof *ENDINGS; k++) {
            size_t len = strlen(o->args[i]), n = strlen(ENDINGS[k]);
            if (len >= n && strcasecmp(o->args[i] + len - n, ENDINGS[k]) == 0)
                return true;
        }
    }
    return false;
}

/* NULL: the options fit together. */
static const char *find_misuse(const struct options *o)
{
    if (o->opt_outs)
        return "--opt-outs is for import undo";
    if (o->map && o->guess)
        return "give --map or --guess, not both";
    if (o->items && !o->map)
        return "--items needs --map FILE, with the section 'items' (docs/reference/items.md)";
    if (o->items_sheet && !o->items)
        return "--items-sheet chooses among the sheets of --items";
    if (o->sort)
        return "--sort takes no value, and follows the word import";
    if ((o->items || o->sorts || o->expect) && o->n_args > 1)
        return "--items, --sort and --expect are for one file of orders; import each by itself";
    if ((o->items || o->sorts) && o->envelope)
        return "--items and --sort are for tables, not for the messages of --envelope";
    if (o->items && strcmp(o->items, "-") == 0 && strcmp(o->args[0], "-") == 0)
        return "only one of the two tables can be standard input";
    if (!o->map && !o->guess &&
        (names_table(o) || o->sheet || o->preview || o->correct || o->envelope || o->sorts ||
         o->expect))
        return IMPORT_NEEDS_MAPPING;
    if (o->envelope && strcmp(o->envelope, "canal") != 0 && strcmp(o->envelope, "debezium") != 0)
        return "--envelope is canal or debezium";
    if (o->new_key && !o->map)
        return "--new-key is for a mapping with 'hold'; give it with --map";
    if (o->table && !o->envelope && !o->map)
        return "--table chooses among the tables of --envelope";
    if (!o->map && !o->guess && o->as_of)
        return "--as-of is for tables, with --map or --guess; an event has its own 'updated'";
    if (o->earn_again && ((!o->map && !o->guess) || o->envelope))
        return "--earn-again is for a table of orders, with --map or --guess";
    if (o->earn_again && (o->correct || o->as_of))
        return "--earn-again leaves each order's version as it is; leave out --correct and --as-of";
    if (o->news && o->backfill)
        return "the rows are either history (--backfill) or news (--news); give one";
    if (o->out && !o->guess)
        return "--out saves the mapping of --guess";
    if (o->out && o->n_args > 1)
        return "--out saves the mapping of one file; then import all of them with --map";
    if (o->json && o->guess && !o->yes && !o->preview)
        return "--json cannot ask; give --yes or --preview with --guess";
    return NULL;
}

static int run_import(const struct options *given)
{
    const struct iso_text now = iso_time_stamp(clock_wall_ms(), ISO_MILLISECONDS);
    struct options o = *given;
    if (o.as_of && strcmp(o.as_of, "now") == 0)
        o.as_of = now.text;
    if (!o.has_in_flight)
        o.in_flight = 0; /* the window adapts */
    if (undo_is_meant(&o))
        return undo_run(&o);
    if (find_misuse(&o)) {
        complain("import: %s", find_misuse(&o));
        return EXIT_USAGE;
    }
    return import_files(&o);
}

static const struct command_option IMPORT_OPTIONS[] = {
    OPTION_ONCE("map", "FILE", map, "the input is a table; FILE says what its columns mean"),
    OPTION_FLAG("guess", guess, "propose a mapping, check the whole file, and ask"),
    OPTION_TEXT("out", "FILE", out, "with --guess: save the mapping there"),
    OPTION_TEXT("encoding", "NAME", encoding,
                "utf-8, gbk, big5, windows-1252, ... (default: detected)"),
    OPTION_ONCE("sheet", "NAME", sheet, "the sheet of a workbook that has several"),
    OPTION_ONCE("items", "FILE", items,
                "the orders' lines are in this second table, as `items` in --map says"),
    OPTION_ONCE("items-sheet", "NAME", items_sheet,
                "its sheet, if it is a workbook that has several"),
    OPTION_FLAG("sort", sorts,
                "the rows of an order do not follow each other: bring them together"),
    OPTION_ONCE("expect", "FIGURES", expect,
                "your shop's own total after refunds, such as amount=56136,orders=313.\n"
                "Nothing is sent if the file gives another; `orders` is optional"),
    OPTION_ONCE("envelope", "FORMAT", envelope,
                "canal or debezium: each line is a message with a database's changes"),
    OPTION_ONCE("table", "PATTERN", table,
                "with --envelope: the table to read, such as orders or 'shop.orders_*'.\n"
                "For an export of a ledger: its pattern in the feed"),
    OPTION_ONCE("as-of", "TIME", as_of,
                "when the table was exported, or now: the time of its balances, and\n"
                "the `updated` of orders that have none"),
    OPTION_FLAG("backfill", backfill, "the rows are history: they let nobody enter an automation"),
    OPTION_FLAG("news", news, "the rows are news: people who now match enter automations"),
    OPTION_FLAG("correct", correct,
                "after a wrong mapping: the rows replace what their orders are now"),
    OPTION_FLAG("new-key", new_key,
                "the mapping's `hold` is meant to have other key columns than before"),
    OPTION_FLAG("earn-again", earn_again,
                "after a new earning rule: the file's orders earn by it. Later changes win"),
    OPTION_FLAG("group", group,
                "for a large first import: read all files, then send person by person.\n"
                "It needs about 400 bytes a row in $TMPDIR or /var/tmp"),
    OPTION_FLAG("no-undo", no_undo,
                "it cannot be undone, and costs less: for frequent jobs and first loads"),
    OPTION_ONCE("opt-outs", "CHOICE", opt_outs, "with undo: keep or remove the import's opt-outs"),
    OPTION_FLAG("paid", paid, "the spends have happened: test no balance, and list the debts"),
    OPTION_FLAG("preview", preview,
                "show the first rows and what the file adds up to; send nothing"),
    OPTION_FLAG("yes", yes, "do not ask for confirmation; it passes no stop"),
    OPTION_TEXT("rejects", "FILE", rejects,
                "write refused lines there with line number and reason, and do not fail\n"
                "on them (the file holds personal data: mode 0600)"),
    OPTION_IN_FLIGHT("maximum events in flight (default: adapts to the cluster)"),
    OPTIONS_END};
static const char IMPORT_ABOUT[] =
    "All files of one command are one import, which can be undone for 7 days by default.\n"
    "\n"
    "  import undo ID     shows what goes, asks, and waits until the import is taken back. It\n"
    "                     needs an admin key, and takes --preview, --opt-outs and --yes";
COMMAND(IMPORT_COMMAND, "import", "FILE...",
        "Import JSON, CSV or .xlsx, also with gzip; - is standard input", .run = run_import,
        .n_args = 1, .takes_more = true, .about = IMPORT_ABOUT, .options = IMPORT_OPTIONS);
