# docker build -t lockkeeper .
# docker run --rm lockkeeper help
# docker run --read-only --memory 1g -e LOCKKEEPER_CONFIG=/etc/lockkeeper.yaml -e LOCKKEEPER_NODE=1 \
#   -v "$PWD/cluster.yaml:/etc/lockkeeper.yaml:ro" -v lockkeeper-1:/data -p 7101:7101 -p 7201:7201 lockkeeper serve --insecure
#
# The node waits. To create a new cluster, run `docker exec CONTAINER lockkeeper init` once, for a majority of the nodes.
#
# With certificates (docs/operate/security.md), mount the `tls` directory of the node, and leave out --insecure.
#
# In that file, `data` is a directory below /data, `admin` is 127.0.0.1:7301, and `peer` and `client` are addresses at which the
# others reach the container. If these are addresses of its host, add `listen: { peer: 0.0.0.0:7201, client: 0.0.0.0:7101 }`.

ARG BASE=node:26-slim

FROM $BASE AS all-modules
COPY .npmrc package.json package-lock.json /
COPY test/support/dependencies /test/support/dependencies
RUN npm ci --ignore-scripts --no-audit --no-fund

FROM $BASE AS runtime-modules
COPY .npmrc package.json package-lock.json /
COPY test/support/dependencies /test/support/dependencies
RUN npm ci --ignore-scripts --no-audit --no-fund --omit=dev

FROM $BASE AS build
WORKDIR /app
COPY package.json tsconfig.base.json tsconfig.json LICENSE ./
COPY scripts/build/product ./scripts/build/product
COPY scripts/build/package ./scripts/build/package
COPY clients/sql ./clients/sql
COPY raft ./raft
COPY src ./src
RUN --mount=type=bind,from=all-modules,source=/node_modules,target=/app/node_modules npm run build

FROM $BASE
ARG REVISION=""
LABEL org.opencontainers.image.title="Lockkeeper" \
  org.opencontainers.image.description="A Raft-replicated lock and coordination cluster" \
  org.opencontainers.image.licenses="Apache-2.0" \
  org.opencontainers.image.version="0.12.0" \
  org.opencontainers.image.source="" \
  org.opencontainers.image.revision="$REVISION"
ENV NODE_ENV=production
WORKDIR /app
COPY --from=runtime-modules /node_modules ./node_modules
COPY --from=build /app/dist ./dist
COPY package.json LICENSE ./
COPY src/protocol/lockkeeper.binpb src/protocol/openapi.json ./src/protocol/
COPY cluster-configs ./cluster-configs
COPY scripts/container-start ./scripts/container-start
RUN mkdir /data && chown 1000:1000 /data && ln -s /app/dist/src/cli/main.js /usr/local/bin/lockkeeper
# As a number, for Kubernetes to see that it is not root.
USER 1000:1000
VOLUME /data
# 7101 for clients, 7201 for the other nodes: the ports of cluster-configs/.
EXPOSE 7101 7201
# Healthy: it runs, with or without a leader. Needs LOCKKEEPER_CONFIG and LOCKKEEPER_NODE.
HEALTHCHECK --interval=10s --timeout=8s --start-period=30s CMD ["lockkeeper", "health", "--live"]
# With a heap for the memory that the container may use (docker run --memory).
ENTRYPOINT ["/app/scripts/container-start"]
