# The routes that take events: JSON lines, and the Segment, RudderStack and Sensors SDKs.
oneid_layer(gateway_ingest
    HEADERS include/ingest/batch.h include/ingest/lines.h include/ingest/schema.h include/ingest/sdk.h
            include/ingest/tag.h
    SOURCES batch.c intake.c lines.c public.c segment.c sensors.c tag.c visit.c
    USES oneid_audit oneid_gateway_http oneid_formats oneid_proto
    OWNS PkgConfig::SODIUM)
