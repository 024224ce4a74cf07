# The router as a core. The test router_has_no_io checks the symbols that it uses.
oneid_layer(route HEADERS include/route/figures.h include/route/ports.h include/route/router.h
    SOURCES timers.c answers.c map_cache.c audit.c callers.c catalogue_sync.c map_requests.c firsts.c watch_batches.c gate.c gathers.c idcache.c ignored.c
        known.c nodes.c router.c sagas.c schemas.c shards.c starts.c status_polls.c sweeps.c tasks.c turn.c
        cancellation.c intake.c share.c
    USES oneid_base oneid_metrics oneid_cluster oneid_proto oneid_merge oneid_count oneid_admin oneid_watch oneid_prepare oneid_permit)
