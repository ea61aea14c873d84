# The image contains only the static binary, CA certificates and licenses. It has no shell.
# To use your own Go module proxy, pass --build-arg GOPROXY=https://proxy.example.
#
# This command runs a standalone replica with its data in a volume. Port 8080 is open to all clients.
# Workers can register on port 6666 from this host and from other containers:
#
#   docker run -d --name quorate -p 8080:8080 -p 127.0.0.1:6666:6666 -v quorate:/var/lib/quorate quorate \
#     serve --set mcmp.listeners=0.0.0.0:6666 --set mcmp.allowed_cidrs=127.0.0.0/8,172.16.0.0/12,192.168.0.0/16

# This stage takes the version from git or from --build-arg VERSION, then removes .git. The build stage
# therefore stays cached until the sources or the version change.
FROM --platform=${BUILDPLATFORM:-linux} golang:1.27 AS source
ARG VERSION
WORKDIR /src
COPY . .
RUN echo "-X main.version=${VERSION:-$(.ci/version)}" >/version && \
    echo "-X main.revision=$(git rev-parse --short HEAD)" >>/version && rm -rf .git

# For another architecture, this stage cross-compiles instead of running under emulation.
FROM --platform=${BUILDPLATFORM:-linux} golang:1.27 AS build
ARG GOPROXY
ARG PGO=cmd/quorate/cpu.pgo
ENV CGO_ENABLED=0 GOFLAGS="-trimpath -buildvcs=false -gcflags=all=-dwarf=false"
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY --from=source /version /version
COPY --from=source /src .
ARG TARGETARCH
RUN GOARCH=$TARGETARCH go build -pgo=$PGO -ldflags "-s -w $(cat /version)" -o /out/bin/quorate ./cmd/quorate
RUN mkdir -p /out/doc /out/lib /out/run && mkdir -m 0770 /out/lib/quorate /out/run/quorate && \
    bash .ci/notices linux/$TARGETARCH >/out/doc/THIRD-PARTY-NOTICES.txt && cat LICENSE >/out/doc/LICENSE

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /usr/share/doc/ca-certificates/copyright /usr/share/doc/ca-certificates/
COPY --from=build /out/doc /usr/share/doc/quorate
COPY --from=build /out/bin/quorate /usr/bin/quorate
# Named volumes inherit the owner and mode of the directory on which they are mounted. Group 0 can write, because
# OpenShift runs containers with an arbitrary user ID in that group. COPY preserves only the modes below its source.
COPY --from=build --chown=65532:0 /out/lib /var/lib
COPY --from=build --chown=65532:0 /out/run /run
USER 65532:65532
# Without a configuration file, `serve` stores its data in ./quorate-data.
WORKDIR /var/lib/quorate
EXPOSE 8080 6666 7300 7301 7301/udp
ENTRYPOINT ["/usr/bin/quorate"]
CMD ["serve"]
