#include "audit_access.h"

#include <base/iso_time.h>
#include <cluster/accounts.h>
#include <cluster/terms.h>
#include <proto/audit_job.h>

#include <stdio.h>

enum { LATE_MS = 10000 }; /* an older note has its own time in its line */

void audit_access_emit(struct emit *json, bool is_source, struct bytes text)
{
    struct arena arena = {0};
    struct cluster_source source;
    struct account account;
    struct error err;
    if (is_source && source_parse("", text, &arena, &source, &err) == ERR_OK) {
        source_emit(&source, json);
    } else if (!is_source && account_parse("", text, &arena, &account, &err) == ERR_OK) {
        source = account_terms(&account);
        emit_string(json, "role", ACCOUNT_ROLE_NAMES[account.role]);
        rights_emit(account_rights(&account), json);
        terms_emit(&source, json);
    }
    arena_close(&arena);
}

static int write_line(const struct turn *t, struct router_client who,
                      const Oneid__V1__AuditAccess *n, const char *name)
{
    static const char *const WAYS[] = {"password", "wecom", "proxy", "password"};
    static const char *const VERBS[] = {"add", "change", "remove"};
    const bool is_of_file = n->kind >= ACCESS_KIND(ADD);
    const bool is_reset = n->kind == ACCESS_KIND(CHANGE) && !n->is_source && n->terms.len == 0;
    char text[SOURCE_NAME_MAX + 32];
    struct audit_line l;
    (void)snprintf(text, sizeof text, ACCOUNT_SOURCE_PREFIX "%s", name);
    who.source = is_of_file || !name[0] ? NULL : text;
    audit_line_begin(&l, t, &who,
                     is_reset                          ? "file_password"
                     : is_of_file                      ? "file_change"
                     : n->kind == ACCESS_KIND(CONFIRM) ? "confirm"
                                                       : "sign_in");
    if (is_of_file) {
        (void)snprintf(text, sizeof text, "%s %s %s", VERBS[n->kind - ACCESS_KIND(ADD)],
                       n->is_source ? "source" : "account", name);
        emit_string(&l.json, "entry", text);
    } else if (n->kind == ACCESS_KIND(ATTEMPTS)) {
        emit_unsigned(&l.json, "attempts", n->failures);
    } else {
        emit_string(&l.json, "by", WAYS[n->kind - ACCESS_KIND(PASSWORD)]);
    }
    if (n->at_ms > 0 && n->at_ms < t->wall_ms - LATE_MS)
        emit_string(&l.json, "at", iso_time_stamp(n->at_ms, ISO_MILLISECONDS).text);
    audit_access_emit(&l.json, n->is_source, bytes_of_binary(n->terms));
    const int sys =
        audit_line_end(&l, t, error_name(n->failures ? ERR_DENIED : ERR_OK), AUDIT_SOON);
    buf_free(&l.text);
    return sys;
}

enum error_code audit_access_note(const struct turn *t, struct router_client who,
                                  struct bytes packed, struct error *err)
{
    char name[SOURCE_NAME_MAX + 1] = "";
    struct arena arena = {0};
    enum error_code rc = ERR_OK;
    const Oneid__V1__AuditAccess *n =
        generated_unpack(&oneid__v1__audit_access__descriptor, packed, &arena, err);
    if (n && n->name.len > 0 && n->name.len < sizeof name)
        memcpy(name, n->name.data, n->name.len);
    if (!n || n->kind < ACCESS_KIND(PASSWORD) || n->kind > ACCESS_KIND(REMOVE) ||
        (n->name.len > 0 && !(n->is_source ? source_name_is_valid : account_name_is_valid)(name)))
        rc = error_set(err, ERR_INVALID,
                       "change: expected an AuditAccess with a kind and a valid name");
    else if (write_line(t, who, n, name) != 0)
        rc = audit_refuse(t, "nothing was noted", err);
    arena_close(&arena);
    return rc;
}
