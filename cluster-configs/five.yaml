# Five nodes: survives the loss of any two of them, or of one while another is being replaced.
# three.yaml explains the keys. On five machines, give all nodes the ports of node 1.
#
#   lockkeeper init --config cluster-configs/five.yaml --node 1       (once, and for 2, 3, 4, 5)
#   lockkeeper serve --config cluster-configs/five.yaml --node 1      (… and 2, 3, 4, 5)

cluster:
  id: five

nodes:
  - id: 1
    peer: 127.0.0.1:7201
    client: 127.0.0.1:7101
    admin: 127.0.0.1:7301
    data: ./data/five/1

  - id: 2
    peer: 127.0.0.1:7202
    client: 127.0.0.1:7102
    admin: 127.0.0.1:7302
    data: ./data/five/2

  - id: 3
    peer: 127.0.0.1:7203
    client: 127.0.0.1:7103
    admin: 127.0.0.1:7303
    data: ./data/five/3

  - id: 4
    peer: 127.0.0.1:7204
    client: 127.0.0.1:7104
    admin: 127.0.0.1:7304
    data: ./data/five/4

  - id: 5
    peer: 127.0.0.1:7205
    client: 127.0.0.1:7105
    admin: 127.0.0.1:7305
    data: ./data/five/5
