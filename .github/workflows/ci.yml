name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade test checks out the last release.
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      # The tests install packages, so they run as root. Git requires root to own the checkout then.
      - run: sudo chown -R root:root .
      - run: sudo env "PATH=$PATH" CI=true bash .ci/run

  # macOS as the controller. vitest.config.ts leaves out the tests of code that runs only on Linux hosts.
  macos:
    runs-on: macos-15
    timeout-minutes: 30
    env:
      # The default is behind the symlink /var, and too long for socket paths.
      TMPDIR: /private/tmp
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # Installs the dependencies, including Node.
      - run: ./provision --version
      # Reading a Compose file needs no Docker daemon.
      - run: brew install docker-compose
      - run: ./provision app convert examples/compose/compose.yml
      - run: npm run test:unit
