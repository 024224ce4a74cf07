oneid_layer(store
    HEADERS include/store/packing.h include/store/store.h
    SOURCES checking.c fileset.c fold.c locator.c memtable.c merge.c pack.c patch.c places.c
            reading.c row_table.c run.c store.c training.c
            lmdb/ahead.c lmdb/check.c lmdb/commit.c lmdb/disk.c lmdb/offsets.c lmdb/pages.c
    USES oneid_base
    OWNS PkgConfig::LMDB PkgConfig::ZSTD Threads::Threads)
target_include_directories(oneid_store PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
