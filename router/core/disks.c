#include "disks.h"

#include "audit.h"
#include "gate.h"

#include <stdio.h>

enum { KNOWN_MS = 12000 }; /* nodes are asked for the map every 5 s */

void disks_hear(struct linked_node *node, const struct envelope *e, struct turn *t)
{
    if ((e->type == MESSAGE_MAP_REPLY || e->type == MESSAGE_ERROR) &&
        e->flags & ENVELOPE_DISK_FULL) {
        node->full_ms = t->now;
        metric_set(&t->figures.full_until_ms, (uint64_t)(t->now + KNOWN_MS));
    } else if (e->type == MESSAGE_MAP_REPLY) {
        node->full_ms = 0;
    }
}

/* False: no disk is known to be full. */
static bool name_full(const struct nodes *ns, char *out, size_t size)
{
    node_id first = 0;
    size_t n_full = 0;
    for (const struct linked_node *n = ns->all; n < ns->all + ns->n; n++) {
        if (n->full_ms && ns->turn->now - n->full_ms < KNOWN_MS && n_full++ == 0)
            first = n->id;
    }
    if (n_full == 1)
        (void)snprintf(out, size,
                       CODED(write_disk_full, "the disk of node %u is full; free space there"),
                       first);
    else if (n_full > 1)
        (void)snprintf(out, size,
                       CODED(write_disks_full, "the disk of node %u is full, and so on %zu more; "
                                               "free space on the nodes that oneidctl check names"),
                       first, n_full - 1);
    return n_full > 0;
}

static void explain_timeout(const struct nodes *ns, enum request_type type, struct response *resp,
                            struct disks_words *w)
{
    char full[120];
    if (!name_full(ns, full, sizeof full))
        return;
    if (gate_is_read(type) && resp->text.len > 0)
        (void)snprintf(w->text, sizeof w->text, "%.*s; %s", (int)resp->text.len,
                       (const char *)resp->text.data, full);
    else
        (void)snprintf(w->text, sizeof w->text, "%s", full);
    resp->text = bytes_of_str(w->text);
}

static void add_notes(const struct nodes *ns, struct response *resp, struct disks_words *w)
{
    resp->notes = w->notes;
    resp->n_notes = 0;
    if (name_full(ns, w->text, sizeof w->text))
        w->notes[resp->n_notes++] = bytes_of_str(w->text);
    int sys = audit_trouble(ns->turn);
    if (sys == 0)
        return;
    audit_describe(ns->turn, sys, w->audit, sizeof w->audit);
    w->notes[resp->n_notes++] = bytes_of_str(w->audit);
}

void disks_explain(const struct nodes *ns, enum request_type type, struct response *resp,
                   struct disks_words *words)
{
    if (resp->code == ERR_TIMEOUT)
        explain_timeout(ns, type, resp, words);
    else if (resp->code == ERR_OK && (type == REQUEST_PING || type == REQUEST_NODES))
        add_notes(ns, resp, words);
}
