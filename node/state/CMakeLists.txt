find_package(Threads REQUIRED)
oneid_layer(state HEADERS include/state/batch.h include/state/state.h include/state/tables.h
    SOURCES batch.c state.c tables.c
    USES oneid_base oneid_cluster oneid_proto oneid_segment oneid_store oneid_profiles oneid_segment_index
         oneid_table_copy
    OWNS Threads::Threads)
