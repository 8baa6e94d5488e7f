# `make docs` builds the site. website.py sets the two variables.
site_name: Discovery
docs_dir: !ENV PAGES
# Each link names a file, so the site works without a server.
use_directory_urls: false

# The themes of Debian 12's MkDocs lack some of their scripts, and load others from the network.
# So the site has its own: theme/main.html, with a style sheet and a script.
theme:
  name: null
  custom_dir: !ENV THEME
  search_index_only: true

plugins: [search]

markdown_extensions:
  - toc:
      permalink: "#"
      slugify: !!python/name:website.anchor

nav:
  - Contents: README.md
  - Start:
      - Quick start: guides/quick-start.md
      - Concepts: guides/concepts.md
      - How it works: how-it-works.md
      - Install: guides/install.md
      - Performance: performance.md
  - Connect:
      - Clients: guides/clients.md
      - Swift: guides/swift.md
      - Without an SDK: guides/without-sdk.md
      - gRPC and Envoy: guides/grpc.md
      - Kubernetes pods: guides/importing-pods.md
      - When all nodes are down: guides/outage.md
  - Health and traffic:
      - Health: guides/health.md
      - Guarantees: guides/guarantees.md
      - Traffic: guides/traffic.md
      - Releases: guides/releases.md
      - History: guides/history.md
  - Run:
      - Production: guides/production.md
      - On Kubernetes: guides/kubernetes.md
      - Clusters and zones: guides/clustering.md
      - Store and backups: guides/store.md
      - Behind a load balancer: guides/proxy.md
      - Capacity: guides/capacity.md
      - Monitoring: guides/monitoring.md
      - Troubleshooting: guides/troubleshooting.md
      - Upgrade: guides/upgrade.md
  - Secure:
      - Security: guides/security.md
      - ACLs: guides/acl.md
      - TLS: guides/tls.md
  - Migrate:
      - From Consul or Eureka: guides/migrating-consul-eureka.md
      - From bilibili/discovery: guides/migrating.md
  - Reference:
      - Configuration: reference/configuration.md
      - Commands: reference/commands.md
      - Problems: reference/problems.md
      - Metrics: reference/metrics.md
      - HTTP API: reference/http-api.md
      - API for SDKs: reference/sdk-api.md
      - Routes: reference/routes.md
      - Client settings: reference/client-settings.md
      - Consul: reference/consul.md
      - Eureka: reference/eureka.md
      - DNS: reference/dns.md
  - Internals:
      - Architecture: internals/architecture.md
      - Replication: internals/replication.md
      - Protocols: internals/protocols.md
      - Clients: internals/clients.md
      - Fairness: internals/fairness.md
      - Testing: internals/testing.md
  - 中文:
      - 快速开始: zh/quick-start.md
      - 工作原理: zh/how-it-works.md
      - 客户端: zh/clients.md
      - HTTP API: zh/http-api.md
