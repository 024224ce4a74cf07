/* The receipts of erasures (people.h). */
#ifndef CLIENT_RECEIPT_H
#define CLIENT_RECEIPT_H

#include "result.h"

/* A receipt without the progress of the nodes. */
extern const struct result_type RECEIPT_RESULT;

#endif
