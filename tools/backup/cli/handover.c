#define _XOPEN_SOURCE 700 /* NOLINT: libc requires it for realpath */
#include "handover.h"

#include <base/alloc.h>
#include <base/emit.h>
#include <cluster/generation.h>
#include <restore/order.h>
#include <segment/catalogue.h>
#include <segment/expand.h>

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* --- catalogues --- */

/* `resume` cannot repeat the change of a prediction's trait. The replays may be NULL. */
static bool is_prediction(struct replay *const replays[2], struct bytes name)
{
    for (size_t i = 0; i < 2; i++) {
        struct machine *m = replays[i] ? replays[i]->offline->shards[0].machine : NULL;
        if (m && machine_has_prediction(m, name))
            return true;
    }
    return false;
}

static void emit_definitions(struct emit *e, const struct catalogue_entry *list, size_t n,
                             bool is_trait, struct replay *const replays[2])
{
    for (size_t i = 0; i < n; i++) {
        if (segment_automation(list[i].segment).len > 0 ||
            (is_trait && is_prediction(replays, segment_name(list[i].segment))))
            continue;
        emit_object(e, NULL);
        emit_bool(e, "trait", is_trait);
        emit_text(e, "name", segment_name(list[i].segment));
        emit_text(e, "text", segment_text(list[i].segment));
        emit_end(e);
    }
}

static void emit_catalogue(struct emit *e, const char *key, const struct catalogue *c,
                           struct replay *const replays[2])
{
    emit_object(e, key);
    emit_text(e, "schema", c && c->schema ? schema_version_text(c->schema) : bytes_of_str(""));
    emit_array(e, "definitions");
    if (c) {
        emit_definitions(e, c->traits, c->n_traits, true, replays);
        emit_definitions(e, c->entries, c->n, false, replays);
    }
    emit_end(e);
    emit_end(e);
}

/* With its saved segments and computed traits written out. Empty: it is unusable. */
static struct bytes expanded(const struct catalogue *c, struct bytes field, struct arena *arena)
{
    struct bytes text;
    struct error unused;
    bool ok = catalogue_expand_measure(c, field, NULL, arena, &text, &unused) == ERR_OK;
    return ok ? text : bytes_of_str("");
}

/* `resume` repeats the edit of a segment or a trait, but not the marks of its --leave-out. */
static bool is_outdated(const struct catalogue *restored, const struct catalogue *later,
                        struct bytes field)
{
    struct bytes was = catalogue_automation(restored, field);
    if (!bytes_equal(was, catalogue_automation(later, field)))
        return true;
    struct arena arena = {0};
    bool differs = was.len > 0 &&
                   !bytes_equal(expanded(restored, field, &arena), expanded(later, field, &arena));
    arena_close(&arena);
    return differs;
}

/* By their fields. `later` may be NULL. */
static void emit_outdated(struct emit *e, const struct plan *p, const struct catalogue *restored,
                          const struct catalogue *later)
{
    const Oneid__Restore__Withdrawals *m = p->message->withdrawals;
    struct bytes names = m ? bytes_of(m->left_out.data, m->left_out.len) : bytes_of(NULL, 0);
    struct buf field = {0};
    emit_array(e, "outdated_automations");
    for (const uint8_t *end; names.len > 0 && (end = memchr(names.data, '\n', names.len));) {
        const size_t len = (size_t)(end - names.data);
        buf_reset(&field);
        buf_put(&field, CATALOGUE_AUTOMATION_PREFIX, strlen(CATALOGUE_AUTOMATION_PREFIX));
        buf_put(&field, names.data, len);
        emit_text(e, NULL, buf_bytes(&field));
        names = bytes_of(end + 1, names.len - len - 1);
    }
    buf_free(&field);
    for (size_t i = 0; restored && later && i < restored->n_traits; i++) {
        const struct segment *s = restored->traits[i].segment;
        if (is_outdated(restored, later, segment_name(s)))
            emit_text(e, NULL, segment_name(s));
    }
    emit_end(e);
}

