#!/usr/bin/env bash
# Fails if the program can reach a known vulnerability. `make release` runs it first.
# ALLOW_VULNERABLE_GO=1 accepts those of the standard library, since the Go that fixes them may not be available yet.
set -euo pipefail
cd "$(dirname "$0")/.."

report=$(make vuln 2>&1) && exit
printf '%s\n\n' "$report" >&2
if ! found=$(grep '^ *Found in: ' <<<"$report"); then
	echo 'release: make vuln failed, so nothing is known about vulnerabilities. Fix the error above.' >&2
	exit 1
fi
if [[ -n $(sed '/@go[0-9]/d' <<<"$found") ]]; then
	echo 'release: a library has a known vulnerability. Upgrade it in go.mod to the version named above.' >&2
	exit 1
fi

problem="the program can reach $(wc -l <<<"$found") known vulnerabilities in the standard library of $("${GO:-go}" env GOVERSION)."
fixes=$(sed -n 's/^ *Fixed in: .*@\(go[0-9].*\)$/\1/p' <<<"$report" | sort -V)
if [[ -n $fixes ]]; then
	newest=$(tail -1 <<<"$fixes")
	problem+=" $newest fixes $(wc -l <<<"$fixes") of them: name it or a later one as the toolchain in go.mod, and run GOTOOLCHAIN=auto make release."
else
	problem+=' No Go release fixes them yet.'
fi
if [[ ${ALLOW_VULNERABLE_GO:-} != 1 ]]; then
	echo "release: $problem To release them anyway, run make release ALLOW_VULNERABLE_GO=1." >&2
	exit 1
fi
echo "warning: $problem"
