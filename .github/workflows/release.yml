name: Release tests

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The matrices come from test/jobs/list.ts and test/jobs/soak-list.ts.
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      release: ${{ steps.list.outputs.release }}
      soak: ${{ steps.list.outputs.soak }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      # Installs the dependencies, including Node.
      - run: ./provision --version
      - id: list
        shell: bash
        run: |
          release=$(node_modules/.bin/node test/jobs/main.ts --list --json | jq -c 'map(.name)')
          soak=$(node_modules/.bin/node test/jobs/soak.ts --list --json | jq -c 'map(.name)')
          printf '%s\n' "release=$release" "soak=$soak" >>"$GITHUB_OUTPUT"

  release:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list.outputs.release) }}
    name: release ${{ matrix.job }}
    runs-on: ubuntu-24.04
    # The job's own limit is at most 45 minutes. The rest is for installing the tools.
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      # The tests install packages, so they run as root. Git requires root to own the checkout then.
      - run: sudo chown -R root:root .
      - run: sudo env "PATH=$PATH" CI=true "PROVISION_REHEARSAL_PULL=$PULL" npm run test:release -- "$JOB"
        env:
          JOB: ${{ matrix.job }}
          # The VM's Debian image comes from the registry, because the runner has Ubuntu's archive.
          PULL: ${{ matrix.job == 'vm' && 'missing' || 'never' }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: release-${{ matrix.job }}
          path: .cache/release-jobs
          include-hidden-files: true

  soak:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list.outputs.soak) }}
    name: soak ${{ matrix.job }}
    runs-on: ubuntu-24.04
    # A failure with a random seed is a bug to file, but it does not block a release.
    continue-on-error: true
    timeout-minutes: 260
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      # The tests install packages, so they run as root. Git requires root to own the checkout then.
      - run: sudo chown -R root:root .
      - run: sudo env "PATH=$PATH" CI=true npm run test:soak -- "$JOB"
        env:
          JOB: ${{ matrix.job }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: soak-${{ matrix.job }}
          path: .cache/soak
          include-hidden-files: true

  rehearsal:
    strategy:
      fail-fast: false
      matrix:
        ubuntu: ["22.04", "24.04", "26.04"]
    name: rehearsal on Ubuntu ${{ matrix.ubuntu }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: sudo env "PATH=$PATH" ./provision rehearse --plain --base "ubuntu:$RELEASE"
        env:
          RELEASE: ${{ matrix.ubuntu }}
