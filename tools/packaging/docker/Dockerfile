# All oneid programs, from the Debian packages. In the checkout:
#   docker build -f tools/packaging/docker/Dockerfile -t oneid .
FROM debian:13-slim AS build
COPY . /src
RUN /src/tools/package /packages

FROM debian:13-slim
COPY --from=build /packages/oneid-servers_*.deb /packages/oneid-tools_*.deb /tmp/packages/
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates /tmp/packages/*.deb \
    && rm -r /tmp/packages /var/lib/apt/lists/* \
    && install -d -m 700 -o oneid -g oneid /etc/oneid/keys
USER oneid
WORKDIR /etc/oneid
CMD ["oneidctl", "--help"]
