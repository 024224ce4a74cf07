oneid_layer(watch HEADERS include/watch/watch_batch.h include/watch/watch_cursor.h
    SOURCES watch_batch.c watch_cursor.c watch_splits.c
    USES oneid_base oneid_cluster oneid_proto)
target_include_directories(oneid_watch PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
