#include "outcome.h"

#include <base/emit.h>
#include <base/iso_time.h>
#include <base/whole_file.h>
#include <cluster/generation.h>

#include <inttypes.h>

enum { RESEND_MARGIN_MS = 60000, ONE_ID_TEXT = 17 };

/* --- the affected people --- */

static void emit_one_id(struct emit *e, const char *key, one_id id)
{
    char text[ONE_ID_TEXT];
    if (!id)
        return;
    one_id_format(id, text);
    emit_string(e, key, text);
}

static void emit_identities(struct emit *e, const struct cross_report *r)
{
    struct buf text = {0};
    emit_array(e, "identities");
    for (size_t i = 0; i < r->n_ids; i++) {
        buf_reset(&text);
        buf_put(&text, r->ids[i].ns, strlen(r->ids[i].ns));
        buf_put_u8(&text, ':');
        buf_put(&text, r->ids[i].value.data, r->ids[i].value.len);
        emit_text(e, NULL, buf_bytes(&text));
    }
    emit_end(e);
    buf_free(&text);
}

void outcome_note_finding(void *outcome, const struct cross_report *r)
{
    struct outcome *out = outcome;
    out->n_mended += r->is_mended;
    out->n_lost += r->is_lost;
    struct emit e = emit_begin_buf(&out->affected);
    emit_string(&e, "kind", r->kind);
    emit_one_id(&e, "one_id", r->profile);
    emit_one_id(&e, "other", r->other);
    emit_bool(&e, "data_lost", r->is_lost);
    emit_identities(&e, r);
    emit_string(&e, "text", r->text);
    emit_end(&e);
}

void outcome_note_erased(void *outcome, const struct erased_report *r)
{
    static const struct {
        const char *kind, *text;
        bool is_to_judge;
    } ROWS[] = {
        [ERASED_WHOLE] = {"erased", "erased again", false},
        [ERASED_PART] = {"erased_part", "an unlinked part was erased again; `other` is the rest",
                         false},
        [ERASED_BARRED] = {"erased_barred", "came and was erased after this time; stays barred",
                           false},
        [ERASED_HELD] = {"erased_identity_held",
                         "holds an identity that the erased person had later; erase it if it is "
                         "the same person, else free the identity",
                         true},
        [ERASED_UNBARRED] = {"erased_unbarred",
                             "the archive lacks identities of the erased person; repeat the erase "
                             "after sending events again",
                             true},
        [ERASED_UNSURE] = {"erased_unsure",
                           "was merged with the erased person, and the archive cannot tell whether "
                           "it was unlinked; erase it if it is the same person",
                           true}};
    struct outcome *out = outcome;
    out->n_to_judge += ROWS[r->outcome].is_to_judge;
    out->n_erased += r->outcome == ERASED_WHOLE || r->outcome == ERASED_PART;
    struct emit e = emit_begin_buf(&out->affected);
    emit_string(&e, "kind", ROWS[r->outcome].kind);
    emit_one_id(&e, "one_id", r->profile);
    emit_one_id(&e, "other", r->rest);
    emit_one_id(&e, "erased", r->person);
    emit_string(&e, "erased_at", iso_time_stamp(r->at_ms, ISO_MILLISECONDS).text);
    emit_string(&e, "text", ROWS[r->outcome].text);
    emit_end(&e);
}

void outcome_note_elsewhere(struct outcome *out, const struct plan *p, const struct erased *e)
{
    for (size_t i = 0; i < erased_count(e); i++) {
        if (plan_has_erase(p, erased_person(e, i)))
            continue;
        out->n_elsewhere++;
        struct emit line = emit_begin_buf(&out->affected);
        emit_string(&line, "kind", "erased_elsewhere");
        emit_one_id(&line, "one_id", erased_person(e, i));
        emit_string(&line, "text",
                    "was erased in another line of history, and is not erased here; erase it if "
                    "the person has asked");
        emit_end(&line);
    }
}

