name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: swift:6.3-bookworm
      # Some tests make network namespaces.
      options: --privileged
    steps:
      - uses: actions/checkout@v5
      - name: Install make
        run: config/deps.sh make
      - name: Install micromamba, for the tests with Consul, Kubernetes and Traefik
        uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: make ci

  library:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: swift:6.3-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v5
      - name: Install make
        run: config/deps.sh make
      - run: make test-integrations DISCOVERY_STRICT=1
