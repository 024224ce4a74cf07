oneid_layer(store HEADERS include/store/store.h SOURCES store.c memtable.c
    USES oneid_base OWNS oneid_disk PkgConfig::LMDB Threads::Threads)
target_include_directories(oneid_store PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
