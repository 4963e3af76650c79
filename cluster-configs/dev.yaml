# One node alone: the same code as a cluster, with nobody to take over. For trying things out and for tests.
# `lockkeeper dev` runs this configuration without a file. three.yaml explains the keys.
#
#   lockkeeper init --config cluster-configs/dev.yaml --node 1      (once)
#   lockkeeper serve --config cluster-configs/dev.yaml --node 1

cluster:
  id: dev
  tokensFromClock: false

nodes:
  - id: 1
    peer: 127.0.0.1:7201
    client: 127.0.0.1:7101
    admin: 127.0.0.1:7301
    redis: 127.0.0.1:7401
    data: ./data/dev
