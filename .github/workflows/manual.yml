name: Manual

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # The workflow CI builds the program, and checks that the generated pages are up to date.
  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: debian:bookworm
    steps:
      - uses: actions/checkout@v5
      - name: Install make
        run: config/deps.sh make
      - run: make site
      - uses: actions/upload-artifact@v4
        with:
          name: manual
          path: .build/site
          include-hidden-files: true
