# Builds the EdgeStore image with Docker:
#
#   docker build -f hack/image/Dockerfile -t edgestore.dev/edgestore:0.9.0 .
#
# `npm run image` builds the same image without Docker, and most tests use that one. e2e/operator/image tests
# this file. The base images are pinned by tag. Pin them by digest if builds must be reproducible.
FROM node:24-bookworm-slim AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY datastore ./datastore
COPY operator ./operator
COPY crds ./crds
COPY hack ./hack
RUN node hack/build/main.ts --out /build/app
RUN node hack/image/executables.ts package.json /build/bin && mkdir /build/state

FROM gcr.io/distroless/cc-debian12:nonroot
COPY --from=build /usr/local/bin/node /usr/local/bin/node
COPY --from=build /build/bin /usr/local/bin
COPY --from=build /build/app /app
COPY LICENSE /usr/share/doc/edgestore/LICENSE
COPY --from=build --chown=65532:65532 /build/state /var/lib/edgestore
ENV PATH=/usr/local/bin NODE_ENV=production NODE_OPTIONS=--disable-sigusr1
WORKDIR /var/lib/edgestore
USER 65532:65532
EXPOSE 2379 2380
ENTRYPOINT ["/usr/local/bin/edgestore"]
