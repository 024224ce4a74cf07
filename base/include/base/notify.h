/* Reports to the service manager that started this process, by systemd's protocol (sd_notify(3)):
 * one datagram to the socket that NOTIFY_SOCKET names. Any thread may call. */
#ifndef BASE_NOTIFY_H
#define BASE_NOTIFY_H

#include <base/logger.h>

#include <stdbool.h>

/* Does a service manager wait for reports? */
bool notify_is_wanted(void);
/* Sends `status`, one line for `systemctl status`. `is_ready`: the start is complete. Does nothing
 * without a service manager. A failure is logged. */
void notify_send(struct log *log, bool is_ready, const char *status);

#endif
