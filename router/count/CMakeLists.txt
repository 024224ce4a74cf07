oneid_layer(count HEADERS include/count/gather.h
    SOURCES fold.c gather.c plan.c tables.c texts.c
    USES oneid_base oneid_cluster oneid_proto oneid_segment oneid_permit oneid_report)
target_include_directories(oneid_count PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
