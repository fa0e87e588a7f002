# SPDX-License-Identifier: BSD-3-Clause
#
# A workflow for GitHub Actions.  To enable it, copy it to .github/workflows/.
name: CI
on: [push, pull_request]
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 100
    container:
      # Debian 12 with git, and GCC 16 in /usr/local.
      image: gcc:16-bookworm
      # Test hosts need namespaces, cgroups, and loop devices that appear later.
      options: --privileged --init
      volumes:
        - /dev:/dev
        - /tmp
    env:
      # The checkout belongs to the runner's user, and the tests run as root.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: '*'
      # The changes are the commits after this one.
      SINCE: ${{ github.event.pull_request.base.sha || github.event.before }}
    steps:
      - uses: actions/checkout@v4
        with:
          # Tests build older releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: .ci/run
