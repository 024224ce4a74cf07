#include <load/commands.h>

#include <base/core_dump.h>

int main(int argc, char **argv)
{
    core_dump_disable();
    return load_main(argc, argv);
}
