#include "gate.h"

#include "audit.h"

#include <cluster/placement.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void describe_node_task(const struct request *q, char *out, size_t size)
{
    static const char *const NAMES[MAP_TASK_KINDS] = {[MAP_TASK_ADD] = "add",
                                                      [MAP_TASK_DRAIN] = "drain",
                                                      [MAP_TASK_REMOVE] = "remove",
                                                      [MAP_TASK_REPLACE] = "replace"};
    struct placement_change c;
    out[0] = '\0';
    if (placement_change_decode(q->change, &c, NULL) != ERR_OK)
        return;
    if (c.op == PLACEMENT_CANCEL)
        (void)snprintf(out, size, "cancel %u", c.task);
    else if (c.op == PLACEMENT_BEGIN && c.request.kind == MAP_TASK_REPLACE)
        (void)snprintf(out, size, "replace %u %u", c.request.node, c.request.other);
    else if (c.op == PLACEMENT_BEGIN)
        (void)snprintf(out, size, "%s %u", NAMES[c.request.kind], c.request.node);
}

/* Of an export only the first page: it is one action. */
static bool is_audited(const struct request *q)
{
    return request_is_audited(q->type) && (q->type != REQUEST_EXPORT || q->cursor.len == 0);
}

/* The name in other requests is unchecked: it may be any bytes, and megabytes. */
static bool names_segment(const struct request *q)
{
    return q->type == REQUEST_SEGMENT_DEFINE || q->type == REQUEST_SEGMENT_DROP ||
           q->type == REQUEST_UNWATCH;
}

/* A copy of the segment's name, perhaps empty, a One-ID, or what happens to which node; NULL: no
 * memory. */
static char *subject_of(const struct request *q)
{
    char what[48];
    if (q->type == REQUEST_NODE_TASK) {
        describe_node_task(q, what, sizeof what);
        return strdup(what);
    }
    if (q->type == REQUEST_LINK)
        (void)snprintf(what, sizeof what, "link-%016" PRIx64 "%s", q->fingerprint,
                       q->force ? " forced" : "");
    else
        (void)snprintf(what, sizeof what, "%016" PRIx64 "%s", q->profile,
                       q->forever ? " forever" : "");
    if (request_changes_person(q->type))
        return strdup(what);
    size_t len = names_segment(q) ? q->name.len : 0;
    char *s = calloc(1, len + 1);
    if (s && len)
        memcpy(s, q->name.data, len);
    return s;
}

enum error_code gate_check(const struct turn *t, const struct router_client *who,
                           const struct request *q, char **subject, struct error *err)
{
    unsigned role = q->force ? ROLE_ADMIN : request_role(q->type);
    char *s = is_audited(q) ? subject_of(q) : NULL;
    *subject = s;
    if ((who->roles & role) == role)
        return ERR_OK;
    t->o.ports->note_denied(t->o.ctx, who, role);
    if (is_audited(q))
        audit_note(t, who, q->type, s ? s : "", ERR_DENIED, 0);
    free(s);
    *subject = NULL;
    return error_set(err, ERR_DENIED, "%s needs a key with the role %s",
                     q->force ? "force" : request_name(q->type), role_name(role));
}
