# The router as a core. The test router_has_no_io checks the symbols that it uses.
oneid_layer(router_core
    HEADERS include/core/figures.h include/core/ports.h include/core/router.h
    SOURCES answers.c audit.c callers.c cancellation.c catalogue_sync.c firsts.c gate.c gathers.c idcache.c listing.c
            intake.c known.c map_cache.c map_requests.c nodes.c router.c sagas.c schemas.c shards.c share.c starts.c
            cross_checks.c cross_run.c day_count.c disks.c
            adjustments.c asks.c audit_access.c audit_jobs.c audit_lines.c backlog.c imports.c relinks.c undo_job.c undo_preview.c
            gateways.c hash_keys.c hints.c kind_requests.c kind_sync.c table_sync.c waiters.c
            moves.c rejudge_job.c
            outgoing.c peeks.c row_holds.c sent_rows.c
            status_polls.c sweeps.c table_requests.c tasks.c timers.c traffic.c turn.c watch_batches.c
    USES oneid_base oneid_metrics oneid_cluster oneid_proto oneid_merge oneid_count oneid_admin oneid_watch
         oneid_prepare oneid_permit oneid_cross oneid_automation)