/* That of the first open shard. NULL: this machine gets no shard. */
static const struct catalogue *catalogue_of(const struct offline *o)
{
    for (size_t i = 0; i < o->n_shards; i++) {
        if (o->shards[i].machine)
            return machine_catalogue(o->shards[i].machine);
    }
    return NULL;
}

/* The span that has the newest state of the restored line; NULL: that is the restored one. */
static const struct archive_span *find_later(const struct plan *p)
{
    struct spans line = p->line.spans;
    const struct archive_span *end;
    if (!p->message->at || line.n == 0 ||
        choice_of_span(line_spans_of(line, line.list[line.n - 1].generation), 0, false, &end,
                       NULL) != ERR_OK)
        return NULL;
    return choice_end_of(end) > p->message->at ? end : NULL;
}

/* Shard 0 has each change of the catalogue first. */
static enum error_code replay_later(struct work *w, const struct plan *p,
                                    const struct archive_span *end, struct replay **out,
                                    struct error *err)
{
    struct replay_order *order = zalloc_or_abort(sizeof *order);
    order->name = "catalogue";
    order->at_ms = end->is_salvage ? 0 : end->to_ms;
    enum error_code rc = end->is_salvage
                             ? order_everything(w, p->line.spans, end->generation, order, err)
                             : order_base(w, end, order, err);
    for (size_t i = 1; i < order->layout.n_shards; i++)
        order->sources[i].is_wanted = false;
    order->n_sure = order->layout.n_shards;
    if (rc == ERR_OK)
        rc = replay_run(w, order, out, err);
    free(order);
    return rc;
}

/* A restore goes on without the later catalogue, and the note says why. */
static enum error_code emit_catalogues(struct emit *e, struct work *w, const struct plan *p,
                                       struct error *err)
{
    const struct catalogue *restored = catalogue_of(p->replay->offline);
    const struct archive_span *end = find_later(p);
    struct replay *later = NULL;
    struct error why;
    enum error_code rc = ERR_OK;
    if (end && restored)
        rc = replay_later(w, p, end, &later, &why);
    else if (end)
        rc = error_set(&why, ERR_NOT_FOUND, "this machine has no shard; resume on another one");
    struct replay *const replays[] = {p->replay, later};
    emit_catalogue(e, "restored", restored, replays);
    emit_integer(e, "later_ms", end ? choice_end_of(end) : p->message->whole_until);
    const struct catalogue *found = later ? catalogue_of(later->offline) : NULL;
    if (found && found->schema)
        emit_catalogue(e, "later", found, replays);
    else if (rc != ERR_OK)
        emit_string(e, "later_error", why.msg);
    emit_outdated(e, p, restored, found && found->schema ? found : NULL);
    replay_free(later);
    return work_go_on(w, err);
}

/* --- the note --- */

/* `oneidctl resume` may run in another folder. */
static void emit_path(struct emit *e, const char *key, const char *path)
{
    char *whole = path && *path ? realpath(path, NULL) : NULL;
    if (path && *path)
        emit_string(e, key, whole ? whole : path);
    free(whole);
}

static void emit_restore(struct emit *e, const struct options *o, const struct plan *p,
                         const struct outcome *outcome)
{
    struct work_path url;
    bool is_from_plan = plan_read_url(o->target, &url);
    emit_bool(e, "rehearsal", epoch_is_rehearsal(p->map.epoch));
    emit_integer(e, "made_ms", clock_wall_ms());
    emit_integer(e, "whole_until_ms", p->message->whole_until);
    emit_integer(e, "resend_from_ms", outcome_resend_from_ms(p));
    emit_path(e, "url", is_from_plan ? url.text : o->target);
    emit_path(e, "archive_key", o->archive_key);
    emit_path(e, "audit_log", o->audit_log);
    emit_path(e, "plan", is_from_plan ? o->target : outcome->plan_path.text);
    emit_path(e, "affected",
              is_from_plan ? work_path("%s.affected.jsonl", o->target).text
                           : outcome->affected_path.text);
    bool may_have_affected = p->message->n_erased > 0 || !p->message->at;
    emit_integer(e, "to_judge",
                 is_from_plan ? -(int64_t)may_have_affected
                              : (int64_t)(outcome->n_to_judge + outcome->n_elsewhere));
    emit_unsigned(e, "data_lost", outcome->n_lost);
}

