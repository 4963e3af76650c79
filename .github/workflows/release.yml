name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  full-run:
    uses: ./.github/workflows/tier.yml
    with:
      tier: full
      minutes: 350

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # The archive contains this runtime.
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - id: languages
        uses: mamba-org/setup-micromamba@v3
        with:
          environment-name: languages
          create-args: --channel conda-forge go-nocgo=1.27 python=3.15 openjdk=25 maven=3.10
          init-shell: none
      - run: echo "$LANGUAGES/bin" >>"$GITHUB_PATH"
        env:
          LANGUAGES: ${{ steps.languages.outputs.environment-path }}
      - name: Check that the tag is the version, and that this repository is the home
        run: |
          test "$GITHUB_REF_NAME" = "v$(jq -r .version package.json)"
          test "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" = "$(jq -r .homepage package.json)"
      - run: scripts/release --out "$RUNNER_TEMP/release"
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: ${{ runner.temp }}/release
      - run: SITE_BASE="/${GITHUB_REPOSITORY#*/}/" npm run site
      - uses: actions/upload-pages-artifact@v5
        with:
          path: dist/site

  publish:
    needs: [test, full-run, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: release
    permissions:
      contents: write
      id-token: write
      packages: write
      pages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: release
      - run: sha256sum --check SHA256SUMS
        working-directory: release
      - name: Publish the image and the chart
        env:
          REGISTRY: ${{ vars.IMAGE_REGISTRY }}
        run: |
          name=${REGISTRY:?set the variable IMAGE_REGISTRY}/${GITHUB_REPOSITORY,,}
          docker build --build-arg "REVISION=$GITHUB_SHA" --tag "$name:${GITHUB_REF_NAME#v}" .
          docker login "$REGISTRY" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$name:${GITHUB_REF_NAME#v}"
          helm push release/lockkeeper-chart-*.tgz "oci://$name/charts"
      - name: Publish the npm packages
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          registry=$(npm config get registry)
          npm config set "${registry#https:}:_authToken" "$NPM_TOKEN"
          for name in lockkeeper lockkeeper-client; do npm publish "./release/$name-${GITHUB_REF_NAME#v}.tgz"; done
      - run: mkdir dist && cp release/lockkeeper_client-* dist
      - uses: pypa/gh-action-pypi-publish@release/v1
      - name: Publish the Go module
        run: |
          git fetch release/lockkeeper-go-*.bundle 'refs/tags/clients/go/*:refs/tags/clients/go/*'
          git push origin 'refs/tags/clients/go/*'
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes 'See CHANGELOG.md.' release/*
      - uses: actions/deploy-pages@v5
