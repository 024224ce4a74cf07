/* Warnings: collecting and printing them. */
#include "health_internal.h"

#include <base/coded.h>
#include <health/status.h>
#include <formats/codes.h>

#include <stdio.h>

static const char RENEW[] =
    CODED(renew_certificate, "renew the files of its `tls`, and send it SIGHUP (systemctl reload "
                             "oneid-gateway@N); see docs/reference/certificates.md");

static const struct warning_words WARNINGS[WARNING_KINDS] =
    {[WARNING_SOURCE_NOT_PUBLIC] =
         {"source_not_public",
          CODED(keys_in_browsers,
                "browsers use the keys of these sources, so anybody can write for any person: "),
          CODED(make_sources_public,
                "give their lines public: true and a list write; see docs/public-keys.md")},
     [WARNING_REQUESTS_REFUSED] =
         {"requests_refused",
          CODED(source_requests_failed, "requests of these sources have failed in the last 24 "
                                        "hours, and some SDKs do not send "
                                        "their events again: "),
          CODED(see_ignored,
                "oneidctl ignored has the reasons and times; see docs/reference/doubts.md")},
     [WARNING_EVENTS_DOUBTFUL] =
         {"events_doubtful",
          CODED(source_results_doubtful,
                "events of these sources have had doubtful results in the last 24 hours: "),
          CODED(see_ignored,
                "oneidctl ignored has the reasons and times; see docs/reference/doubts.md")},
     [WARNING_REHEARSAL] =
         {"rehearsal",
          CODED(rehearsal_limits, "no webhook is posted, and no erase reaches production: "),
          CODED(
              delete_rehearsal,
              "delete it when the rehearsal is over; only a restore without --rehearse can replace "
              "production")},
     [WARNING_RESTORE_HELD] =
         {"restore_held", CODED(restore_holds, "no step runs, because a restore holds "),
          CODED(release_restore_hold,
                "oneidctl resume, send the events again, then oneidctl resume --release")},
     [WARNING_KEYS_DIFFER] =
         {"keys_differ",
          CODED(key_lists_differ,
                "these have another list of allowed keys than this machine, so they "
                "may trust a revoked key or lack a new one: "),
          CODED(compare_key_lists,
                "compare oneidctl key list on the machines, and copy the right list "
                "to all of them")},
     [WARNING_KEY_UNUSED] =
         {"key_unused",
          CODED(stray_cluster_keys,
                "these keys reach all data, but are of no process of the cluster: "),
          CODED(revoke_stray_key, "oneidctl key revoke NAME, and copy the list to all machines")},
     [WARNING_NO_BACKUP] = {"no_backup", CODED(cluster_lacks_backup, "the cluster has no backup "),
                            CODED(start_backup,
                                  "oneid-backup run URL --follow; see docs/backup.md")},
     [WARNING_BACKUP_STALE] =
         {"backup_stale",
          CODED(restore_would_lose, "a restore would lose at least all changes since "),
          CODED(restart_backup,
                "start oneid-backup run again; if it runs, its log says why it waits")},
     [WARNING_BACKUP_BEGAN_ANEW] =
         {"backup_began_anew",
          CODED(backup_archive_new,
                "the backup's URL has a new archive, which lacks the backups up to "),
          CODED(mount_backup_disk, "if a disk is not mounted there: stop the backup, delete the "
                                   "new archive, mount the disk, "
                                   "and start the backup; else this warning ends in 7 days")},
     [WARNING_BACKUP_DELETION_FAILS] =
         {"backup_deletion_fails",
          CODED(old_backups_kept,
                "old backups are not being deleted, so the archive grows and keeps "),
          CODED(let_backup_delete,
                "see \"cannot delete old backups\" in the log of oneid-backup, and let it delete "
                "in its "
                "store; it also waits while a shard is down or its copies are unfinished")},
     [WARNING_CERTIFICATE_INVALID] = {"certificate_invalid",
                                      CODED(certificates_refused,
                                            "clients refuse the certificates of these gateways: "),
                                      RENEW},
     [WARNING_CERTIFICATE_ENDS] = {"certificate_ends",
                                   CODED(certificates_expiring,
                                         "the certificates of these gateways end within 14 days: "),
                                   RENEW},
     [WARNING_TASK_BEHIND] =
         {"task_behind",
          CODED(tasks_behind_writes, "these tasks cannot catch up with the writes, and wait: "),
          CODED(lower_task_load,
                "they go on when the load falls; pause imports, or oneidctl node cancel ID")},
     [WARNING_SINGLE_REPLICA] =
         {"single_replica",
          CODED(single_replicas,
                "each shard has one replica, so the loss of any of these nodes loses data: "),
          CODED(add_third_node, "three replicas need a third node, and two survive no more than "
                                "one: oneidctl node add ID "
                                "ENDPOINT, then oneidctl rebalance --replicas 3")},
     [WARNING_AUTOMATION_BRAKED] =
         {"automation_braked",
          CODED(automations_braked,
                "the brake has paused these automations, so nobody gets a step: "),
          CODED(resume_braked, "oneidctl automation resume NAME lets those who wait enter; with "
                               "--leave-out they get "
                               "nothing")},
     [WARNING_AUTOMATION_BUDGET_SPENT] =
         {"automation_budget_spent",
          CODED(automations_out_of_budget,
                "a spent budget has paused these automations, so nobody gets a step: "),
          CODED(raise_budget, "raise the budget and resume the automation, or drop it")},
     [WARNING_AUTOMATION_REFUSED] = {"automation_refused",
                                     CODED(automations_refused,
                                           "a provider's refusal has paused these automations: "),
                                     CODED(mend_provider,
                                           "oneidctl automation list has the provider's code; mend "
                                           "the account or the step, and resume")},
     [WARNING_CAMPAIGN_PAUSED] =
         {"campaign_paused",
          CODED(campaigns_paused,
                "these campaigns have paused by themselves, so nobody gets a step: "),
          CODED(mend_campaign, "oneidctl campaign show NAME has the reason; remove it and resume "
                               "the campaign, or end it")},
     [WARNING_CAMPAIGNS_FULL] =
         {"campaigns_full",
          CODED(campaigns_full, "no further campaign can start, because so many are running: "),
          CODED(end_campaigns, "end some of oneidctl campaign list --state running or --state "
                               "paused; a campaign that waits for a day pauses")},
     [WARNING_RECEIPTS_GAP] =
         {"receipts_gap",
          CODED(receipts_may_be_lost,
                "replies or receipts of these times may be lost, and with them opt-outs: "),
          CODED(send_lost_replies, "look up those replies at the provider, and send each no; this "
                                   "warning ends in 7 days; see docs/reference/receipts.md")},
     [WARNING_UNDO_UNFINISHED] =
         {"undo_unfinished",
          CODED(undo_unfinished,
                "the undo of these imports is not over, so some of their data still counts: "),
          CODED(see_undo_progress,
                "oneidctl import undo ID shows its progress; it needs a router and all shards")},
     [WARNING_FEED_REFUSES] =
         {"feed_refuses",
          CODED(feed_rows_refused, "these feeds have refused rows in the last 24 hours: "),
          CODED(see_rejects, "their `rejects` topics have the rows and the reasons; correct the "
                             "rows at their source; "
                             "a reject has all columns, so let the producer leave out passwords")},
     [WARNING_FEED_NOT_REWOUND] =
         {"feed_not_rewound",
          CODED(feed_messages_restored, "a restore has taken back messages of these feeds: "),
          CODED(rewind_to_time, "oneid-feed -c FILE -f NAME --rewind TIME, with that time")},
     [WARNING_FEED_ROWS_REFUSED] =
         {"feed_rows_refused",
          CODED(queries_refuse_rows, "rows or cells of these queries are refused or doubtful: "),
          CODED(correct_refused_rows,
                "`oneidctl status` shows their keys and reasons; correct the rows or the query, "
                "and the next full pass sends them")},
     [WARNING_FEED_UNCOMPARABLE] = {"feed_uncomparable",
                                    CODED(queries_uncomparable,
                                          "the totals of these queries cannot be compared: "),
                                    CODED(see_uncomparable, "`oneidctl status` says why")},
     [WARNING_FEED_MISSES_CHANGES] =
         {"feed_misses_changes",
          CODED(
              queries_miss_changes,
              "full passes keep finding changes that `changed` does not name, in these queries: "),
          CODED(widen_changed, "until a full pass, oneid lacks them; let `changed` cover each "
                               "joined table, and check its condition and the file's timezone")},
     [WARNING_FEED_LARGE_REFUNDS] =
         {"feed_large_refunds",
          CODED(queries_over_refunded,
                "refunds are over twice the amount of their orders, in these queries: "),
          CODED(check_refund_unit, "such orders count as wholly refunded; select refunds and "
                                   "orders in one unit, as with fen / 100.0")},
     [WARNING_OF_FEEDS + FEED_WARNING_SKIPS] =
         {"feed_skips",
          CODED(feed_tables_unmatched,
                "no pattern fits the tables of the messages, so all are skipped: "),
          CODED(correct_feed_tables,
                "correct `tables` and rewind the feed, or correct --table; for "
                "PostgreSQL, write SCHEMA.TABLE")},
     [WARNING_OF_FEEDS + FEED_WARNING_SOURCE_SILENT] =
         {"feed_source_silent",
          CODED(feeds_quiet,
                "these feeds have had no message for unusually long, since the time shown: "),
          CODED(
              check_producer,
              "unless the shop is closed, check that Canal, Debezium or the other producer runs")},
     [WARNING_OF_FEEDS + FEED_WARNING_SOURCE_LAGS] =
         {"feed_source_lags",
          CODED(
              feed_sources_behind,
              "the sources of these feeds are over an hour behind, at the database's time shown: "),
          CODED(await_feed_source, "wait if that time catches up; else check Canal or Debezium, "
                                   "and the database's replica "
                                   "and clock")},
     [WARNING_OF_FEEDS + FEED_WARNING_LOST_DELETE] =
         {"feed_lost_delete",
          CODED(tombstone_without_delete,
                "a tombstone has come without its delete, so a deleted order may still count: "),
          CODED(set_cleanup_policy, "give the topic `cleanup.policy=delete`; the tombstone's key "
                                    "names the row; cancel such "
                                    "orders by an import with --correct")},
     [WARNING_OF_FEEDS + FEED_WARNING_OUT_OF_ORDER] =
         {"feed_out_of_order",
          CODED(change_came_late, "a change has come over a minute late, and has lost to an "
                                  "earlier message of its order: "),
          CODED(compare_late_order, "compare that order with the database; if it differs, import "
                                    "its row with --correct")},
     [WARNING_OF_FEEDS + FEED_WARNING_ROLLBACK] =
         {"feed_rollback",
          CODED(xa_rolled_back, "an XA transaction was rolled back, and its rows still count: "),
          CODED(compare_xa_rows, "compare the rows before that message with the database; cancel "
                                 "such orders by an import with --correct")},
     [WARNING_OF_FEEDS + FEED_WARNING_WAITS] =
         {"feed_waits",
          CODED(lines_missed_items,
                "the lines of some orders could not follow their items in these "
                "feeds in the last 24 hours: "),
          CODED(snapshot_both_tables,
                "send a snapshot of both tables, as docs/reference/holds.md says")},
     [WARNING_OF_FEEDS + FEED_WARNING_UNMATCHED_REFUNDS] =
         {"feed_unmatched_refunds",
          CODED(feed_refunds_unmatched,
                "refunds of these feeds have found no order, so they lower no revenue: "),
          CODED(match_feed_refunds,
                "select each refund with its order's number and buyer, and none of an order that "
                "the feed leaves out, such as an unpaid one; `oneidctl status` shows a key. With "
                "Kafka, add `refunds` to the mapping (docs/reference/holds.md#refunds)")},
     [WARNING_OF_FEEDS + FEED_WARNING_BIRTHDAYS] =
         {"feed_default_birthday",
          CODED(feed_birthday_is_default,
                "these feeds now leave out a form's default birthday, and earlier members may "
                "still have it: "),
          CODED(remove_default_birthday,
                "find the date by `oneidctl report true --by TRAIT --sort count --limit 3`, and "
                "remove it before gifts go out (docs/reference/envelopes.md#unknown-birthdays)")},
     [WARNING_TABLES_LAG] =
         {"tables_lag",
          CODED(shards_read_old_tables,
                "these shards have not read the tables' last changes for over a minute: "),
          CODED(check_table_copies, "a majority of a shard's nodes must fetch and store the "
                                    "changes: see that they run and have room on their disks")},
     [WARNING_TABLE_NEARLY_FULL] =
         {"table_nearly_full",
          CODED(table_limits_near, "the look-up tables have reached 80 per cent of these limits: "),
          CODED(shrink_tables, "delete rows or columns that nobody needs; oneidctl table list "
                               "shows the sizes")},
     [WARNING_TABLE_LACKS_ROWS] =
         {"table_lacks_rows",
          CODED(lines_lack_rows,
                "over 1 per cent of the lines of the last 30 days have a key without a row, or "
                "with only a name: "),
          CODED(import_missing_rows, "import their rows; oneidctl report true --of order.line "
                                     "--where 'not exists(sku.key)' --by order.line.sku lists "
                                     "such keys")},
     [WARNING_MODEL_REFUSED] =
         {"model_refused",
          CODED(models_refused, "the last test has refused these predictions, so they have an "
                                "older version or no value: "),
          CODED(see_refused_prediction,
                "oneidctl predict show NAME has the reason; change the definition, or delete it")},
     [WARNING_MODEL_WAITS] =
         {"model_waits",
          CODED(models_wait, "a new version of these predictions waits, because it would change "
                             "whom an automation takes: "),
          CODED(accept_prediction,
                "read oneidctl predict show NAME, and then run oneidctl predict accept NAME")},
     [WARNING_MODEL_FAILS] =
         {"model_fails", CODED(models_fail, "the last training of these models has failed: "),
          CODED(see_failed_model,
                "oneidctl predict show NAME or oneidctl recommend show NAME has the reason")},
     [WARNING_MODEL_OVERDUE] =
         {"model_overdue",
          CODED(models_overdue, "nobody trains these models, although they have long been due: "),
          CODED(start_trainer, "give a gateway `train: true`, or run oneidctl predict train NAME "
                               "or oneidctl recommend train NAME")},
     [WARNING_STOCK_STALE] = {"stock_stale",
                              CODED(stock_is_stale,
                                    "lists may offer goods that are sold out, because the stock of "
                                    "these shops is over two days old: "),
                              CODED(import_stock_daily,
                                    "run oneidctl stock import at least daily. For a shop that has "
                                    "closed, import one row with the quantity 0")},
     [WARNING_SHARD_LARGE] = {"shard_large",
                              CODED(shards_large,
                                    "these shards have grown large enough to split: "),
                              ""},
     [WARNING_ZONE_SHARED] = {
         "zone_shared",
         CODED(replicas_share_zone,
               "these shards have replicas in one zone, although another zone has none of them: "),
         "oneidctl rebalance"}};

