oneid_messages(archive)

oneid_layer(archive
    HEADERS include/archive/archive.h include/archive/lines.h
    SOURCES ahead.c archive.c bases.c bucket.c folder.c keys.c lines.c log.c manifest.c names.c object.c prune.c rounds.c
            s3.c s3_call.c s3_settings.c s3_sign.c s3_xml.c spans.c verify.c
    USES oneid_base oneid_cluster
    OWNS oneid_archive_generated PkgConfig::CURL PkgConfig::EXPAT PkgConfig::MD PkgConfig::SODIUM PkgConfig::XXHASH
         PkgConfig::ZSTD Threads::Threads)

# For the tests and the fuzzer, which reach below archive.h.
add_library(oneid_archive_inside INTERFACE)
target_include_directories(oneid_archive_inside INTERFACE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(oneid_archive_inside INTERFACE oneid_archive PkgConfig::SODIUM)
