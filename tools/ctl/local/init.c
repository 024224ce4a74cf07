/* init: a cluster file and its keys. The file is the shipped one, with other values in a few lines.
 */
#include "admin/keygen.h"
#include "commands.h"
#include "first_shards.h"
#include "session.h"
#include "shipped.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The ports of the shipped file, which the manual's examples use. */
enum { GATEWAY_PORT = 7080, ROUTER_PORT = 7001, FIRST_NODE_PORT = 7101 };

struct layout {
    unsigned nodes, replicas, gateway_port, router_port, first_node_port;
    struct first_shards shards;
};

/* --- the text --- */

static bool starts_with(const char *line, const char *start)
{
    return strncmp(line, start, strlen(start)) == 0;
}

/* Writes a line "key: value  # comment" with another value. The comment keeps its column. */
static void put_value(FILE *out, const char *line, const char *value)
{
    int key = (int)strcspn(line, ":") + 2, comment = (int)strcspn(line, "#\n");
    (void)fprintf(out, "%.*s%-*s%.*s", key, line, comment - key, value,
                  (int)strcspn(line + comment, "\n"), line + comment);
}

static void put_number(FILE *out, const char *line, unsigned value)
{
    char text[16];
    (void)snprintf(text, sizeof text, "%u", value);
    put_value(out, line, text);
}

static void put_processes(FILE *out, const char *section, const struct layout *l)
{
    static const char ITEM[] = "  - {id: %u, listen: \"%s://127.0.0.1:%u\"%s}\n";
    if (starts_with(section, "routers:"))
        (void)fprintf(out, ITEM, 1U, "tcp", l->router_port, "");
    if (starts_with(section, "gateways:"))
        (void)fprintf(out, ITEM, 1U, "http", l->gateway_port, ", console: true, train: true");
    for (unsigned i = 0; starts_with(section, "nodes:") && i < l->nodes; i++)
        (void)fprintf(out, ITEM, i + 1, "tcp", l->first_node_port + i, "");
}

static void put_line(FILE *out, const char *line, const struct layout *l)
{
    if (starts_with(line, "  - {id: "))
        return;
    if (starts_with(line, "cluster: ")) {
        put_value(out, line, "oneid");
    } else if (starts_with(line, "shards: ")) {
        (void)fprintf(out, "# %s (docs/growing.md).\n", l->shards.reason);
        put_number(out, line, l->shards.n);
    } else if (starts_with(line, "replicas: ")) {
        put_number(out, line, l->replicas);
    } else {
        (void)fwrite(line, 1, strcspn(line, "\n"), out);
    }
    (void)fputc('\n', out);
    put_processes(out, line, l);
}

static void put_file(FILE *out, const struct layout *l)
{
    for (const char *line = (const char *)SHIPPED_CLUSTER_FILE; *line;) {
        put_line(out, line, l);
        line += strcspn(line, "\n");
        line += *line == '\n';
    }
}

/* --- the files --- */

static enum error_code write_file(const char *path, const struct layout *l, struct error *err)
{
    FILE *out = fopen(path, "wxe");
    if (!out)
        return error_set_sys(err, ERR_IO, errno, "%s", path);
    put_file(out, l);
    bool ok = fflush(out) == 0 && !ferror(out) && fsync(fileno(out)) == 0;
    enum error_code rc = ok ? ERR_OK : error_set_sys(err, ERR_IO, errno, "%s", path);
    (void)fclose(out);
    if (!ok)
        (void)unlink(path);
    return rc;
}

/* The length of the folder in front of the file's name, with its slash. */
static int folder_length(const char *file)
{
    const char *slash = strrchr(file, '/');
    return slash ? (int)(slash - file) + 1 : 0;
}

/* Keys or data beside the file belong to another cluster. */
static bool is_unused(const char *file)
{
    int folder = folder_length(file);
    const char *const names[] = {file + folder, "keys", "data"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char path[PATH_MAX];
        struct stat st;
        (void)snprintf(path, sizeof path, "%.*s%s", folder, file, names[i]);
        if (lstat(path, &st) == 0) {
            complain("init: %s exists, and init replaces nothing: use another folder", path);
            return false;
        }
    }
    return true;
}

/* --- the next commands --- */

