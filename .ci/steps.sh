# shellcheck shell=bash
# What .ci/run and .ci/nightly share: each lists its steps with "step", and then calls "run_steps".

export CI=true # a test that lacks its tool fails
names=() commands=() in_background=()

# step NAME COMMAND adds a step. The command can be typed at the top of the repository.
step() { names+=("$1") commands+=("$2"); }

# background_step NAME COMMAND adds a step that runs beside the later ones at the lowest priority, so it gets the processor time
# that they leave. It must not depend on timing, or change the tree. Its output comes last.
background_step() { in_background[${#names[@]}]=yes && step "$@"; }

# finish_step NAME COMMAND… runs the command, and adds the result to the table and the failures of run_steps.
finish_step() {
	local began=$SECONDS result=ok
	"${@:2}" || result=FAILED failed+="$repeat $1"$'\n'
	printf -v table '%s%-16s %-6s %5d s\n' "$table" "$1" $result $((SECONDS - began))
}

# run_steps REPEAT [--list | NAME…] runs the named steps, or all. It goes on after a failure, and ends with a table.
# A name without its number stands for all shards: "race" runs race-1, race-2 and race-3.
# REPEAT is the command that, followed by a step's name, runs that step again in the same way.
# shellcheck disable=SC2089,SC2090 # Go reads the quotes in GOFLAGS
run_steps() {
	local repeat=$1 name i table='' failed='' pids=()
	shift
	if [ "$*" = --list ]; then
		printf '%s\n' "${names[@]}"
		return
	fi
	for name; do
		if [[ $name == *' '* || " ${names[*]} ${names[*]%-[0-9]} " != *" $name "* ]]; then
			echo "$0 has no step '$name'. Give --list, or some of these: ${names[*]}" >&2
			return 64
		fi
	done
	# The compiler, the linker and vet collect garbage only when they are large.
	GOFLAGS="$(go env GOFLAGS) '-toolexec=env GOGC=off GOMEMLIMIT=2GiB'"
	export GOFLAGS
	trap 'exit 130' INT
	logs=$(mktemp -d)
	trap 'rm -rf "$logs"' EXIT
	for i in "${!names[@]}"; do
		name=${names[i]}
		[[ $# = 0 || " $* " == *" $name "* || " $* " == *" ${name%-[0-9]} "* ]] || continue
		if [[ -n ${in_background[i]:-} && $# != 1 ]]; then
			# Without the trap, a background job would ignore Ctrl-C.
			(trap - INT && exec nice -n 19 bash -euo pipefail -c "${commands[i]}") >"$logs/$i" 2>&1 &
			pids[i]=$!
			continue
		fi
		printf '\n== %s: %s\n' "$name" "${commands[i]}"
		finish_step "$name" bash -euo pipefail -c "${commands[i]}"
	done
	for i in "${!pids[@]}"; do
		printf '\n== %s, begun in the background: %s\n' "${names[i]}" "${commands[i]}"
		finish_step "${names[i]}" wait "${pids[i]}"
		cat "$logs/$i"
	done
	printf '\n%s%-23s %5d s\n' "$table" total $SECONDS
	if [ -n "$failed" ]; then
		printf '\nTo repeat what failed:\n%s' "$failed"
		return 1
	fi
}
