# Runs the tests of each pull request.
name: tests

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # some tests run the code of earlier releases
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - uses: actions/cache@v4
        with:
          path: ~/.cache/kilocam-tests
          key: models-${{ hashFiles('src/kilocam/analysis/model_catalogue/entries.py') }}
      - name: The newcomer's tests, without root and before any program is installed
        run: ./test
      - name: Install programs
        # The runner has Chrome, and conda in a folder of its own.
        run: |
          sudo .venv/bin/python -B -m tools.test_requirements programs all
          echo "$CONDA/condabin" >> "$GITHUB_PATH"
      - name: All tests
        run: ./test --all
