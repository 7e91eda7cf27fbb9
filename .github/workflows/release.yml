# A tag such as v0.5.0 builds the packages and the image, and drafts a release. A manual run on a branch only builds.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      version: ${{ steps.read.outputs.version }}
    steps:
      - uses: actions/checkout@v4
      - name: Compare the tag with the version of the source
        id: read
        run: |
          version=$(sed -n 's/^__version__ = "\(.*\)"/\1/p' python/src/hone/__init__.py)
          if [[ $GITHUB_REF_TYPE == tag && $GITHUB_REF_NAME != "v$version" ]]; then
            echo "the tag is $GITHUB_REF_NAME, but python/src/hone/__init__.py has $version" >&2
            exit 1
          fi
          echo "version=$version" >>"$GITHUB_OUTPUT"

  packages:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-22.04, ubuntu-22.04-arm, macos-15] # a Linux wheel needs the glibc that it was built with
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    env:
      VERSION: ${{ needs.version.outputs.version }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
          check-latest: true
          cache: false # a release uses no output of other runs
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - run: deploy/packages
      - run: deploy/verify "$VERSION"
      - name: Keep one copy of the packages that have no platform
        if: strategy.job-index != 0
        run: rm dist/*-any.whl dist/hone_loop-*.tar.gz
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.runner }}
          path: dist/
          if-no-files-found: error

  image:
    needs: version
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, arch: amd64 }
          - { runner: ubuntu-24.04-arm, arch: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    env:
      ARCH: ${{ matrix.arch }}
    steps:
      - uses: actions/checkout@v4
      - run: docker build --build-arg COMMIT="$GITHUB_SHA" --tag "hone:$ARCH" --file deploy/Containerfile .
      - run: docker run --rm "hone:$ARCH" version
      - run: docker save --output "$ARCH.tar" "hone:$ARCH"
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ matrix.arch }}
          path: ${{ matrix.arch }}.tar

  # Only this job may write, and it runs none of the repository's code.
  publish:
    if: github.ref_type == 'tag'
    needs: [version, packages, image]
    runs-on: ubuntu-latest
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      VERSION: ${{ needs.version.outputs.version }}
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with: { pattern: packages-*, path: dist, merge-multiple: true }
      - uses: actions/download-artifact@v4
        with: { pattern: image-*, path: images, merge-multiple: true }
      - name: Push the image
        run: |
          image=ghcr.io/${GH_REPO,,}:$VERSION
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          for arch in amd64 arm64; do
            docker load --input "images/$arch.tar"
            docker tag "hone:$arch" "$image-$arch"
            docker push "$image-$arch"
          done
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
      - name: Draft the release
        working-directory: dist
        run: |
          sha256sum hone* >SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes --title "Hone $VERSION" ./*
