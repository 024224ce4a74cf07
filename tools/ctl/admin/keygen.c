/* keygen: key pairs, and their lines in the list of allowed keys. */
#include "keygen.h"

#include "commands.h"
#include "directory/access.h"
#include "given_terms.h"
#include "session.h"

#include <base/file.h>
#include <base/character.h>
#include <cluster/accounts.h>
#include <cluster/terms.h>
#include <net/trust.h>
#include <proto/source_check.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_SIZE = 2048, TERMS_SIZE = 16384, LINE_SIZE = TERMS_SIZE + 512 };

/* Some editors leave the last line without its line break. False: see errno. */
static bool end_last_line(int fd)
{
    char last = '\n';
    off_t size = lseek(fd, 0, SEEK_END);
    if (size < 0 || (size > 0 && pread(fd, &last, 1, size - 1) < 0))
        return false;
    return last == '\n' || write(fd, "\n", 1) == 1;
}

/* Appended in one piece and synced, so that a reader sees whole lines. */
static bool append(const char *path, const char *line, int flags, struct error *err)
{
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | flags, 0600);
    size_t len = strlen(line);
    bool ok =
        fd >= 0 && end_last_line(fd) && write(fd, line, len) == (ssize_t)len && fsync(fd) == 0;
    if (!ok)
        (void)error_set_sys(err, ERR_IO, errno, "%s", path);
    if (fd >= 0)
        (void)close(fd);
    return ok;
}

static const char *usual_roles(const char *name)
{
    bool is_process = strncmp(name, "node-", 5) == 0 || strncmp(name, "router-", 7) == 0;
    return is_process ? "node" : "reader";
}

static const char *prefix_of(const char *roles)
{
    return roles_of(bytes_of_str(roles)) & ROLE_BACKUP ? TRUST_BACKUP_PREFIX " " : "";
}

static void copy_key_of(const char *line, char key[KEY_SIZE])
{
    memcpy(key, line[0] == '#' ? line + strlen(TRUST_BACKUP_PREFIX " ") : line, KEY_LEN);
}

/* Makes FOLDER/NAME.key and NAME.pub, and the line, which ends with `terms`. */
static bool make_one(const char *folder, const char *name, const char *roles, const char *terms,
                     char line[LINE_SIZE], struct error *err)
{
    char path[PATH_SIZE];
    struct key_pair pair;
    if (key_pair_make(name, &pair, err) != ERR_OK || file_make_folders(folder, err) != ERR_OK)
        return false;
    (void)snprintf(line, LINE_SIZE, "%s%s %s %s%s\n", prefix_of(roles), pair.public_key, roles,
                   name, terms);
    (void)snprintf(path, sizeof path, "%s/%s.key", folder, name);
    bool ok = key_pair_save(&pair, path, err) == ERR_OK;
    key_pair_wipe(&pair);
    (void)snprintf(path, sizeof path, "%s/%s.pub", folder, name);
    return ok && append(path, line, O_TRUNC, err);
}

static void show(const char *folder, const char *name, const char *line)
{
    char key[KEY_SIZE] = "", fingerprint[FINGERPRINT_SIZE];
    copy_key_of(line, key);
    key_fingerprint(key, fingerprint);
    (void)printf("key          %s/%s.key (secret: for %s alone)\npublic key   %s\nfingerprint  %s\n"
                 "line for the list of allowed keys:\n%s",
                 folder, name, name, key, fingerprint, line);
}

static int problem(const struct error *err)
{
    complain("%s", err->msg);
    return EXIT_PROBLEM;
}

/* --- --name --- */

/* Appends " name=value", if there is a value. False: it does not fit on the line. */
static bool put_term(char terms[TERMS_SIZE], const char *name, const char *value)
{
    if (!value)
        return true;
    size_t at = strlen(terms);
    bool needs_brackets = value[0] == '\0' || (value[0] != '[' && strchr(value, ' '));
    int n =
        snprintf(terms + at, TERMS_SIZE - at, needs_brackets ? " %s=[%s]" : " %s=%s", name, value);
    return (size_t)n < TERMS_SIZE - at && !strchr(value, '\n');
}

