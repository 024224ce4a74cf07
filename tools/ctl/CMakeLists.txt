# oneidctl: one file per group of commands, and what they share. main.c only wires.
add_library(oneid_ctl STATIC
    audit.c change.c check.c cluster_status.c config.c erased.c explain.c export.c export_ids.c fix.c get_many.c
    graph.c guard.c health.c health_map.c health_replicas.c health_webhooks.c ignored.c import.c import_calls.c
    interrupt.c keygen.c lines.c namespaces.c node.c node_show.c node_wait.c options.c person.c ping.c points.c
    preview.c progress.c rebalance.c rejects.c saved.c schema.c segment.c session.c shared_keys.c show.c stats.c
    status.c table.c tally.c usage.c watch.c webhook.c)
target_include_directories(oneid_ctl PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(oneid_ctl PRIVATE oneid_warnings PUBLIC oneid_client oneid_formats oneid_cluster oneid_base)

add_executable(oneidctl main.c)
target_link_libraries(oneidctl PRIVATE oneid_warnings oneid_ctl)
