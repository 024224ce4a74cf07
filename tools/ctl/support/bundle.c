/* support-bundle: collects what a supporter needs into one zip file. */
#include "bundle.h"

#include "allowed.h"
#include "child.h"
#include "commands.h"
#include "local/processes.h"
#include "session.h"

#include <base/alloc.h>
#include <base/emit.h>
#include <base/file.h>
#include <base/iso_time.h>
#include <base/whole_file.h>
#include <cluster/outline.h>

#include <jansson.h>
#include <zip.h>

#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

enum { REQUEST_MS = 3000, CHECK_MS = 45000, COMMAND_MS = 60000, WORDS_MAX = 16 + 2 * ROUTERS_MAX };

static const char *const LEFT_OUT[] = {
    "keys, lists of keys, sources and accounts, and the environment",
    "profiles, audit logs, lists of affected people and of ignored input",
    "saved segments and computed traits",
    "comments of the cluster file, blocked values, levels, the mapping, and URLs of webhooks",
    "One-IDs, clients' addresses, and names of accounts, keys and sources",
    "texts of logs and findings that could quote any of these",
    "the access log, but for answers from 500 on",
};

void bundle_print(struct buf *to, const char *fmt, ...)
{
    char text[2 * PATH_MAX];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    buf_put(to, text, strlen(text));
}

static void append(struct bundle *b, const char *name, struct buf *content)
{
    b->parts = realloc_or_abort(b->parts, (b->n_parts + 1) * sizeof *b->parts);
    struct bundle_part *p = &b->parts[b->n_parts++];
    (void)snprintf(p->name, sizeof p->name, "%s", name);
    p->content = *content;
    b->bytes += content->len;
    *content = (struct buf){0};
}

void bundle_add(struct bundle *b, const char *name, struct buf *content)
{
    if (content->len <= BUNDLE_PART_MAX && b->bytes + content->len <= BUNDLE_BYTES_MAX) {
        append(b, name, content);
        return;
    }
    bundle_print(&b->missing, "%s: it is too large\n", name);
    buf_free(content);
}

/* --- this machine --- */

static void put_program(struct buf *out, const char *name)
{
    char path[PATH_MAX];
    process_find_program(name, path);
    if (child_read((const char *[]){path, "--version", NULL}, COMMAND_MS, out->len + 100, out) != 0)
        bundle_print(out, "%s does not run here\n", name);
}

static void collect_versions(struct bundle *b)
{
    static const char *const PROGRAMS[] = {"oneid-node", "oneid-router", "oneid-gateway",
                                           "oneid-backup"};
    static const char PRETTY[] = "PRETTY_NAME=";
    struct buf out = {0};
    struct utsname system;
    struct statvfs disk;
    char release[4096];
    bundle_print(&out, "oneidctl %s\n", oneid_version());
    for (size_t i = 0; i < sizeof PROGRAMS / sizeof *PROGRAMS; i++)
        put_program(&out, PROGRAMS[i]);
    if (b->config && b->config->n_feeds > 0)
        put_program(&out, "oneid-feed");
    (void)file_read_start("/etc/os-release", release, sizeof release, NULL);
    const char *name = strstr(release, PRETTY);
    if (name)
        bundle_print(&out, "system %.*s\n", (int)strcspn(name + strlen(PRETTY), "\n"),
                     name + strlen(PRETTY));
    if (uname(&system) == 0)
        bundle_print(&out, "kernel %s %s %s\n", system.sysname, system.release, system.machine);
    bundle_print(&out, "cores %ld\nmemory %lld MiB\n", sysconf(_SC_NPROCESSORS_ONLN),
                 (long long)sysconf(_SC_PHYS_PAGES) * sysconf(_SC_PAGESIZE) >> 20);
    if (b->config && statvfs(b->config->data, &disk) == 0)
        bundle_print(&out, "data disk %llu of %llu MiB free\n",
                     (unsigned long long)disk.f_bavail * disk.f_frsize >> 20,
                     (unsigned long long)disk.f_blocks * disk.f_frsize >> 20);
    bundle_add(b, "versions.txt", &out);
}

/* The reason for a refused file may quote it, so only the operator sees that. */
static void collect_config(struct bundle *b)
{
    struct buf text = {0}, out = {0};
    int fd = open(b->o->config, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && file_read_rest(fd, BUNDLE_PART_MAX, &text) == 0 &&
        cluster_outline(buf_bytes(&text), &out))
        bundle_add(b, "cluster.yml", &out);
    else
        bundle_print(&b->missing, "cluster.yml: it cannot be read as YAML\n");
    if (!b->config)
        bundle_print(&b->missing, "the data folder's logs, and metrics: the cluster file is "
                                  "refused; 'oneidctl config' says why\n");
    if (fd >= 0)
        (void)close(fd);
    buf_free(&text);
}

