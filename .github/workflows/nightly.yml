# Runs the heavy proofs each night, and all other tests with the newest packages.
name: nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        packages: [locked, newest]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # some tests run the code of earlier releases
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - name: Lock the newest packages that pyproject.toml allows
        if: matrix.packages == 'newest'
        run: |
          pipx install uv
          rm requirements/run.txt requirements/test.txt
          tools/lock
      - name: Install programs
        # The runner has Chrome, and conda in a folder of its own.
        run: |
          ./test --all --plan
          sudo .venv/bin/python -B -m tools.test_requirements programs all
          echo "$CONDA/condabin" >> "$GITHUB_PATH"
      - name: All tests, with the heavy proofs
        if: matrix.packages == 'locked'
        run: ./test --full
      - name: All tests
        if: matrix.packages == 'newest'
        run: ./test --all