void outcome_count_people(struct outcome *out, struct offline *o)
{
    struct arena arena = {0};
    struct reply reply;
    for (size_t i = 0; i < o->n_shards; i++) {
        offline_ask(o, (shard_id)i, &(struct command){.type = COMMAND_STATS}, &arena, &reply);
        out->people += reply.stats ? reply.stats->profiles : 0;
    }
    arena_close(&arena);
}

enum error_code outcome_save_affected(struct outcome *out, const char *path, struct error *err)
{
    struct whole_file file = {0};
    if (out->affected.len == 0)
        return ERR_OK;
    out->affected_path = work_path("%s.affected.jsonl", path);
    enum error_code rc = whole_file_open(&file, out->affected_path.text, 0600, err);
    if (rc != ERR_OK)
        return rc;
    (void)fwrite(out->affected.data, 1, out->affected.len, file.out);
    return whole_file_keep(&file, err);
}

/* --- text --- */

static const char *source_of(const struct plan *p, size_t shard)
{
    msec_t base = p->message->shards[shard]->base_id;
    return !base ? "nothing" : base == p->salvage ? "survivor" : "backup";
}

static void show_salvage(const struct outcome *out, const struct plan *p)
{
    (void)printf("restores   all that the salvage of %s has\n", iso_time_local(p->salvage).text);
    for (size_t i = 0; i < p->message->n_shards; i++) {
        if (p->message->shards[i]->base_id)
            (void)printf("shard %-4zu from the %s, last written %s\n", i, source_of(p, i),
                         iso_time_local(p->clocks_ms[i]).text);
        else
            (void)printf("shard %-4zu ALL LOST: neither a replica nor a backup has it\n", i);
    }
    (void)printf("mends      %" PRIu64 " findings across shards; %" PRIu64
                 " of them name data that is gone\n"
                 "may lose   later events of each shard; points that these spent come back\n",
                 out->n_mended, out->n_lost);
    if (p->newest_ms)
        (void)printf("or         --rewind: exact, but all shards go back to %s\n",
                     iso_time_local(p->newest_ms).text);
}

static void show_line(const struct plan *p)
{
    struct lines l = p->line.generations;
    (void)printf("line       generation %u, %s\n", p->message->generation,
                 p->line.chosen != LINES_MAIN ? "of the chosen line" : "of the main line");
    for (const struct line_generation *g = l.list; g < l.list + l.n; g++) {
        if (g->place != LINE_ON || g->until_ms != LINES_NO_END)
            (void)printf("other line generation %u, %s to %s; --generation %u takes it\n",
                         g->generation,
                         iso_time_local(g->place == LINE_ON ? g->until_ms : g->first_ms).text,
                         iso_time_local(g->last_ms).text, g->generation);
    }
}

static void show_replicas(const struct plan *p, const struct cluster_config *c)
{
    uint32_t n = p->map.n_replicas, had = p->archived_replicas;
    if (p->is_made && n != had && p->order.replicas)
        (void)printf("note       the backup has replicas: %u\n", had);
    else if (p->is_made && n > had)
        (void)printf("note       the backup has replicas: %u, and the file asks for more; "
                     "--replicas %u keeps the backup's\n",
                     had, had);
    else if (p->is_made && n < had)
        (void)printf("note       FEWER REPLICAS than the backup's %u, for lack of nodes; add "
                     "nodes, then: oneidctl rebalance --replicas %u\n",
                     had, had);
    if (n != c->n_replicas)
        (void)printf("note       the file's replicas: %u counts only with --replicas %u\n",
                     c->n_replicas, c->n_replicas);
}

static bool switches_rules(const struct plan *p)
{
    return p->message->archived_rules != 0 && p->message->archived_rules < p->message->rules;
}

