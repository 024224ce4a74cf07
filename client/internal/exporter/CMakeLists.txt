# The export of members' histories and statements, and of one person. oneidctl and the gateway drive them.
oneid_layer(exporter
    HEADERS include/exporter/exporter.h include/exporter/points_sums.h include/exporter/written.h
            include/exporter/person_file.h
    SOURCES exporter.c layout.c person_file.c points_sums.c statements.c written.c
    USES oneid_audit oneid_client oneid_formats oneid_importer oneid_segment
    OWNS PkgConfig::JANSSON)
