# oneidctl: one file per group of commands, and what they share. main.c only wires.
add_library(oneid_ctl STATIC
    health_webhooks.c webhook.c
    audit.c check.c config.c explain.c export.c export_ids.c fix.c guard.c health.c health_map.c health_replicas.c ignored.c import.c interrupt.c keygen.c lines.c node.c node_show.c node_wait.c options.c person.c points.c progress.c rejects.c saved.c schema.c segment.c session.c shared_keys.c
    get_many.c namespaces.c ping.c rebalance.c
    change.c erased.c graph.c preview.c show.c stats.c status.c cluster_status.c usage.c watch.c)
target_sources(oneid_ctl PRIVATE import_calls.c)
target_include_directories(oneid_ctl PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(oneid_ctl PRIVATE oneid_warnings PUBLIC oneid_client oneid_formats oneid_cluster oneid_base)

add_executable(oneidctl main.c)
target_link_libraries(oneidctl PRIVATE oneid_warnings oneid_ctl)
