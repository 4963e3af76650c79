# Three nodes with TLS. See three.yaml for what each key means.
#
#   lockkeeper certs init --config cluster-configs/secure.yaml
#   lockkeeper init --config cluster-configs/secure.yaml --node 1      (once, and for 2 and 3)
#   lockkeeper serve --config cluster-configs/secure.yaml --node 1     (and 2, and 3)
#   lockkeeper --tls certs/clients/admin status
#
# On three machines: give all three the ports of node 1, and copy to each one only the `tls` directory of its own node.

cluster:
  id: secure

nodes:
  - id: 1
    peer: 127.0.0.1:7201
    client: 127.0.0.1:7101
    admin: 127.0.0.1:7301
    data: ./data/secure/1
    # Has `peer` and `client`, each with ca.crt, tls.crt and tls.key. They are read again for each new connection.
    tls: ./certs/nodes/1

  - id: 2
    peer: 127.0.0.1:7202
    client: 127.0.0.1:7102
    admin: 127.0.0.1:7302
    data: ./data/secure/2
    tls: ./certs/nodes/2

  - id: 3
    peer: 127.0.0.1:7203
    client: 127.0.0.1:7103
    admin: 127.0.0.1:7303
    data: ./data/secure/3
    tls: ./certs/nodes/3
