# A node in a container, or dtetcd beside one, without root: podman build -t dongting . (docs/operate/INSTALL.md, "In a container").
FROM debian:trixie-slim AS build
COPY --from=docker.io/mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY . /dongting
WORKDIR /dongting
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates debhelper
RUN scripts/deps-toolchain /usr/local && scripts/deps
RUN cmake --preset release -DDT_TESTS=OFF && cmake --build --preset release --target package

FROM debian:trixie-slim
COPY --from=build /dongting/build/release/dongting-server_*.deb /dongting/build/release/dongting-client_*.deb \
    /dongting/build/release/dongting-etcd_*.deb /packages/
# The user has a number that volumes can be given to. Settings come from the environment, not from a file.
# tzdata-legacy has zone names such as Asia/Calcutta, which browsers still report.
RUN useradd --uid 10001 --user-group --home-dir /var/lib/dongting --shell /usr/sbin/nologin dongting \
    && apt-get update \
    && apt-get install -y --no-install-recommends /packages/*.deb tzdata-legacy \
    && rm -rf /packages /var/lib/apt/lists/* /etc/dongting/dtd.zpl
ENV DTD_DATA_DIR=/var/lib/dongting/node DTCTL_ENDPOINT=ipc:///var/lib/dongting/node/admin.sock
USER 10001:10001
VOLUME /var/lib/dongting
EXPOSE 2379 9331 9332 9334 9335
HEALTHCHECK --start-period=60s CMD dtctl ping
ENTRYPOINT ["dtd"]
