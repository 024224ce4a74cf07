# The archiver as a core. It takes only the structs of the archive and the header of log entries.
oneid_layer(follow
    HEADERS include/follow/follow.h
    SOURCES asks.c bases.c follow.c rounds.c tail.c
    USES oneid_base oneid_cluster oneid_proto
    OWNS oneid_state)
target_include_directories(oneid_follow PUBLIC $<TARGET_PROPERTY:oneid_archive,SOURCE_DIR>/include)

add_subdirectory(shell)
