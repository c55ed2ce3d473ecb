# shellcheck shell=bash
# What .ci/run and .ci/nightly share: each lists its steps with "step", and then calls "run_steps".

export CI=true # a test that lacks its tool fails
names=() commands=()

# step NAME COMMAND adds a step. The command can be typed at the top of the repository.
step() { names+=("$1") commands+=("$2"); }

# run_steps REPEAT [--list | NAME…] runs the named steps, or all. It goes on after a failure, and ends with a table.
# REPEAT is the command that, followed by a step's name, runs that step again in the same way.
run_steps() {
	local repeat=$1 name i began result table='' failed=''
	shift
	if [ "$*" = --list ]; then
		printf '%s\n' "${names[@]}"
		return
	fi
	for name; do
		if [[ $name == *' '* || " ${names[*]} " != *" $name "* ]]; then
			echo "$0 has no step '$name'. Give --list, or some of these: ${names[*]}" >&2
			return 64
		fi
	done
	trap 'exit 130' INT
	for i in "${!names[@]}"; do
		name=${names[i]} began=$SECONDS result=ok
		[[ $# = 0 || " $* " == *" $name "* ]] || continue
		printf '\n== %s: %s\n' "$name" "${commands[i]}"
		bash -euo pipefail -c "${commands[i]}" || result=FAILED failed+="$repeat $name"$'\n'
		printf -v table '%s%-16s %-6s %5d s\n' "$table" "$name" $result $((SECONDS - began))
	done
	printf '\n%s%-23s %5d s\n' "$table" total $SECONDS
	if [ -n "$failed" ]; then
		printf '\nTo repeat what failed:\n%s' "$failed"
		return 1
	fi
}
