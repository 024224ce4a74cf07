oneid_layer(gather HEADERS include/gather/errand.h include/gather/gather.h include/gather/survey.h
    SOURCES errand.c fold.c gather.c plan.c survey.c
    USES oneid_base oneid_cluster oneid_proto oneid_segment oneid_permit)
target_include_directories(oneid_gather PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
