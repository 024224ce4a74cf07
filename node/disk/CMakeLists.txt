oneid_layer(disk HEADERS include/disk/disk.h include/disk/rewrite.h
    SOURCES disk.c check.c commit.c copy.c pages.c rewrite.c
    USES oneid_base OWNS PkgConfig::LMDB)
target_include_directories(oneid_disk PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
# disk.h shows LMDB types: only store/ links it, and that owns LMDB too.
set_target_properties(oneid_disk PROPERTIES VERIFY_INTERFACE_HEADER_SETS OFF)
