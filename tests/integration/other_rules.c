/* Linked before the node's libraries, this makes a node with the next release's rules. */
#include <profiles/machine.h>

#define MACHINE_RULES (MACHINE_RULES + 1)
#include <node/core/peers.c>
#include <node/shell/files/node_folder.c>
