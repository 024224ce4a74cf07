/* The command line of oneid-backup, and what its commands share. */
#ifndef BACKUP_OPTIONS_H
#define BACKUP_OPTIONS_H

#include <archive/lines.h>
#include <cluster/config.h>

#include <limits.h>

#define ARCHIVE_KEY_NAME "backup-archive.secret"

struct options {
    const char *target; /* the URL; for `restore` also the file of a plan */
    const struct cluster_config *config;
    const char *archive_key; /* the archive's key file, with its default */
    const char *key;         /* --key: for the nodes; NULL: the default */
    const char *out;
    const char *audit_log; /* may be NULL */
    msec_t at_ms;          /* 0: the newest */
    msec_t keep_ms;        /* 0: for ever */
    msec_t every_ms;       /* between the rounds of --follow */
    msec_t copy_every_ms;  /* between its bases */
    uint64_t rate;         /* bytes a second; 0: any */
    node_id node;          /* 0: all of this machine */
    uint32_t replicas;     /* --replicas; 0: not given */
    int64_t generation;    /* --generation, or LINES_MAIN */
    bool is_rehearsal;
    bool is_salvaged; /* salvage --yes restores the cluster that has the node folders */
    bool is_following, is_plain, is_deep, is_json, is_confirmed, is_rewind;
    bool is_resharded;       /* --shards, which agrees with the cluster file */
    atomic_bool *is_stopped; /* set by SIGINT and SIGTERM */
    struct log *log;
    void (*on_retry)(void *context, const struct error *why); /* as in archive_options */
    void *context;
    struct cluster_config *owned_config;
    char default_key[PATH_MAX];
};

/* One bit for each command. An option lists the commands that take it. */
enum {
    FOR_RUN = 1,
    FOR_LIST = 2,
    FOR_SALVAGE = 4,
    FOR_VERIFY = 8,
    FOR_PLAN = 16,
    FOR_RESTORE = 32
};

struct command_row {
    const char *name; /* NULL ends the list */
    enum error_code (*run)(const struct options *o, struct error *err);
    uint64_t bit;
};

/* Reads the command line and the cluster file, and sets the time zone. Close `o` in any case. */
enum error_code options_open(struct options *o, int argc, char **argv,
                             const struct command_row *commands, const struct command_row **command,
                             struct error *err);
void options_close(struct options *o);

static inline enum error_code options_open_archive(const struct options *o, bool may_write,
                                                   struct archive **out, struct error *err)
{
    struct archive_options a = {.url = o->target,
                                .cluster = o->config->name,
                                .key_file = o->archive_key,
                                .on_retry = o->on_retry,
                                .context = o->context,
                                .is_plain = o->is_plain,
                                .may_write = may_write,
                                .bytes_per_second = may_write ? o->rate : 0,
                                .is_stopped = o->is_stopped,
                                .log = o->log};
    return archive_open(&a, out, err);
}

/* Before a cluster of that epoch opens the archive for writing, which may store a key or a probe.
 * ERR_MISMATCH: it is a rehearsal, and the archive is production's. */
enum error_code options_check_rehearsal(const struct options *o, uint64_t epoch, struct error *err);

/* Shows "what: 40 % of 1.2 GiB" on standard error: on a terminal in place, else every ten seconds.
 * `total` 0: not known. NULL ends the line. One thread. */
void progress_show(const char *what, uint64_t done, uint64_t total);

/* The commands. main prints the error. */
enum error_code run_command(const struct options *o, struct error *err);
enum error_code salvage_command(const struct options *o, uint32_t *generation, struct error *err);
/* A salvage, and with --yes the restore from it. */
enum error_code rescue_command(const struct options *o, struct error *err);
enum error_code list_command(const struct options *o, struct error *err);
enum error_code verify_command(const struct options *o, struct error *err);
enum error_code plan_command(const struct options *o, struct error *err);
enum error_code restore_command(const struct options *o, struct error *err);
/* The node of -n, or else those with an address of this machine; at least one. */
enum error_code restore_find_nodes(const struct options *o, node_id *nodes, size_t *n,
                                   struct error *err);

#endif
