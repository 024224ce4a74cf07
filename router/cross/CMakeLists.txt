oneid_layer(cross HEADERS include/cross/cross.h SOURCES balance.c erases.c identities.c inquiry.c merges.c pass.c
    USES oneid_base oneid_cluster oneid_proto)
target_include_directories(oneid_cross PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
