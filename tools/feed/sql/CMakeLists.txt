# The feed that reads SQL (docs/internals/sql-feed.md). Only this folder uses the databases' libraries.
oneid_messages(progress)

add_library(oneid_feed_sql STATIC
    # The databases
    driver.c driver_faults.c driver_mysql.c driver_postgresql.c preview.c

    # A query's rows
    kept_event.c query.c query_rows.c birthdays.c spellings.c
    difference.c difference_cells.c difference_messages.c handover.c sync.c sync_send.c
    sync_consents.c sync_decide.c sync_members.c sync_twins.c

    # Passes
    brake.c cluster_facts.c commands.c cursor.c tracker.c full_pass.c sql_lease.c paging.c quick_pass.c roster.c runs.c
    changed.c narrowing.c spill.c state.c merge_pass.c removal_pass.c worker.c

    # Totals and the feed's state
    comparison.c figure.c piles.c read_back.c report.c totals.c totals_sum.c

)
target_include_directories(oneid_feed_sql PUBLIC .)
target_link_libraries(oneid_feed_sql PRIVATE oneid_warnings PUBLIC oneid_health oneid_importer oneid_metrics)
target_link_libraries(oneid_feed_sql PUBLIC oneid_progress_generated Threads::Threads)
target_link_libraries(oneid_feed_sql PRIVATE PkgConfig::MARIADB PkgConfig::PQ PkgConfig::SODIUM)
