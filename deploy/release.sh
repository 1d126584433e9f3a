#!/usr/bin/env bash
# Builds the files of a release into dist/, and publishes nothing. Use `make release`.
set -euo pipefail
cd "$(dirname "$0")/.."

GORELEASER=${GORELEASER:?set it, or use make release}
VERSION=$(<VERSION)
export VERSION
stage=.run/release

# A fault of a library stops the release, since go.mod can mend it. One of the standard library does not:
# the Go that mends it may not be at hand yet.
check_vulnerabilities() {
	local report mending
	report=$(make vuln 2>&1) && return
	printf '%s\n\n' "$report" >&2
	if ! grep -q '^ *Found in: ' <<<"$report"; then
		echo 'release: make vuln could not run, so nothing is known about vulnerabilities. Mend what it says above.' >&2
		return 1
	fi
	if grep '^ *Found in: ' <<<"$report" | grep -qv '@go[0-9]'; then
		echo 'release: a library has a known vulnerability. Raise it in go.mod to the version that is named above.' >&2
		return 1
	fi
	mending=$(sed -n 's/^ *Fixed in: .*@\(go[0-9].*\)$/\1/p' <<<"$report" | sort -V)
	warning="warning: the program can reach $(grep -c '^Vulnerability #' <<<"$report") known vulnerabilities in the standard library of $("${GO:-go}" env GOVERSION)."
	if [[ -n $mending ]]; then
		warning+=" $(tail -1 <<<"$mending") mends $(wc -l <<<"$mending") of them: build again with that Go."
	else
		warning+=' No Go mends them yet.'
	fi
	echo "$warning" >&2
}

warning=
check_vulnerabilities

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
