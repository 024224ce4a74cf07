/* Handlers for the Segment, RudderStack and Sensors SDKs (docs/reference/http-events.md). Their
 * routes need ROUTE_LATE_KEY, and the `refuse` function of their protocol. */
#ifndef SDK_SDK_H
#define SDK_SDK_H

#include <http/exchange.h>

void sdk_segment_batch(struct exchange *x);
/* The first letter of the path's last segment gives the call's type. */
void sdk_segment_call(struct exchange *x);
/* The path has a "{key}". */
void sdk_segment_settings(struct exchange *x);
/* RudderStack's SDKs for browsers and apps ask for it before they send anything. */
void sdk_rudder_config(struct exchange *x);
void sdk_segment_refuse(struct exchange *x, unsigned status, const char *code, const char *text);

void sdk_sensors(struct exchange *x);
/* Also says what is refused or left out. With `Dry-Run: true` it stores nothing. */
void sdk_sensors_debug(struct exchange *x);
void sdk_sensors_refuse(struct exchange *x, unsigned status, const char *code, const char *text);

/* Keeps the cluster's schema and the file's mapping. */
extern const struct module SDK_MODULE;

#endif