/* Reads the terms as a router will, before a key is made. `c` may be NULL. */
static bool check_terms(const struct cluster_config *c, const char *roles, const char *terms)
{
    char line[LINE_SIZE];
    struct trust_list *t = NULL;
    struct error err;
    (void)snprintf(line, sizeof line, "%0*d %.100s name%s", KEY_LEN, 1, roles, terms);
    enum error_code rc = trust_parse("the key's line", bytes_of_str(line), &t, &err);
    if (rc == ERR_OK && c)
        rc = grant_check(t->keys[0].grant, &c->schema, &err);
    trust_free(t);
    if (rc != ERR_OK)
        complain("no key was made: %s", err.msg);
    return rc == ERR_OK;
}

static bool make_terms(const struct options *o, char terms[TERMS_SIZE])
{
    bool ok = put_term(terms, "fields", o->fields) && put_term(terms, "mask", o->mask) &&
              put_term(terms, "write", o->write) && put_term(terms, "watch", o->watch) &&
              put_term(terms, "requests_per_second", o->rate);
    if (!ok)
        complain("keygen: expected permissions on one line of less than %d bytes", TERMS_SIZE);
    return ok;
}

/* `c` may be NULL. `out` NULL: the line is shown. */
int keygen_make_named(const struct options *o, const struct cluster_config *c, struct buf *out)
{
    const char *roles = o->roles ? o->roles : usual_roles(o->name);
    const char *usual_folder = c && !c->security.plain ? c->security.keys : ".";
    const char *folder = o->out ? o->out : usual_folder;
    char line[LINE_SIZE], terms[TERMS_SIZE] = "";
    struct error err;
    if (!roles_of(bytes_of_str(roles))) {
        complain("--roles: expected reader, writer, admin, node, backup, with a ',' between them");
        return EXIT_USAGE;
    }
    if (!make_terms(o, terms) || !check_terms(c, roles, terms))
        return EXIT_USAGE;
    if (!make_one(folder, o->name, roles, terms, line, &err))
        return problem(&err);
    if (!out) {
        show(folder, o->name, line);
        return EXIT_OK;
    }
    buf_put(out, line, strlen(line));
    complain("note: the secret key is %s/%s.key, for %s alone", folder, o->name, o->name);
    return EXIT_OK;
}

static int make_named(const struct options *o)
{
    struct cluster_config *c = NULL;
    struct error err;
    (void)cluster_config_open(o->config, &c, &err); /* a key can be made without one */
    int rc = keygen_make_named(o, c, NULL);
    cluster_config_close(c);
    return rc;
}

/* --- sources of gateways --- */

static bool make_source(const char *name, const char *may, const char *terms,
                        char key[SOURCE_KEY_SIZE], char line[LINE_SIZE], struct error *err)
{
    char hash[SOURCE_HASH_TEXT_SIZE];
    if (!source_key_make(key, hash))
        return error_set(err, ERR_IO, "the system gives no random numbers") == ERR_OK;
    (void)snprintf(line, LINE_SIZE, "- {name: %s, key_sha256: \"%s\", may: [%.256s]%s}\n", name,
                   hash, may, terms);
    return true;
}

static bool are_rights(const char *list)
{
    for (;; list++) {
        size_t len = strcspn(list, ","), i = 0;
        while (i < SOURCE_RIGHTS &&
               !bytes_equal(bytes_of(list, len), bytes_of_str(SOURCE_RIGHT_NAMES[i])))
            i++;
        list += len;
        if (i == SOURCE_RIGHTS || *list == '\0')
            return i < SOURCE_RIGHTS;
    }
}

static void put_source_terms(const struct options *o, const struct cluster_source *s,
                             struct buf *terms)
{
    static const char PUBLIC[] = ", public: true", RATE[] = ", rate: ";
    if (s->is_public)
        buf_put(terms, PUBLIC, strlen(PUBLIC));
    terms_write(s, terms);
    if (o->rate) {
        buf_put(terms, RATE, strlen(RATE));
        buf_put(terms, o->rate, strlen(o->rate));
    }
    buf_put_u8(terms, 0);
}

