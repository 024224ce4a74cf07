# The router as a core. The test router_has_no_io checks the symbols that it uses.
oneid_layer(route HEADERS include/route/figures.h include/route/ports.h include/route/router.h
    SOURCES agenda.c answers.c atlas.c audit.c callers.c carrier.c errands.c firsts.c follows.c gate.c gathers.c idcache.c ignored.c
        known.c nodes.c router.c sagas.c schemas.c shards.c starts.c surveys.c sweeps.c tasks.c turn.c
        cancellation.c intake.c share.c
    USES oneid_base oneid_metrics oneid_cluster oneid_proto oneid_saga oneid_gather oneid_follow oneid_prepare oneid_permit)
