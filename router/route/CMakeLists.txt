oneid_layer(route HEADERS include/route/firsts.h include/route/idcache.h include/route/ignored.h include/route/known.h include/route/router.h
    SOURCES audit.c errands.c figures.c firsts.c follows.c gate.c idcache.c ignored.c known.c maps.c nodes.c router.c shards.c
        starts.c surveys.c tasks.c
    USES oneid_base oneid_metrics oneid_cluster oneid_proto oneid_saga oneid_gather oneid_follow oneid_prepare)
target_include_directories(oneid_route PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
