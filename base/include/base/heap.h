/* When a server's malloc returns freed memory to the system. */
#ifndef BASE_HEAP_H
#define BASE_HEAP_H

/* Makes malloc keep freed memory while the process is busy. This saves page faults where the same
 * megabytes are allocated each second. A thread named `trim` returns the memory some seconds after
 * the process has fallen idle. Call it once, before any other thread starts. It does nothing with
 * a C library other than glibc. */
void heap_keep_while_busy(void);

#endif
