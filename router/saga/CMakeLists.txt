oneid_layer(saga HEADERS include/saga/saga.h
    SOURCES saga.c change.c help.c ingest.c link.c read.c spend.c sweep.c
    USES oneid_base oneid_cluster oneid_proto)
target_include_directories(oneid_saga PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
