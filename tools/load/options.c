#include <load/options.h>

#include <base/arguments.h>
#include <load/histogram.h>

#include <stddef.h>
#include <string.h>

const char load_usage[] =
    "usage: oneid-load COMMAND [options]\n"
    "       oneid-load --version\n"
    "\n"
    "  gen      write events as JSON lines, and the expected answers\n"
    "  run      put a mix of requests on a cluster and measure\n"
    "  ingest   run --mix ingest=1: send the generated events, straight from memory\n"
    "  get      run --mix get=1: ask for profiles by identities of the generated persons\n"
    "  count    run --mix count=1: ask for segment counts\n"
    "  report   show, merge and compare results of run --json FILE\n"
    "  check    compare a cluster's answers with the expected ones\n"
    "\n"
    "All commands except report:\n"
    "            -c FILE            the cluster file (./cluster.yml)\n"
    "            --router ENDPOINT  instead of the file's routers; may be repeated\n"
    "            --key FILE         the client key ($ONEID_KEY, else admin.key in the key folder)\n"
    "Population (except check and report):\n"
    "            --persons P (100000)  --events N (10/3 of P)  --seed S (1)\n"
    "            --shuffle SEED     shuffle the events\n"
    "            --today YYYY-MM-DD the last day of all windows (today in the cluster's zone)\n"
    "            --split X --never X --resent X --late X   shares, 0 to 1\n"
    "gen:        --out DIR  --parts K (1; 0: answers only)  --sample N (1000)  --json\n"
    "run, ingest, get, count:\n"
    "  requests\n"
    "            --mix KIND=WEIGHT,...   kinds: ingest, update, get, resolve, count,\n"
    "                                    create, merge\n"
    "            --skew uniform | zipf:THETA | hotspot:PERSONS/REQUESTS   choice of persons\n"
    "            --from N           ingest: the first N events are in the cluster already\n"
    "            --part I/K         ingest: only every K-th event, from the I-th\n"
    "            --expr TEXT        count: instead of the built-in ones; may be repeated\n"
    "  volume\n"
    "            --in-flight N (256)   closed loop: keep N requests in flight\n"
    "            --rate R           open loop: R per second; latency counts from the due time\n"
    "            --duration S  --requests N  --warmup S  --deadline MS\n"
    "            --processes N (1)  split the load among N processes\n"
    "  output\n"
    "            --json [FILE]      the result as JSON; FILE also gets series and "
    "histograms\n"
    "            --csv FILE         a row for each interval and kind  --interval MS (1000)\n"
    "            --html FILE        a page with charts\n"
    "            --hgrm FILE        percentiles as HdrHistogram writes them, in milliseconds\n"
    "            --hist FILE        the whole histogram, in microseconds  --digits 1..4 (2)\n"
    "report:     RESULT ...         files of --json FILE, before the options\n"
    "            --merge            sum the results of concurrent runs\n"
    "            --json [FILE]  --csv FILE  --html FILE  --hgrm FILE  --hist FILE\n"
    "check:      --expected FILE    expected.json of gen\n"
    "            --all              read every profile and compare the totals\n"
    "            --json\n";

#define AT(name) .field = offsetof(struct load_options, name)
#define COUNTED_IN(name) .max = LOAD_LIST_MAX, .count = offsetof(struct load_options, name)

static const struct argument_row ROWS[] = {
    {NULL, ARGUMENT_TEXT, AT(config), .letter = 'c'},
    {"help", ARGUMENT_FLAG, AT(help), .letter = 'h'},
    {"key", ARGUMENT_TEXT, AT(key)},
    {"router", ARGUMENT_LIST, AT(routers), COUNTED_IN(n_routers)},
    {"json", ARGUMENT_TEXT_OPTIONAL, AT(json_file)},
    {"persons", ARGUMENT_U64, AT(persons)},
    {"events", ARGUMENT_U64, AT(events)},
    {"seed", ARGUMENT_U64, AT(seed)},
    {"shuffle", ARGUMENT_U64, AT(shuffle)},
    {"today", ARGUMENT_TEXT, AT(today)},
    {"split", ARGUMENT_REAL, AT(split)},
    {"never", ARGUMENT_REAL, AT(never)},
    {"resent", ARGUMENT_REAL, AT(resent)},
    {"late", ARGUMENT_REAL, AT(late)},
    {"out", ARGUMENT_TEXT, AT(out)},
    {"sample", ARGUMENT_U64, AT(samples)},
    {"parts", ARGUMENT_U32, AT(parts)},
    {"expected", ARGUMENT_TEXT, AT(expected)},
    {"all", ARGUMENT_FLAG, AT(all)},
    {"in-flight", ARGUMENT_U32, AT(in_flight)},
    {"duration", ARGUMENT_REAL, AT(duration_s)},
    {"warmup", ARGUMENT_REAL, AT(warmup_s)},
    {"rate", ARGUMENT_REAL, AT(rate)},
    {"requests", ARGUMENT_U64, AT(requests)},
    {"deadline", ARGUMENT_U32, AT(deadline_ms)},
    {"hist", ARGUMENT_TEXT, AT(hist)},
    {"mix", ARGUMENT_TEXT, AT(mix_text)},
    {"skew", ARGUMENT_TEXT, AT(skew_text)},
    {"processes", ARGUMENT_U32, AT(processes)},
    {"from", ARGUMENT_U64, AT(from)},
    {"interval", ARGUMENT_U32, AT(interval_ms)},
    {"digits", ARGUMENT_U32, AT(digits)},
    {"csv", ARGUMENT_TEXT, AT(csv)},
    {"html", ARGUMENT_TEXT, AT(html)},
    {"hgrm", ARGUMENT_TEXT, AT(hgrm)},
    {"merge", ARGUMENT_FLAG, AT(merge)},
    {"part", ARGUMENT_OWN, AT(part)},
    {"expr", ARGUMENT_LIST, AT(exprs), COUNTED_IN(n_exprs)},
};
static const struct argument_table OPTIONS = {ARGUMENTS_PLAIN, ROWS, sizeof ROWS / sizeof *ROWS};

