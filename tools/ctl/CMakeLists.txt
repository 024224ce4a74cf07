# oneidctl: one folder for each group of commands; the files on top are shared. main.c only wires.

# `oneidctl init` edits a copy of the repository's cluster file.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/cluster.yml)
file(READ ${PROJECT_SOURCE_DIR}/cluster.yml cluster_bytes HEX)
string(REGEX REPLACE "(..)" "0x\\1,\n" cluster_bytes "${cluster_bytes}")
file(CONFIGURE OUTPUT shipped.c CONTENT "#include \"local/shipped.h\"
const unsigned char SHIPPED_CLUSTER_FILE[] = {\n${cluster_bytes}0};\n")

add_library(oneid_ctl STATIC
    child.c commands.c complete.c interrupt.c lines.c options.c session.c show.c terminal.c usage.c
    admin/account.c admin/account_file.c admin/account_password.c admin/given_terms.c
    admin/backup.c admin/config.c admin/guard.c admin/keygen.c admin/node.c admin/node_show.c admin/node_wait.c
    admin/key.c admin/key_change.c admin/key_file.c admin/key_guard.c admin/upgrade_phones.c admin/upgrade_feeds.c
    admin/node_plan.c admin/plan.c admin/plan_show.c admin/rebalance.c admin/schema.c admin/shard.c admin/survey.c
    admin/schema_history.c admin/upgrade.c admin/upgrade_changes.c
    audit/job_end.c audit/kept_jobs.c audit/verbs.c
    coupons/kinds.c coupons/report.c coupons/till.c
    directory/access.c directory/intake.c directory/roster.c directory/verbs.c
    health/data_check.c health/offers.c health/patience.c health/ticker.c
    health/check.c health/fix.c health/mends.c health/ping.c health/probe.c health/stats.c health/status.c
    import/command.c import/ignored.c import/import.c import/import_calls.c import/progress.c import/rejects.c
    import/show_effects.c import/undo.c import/undo_hint.c import/undo_show.c import/totals.c
    import/grouped.c import/held.c import/row_keys.c import/input.c import/table_preview.c import/table_setup.c import/change_files.c
    import/findings.c import/pauses.c import/seal.c import/news.c
    local/first_shards.c local/here.c local/init.c local/processes.c local/up.c
    ${CMAKE_CURRENT_BINARY_DIR}/shipped.c
    models/model_show.c models/predict.c models/recommend.c models/recommend_get.c models/verbs.c
    people/audit.c people/change.c people/consent.c people/erased.c people/get_many.c people/grant.c people/graph.c people/person.c
    people/export_person.c people/hash.c people/hash_link.c people/sidebar.c
    people/history.c people/history_table.c people/points.c people/preview.c
    resume/audited.c resume/catalogue.c resume/decide.c resume/erases.c resume/note.c resume/old_folders.c resume/outward.c
    resume/hold.c resume/posts.c resume/resume.c resume/start.c resume/withdrawals.c
    segments/campaign.c
    admin/upgrade_lines.c admin/upgrade_steps.c
    segments/activity.c segments/automation.c segments/automation_show.c segments/reviewed.c segments/computed.c segments/definitions.c
    segments/explain.c segments/export.c segments/export_ids.c segments/namespaces.c segments/saved.c
    segments/job.c segments/report.c segments/sizes.c segments/table.c segments/template.c segments/update.c
    segments/other_case.c segments/segment.c segments/watch.c segments/webhook.c segments/webhook_aside.c
    support/allowed.c support/bundle.c support/logs.c support/scrape.c
    tables/command.c tables/import.c tables/names.c tables/stock.c
    top/frame.c top/frame_show.c top/looks.c top/screen.c top/top.c)
target_include_directories(oneid_ctl PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(oneid_ctl PRIVATE oneid_warnings oneid_hashing oneid_segment PkgConfig::JANSSON PkgConfig::ZIP
    Threads::Threads oneid_gateway_baseline oneid_recommend oneid_review oneid_trainer oneid_entries
    PUBLIC oneid_health oneid_planner oneid_client oneid_gateway_begin oneid_formats oneid_exporter oneid_importer oneid_cluster oneid_base)

add_executable(oneidctl main.c)
target_link_libraries(oneidctl PRIVATE oneid_warnings oneid_ctl)
