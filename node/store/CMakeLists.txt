oneid_layer(store
    HEADERS include/store/store.h
    SOURCES memtable.c store.c
            lmdb/check.c lmdb/commit.c lmdb/copy.c lmdb/disk.c lmdb/pages.c lmdb/rewrite.c
    USES oneid_base
    OWNS PkgConfig::LMDB Threads::Threads)
target_include_directories(oneid_store PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
