# Copy this file to .github/workflows/, and replace "shop" with the name of your Compose project.
name: Deploy

on:
  push:
    branches: [main]
  pull_request:
    types: [opened, synchronize, reopened, closed]

permissions:
  contents: read

# One run at a time for the main branch, and for each pull request. A run in progress is not canceled.
concurrency:
  group: deploy-${{ github.event.pull_request.number || 'main' }}

jobs:
  deploy:
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: production
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: npm install -g --ignore-scripts "${PACKAGE:?}"
        env:
          PACKAGE: ${{ vars.PROVISION_PACKAGE }}
      - run: provision app deploy compose.yml
        env:
          PROVISION_MARATHON_URL: ${{ secrets.PROVISION_MARATHON_URL }}
          PROVISION_TOKEN: ${{ secrets.PROVISION_TOKEN }}

  preview:
    # Pull requests from forks and from Dependabot get no secrets.
    if: >-
      github.event.pull_request.head.repo.full_name == github.repository &&
      github.actor != 'dependabot[bot]' && github.event.action != 'closed'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: npm install -g --ignore-scripts "${PACKAGE:?}"
        env:
          PACKAGE: ${{ vars.PROVISION_PACKAGE }}
      # Prints the preview's URL. Its password is printed only on a terminal, so it stays out of this log.
      - run: provision app deploy compose.yml --preview "pr-$NUMBER"
        env:
          NUMBER: ${{ github.event.pull_request.number }}
          PROVISION_MARATHON_URL: ${{ secrets.PROVISION_MARATHON_URL }}
          PROVISION_TOKEN: ${{ secrets.PROVISION_PREVIEW_TOKEN }}

  remove-preview:
    if: >-
      github.event.pull_request.head.repo.full_name == github.repository &&
      github.actor != 'dependabot[bot]' && github.event.action == 'closed'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions: {}
    steps:
      - run: npm install -g --ignore-scripts "${PACKAGE:?}"
        env:
          PACKAGE: ${{ vars.PROVISION_PACKAGE }}
      - run: provision app preview rm "shop/pr-$NUMBER"
        env:
          NUMBER: ${{ github.event.pull_request.number }}
          PROVISION_MARATHON_URL: ${{ secrets.PROVISION_MARATHON_URL }}
          PROVISION_TOKEN: ${{ secrets.PROVISION_PREVIEW_TOKEN }}
