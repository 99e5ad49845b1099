# An image with the command `seedbed`: docker build -f examples/deploy/Dockerfile -t seedbed .
FROM rust:1.100-slim AS build
WORKDIR /src
COPY . .
RUN cargo build --release --locked -p seedbed

FROM debian:stable-slim
# A cache with an https:// origin, and the commands with an https:// API, need root certificates.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
COPY --from=build /src/target/release/seedbed /usr/local/bin/seedbed
COPY LICENSE-* THIRD-PARTY-NOTICES.txt /usr/local/share/doc/seedbed/
STOPSIGNAL SIGTERM
ENTRYPOINT ["seedbed"]
CMD ["--help"]