/* NULL: none. */
static const char *source_mistake(const struct options *o, bool is_public)
{
    if (!source_name_is_valid(o->args[0]) || !(is_public || are_rights(o->args[1])))
        return "expected a name of a-z, 0-9, - and _, and then public, or some of "
               "write,read,export,watch,define; docs/gateway.md has all";
    if (o->all || o->name || o->roles)
        return "--all, --name and --roles are options of keygen";
    if (is_public && (!o->write || o->fields || o->mask || o->watch))
        return "a public source needs --write with its events, traits and tags, and no other list";
    return NULL;
}

/* `s` becomes the source that the line describes, in the arena. */
static bool make_given_source(const struct options *o, struct arena *arena,
                              struct cluster_source *s, char key[SOURCE_KEY_SIZE],
                              char line[LINE_SIZE], struct error *err)
{
    struct buf terms = {0};
    if (given_terms_apply(o, arena, s, err) != ERR_OK || source_check(s, NULL, err) != ERR_OK)
        return false;
    put_source_terms(o, s, &terms);
    bool ok = terms.len <= TERMS_SIZE;
    if (!ok)
        (void)error_set(err, ERR_USAGE, "expected permissions of less than %d bytes", TERMS_SIZE);
    ok = ok && make_source(o->args[0], s->is_public ? "write" : o->args[1],
                           (const char *)terms.data, key, line, err);
    buf_free(&terms);
    return ok &&
           source_parse(o->args[0], bytes_of_str(line + strlen("- ")), arena, s, err) == ERR_OK;
}

static int print_source(const struct options *o, bool is_public)
{
    char key[SOURCE_KEY_SIZE], line[LINE_SIZE];
    struct cluster_source s = {.is_public = is_public};
    struct arena arena = {0};
    struct error err;
    bool ok = make_given_source(o, &arena, &s, key, line, &err);
    int rc = ok ? EXIT_OK : err.code == ERR_IO ? EXIT_PROBLEM : EXIT_USAGE;
    if (!ok)
        complain("source-key: %s", err.msg);
    else if (!o->in_cluster)
        (void)printf("key  %s\nline for the list of sources:\n%s", key, line);
    else if ((rc = directory_access_add_source(o, &s)) == EXIT_OK)
        (void)printf("key  %s\n", key);
    arena_close(&arena);
    return rc;
}

static int run_source_key(const struct options *o)
{
    char as_of_key[TERMS_SIZE] = "";
    bool is_public = strcmp(o->args[1], "public") == 0;
    const char *mistake = source_mistake(o, is_public);
    struct bytes rights = bytes_of_str(o->args[1]);
    size_t slip = character_find(rights, ",;");
    if (mistake && slip < rights.len)
        complain("source-key: %s", character_hint(rights, slip).text);
    else if (mistake)
        complain("source-key: %s", mistake);
    if (mistake || !given_terms_have_place(o) || !make_terms(o, as_of_key) ||
        !check_terms(NULL, "writer", as_of_key))
        return EXIT_USAGE;
    return print_source(o, is_public);
}

/* Only a missing file is made, so a revoked source stays revoked. */
static bool complete_sources(const struct cluster_config *c, struct error *err)
{
    char key[SOURCE_KEY_SIZE], line[LINE_SIZE], path[PATH_SIZE];
    if (!c->sources_file || access(c->sources_file, F_OK) == 0)
        return true;
    (void)snprintf(path, sizeof path, "%s/source-local.key", c->security.keys);
    if (!make_source("local", "write, read", "", key, line, err) ||
        !append(path, key, O_TRUNC, err))
        return false;
    (void)printf("made    source local: %s\n", path);
    return append(c->sources_file, "# The sources of the gateways; see docs/gateway.md.\n",
                  O_APPEND, err) &&
           append(c->sources_file, line, O_APPEND, err);
}

