# A demo: three nodes and three providers. `docker compose up` starts it, and the dashboard is at
# http://127.0.0.1:7172. The nodes have no authentication, so only this machine reaches their ports.
name: discovery

x-environment: &environment
  DEPLOY_ENV: dev
  DISCOVERY_NODES: node1:7171,node2:7171,node3:7171

# Only node1 builds the image, if it is missing, and the other containers wait for it. After a
# change of the sources, run `docker compose up --build`.
x-container: &container
  image: discovery:demo
  pull_policy: never
  environment: *environment
  volumes: ["./config/demo:/demo:ro,z"]
  depends_on: [node1]

x-node: &node
  <<: *container
  command: [serve, --config, /demo/node.toml]

x-provider: &provider
  <<: *container
  entrypoint: [/demo/provider.sh]
  healthcheck: {disable: true}

services:
  node1:
    <<: *node
    build: .
    hostname: node1
    depends_on: []
    ports:
      # The native API, Consul's and Eureka's APIs, and xDS.
      - 127.0.0.1:7171:7171
      # The dashboard and the metrics.
      - 127.0.0.1:7172:7172
      - 127.0.0.1:8600:8600/udp
      - 127.0.0.1:8600:8600/tcp
  node2: {<<: *node, hostname: node2}
  node3: {<<: *node, hostname: node3}
  web1: {<<: *provider, hostname: web1, command: [web, "1"]}
  web2: {<<: *provider, hostname: web2, command: [web, "2"]}
  billing1: {<<: *provider, hostname: billing1, command: [billing, "1"]}