const struct warning_words *warning_of_feeds(enum feed_warning kind)
{
    return &WARNINGS[WARNING_OF_FEEDS + (int)kind];
}

static const char *remedy_of(const struct findings *f, size_t kind)
{
    return f->advised[kind][0] ? f->advised[kind] : WARNINGS[kind].remedy;
}

static bool has_name(const char *list, struct bytes name)
{
    for (size_t n; *list; list += n + strspn(list + n, ", ")) {
        n = strcspn(list, ",");
        if (bytes_equal(bytes_of(list, n), name))
            return true;
    }
    return false;
}

static void add_unlisted(struct buf *names, struct bytes name)
{
    for (size_t at = 0, n; at < names->len; at += n + 1) {
        n = strlen((const char *)names->data + at);
        if (bytes_equal(bytes_of(names->data + at, n), name))
            return;
    }
    buf_put(names, name.data, name.len);
    buf_put_u8(names, 0);
}

void warning_add(struct findings *f, enum warning_kind kind, struct bytes name)
{
    char *list = f->warned[kind];
    size_t len = strlen(list), size = sizeof f->warned[kind];
    if (has_name(list, name))
        return;
    if (len + 2 + name.len >= size)
        add_unlisted(&f->unlisted[kind], name);
    else
        (void)snprintf(list + len, size - len, "%s%.*s", len ? ", " : "", (int)name.len,
                       (const char *)name.data);
}