/* --- --all --- */

/* Makes the line for an existing key file. */
static bool line_of_file(const char *path, const char *name, const char *roles,
                         char line[LINE_SIZE], struct error *err)
{
    struct key_pair pair;
    if (key_pair_load(path, &pair, err) != ERR_OK)
        return false;
    (void)snprintf(line, LINE_SIZE, "%s%s %s %s\n", prefix_of(roles), pair.public_key, roles, name);
    key_pair_wipe(&pair);
    return true;
}

/* Creates a missing key, unless the list has that name: the key is then on another machine. */
static bool complete(const struct cluster_config *c, const struct trust_list *t, const char *name,
                     const char *roles, struct error *err)
{
    char path[PATH_SIZE], line[LINE_SIZE], key[KEY_SIZE] = "";
    bool listed = false;
    (void)snprintf(path, sizeof path, "%s/%s.key", c->security.keys, name);
    bool there = access(path, F_OK) == 0;
    for (size_t i = 0; t && i < t->n; i++)
        listed = listed || strcmp(t->keys[i].name, name) == 0;
    if (!there && listed)
        return true;
    bool ok = there ? line_of_file(path, name, roles, line, err)
                    : make_one(c->security.keys, name, roles, "", line, err);
    if (!ok)
        return false;
    copy_key_of(line, key);
    if (t && trust_find(t, key))
        return true;
    if (t && there) {
        complain("%s is not on the list and stays off it, because it may have been revoked. Add "
                 "its line to the list, or delete the file to get a new key",
                 path);
        return true;
    }
    (void)printf("%s %s\n", there ? "listed " : "made   ", name);
    return append(c->security.allowed, line, O_APPEND, err);
}

static bool complete_secret(const struct cluster_config *c, struct error *err)
{
    char path[GATEWAYS_SECRET_PATH_SIZE];
    gateways_secret_path(c, path);
    if (access(path, F_OK) == 0)
        return true;
    if (gateways_secret_make(c, err) != ERR_OK)
        return false;
    (void)printf("made    gateways.secret: each gateway needs it, and no backup has it\n");
    return true;
}

/* A bad line may be that of a key on another machine, so then no key is made. */
static bool complete_all(const struct cluster_config *c, bool *has_bad_line, struct error *err)
{
    struct trust_list *t = NULL;
    char name[24];
    bool there = access(c->security.allowed, F_OK) == 0;
    if (there && trust_read(c->security.allowed, &t, err) != ERR_OK)
        return false;
    *has_bad_line = t && t->n_mistakes > 0;
    if (*has_bad_line)
        (void)error_set(err, ERR_CONFIG, "%s", t->mistakes[0].msg);
    bool ok = !*has_bad_line && file_make_folders(c->security.keys, err) == ERR_OK;
    for (size_t i = 0; i < c->n_nodes && ok; i++) {
        (void)snprintf(name, sizeof name, "node-%u", c->nodes[i].id);
        ok = complete(c, t, name, "node", err);
    }
    for (size_t i = 0; i < c->n_routers && ok; i++) {
        (void)snprintf(name, sizeof name, "router-%u", c->routers[i].id);
        ok = complete(c, t, name, "node", err);
    }
    for (size_t i = 0; i < c->n_gateways && ok; i++) {
        (void)snprintf(name, sizeof name, "gateway-%u", c->gateways[i].id);
        ok = complete(c, t, name, accounts_need_admin_key(&c->gateways[i]) ? "admin" : "writer",
                      err);
    }
    ok = ok && (c->n_feeds == 0 || complete(c, t, "feed", "writer", err));
    ok = ok && complete(c, t, "backup", "backup", err) && complete(c, t, "admin", "admin", err) &&
         complete_sources(c, err);
    /* Only in a new cluster: an older one may have its secret on another machine. */
    ok = ok && (there || c->n_gateways == 0 || complete_secret(c, err));
    trust_free(t);
    return ok;
}