/* --- the cluster --- */

/* A process of its own can be ended, whatever it waits for. `word` may be NULL. */
static int ask(const struct bundle *b, const char *command, const char *word, struct buf *out)
{
    const struct options *o = b->o;
    char self[PATH_MAX], deadline[16];
    bool is_check = strcmp(command, "check") == 0;
    const char *limit = is_check ? "--within" : "--deadline";
    const char *argv[WORDS_MAX] = {self, command, "--json", "-c", o->config, limit, deadline};
    const char *const given[][2] = {{"--key", o->key}, {"--server-key", o->server_key}};
    uint32_t default_ms = is_check ? CHECK_MS : REQUEST_MS;
    size_t n = 7;
    process_find_program("oneidctl", self);
    (void)snprintf(deadline, sizeof deadline, "%u", o->has_deadline ? o->deadline_ms : default_ms);
    for (size_t i = 0; i < 2 + o->n_routers; i++) {
        const char *value = i < 2 ? given[i][1] : o->routers[i - 2];
        if (!value)
            continue;
        argv[n++] = i < 2 ? given[i][0] : "--router";
        argv[n++] = value;
    }
    argv[n] = word;
    return child_read(argv, COMMAND_MS, BUNDLE_PART_MAX, out);
}

static void note_unanswered(struct bundle *b, const char *name, const char *command, int status)
{
    bundle_print(&b->missing, "%s: 'oneidctl %s' %s\n", name, command,
                 status == CHILD_LATE ? "has not ended within a minute"
                                      : "gives no answer; run it to see why");
}

static void collect_answer(struct bundle *b, const char *name, const char *command,
                           const char *word)
{
    struct buf answer = {0}, out = {0};
    int status = ask(b, command, word, &answer);
    if (allowed_of_json(buf_bytes(&answer), &out))
        bundle_add(b, name, &out);
    else
        note_unanswered(b, name, command, status);
    buf_free(&answer);
}

static void collect_schema(struct bundle *b)
{
    struct buf answer = {0}, out = {0};
    int status = ask(b, "schema", "show", &answer);
    json_t *json = json_loadb((const char *)answer.data, answer.len, 0, NULL);
    const char *text = json_string_value(json_object_get(json, "schema"));
    bundle_print(&out, "# version %lld\n",
                 (long long)json_integer_value(json_object_get(json, "version")));
    if (text && cluster_outline(bytes_of_str(text), &out))
        bundle_add(b, "schema.yml", &out);
    else
        note_unanswered(b, "schema.yml", "schema show", status);
    json_decref(json);
    buf_free(&answer);
    buf_free(&out);
}

/* --- the file --- */

static void put_section(struct buf *out, const char *title, struct bytes lines)
{
    if (lines.len > 0)
        bundle_print(out, "\n%s:\n", title);
    for (size_t i = 0; i < lines.len; i++) {
        if (i == 0 || lines.data[i - 1] == '\n')
            bundle_print(out, "  ");
        buf_put_u8(out, lines.data[i]);
    }
}

static void put_account(const struct bundle *b, struct buf *out)
{
    put_section(out, "Not collected", buf_bytes(&b->missing));
    put_section(out, "Shortened", buf_bytes(&b->shortened));
    bundle_print(out, "\nAlways left out:\n");
    for (size_t i = 0; i < sizeof LEFT_OUT / sizeof *LEFT_OUT; i++)
        bundle_print(out, "  %s\n", LEFT_OUT[i]);
}

static void add_readme(struct bundle *b, msec_t now_ms)
{
    struct buf out = {0};
    bundle_print(&out, "A support bundle of oneid, from one machine at %s.\n",
                 iso_time_stamp(now_ms, ISO_SECONDS).text);
    put_account(b, &out);
    append(b, "README.txt", &out);
}

static bool add_parts(const struct bundle *b, zip_t *zip)
{
    for (const struct bundle_part *p = b->parts; p < b->parts + b->n_parts; p++) {
        zip_source_t *source = zip_source_buffer(zip, p->content.data, p->content.len, 0);
        if (!source || zip_file_add(zip, p->name, source, 0) < 0) {
            zip_source_free(source);
            return false;
        }
    }
    return true;
}