void warnings_copy(struct findings *to, const struct findings *from)
{
    memcpy(to->warned, from->warned, sizeof to->warned);
    for (size_t i = 0; i < WARNING_KINDS; i++)
        buf_put(&to->unlisted[i], from->unlisted[i].data, from->unlisted[i].len);
}

void warnings_note(const struct cluster_status *v, struct findings *f)
{
    if (status_is_rehearsal(v))
        warning_add(f, WARNING_REHEARSAL,
                    bytes_of_str(CODED(rehearsal_cluster, "this cluster is a rehearsal")));
    health_warn_of_hold(v, f);
    health_warn_of_sources(v, f);
    health_warn_of_keys(v, f);
    health_warn_of_backups(v, f);
    health_warn_of_certificates(v, f);
    health_warn_of_tasks(v, f);
    health_warn_of_pauses(v, f);
    health_warn_of_gaps(v, f);
    health_warn_of_layout(v, f);
    health_warn_of_tables(v, f);
    health_warn_of_feeds(v, f);
}

void warnings_note_imports(const struct oneid_imports *list, struct findings *f)
{
    for (size_t i = 0; list && i < list->n_imports; i++) {
        char id[16];
        (void)snprintf(id, sizeof id, "%u", list->imports[i]->id);
        if (list->imports[i]->state == ONEID_IMPORT_UNDOING)
            warning_add(f, WARNING_UNDO_UNFINISHED, bytes_of_str(id));
    }
}

