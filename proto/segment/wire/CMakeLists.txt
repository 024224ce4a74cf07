# The messages of report.proto that need the parsed report to be read.
oneid_layer(segment_wire HEADERS include/segment_wire/report.h
    SOURCES report.c
    USES oneid_segment oneid_proto)
