oneid_layer(gateway_automations
    HEADERS include/automations/runner.h
    SOURCES actions.c agenda.c agenda_messages.c campaign.c draw.c figures.c follower.c letter.c letter_lists.c
            roster.c runner.c test_message.c timetable.c
    USES oneid_gateway_baseline oneid_gateway_push oneid_gateway_receipts oneid_health oneid_review
    OWNS PkgConfig::JANSSON PkgConfig::SODIUM)