/* In memory first, so that the file appears whole and with its mode. */
static bool pack(const struct bundle *b, FILE *out)
{
    char piece[16 * 1024];
    zip_source_t *memory = zip_source_buffer_create(NULL, 0, 0, NULL);
    zip_t *zip = memory ? zip_open_from_source(memory, ZIP_TRUNCATE, NULL) : NULL;
    if (zip)
        zip_source_keep(memory);
    bool ok = zip && add_parts(b, zip) && zip_close(zip) == 0;
    if (zip && !ok)
        zip_discard(zip);
    zip_int64_t n = ok && zip_source_open(memory) == 0 ? 1 : -1;
    while (n > 0 && (n = zip_source_read(memory, piece, sizeof piece)) > 0)
        (void)fwrite(piece, 1, (size_t)n, out);
    zip_source_free(memory);
    return n == 0;
}

static void emit_lines(struct emit *e, const char *key, struct bytes lines)
{
    emit_array(e, key);
    for (size_t i = 0, start = 0; i < lines.len; i++) {
        if (lines.data[i] != '\n')
            continue;
        emit_text(e, NULL, bytes_of(lines.data + start, i - start));
        start = i + 1;
    }
    emit_end(e);
}

static void emit_result(const struct bundle *b, const char *path)
{
    struct emit e = emit_begin(stdout);
    emit_string(&e, "file", path);
    emit_array(&e, "collected");
    for (size_t i = 0; i < b->n_parts; i++)
        emit_string(&e, NULL, b->parts[i].name);
    emit_end(&e);
    emit_lines(&e, "missing", buf_bytes(&b->missing));
    emit_lines(&e, "shortened", buf_bytes(&b->shortened));
    emit_strings(&e, "left_out", LEFT_OUT, sizeof LEFT_OUT / sizeof *LEFT_OUT);
    emit_end(&e);
}

static void show_result(const struct bundle *b, const char *path)
{
    struct buf out = {0};
    bundle_print(&out, "wrote %s, with %zu files\n", path, b->n_parts);
    put_account(b, &out);
    (void)fwrite(out.data, 1, out.len, stdout);
    buf_free(&out);
}

static enum error_code collect_into(struct bundle *b, struct whole_file *file, msec_t now_ms,
                                    struct error *err)
{
    collect_versions(b);
    collect_config(b);
    collect_answer(b, "status.json", "status", NULL);
    collect_answer(b, "check.json", "check", "--quick");
    collect_schema(b);
    bundle_collect_logs(b);
    bundle_collect_metrics(b);
    add_readme(b, now_ms);
    return pack(b, file->out) ? whole_file_keep(file, err)
                              : error_set(err, ERR_NOMEM, "out of memory for the zip file");
}

static int run_support_bundle(const struct options *o)
{
    struct bundle b = {.o = o, .config = session_config(o)};
    struct whole_file file = {0};
    struct error err;
    char name[64];
    msec_t now_ms = clock_wall_ms();
    struct iso_text now = iso_time_stamp(now_ms, ISO_SECONDS);
    (void)snprintf(name, sizeof name, "oneid-support-%.13s%.2s%.2sZ.zip", now.text, now.text + 14,
                   now.text + 17);
    const char *path = o->out ? o->out : name;
    enum error_code rc = whole_file_open(&file, path, S_IRUSR | S_IWUSR, &err);
    if (rc == ERR_OK)
        rc = collect_into(&b, &file, now_ms, &err);
    if (rc == ERR_OK)
        (o->json ? emit_result : show_result)(&b, path);
    else
        complain("%s; --out FILE names another place", err.msg);
    whole_file_drop(&file);
    for (size_t i = 0; i < b.n_parts; i++)
        buf_free(&b.parts[i].content);
    free(b.parts);
    buf_free(&b.missing);
    buf_free(&b.shortened);
    cluster_config_close(b.config);
    return rc == ERR_OK ? EXIT_OK : EXIT_PROBLEM;
}

static const struct command_option SUPPORT_BUNDLE_OPTIONS[] = {
    OPTION_TEXT("out", "FILE", out, "the file (default: oneid-support-TIME.zip)"), OPTIONS_END};
static const char SUPPORT_BUNDLE_ABOUT[] =
    "Writes one zip file with this machine's logs and metrics, also while the cluster is down.\n"
    "It holds only listed fields, and at most 64 MiB. --deadline replaces the 3 s of a request,\n"
    "and the 45 s of the check.";
COMMAND(SUPPORT_BUNDLE_COMMAND, "support-bundle", "",
        "Collect status, configuration and logs, without secrets or personal data",
        .run = run_support_bundle, .about = SUPPORT_BUNDLE_ABOUT,
        .options = SUPPORT_BUNDLE_OPTIONS);