bool keygen_complete(const struct cluster_config *c)
{
    struct error err;
    bool has_bad_line = false;
    if (c->security.plain || complete_all(c, &has_bad_line, &err))
        return true;
    complain("%s%s", has_bad_line ? "warning: a bad line is left out: " : "", err.msg);
    return has_bad_line;
}

static int make_all(const struct options *o)
{
    struct cluster_config *c = session_config(o);
    if (!c)
        return EXIT_PROBLEM;
    int rc = EXIT_OK;
    bool has_bad_line;
    struct error err;
    if (c->security.plain)
        (void)printf("%s says security: none, so that no key is needed\n", c->path);
    else if (!complete_all(c, &has_bad_line, &err))
        rc = problem(&err);
    cluster_config_close(c);
    return rc;
}

static int run_keygen(const struct options *o)
{
    bool has_terms = o->fields || o->mask || o->write || o->watch || o->rate;
    bool wrong = o->all ? has_terms || o->name || o->roles || o->out : !o->name;
    if (!wrong)
        return o->all ? make_all(o) : make_named(o);
    complain("keygen: expected --all, or --name NAME");
    return EXIT_USAGE;
}

const struct command_option KEY_PAIR_OPTIONS[] = {
    OPTION_TEXT("name", "NAME", name,
                "one key pair, NAME.key (mode 0600), and NAME.pub;\n"
                "prints its line for the list of allowed keys"),
    OPTION_TEXT("roles", "ROLE,...", roles,
                "the key's roles: reader, writer, admin, node, backup\n"
                "(default: node for node-N and router-N, else reader)"),
    OPTION_TEXT("fields", "A,B,...", fields,
                "the key sees only these: namespaces, traits, events, tag:NAME, tags,\n"
                "level, channels, consent:NAME"),
    OPTION_ONCE("mask", "A,B,...", mask, "the key never sees these"),
    OPTION_ONCE("write", "A,B,...", write,
                "its events may name only these (default: all that it sees)"),
    OPTION_ONCE("watch", "A,B,...", watch,
                "the saved segments and fields that a restricted key may watch"),
    OPTION_ONCE("rate", "N", rate, "requests per second, or unlimited (default: 200 for a reader)"),
    OPTION_TEXT("out", "FOLDER", out,
                "output folder (default: the cluster file's keys folder, else .)"),
    OPTIONS_END};

static const struct command_option KEYGEN_OPTIONS[] = {
    OPTION_FLAG("all", all,
                "the missing keys of all the processes of the cluster file, and\n"
                "admin.key; they are added to its list of allowed keys"),
    OPTIONS_END};
COMMAND(KEYGEN_COMMAND, "keygen", "", "Generate keys for people, applications and processes",
        .run = run_keygen, .is_local = true, .options = KEYGEN_OPTIONS, .shared = KEY_PAIR_OPTIONS);

static const struct command_option SOURCE_KEY_OPTIONS[] = {
    OPTION_FLAG("in-cluster", in_cluster,
                "store the source in the cluster's directory, and print only its key"),
    OPTION_ONCE("rate", "N", rate, "requests and events a second, at each gateway"),
    OPTION_ONCE("watch", "A,B,...", watch,
                "the saved segments and fields that a restricted source may watch"),
    OPTION_ONCE("scope", "CONDITION", scope, "it sees only these people, such as 'guide = g021'"),
    OPTION_ONCE("assign", "A=X,...", assign, "the traits of the people that it enrols"),
    /* source_mistake answers these options of keygen. */
    OPTION_TEXT("name", "NAME", name, NULL), OPTION_TEXT("roles", "ROLE,...", roles, NULL),
    OPTION_FLAG("all", all, NULL), OPTIONS_END};
COMMAND(SOURCE_KEY_COMMAND, "source-key", "NAME public|write,read,...",
        "Generate a key for an application that uses a gateway", .run = run_source_key, .n_args = 2,
        .options = SOURCE_KEY_OPTIONS, .shared = GIVEN_TERMS_OPTIONS);