/* "2/4". */
static bool parse_part(const char *text, struct load_options *out)
{
    char first[16];
    uint64_t part, of;
    const char *slash = strchr(text, '/');
    if (!slash || (size_t)(slash - text) >= sizeof first)
        return false;
    memcpy(first, text, (size_t)(slash - text));
    first[slash - text] = 0;
    if (!argument_parse_number(first, 10000, &part) ||
        !argument_parse_number(slash + 1, 10000, &of) || part < 1 || part > of)
        return false;
    out->part = (uint32_t)part;
    out->of_parts = (uint32_t)of;
    return true;
}

static const char *const command_names[] = {"gen",   "run",   "ingest", "get",
                                            "count", "check", "report"};

const char *load_command_name(enum load_command command)
{
    return command_names[command];
}

static enum error_code parse_command(const char *text, struct load_options *out, struct error *err)
{
    for (unsigned i = 0; i < sizeof command_names / sizeof command_names[0]; i++) {
        if (strcmp(text, command_names[i]) == 0) {
            out->command = (enum load_command)i;
            return ERR_OK;
        }
    }
    return error_set(err, ERR_USAGE, "unknown command '%s'", text);
}

static bool is_run(const struct load_options *o)
{
    return o->command == LOAD_RUN || o->command == LOAD_INGEST || o->command == LOAD_GET ||
           o->command == LOAD_COUNT;
}

/* ingest, get and count are mixes with a single kind. */
static enum error_code take_mix(struct load_options *o, struct error *err)
{
    if (o->command == LOAD_RUN && !o->mix_text)
        return error_set(err, ERR_USAGE, "run needs --mix, as in --mix ingest=70,get=25,count=5");
    if (o->command != LOAD_RUN && o->mix_text)
        return error_set(err, ERR_USAGE, "--mix is only valid with run");
    if (o->mix_text)
        return mix_parse(o->mix_text, &o->mix, err);
    o->mix_text = load_command_name(o->command);
    o->mix = mix_of_one(op_of_name(o->mix_text, strlen(o->mix_text)));
    return ERR_OK;
}

static enum error_code check_amounts(const struct load_options *o, struct error *err)
{
    if (o->in_flight < 1 || o->in_flight > 1000000)
        return error_set(err, ERR_USAGE, "--in-flight: expected 1 to 1000000");
    if (o->processes < 1 || o->processes > LOAD_LIST_MAX)
        return error_set(err, ERR_USAGE, "--processes: expected 1 to %d", LOAD_LIST_MAX);
    if (o->in_flight < o->processes || (o->requests && o->requests < o->processes))
        return error_set(err, ERR_USAGE,
                         "--in-flight and --requests are split: expected at least one for each "
                         "of %u processes",
                         o->processes);
    if (!o->mix.weight[OP_INGEST] && o->duration_s <= 0 && !o->requests)
        return error_set(err, ERR_USAGE, "expected --duration or --requests");
    if (o->duration_s > 0 && o->warmup_s >= o->duration_s)
        return error_set(err, ERR_USAGE,
                         "--warmup: expected less than --duration, which includes it");
    return ERR_OK;
}

