"""Gives ports to the tests and benchmarks that run side by side on one machine."""
import errno
import secrets
import socket


def free_ports(n):
    """Returns ports that stay free while a killed process is down. They lie below Linux's ephemeral
    range, and a UDP socket on the same number reserves each against other tests until this process
    exits."""
    ports = []
    while len(ports) < n:
        address = ("127.0.0.1", 10000 + secrets.randbelow(20000))
        lock = socket.socket(type=socket.SOCK_DGRAM)
        try:
            lock.bind(address)
            with socket.socket() as probe:
                probe.bind(address)
        except OSError as e:
            lock.close()
            if e.errno != errno.EADDRINUSE:
                raise
            continue
        lock.detach()
        ports.append(address[1])
    return ports
