find_package(Threads REQUIRED)
oneid_layer(table_copy HEADERS include/table_copy/copy.h include/table_copy/disk.h
    include/table_copy/query.h
    SOURCES copy.c folder.c change_log.c
    USES oneid_base oneid_lookup oneid_proto
    OWNS Threads::Threads)
