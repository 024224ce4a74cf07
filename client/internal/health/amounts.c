#include <health/amounts.h>

#include <base/coded.h>

#include <stdio.h>

struct amount amount_bytes(uint64_t n)
{
    static const char *const UNITS[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    struct amount a;
    double v = (double)n;
    size_t unit = 0;
    for (; v >= 1000; unit++)
        v /= 1024;
    (void)snprintf(a.text, sizeof a.text, "%.*f %s", unit > 0 && v < 99.95, v, UNITS[unit]);
    return a;
}

struct amount amount_time(int64_t ms)
{
    struct amount a;
    double s = (double)ms / 1000;
    if (s < 100)
        (void)snprintf(a.text, sizeof a.text, "%.0f s", s < 1 ? 1 : s);
    else if (s < 100 * 60)
        (void)snprintf(a.text, sizeof a.text, CODED(span_minutes, "%.0f min"), s / 60);
    else if (s < 48 * 3600)
        (void)snprintf(a.text, sizeof a.text, "%.1f h", s / 3600);
    else
        (void)snprintf(a.text, sizeof a.text, CODED(span_days, "%.1f days"), s / 86400);
    return a;
}
