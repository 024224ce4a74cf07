oneid_layer(query HEADERS include/query/query_threads.h include/query/watch_thread.h
    SOURCES query.c query_pool.c query_threads.c watch_thread.c
    USES oneid_process
    OWNS oneid_segment_index oneid_segment)
