#!/usr/bin/env bash
# Builds the files of a release into dist/, and publishes nothing. Use `make release`.
set -euo pipefail
cd "$(dirname "$0")/.."

GORELEASER=${GORELEASER:?set it, or use make release}
VERSION=$(<VERSION)
export VERSION
stage=.run/release

warning=$(deploy/vulnerabilities.sh)

rm -rf "$stage"
deploy/manual.sh "$stage"
deploy/licenses.sh >"$stage/licenses.txt"

# One target at a time: the packages share dist/stage.
"$GORELEASER" release --snapshot --clean --parallelism 1 >&2

# The image holds the very programs of the archives.
for arch in amd64 arm64; do
	tar -xzOf "dist/reconciler_${VERSION}_linux_$arch.tar.gz" "reconciler_${VERSION}_linux_$arch/reconciler" >"$stage/reconciler-$arch"
done
image=$(deploy/image.sh "$stage"/reconciler-{amd64,arm64})
(cd dist && sha256sum "${image#dist/}" >>checksums.txt)

ls dist/*.tar.gz dist/*.deb "$image" dist/checksums.txt
[[ -z $warning ]] || echo "$warning" >&2
