oneid_layer(gateway_lines HEADERS include/lines/lines.h SOURCES lines.c USES oneid_gateway_batch oneid_formats)
