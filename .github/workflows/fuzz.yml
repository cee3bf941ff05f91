name: Fuzz and scan

on:
  schedule:
    - cron: '17 3 * * 1' # every Monday
  workflow_dispatch:

permissions:
  contents: read

jobs:
  vuln:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    container:
      image: golang:1.26-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - run: make vuln
  fuzz:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: golang:1.26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - run: make fuzz
      - name: Keep the failing inputs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: failing-inputs
          path: |
            **/testdata/fuzz/
            **/testdata/rapid/