void outcome_show_cluster(const struct plan *p, const struct cluster_config *c)
{
    (void)printf("cluster    shards: %u, replicas: %u, nodes: %u\n", p->map.n_shards,
                 p->map.n_replicas, p->map.n_nodes);
    if (c->n_shards != p->map.n_shards)
        (void)printf("note       the file's shards: %u counts only with --shards %u\n", c->n_shards,
                     c->n_shards);
    show_replicas(p, c);
    if (switches_rules(p))
        (void)printf("rules      switches from the backup's %u to %u; programs that lack these "
                     "cannot open the new folders\n",
                     p->message->archived_rules, p->message->rules);
    if (epoch_is_rehearsal(p->map.epoch))
        (void)printf("rehearsal  posts no webhooks, and cannot back up to production's archive\n");
}

static void show_withdrawals(const Oneid__Restore__Withdrawals *w)
{
    if (w->count > 0)
        (void)printf("consent    later withdrawals: %" PRIu64 "; oneidctl resume repeats them\n",
                     w->count);
    if (w->error.len > 0)
        (void)printf("not read   the later withdrawals of consent: %.*s\n", (int)w->error.len,
                     (const char *)w->error.data);
}

void outcome_show_plan(const struct outcome *out, const struct plan *p,
                       const struct cluster_config *c)
{
    if (p->salvage)
        show_salvage(out, p);
    else
        (void)printf(
            "restores   %s\nloses      all changes after that, but for the erases that it finds\n",
            iso_time_local(p->message->at).text);
    if (!p->salvage && p->newest_ms > p->message->at)
        (void)printf("newest     the archive could restore %s\n",
                     iso_time_local(p->newest_ms).text);
    show_line(p);
    (void)printf("people     %" PRIu64 "\n", out->people);
    if (out->n_erased)
        (void)printf("erases     %" PRIu64 " profiles again, for later erases\n", out->n_erased);
    show_withdrawals(p->message->withdrawals);
    if (out->n_elsewhere)
        (void)printf("not erased %" PRIu64 " people whom only another line has erased\n",
                     out->n_elsewhere);
    if (p->is_elsewhere_unread)
        (void)printf("not read   the erases of another line; see 'oneid-backup verify'\n");
    if (out->n_to_judge)
        (void)printf(
            "to judge   %" PRIu64
            " later erases cannot be repeated exactly; see to them before events are sent again\n",
            out->n_to_judge);
    if (!p->salvage && !out->has_audit_log)
        (void)printf("audit      NO AUDIT LOG, so erases after %s are lost; name a saved log with "
                     "--audit-log\n",
                     iso_time_local(p->newest_ms).text);
    else if (!p->salvage)
        (void)printf("audit      erases after %s may be only in audit logs; see --audit-log\n",
                     iso_time_local(p->newest_ms).text);
    bool has_kafka = false; /* a feed that reads SQL follows a restore by itself */
    for (size_t i = 0; i < c->n_feeds; i++)
        has_kafka |= !c->feeds[i].database;
    if (has_kafka && !epoch_is_rehearsal(p->map.epoch))
        (void)printf("feeds      must be rewound; oneidctl resume prints the commands\n");
    outcome_show_cluster(p, c);
}

msec_t outcome_resend_from_ms(const struct plan *p)
{
    msec_t whole = p->message->whole_until;
    return whole > RESEND_MARGIN_MS ? whole - RESEND_MARGIN_MS : 0;
}

static void show_next_steps(const struct outcome *out, const struct plan *p)
{
    if (out->plan_path.text[0])
        (void)printf("\nOn each %smachine, run: oneid-backup restore %s --yes\n",
                     out->is_restored ? "other " : "", out->plan_path.text);
    if (!out->is_restored)
        return;
    (void)printf("\nOnce all nodes are restored, run: oneidctl resume\n");
    if (epoch_is_rehearsal(p->map.epoch))
        return;
    if (outcome_resend_from_ms(p))
        (void)printf("Then send the events since %s again, with the same message ids.\n",
                     iso_time_local(outcome_resend_from_ms(p)).text);
    else
        (void)printf("Then send all events again, with the same message ids.\n");
    if (p->message->withdrawals && p->message->withdrawals->until > 0)
        (void)printf("Opt-outs after %s are lost unless you send them again.\n",
                     iso_time_local(p->message->withdrawals->until).text);
    if (p->message->is_held)
        (void)printf("No automation runs until then. Last, run: oneidctl resume --release\n");
}

