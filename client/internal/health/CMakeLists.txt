# Judges the reports of routers and nodes, for oneidctl and the gateway. Both do their own asking.
oneid_layer(health
    HEADERS include/health/amounts.h include/health/feed_state.h include/health/task_progress.h
        include/health/cluster_status.h include/health/health.h include/health/majority.h include/health/node_set.h
        include/health/releases.h include/health/reporters.h include/health/status.h include/health/tasks.h
        include/health/messages.h include/health/table_look.h include/health/feed_sql.h include/health/models.h
    SOURCES amounts.c feed_state.c health_feeds.c health_backups.c health_layout.c health_splits.c task_progress.c
        task_progress_text.c health_pauses.c consents.c feed_intake.c feed_sql.c feed_sql_lines.c health_feeds_sql.c
        cluster_status.c findings.c health.c health_agreement.c health_keys.c health_links.c health_map.c
        health_nodes.c health_replicas.c health_sources.c health_certificates.c health_webhooks.c majority.c node_set.c releases.c reporters.c
        health_models.c health_stuck.c health_tables.c status.c tasks.c warnings.c
    USES oneid_automation oneid_client oneid_entries oneid_net oneid_proto oneid_cluster oneid_base oneid_codes)