struct sentence {
    char text[2048];
};

static struct sentence sentence_of(const struct findings *f, size_t kind)
{
    struct sentence s;
    char more[32] = "";
    size_t n = 0;
    for (size_t i = 0; i < f->unlisted[kind].len; i++)
        n += f->unlisted[kind].data[i] == 0;
    if (n > 0)
        (void)snprintf(more, sizeof more, CODED(and_more_nodes, " and %zu more"), n);
    (void)snprintf(s.text, sizeof s.text, "%s%.1023s%s", WARNINGS[kind].text, f->warned[kind],
                   more);
    return s;
}

void warnings_emit(struct emit *e, const struct findings *f)
{
    emit_array(e, "warnings");
    for (size_t i = 0; i < WARNING_KINDS; i++) {
        if (!f->warned[i][0])
            continue;
        emit_object(e, NULL);
        emit_string(e, "warning", WARNINGS[i].name);
        codes_emit_string(e, "text", sentence_of(f, i).text);
        codes_emit_string(e, "remedy", remedy_of(f, i));
        emit_end(e);
    }
    emit_end(e);
}

void warnings_show(FILE *out, const struct findings *f)
{
    for (size_t i = 0; i < WARNING_KINDS; i++) {
        if (f->warned[i][0])
            (void)fprintf(out, "warning: %s: %s\n    remedy: %s\n", WARNINGS[i].name,
                          sentence_of(f, i).text, remedy_of(f, i));
    }
}
