oneid_layer(report HEADERS include/report/join.h include/report/top.h
    SOURCES best.c join.c order.c percentiles.c table.c top.c
    USES oneid_base oneid_cluster oneid_proto oneid_segment oneid_segment_wire)
target_include_directories(oneid_report PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
