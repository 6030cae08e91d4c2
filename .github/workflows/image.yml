# Builds the image for x86-64 and ARM, and tries it with the compose file.
# For a tag vX.Y.Z it publishes the image as a package of this repository: X.Y.Z and latest.
name: image

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  workflow_dispatch:

permissions:
  contents: read
  packages: write

env:
  # Names of images have no capitals, so the steps write ${IMAGE,,}.
  IMAGE: ${{ vars.REGISTRY }}/${{ github.repository }}
  # The host of the container registry of your GitHub, which differs for GitHub Enterprise.
  REGISTRY: ${{ vars.REGISTRY }}

jobs:
  build:
    strategy:
      matrix:
        # The build compiles C and converts models, which is too slow under emulation.
        include:
          - { arch: amd64, runner: ubuntu-24.04 }
          - { arch: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    env:
      COMPOSE_FILE: deploy/compose.yaml
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build
        run: >-
          docker build --file deploy/Dockerfile --tag localhost/kilocam
          --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          --label "org.opencontainers.image.revision=$GITHUB_SHA" .
      - name: Start Kilocam
        run: |
          trap 'docker compose logs; docker compose down --volumes' EXIT
          docker compose up --detach --no-build --wait
          curl --fail --silent --show-error --retry 60 --retry-delay 3 --retry-all-errors http://127.0.0.1:8000/readyz
      - name: Push
        if: github.event_name == 'push'
        env:
          TOKEN: ${{ github.token }}
          ARCH: ${{ matrix.arch }}
        run: |
          docker login "${REGISTRY:?set this variable of the repository}" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          name="${IMAGE,,}:${GITHUB_REF_NAME#v}-$ARCH"
          docker tag localhost/kilocam "$name"
          docker push "$name"

  publish:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - name: Give both images one name
        env:
          TOKEN: ${{ github.token }}
        run: |
          docker login "${REGISTRY:?set this variable of the repository}" --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          name="${IMAGE,,}:${GITHUB_REF_NAME#v}"
          docker buildx imagetools create --tag "$name" --tag "${IMAGE,,}:latest" "$name-amd64" "$name-arm64"
