name: Release

on:
  push:
    tags: ["[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: write

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: swift:6.3-bookworm
      options: --privileged
    steps:
      - uses: actions/checkout@v5
      - name: Install make
        run: config/deps.sh make
      - run: make test-all DISCOVERY_STRICT=1
      - run: make test-integrations DISCOVERY_STRICT=1
      - run: make draft-release TAG="$GITHUB_REF_NAME"
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
