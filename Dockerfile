# The one recipe for the image, for `docker build`, `docker compose up` and `make image`.
ARG BUILD_IMAGE=swift:6.3-bookworm
ARG RUN_IMAGE=debian:12-slim

FROM ${BUILD_IMAGE} AS build
# The URL of a Debian mirror, in place of the base image's package sources.
ARG MIRROR=
WORKDIR /source
COPY config/deps.sh config/oci/sources.sh /setup/
RUN /setup/sources.sh "$MIRROR" && /setup/deps.sh make && /setup/deps.sh
COPY . .
# `profiled` gives a faster program, and takes twice as long.
ARG TARGET=build
# The symbols stay, so that addr2line can name the frames of a crash.
RUN make "$TARGET" && strip --strip-debug -o /discovery .build/release/discovery

FROM ${RUN_IMAGE}
ARG MIRROR=
COPY config/deps.sh config/oci/sources.sh /setup/
RUN /setup/sources.sh "$MIRROR" \
    && /setup/deps.sh ca-certificates libevent-core-2.1-7 libevent-extra-2.1-7 libexpat1 \
        libnghttp2-14 libsqlite3-0 libssl3 libstdc++6 zlib1g \
    && rm -r /setup /var/lib/apt/lists/* \
    && echo 'discovery:x:10001:10001::/var/lib/discovery:/usr/sbin/nologin' >>/etc/passwd \
    && echo 'discovery:x:10001:' >>/etc/group \
    && install -d -o 10001 -g 10001 /var/lib/discovery
COPY --from=build /discovery /usr/bin/discovery
USER 10001:10001
WORKDIR /var/lib/discovery
VOLUME /var/lib/discovery
# For the store of a node whose arguments name none.
ENV STATE_DIRECTORY=/var/lib/discovery
EXPOSE 7171 7172
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s \
    CMD ["/usr/bin/discovery", "nodes", "--server", "127.0.0.1:7171"]
# The program handles its signals itself, so it needs no init process.
ENTRYPOINT ["/usr/bin/discovery"]
CMD ["serve", "--listen", "0.0.0.0:7171", "--admin", "0.0.0.0:7172", \
    "--store", "/var/lib/discovery"]
