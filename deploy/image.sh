#!/usr/bin/env bash
# Builds dist/reconciler_<version>_image.tar, one container image for the architectures of the programs:
#
#   deploy/image.sh [PROGRAM…]
#
# Without a program it builds one for this machine's architecture. Same programs and certificates: same image.
set -euo pipefail
programs=()
for program in "$@"; do
	programs+=("$(realpath "$program")")
done
cd "$(dirname "$0")/.."

GO=${GO:-go}
version=$(<VERSION)
image=dist/reconciler_${version}_image.tar
stage=$(mktemp -d)
trap 'rm -rf "$stage"' EXIT

if ((${#programs[@]} == 0)); then
	programs=("$stage/reconciler")
	CGO_ENABLED=0 GOOS=linux "$GO" build -trimpath -ldflags '-s -w' -o "${programs[0]}" ./cmd/reconciler
fi
{
	cat LICENSE
	deploy/licenses.sh
	printf '\n==== /etc/ssl/certs/ca-certificates.crt\n\nThese are the authorities that Mozilla lists, under the MPL 2.0: https://mozilla.org/MPL/2.0/\n'
} >"$stage/licenses.txt"

mkdir -p dist
GOOS='' GOARCH='' "$GO" run ./deploy/image -version "$version" -licenses "$stage/licenses.txt" -o "$image" \
	-time "${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}" "${programs[@]}"
echo "$image"
