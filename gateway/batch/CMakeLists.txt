oneid_layer(gateway_batch HEADERS include/batch/batch.h SOURCES batch.c USES oneid_gateway_http)
