oneid_layer(wal HEADERS include/wal/wal.h
    SOURCES wal.c contents.c chain.c recovery.c frame.c log_folder.c janitor.c
    USES oneid_base OWNS Threads::Threads)
target_include_directories(oneid_wal PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
set_source_files_properties(chain.c PROPERTIES COMPILE_DEFINITIONS _GNU_SOURCE) # O_DIRECT