static void show_text(const struct outcome *out, const struct plan *p, const struct folders *f)
{
    bool has_kept = false;
    if (out->affected_path.text[0])
        (void)printf("affected   listed in %s\n", out->affected_path.text);
    for (size_t i = 0; out->is_restored && i < f->n; i++) {
        has_kept = has_kept || f->kept[i].text[0];
        (void)printf("node %-5u restored%s%s\n", f->nodes[i],
                     f->kept[i].text[0] ? "; its old folder is " : "", f->kept[i].text);
    }
    show_next_steps(out, p);
    if (has_kept)
        (void)printf("Delete the old folders when all is well: no erase reaches them.\n");
}

/* --- JSON --- */

static void emit_time(struct emit *e, const char *key, msec_t ms)
{
    if (ms)
        emit_string(e, key, iso_time_stamp(ms, ISO_MILLISECONDS).text);
    else
        emit_null(e, key);
}

static void emit_path(struct emit *e, const char *key, const struct work_path *path)
{
    if (path->text[0])
        emit_string(e, key, path->text);
    else
        emit_null(e, key);
}

static void emit_made_plan(struct emit *e, const struct outcome *out, const struct plan *p)
{
    emit_time(e, "newest", p->newest_ms);
    emit_unsigned(e, "people", out->people);
    emit_unsigned(e, "mended", out->n_mended);
    emit_unsigned(e, "data_lost", out->n_lost);
    emit_unsigned(e, "erased", out->n_erased);
    emit_unsigned(e, "to_judge", out->n_to_judge);
    emit_unsigned(e, "not_erased", out->n_elsewhere);
    if (p->message->withdrawals->count > 0)
        emit_unsigned(e, "withdrawals", p->message->withdrawals->count);
    emit_unsigned(e, "archived_replicas", p->archived_replicas);
    emit_path(e, "affected", &out->affected_path);
    emit_path(e, "plan", &out->plan_path);
    emit_array(e, "shards");
    for (size_t i = 0; i < p->message->n_shards; i++) {
        emit_object(e, NULL);
        emit_unsigned(e, "shard", i);
        emit_string(e, "from", source_of(p, i));
        emit_time(e, "last_written", p->clocks_ms[i]);
        emit_end(e);
    }
    emit_end(e);
}

static void show_json(const struct outcome *out, const struct plan *p, const struct folders *f)
{
    struct emit e = emit_begin(stdout);
    emit_time(&e, "at", p->message->at);
    emit_bool(&e, "salvage", p->message->at == 0);
    emit_unsigned(&e, "generation", generation_of_epoch(p->map.epoch));
    emit_unsigned(&e, "from_generation", p->message->generation);
    emit_unsigned(&e, "replicas", p->map.n_replicas);
    emit_bool(&e, "rehearsal", epoch_is_rehearsal(p->map.epoch));
    if (switches_rules(p)) {
        emit_unsigned(&e, "archived_rules", p->message->archived_rules);
        emit_unsigned(&e, "rules", p->message->rules);
    }
    emit_time(&e, "resend_from", outcome_resend_from_ms(p));
    if (p->message->is_held)
        emit_string(&e, "automations", "held");
    if (p->is_made)
        emit_made_plan(&e, out, p);
    emit_array(&e, "restored");
    for (size_t i = 0; out->is_restored && i < f->n; i++) {
        emit_object(&e, NULL);
        emit_unsigned(&e, "node", f->nodes[i]);
        emit_path(&e, "old_folder", &f->kept[i]);
        emit_end(&e);
    }
    emit_end(&e);
    emit_end(&e);
}

void outcome_show_end(const struct outcome *out, const struct plan *p, const struct folders *f,
                      bool is_json)
{
    if (is_json)
        show_json(out, p, f);
    else
        show_text(out, p, f);
}