/* Prints the first `len` bytes as one word of a shell command. */
static void print_word(const char *text, int len)
{
    static const char PLAIN[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./-";
    const char *quote = (int)strspn(text, PLAIN) < len ? "'" : "";
    (void)printf("%s", quote);
    for (int i = 0; i < len; i++)
        (void)(text[i] == '\'' ? printf("'\\''") : putchar(text[i]));
    (void)printf("%s", quote);
}

static void print_command(const char *command, const char *file)
{
    (void)printf("  %s", command);
    if (strcmp(file, "cluster.yml") != 0) {
        (void)printf(" -c ");
        print_word(file, (int)strlen(file));
    }
    (void)printf("\n");
}

static void print_next(const char *file, const struct layout *l)
{
    (void)printf("\n%s.\n", l->shards.reason);
    if (l->shards.n_to_spread)
        (void)printf("Only %u of the %u nodes will hold data. To use all, run later: oneidctl "
                     "rebalance --shards %u\n",
                     l->replicas, l->nodes, l->shards.n_to_spread);
    if (l->shards.nodes_needed)
        (void)printf(
            "So many members need more nodes: about %u of 64 GB, for three replicas and 20 "
            "orders each.\nSee --nodes, and docs/reference/capacity.md.\n",
            l->shards.nodes_needed);
    (void)printf("\nRead %s first: its timezone is fixed at the first start. "
                 "Then:\n\n",
                 file);
    print_command("oneidctl up", file);
    print_command("echo '{\"message_id\":\"hello\",\"ids\":{\"phone\":\"13900010001\"},"
                  "\"tags\":[\"vip\"]}' | oneidctl import -",
                  file);
    print_command("oneidctl count 'tag(vip)'", file);
    (void)printf("  curl --noproxy '*' -H \"Authorization: Bearer $(cat ");
    print_word(file, folder_length(file));
    (void)printf("keys/source-local.key)\" http://127.0.0.1:%u/v1/profiles/phone:13900010001\n",
                 l->gateway_port);
    print_command("oneidctl account add admin --role admin --generate", file);
    (void)printf("  # sign in at http://127.0.0.1:%u/console/\n", l->gateway_port);
    print_command("oneidctl down", file);
}

static int run_init(const struct options *o)
{
    struct layout l = {.nodes = o->nodes ? o->nodes : 1,
                       .gateway_port = o->port ? o->port : GATEWAY_PORT,
                       .router_port = o->port ? o->port + 1 : ROUTER_PORT,
                       .first_node_port = o->port ? o->port + 2 : FIRST_NODE_PORT,
                       .replicas = o->nodes < 3 ? 1 : 3};
    uint32_t members = 0;
    struct cluster_config *c = NULL;
    struct error err;
    if (o->members && !first_shards_read_members(o->members, &members)) {
        complain("--members: expected a number from 1 to 1,500,000,000, such as 2000000, "
                 "2,000,000, 2M or 200万");
        return EXIT_USAGE;
    }
    l.shards = first_shards_choose(members, l.nodes, l.replicas);
    if (l.first_node_port + l.nodes - 1 > UINT16_MAX) {
        complain(
            "--port: expected at most %u, because the router and the nodes take the next ports",
            UINT16_MAX - 1 - l.nodes);
        return EXIT_USAGE;
    }
    if (!is_unused(o->config))
        return EXIT_PROBLEM;
    if (write_file(o->config, &l, &err) != ERR_OK) {
        complain("%s", err.msg);
        return EXIT_PROBLEM;
    }
    (void)printf("made    %s\n", o->config);
    bool ok = (c = session_config(o)) && keygen_complete(c);
    if (ok)
        print_next(o->config, &l);
    else
        complain("%s has no keys yet: correct this, then run oneidctl keygen --all", o->config);
    cluster_config_close(c);
    return ok ? EXIT_OK : EXIT_PROBLEM;
}

static const struct command_option INIT_OPTIONS[] = {
    OPTION_NUMBER("port", "N", port, UINT16_MAX,
                  "the gateway's port; the router and the nodes take the next ones\n"
                  "(default: 7080, 7001, and 7101 onwards)"),
    OPTION_NUMBER("nodes", "N", nodes, CLUSTER_NODES_MAX,
                  "the number of nodes (default: 1); from 3 on, each shard has 3 replicas\n"
                  "oneidctl rebalance adds replicas and shards later"),
    OPTION_ONCE("members", "N", members,
                "the members that you expect, such as 2M or 200万; it chooses the shards\n"
                "(default: one shard, which holds up to 3 million)"),
    OPTION_FLAG("retail", retail, NULL), OPTIONS_END};
static const char INIT_ABOUT[] =
    "The file (-c FILE) has the shipped schema, small nodes, a router and a gateway, all on\n"
    "loopback. The keys go into the folder keys beside it. Nothing is overwritten.";
COMMAND(INIT_COMMAND, "init", "", "Write a cluster file and its keys into this folder",
        .run = run_init, .is_local = true, .about = INIT_ABOUT, .options = INIT_OPTIONS);
