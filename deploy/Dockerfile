# docker build -f deploy/Dockerfile --build-arg VERSION=1.2.0 -t reconciler .
FROM golang:1.27-bookworm AS build
ARG VERSION
# The image's own Go may be older than the toolchain in go.mod.
ENV GOTOOLCHAIN=auto
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags "-s -w -X main.version=${VERSION}" -o /reconciler ./cmd/reconciler

# Non-root image without a shell: only the binary, CA certificates and time zone data.
FROM gcr.io/distroless/static-debian12:nonroot
COPY --from=build /reconciler /usr/bin/reconciler
COPY config.yaml /etc/reconciler/config.yaml
ENTRYPOINT ["/usr/bin/reconciler"]
CMD ["run"]
