# Three nodes of a cluster, in containers on this machine. First make their keys and files, for the first three nodes
# of a cluster file (from the root of the repository):
#
#   target/release/seedbed up scenarios/clusters/elections.toml --set nodes=3 --dir examples/deploy/cluster --detach
#   target/release/seedbed down --dir examples/deploy/cluster
#   env UID=$(id -u) GID=$(id -g) docker compose -f examples/deploy/compose.yaml up --build
#
# The containers use the network of this machine, because the addresses in their files belong to it. They run as your
# user, who owns the keys.
x-node: &node
  image: seedbed
  build:
    context: ../..
    dockerfile: examples/deploy/Dockerfile
  network_mode: host
  user: "${UID:-1000}:${GID:-1000}"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  volumes: ["./cluster:/cluster"]
  stop_grace_period: 30s
  restart: on-failure

services:
  n0:
    <<: *node
    command: ["node", "/cluster/n0/NODE.toml"]
  n1:
    <<: *node
    command: ["node", "/cluster/n1/NODE.toml"]
  n2:
    <<: *node
    command: ["node", "/cluster/n2/NODE.toml"]
