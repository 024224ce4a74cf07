/* The effects of the router core: its only way to the world.
 *
 * Effects are calls, not a list of values, because the core needs some results within the step: a
 * person is changed only after the audit line is written. A port never calls the core. Arguments
 * are borrowed for the call. */
#ifndef ROUTE_PORTS_H
#define ROUTE_PORTS_H

#include <base/clock.h>
#include <cluster/config.h>
#include <proto/budget.h>
#include <proto/role.h>
#include <proto/status.h>

#define ROUTER_NO_KEY UINT32_MAX /* of all clients on a plain net */

/* The sender of a message, as the shell has authenticated it. */
struct router_client {
    uint64_t connection;
    uint32_t key;       /* the shell's number of its key */
    unsigned roles;     /* proto/role.h */
    const char *source; /* only in the core's own copies: the source that a gateway asks for */
};

struct router_key_name {
    char name[KEY_NAME_MAX + 1];
    char fingerprint[FINGERPRINT_SIZE];
};

/* The time by which a line of the audit log is durable. */
enum audit_sync {
    AUDIT_SOON,          /* nothing waits for it */
    AUDIT_BEFORE_SENDING /* before any later message leaves */
};

/* The files of an export or an update, beside the audit log. */
enum job_file {
    JOB_FILE_PEOPLE, /* its One-IDs, each a u64 */
    JOB_FILE_LINES   /* copies of the lines that begin and end it */
};

struct router_ports {
    /* A message may get lost. */
    void (*send_client)(void *ctx, uint64_t connection, struct bytes message);
    /* False: the message has not left (no connection, or a full queue). */
    bool (*send_node)(void *ctx, node_id node, struct bytes message);

    /* A link connects again and again until it is closed. At most CLUSTER_NODES_MAX are open. */
    enum error_code (*open_link)(void *ctx, node_id node, const char *listen, struct error *err);
    void (*close_link)(void *ctx, node_id node);

    /* The allowed keys and their limits, as in net/security.h. */
    struct budget (*budget_of)(void *ctx, const struct router_client *c);
    void (*note_excess)(void *ctx, const struct router_client *c, enum excess excess);
    /* The shell delivers no message of a paused key. */
    void (*pause_key)(void *ctx, const struct router_client *c, bool is_paused);
    /* True: the key has too many unsent answers. */
    bool (*is_congested)(void *ctx, const struct router_client *c);
    /* Does the key still have all of `c->roles`? */
    bool (*is_allowed)(void *ctx, const struct router_client *c);
    void (*note_denied)(void *ctx, const struct router_client *c, unsigned role);
    /* Leaves `out` as it is if the client has no key. */
    void (*name_key)(void *ctx, const struct router_client *c, struct router_key_name *out);
    /* The core takes the grant. */
    struct key_terms (*key_terms)(void *ctx, const struct router_client *c);
    /* As net_setup (net/setup.h). The port may be NULL. */
    Oneid__V1__StatusSetup *(*setup)(void *ctx, struct arena *arena);

    /* Appends a line to the audit log. Returns 0, or an errno. */
    int (*audit)(void *ctx, struct bytes line, enum audit_sync sync);
    /* 0, or the errno for which the last line failed, while that lasts. The port may be NULL. */
    int (*audit_trouble)(void *ctx);
    /* Gives the last lines before the offset `end` (0: the log's end), and their offset. Returns 0,
     * or an errno. The port may be NULL. */
    int (*audit_read)(void *ctx, uint64_t end, struct buf *lines, uint64_t *offset);
    /* These return 0, or an errno. All three may be NULL. The first creates the file, and the data
     * is durable before any later message leaves. */
    int (*job_append)(void *ctx, uint64_t job, enum job_file file, struct bytes data);
    /* Reads up to `max` bytes into the empty `out`. ENOENT: there is no such file. */
    int (*job_read)(void *ctx, uint64_t job, enum job_file file, uint64_t offset, size_t max,
                    struct buf *out);
    /* Appends a u64 for each job. */
    int (*job_list)(void *ctx, struct buf *jobs);
    /* As hash_key_read (net/hash_key.h). */
    enum error_code (*read_hash_key)(void *ctx, const char *name, struct buf *out,
                                     struct error *err);
    /* Sets the zone of clock_day_of_ms. False: the system does not know it. */
    bool (*set_timezone)(void *ctx, const char *zone);
};

#endif