static enum error_code open_file(const struct options *o, const struct plan *p, const char *kind,
                                 struct whole_file *file, struct error *err)
{
    struct work_path path =
        work_path("%s/restore-%u.%s", o->config->data, generation_of_epoch(p->map.epoch), kind);
    struct stat data;
    enum error_code rc = whole_file_open(file, path.text, 0600, err);
    if (rc == ERR_OK && geteuid() == 0 && stat(o->config->data, &data) == 0 &&
        fchown(fileno(file->out), data.st_uid, data.st_gid) != 0)
        return error_set_sys(err, ERR_IO, errno, "cannot give %s to the data's owner", path.text);
    return rc;
}

static enum error_code flush_file(const struct whole_file *file, struct error *err)
{
    if (fflush(file->out) != 0 || ferror(file->out))
        return error_set_sys(err, ERR_IO, errno, "cannot write %s", file->path);
    return ERR_OK;
}

/* A list has a file of its own, because it may be long, and the operator may delete lines. */
static enum error_code write_list(const struct options *o, const struct plan *p, const char *name,
                                  ProtobufCBinaryData list, struct whole_file *file,
                                  struct error *err)
{
    if (list.len == 0)
        return ERR_OK;
    enum error_code rc = open_file(o, p, name, file, err);
    if (rc != ERR_OK)
        return rc;
    (void)fwrite(list.data, 1, list.len, file->out);
    return flush_file(file, err);
}

static enum error_code write_lists(struct emit *note, const struct options *o, const struct plan *p,
                                   struct handover *h, struct error *err)
{
    const Oneid__Restore__Withdrawals *m = p->message->withdrawals;
    emit_unsigned(note, "withdrawals", m->count);
    emit_integer(note, "withdrawals_until_ms", m->until);
    if (m->error.len > 0)
        emit_text(note, "withdrawals_error", bytes_of(m->error.data, m->error.len));
    emit_unsigned(note, "posts", m->post_count);
    enum error_code rc = write_list(o, p, "withdrawals.jsonl", m->list, &h->withdrawals, err);
    return rc == ERR_OK ? write_list(o, p, "posts.jsonl", m->posts, &h->posts, err) : rc;
}

enum error_code handover_write(const struct options *o, struct work *w, const struct plan *p,
                               const struct outcome *outcome, struct handover *h, struct error *err)
{
    enum error_code rc = open_file(o, p, "resume.json", &h->note, err);
    if (rc != ERR_OK)
        return rc;
    struct emit e = emit_begin(h->note.out);
    emit_restore(&e, o, p, outcome);
    rc = emit_catalogues(&e, w, p, err);
    if (rc == ERR_OK && p->message->withdrawals)
        rc = write_lists(&e, o, p, h, err);
    emit_end(&e);
    return rc == ERR_OK ? flush_file(&h->note, err) : rc;
}

enum error_code handover_keep(struct handover *h, struct error *err)
{
    enum error_code rc = h->withdrawals.out ? whole_file_keep(&h->withdrawals, err) : ERR_OK;
    if (rc == ERR_OK && h->posts.out)
        rc = whole_file_keep(&h->posts, err);
    return rc == ERR_OK ? whole_file_keep(&h->note, err) : rc;
}

void handover_close(struct handover *h)
{
    whole_file_drop(&h->withdrawals);
    whole_file_drop(&h->posts);
    whole_file_drop(&h->note);
}
