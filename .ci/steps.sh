# shellcheck shell=bash
# Runs make targets as named steps. Sourced from the repository's root, with the directory for the logs as its argument.
logs=$1
results=()
step_logs=()
mkdir -p "$logs"

# step NAME ARGUMENT…: runs make with the arguments, and records ok, FLAKY or FAILED.
step() {
	local began=$SECONDS verdict=ok log=$logs/$1.log commit
	commit=$(git describe --always --dirty 2>/dev/null) || commit=-
	if ! make "${@:2}" 2>&1 | tee "$log"; then
		verdict=FAILED
	elif grep -q ^FLAKY "$log"; then
		verdict=FLAKY
	fi
	results+=("$(printf '%-6s %-13s %5d s  %s  %s' "$verdict" "$1" $((SECONDS - began)) "$commit" "$log")")
	step_logs+=("$log")
}

# any_step VERDICT: succeeds if a step has that verdict.
any_step() {
	[[ " ${results[*]%% *} " == *" $1 "* ]]
}

# summarize names the tests that need attention, and ends with one line per step.
summarize() {
	echo
	grep -hE '^(FLAKY|FAILED|SKIPPED)' "${step_logs[@]}" || true
	echo "$SECONDS s in total"
	printf '%s\n' "${results[@]}"
}
