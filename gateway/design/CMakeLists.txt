# Routes that change the schema, and those of labels and saved reports.
oneid_layer(gateway_design
    HEADERS include/design/design.h
    SOURCES labels.c moves.c reports.c sample.c schema.c
    USES oneid_gateway_baseline oneid_gateway_http oneid_gateway_ingest oneid_formats oneid_importer oneid_proto
         oneid_recommend)
