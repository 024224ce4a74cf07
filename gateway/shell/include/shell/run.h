/* Runs a gateway: joins the loop, liboneid, the HTTP server and the modules. */
#ifndef RUN_RUN_H
#define RUN_RUN_H

#include <http/server.h>

/* Serves until SIGTERM or SIGINT; blocks these and SIGHUP. An error: it could not start. */
enum error_code run_gateway(const struct cluster_config *config, uint16_t id,
                            const struct service *service, struct log *log, struct error *err);

/* GET /healthz. The service must have the module. */
void health_get(struct exchange *x);
extern const struct module HEALTH_MODULE;

#endif
