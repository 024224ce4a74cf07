# The routes of the Segment, RudderStack and Sensors SDKs.
oneid_layer(gateway_sdk
    HEADERS include/sdk/sdk.h
    SOURCES intake.c segment.c sensors.c
    USES oneid_gateway_batch oneid_formats)
