/* For the test programs that link libzmq. They start no threads worth checking, and libzmq is not
 * instrumented, so the thread sanitizer would report its queues as races. */
__attribute__((visibility("default"))) const char *
tsan_options(void) __asm__("__tsan_default_options");

const char *tsan_options(void)
{
    return "report_bugs=0";
}