static enum error_code check_run(struct load_options *o, struct error *err)
{
    enum error_code rc = take_mix(o, err);
    if (!rc)
        rc = skew_parse(o->skew_text, &o->skew, err);
    if (!rc)
        rc = check_amounts(o, err);
    if (rc)
        return rc;
    if (o->interval_ms < 10 || o->interval_ms > 3600000)
        return error_set(err, ERR_USAGE, "--interval: expected 10 to 3600000 ms");
    if (o->digits < 1 || o->digits > HISTOGRAM_DIGITS_MAX)
        return error_set(err, ERR_USAGE, "--digits: expected 1 to %d", HISTOGRAM_DIGITS_MAX);
    if (o->mix.weight[OP_MERGE] && (o->mix.weight[OP_CREATE] || o->mix.weight[OP_INGEST]))
        return error_set(err, ERR_USAGE,
                         "--mix: merge needs the people of create and ingest, so run those first");
    if (o->from && !o->mix.weight[OP_INGEST])
        return error_set(err, ERR_USAGE, "--from: expected ingest in the mix");
    return ERR_OK;
}

static enum error_code check_outputs(const struct load_options *o, struct error *err)
{
    bool files = o->json_file || o->csv || o->html || o->hgrm || o->hist;
    if (files && !is_run(o) && o->command != LOAD_REPORT)
        return error_set(err, ERR_USAGE, "%s writes no result to a file",
                         load_command_name(o->command));
    if (o->merge && o->command != LOAD_REPORT)
        return error_set(err, ERR_USAGE, "--merge is only valid with report");
    if (o->command != LOAD_REPORT)
        return ERR_OK;
    if (o->n_files == 0)
        return error_set(err, ERR_USAGE, "report needs results: files of run --json FILE");
    if (o->n_files > 1 && !o->merge && (o->json_file || o->json || o->csv || o->hgrm || o->hist))
        return error_set(
            err, ERR_USAGE,
            "several results are compared as text or --html; to write their sum to a file, "
            "add --merge");
    return ERR_OK;
}

static enum error_code check(struct load_options *o, struct error *err)
{
    if (o->command == LOAD_GEN && !o->out)
        return error_set(err, ERR_USAGE, "gen needs --out DIR");
    if (o->command == LOAD_CHECK && !o->expected)
        return error_set(err, ERR_USAGE, "check needs --expected FILE");
    if (o->parts > 1000)
        return error_set(err, ERR_USAGE, "--parts: expected at most 1000");
    if (o->split > 1 || o->never > 1 || o->late > 1 || o->resent > 0.5)
        return error_set(err, ERR_USAGE, "shares: expected at most 1, --resent at most 0.5");
    enum error_code rc = is_run(o) ? check_run(o, err) : ERR_OK;
    return rc ? rc : check_outputs(o, err);
}

/* Takes a positional argument. */
static enum error_code take_file(struct load_options *out, const char *text, struct error *err)
{
    if (out->command != LOAD_REPORT || *text == '-')
        return error_set(err, ERR_USAGE, "unknown option '%s'", text);
    if (out->n_files == LOAD_LIST_MAX)
        return error_set(err, ERR_USAGE, "expected at most %d results", LOAD_LIST_MAX);
    out->files[out->n_files++] = text;
    return ERR_OK;
}

static enum error_code take_step(const struct arguments *a, enum argument_step step,
                                 struct load_options *out, struct error *err)
{
    if (!a->row)
        return take_file(out, a->typed, err);
    if (out->help)
        return error_set(err, ERR_USAGE, "%s", "");
    if (step == ARGUMENT_MISSING_VALUE)
        return error_set(err, ERR_USAGE, "%s: expected a value", a->typed);
    if (step != ARGUMENT_OPTION || (a->row->type == ARGUMENT_OWN && !parse_part(a->value, out)))
        return error_set(err, ERR_USAGE, "%s: unexpected value '%s'", a->typed, a->value);
    out->json |= a->row->type == ARGUMENT_TEXT_OPTIONAL && !a->value;
    return ERR_OK;
}

static const struct load_options defaults = {.config = "cluster.yml",
                                             .persons = 100000,
                                             .seed = 1,
                                             .split = -1,
                                             .never = -1,
                                             .resent = -1,
                                             .late = -1,
                                             .samples = 1000,
                                             .parts = 1,
                                             .processes = 1,
                                             .skew_text = "uniform",
                                             .interval_ms = 1000,
                                             .digits = 2,
                                             .in_flight = 256};

enum error_code load_options_parse(int argc, char **argv, struct load_options *out,
                                   struct error *err)
{
    *out = defaults;
    if (argc < 2 || strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)
        return error_set(err, ERR_USAGE, "%s", "");
    enum error_code rc = parse_command(argv[1], out, err);
    struct arguments a;
    arguments_init(&a, &OPTIONS, argc - 1, argv + 1, out);
    for (enum argument_step step; !rc && (step = arguments_next(&a)) != ARGUMENT_END;)
        rc = take_step(&a, step, out, err);
    if (rc)
        return rc;
    if (!out->events)
        out->events = out->persons / 3 * 10 + out->persons % 3 * 10 / 3;
    return check(out, err);
}
