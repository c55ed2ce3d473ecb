# shellcheck shell=bash
# What .ci/run and .ci/nightly share: each lists its steps with "step", and then calls "run_steps".

export CI=true # a test that lacks its tool fails
names=() commands=() in_background=()
declare -A covered # the Git pathspecs of each step
always=()          # the pathspecs that every step covers
base=''            # with --changed, the commit to compare with

# step NAME COMMAND adds a step. The command can be typed at the top of the repository.
step() { names+=("$1") commands+=("$2"); }

# background_step NAME COMMAND adds a step that runs beside the later ones at the lowest priority, so it gets the processor time
# that they leave. It must not depend on timing, or change the tree. Its output comes last.
background_step() { in_background[${#names[@]}]=yes && step "$@"; }

# covers NAME PATHSPEC… declares the files whose changes a step, or all shards of a step, should check.
covers() { covered[$1]=${*:2}; }

# paths_of NAME prints the pathspecs of a step, one on each line.
paths_of() { tr ' ' '\n' <<<"${covered[$1]:-${covered[${1%-*}]}}"; }

# compare_with REV sets $base. An empty REV means the commit at which this branch left main.
compare_with() {
	local revision=${1:-$(git merge-base HEAD main 2>/dev/null || echo HEAD)}
	base=$(git rev-parse --short --verify --quiet --end-of-options "$revision^{commit}") ||
		{ echo "--changed needs a Git revision, and '$revision' is not one" >&2 && exit 64; }
}

# changed_files PATHSPEC… prints the matching files that differ from $base, whether committed, modified or untracked.
changed_files() {
	git -c core.quotePath=false diff --name-only --no-renames "$base" -- "$@"
	git -c core.quotePath=false ls-files --others --exclude-standard -- "$@"
}

has_changed() { [ -n "$(changed_files "$@")" ]; }

# tree_hash prints a hash of all files that Git doesn't ignore.
tree_hash() {
	{
		git rev-parse 'HEAD^{tree}'
		git diff --binary --no-ext-diff HEAD
		git ls-files -z --others --exclude-standard | xargs -0 -r cksum
	} | git hash-object --stdin
}

# is_affected INDEX succeeds if a change is in the step's paths, in a script that it calls, or in one of its nightly tests.
is_affected() {
	local name=${names[$1]} paths scripts file
	mapfile -t paths < <(paths_of "$name")
	mapfile -t scripts < <(grep -oE '\.ci/[a-z-]+' <<<"${commands[$1]}")
	if has_changed "${paths[@]}" || has_changed "${always[@]}" "${scripts[@]}"; then return; fi
	while read -r file; do
		if grep -qsE "tier\.(Nightly|Again)\(\w+, \"${name%-*}\"" "$file"; then return; fi
	done < <(changed_files '*_test.go')
	return 1
}

# finish_step NAME COMMAND… runs the command, and adds the result to the table and the failures of run_steps.
finish_step() {
	local began=$SECONDS result=ok
	"${@:2}" || result=FAILED failed+="$repeat $1"$'\n'
	printf -v table '%s%-16s %-6s %5d s\n' "$table" "$1" $result $((SECONDS - began))
}

# run_steps REPEAT [--list | --paths | NAME…] runs the named steps, or all. It goes on after a failure, and ends with a table.
# A name without its suffix stands for all shards: "race" runs race-1, race-2 and race-3.
# After compare_with, it lists or runs only the affected steps.
# REPEAT is the command that, followed by a step's name, runs that step again in the same way.
# shellcheck disable=SC2089,SC2090 # Go reads the quotes in GOFLAGS
run_steps() {
	local repeat=$1 name i table='' failed='' pids=()
	shift
	if [[ $* == --list || $* == --paths ]]; then
		for i in "${!names[@]}"; do
			if [ "$1" = --paths ]; then
				paths_of "${names[i]}" | sed "s/^/${names[i]} /"
			elif [ -z "$base" ] || is_affected "$i"; then
				echo "${names[i]}"
			fi
		done
		return
	fi
	for name; do
		if [[ $name == *' '* || " ${names[*]} ${names[*]%-*} " != *" $name "* ]]; then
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
		[[ $# = 0 || " $* " == *" $name "* || " $* " == *" ${name%-*} "* ]] || continue
		if [ -n "$base" ] && ! is_affected "$i"; then
			printf -v table '%s%-16s skipped: no change in %s\n' "$table" "$name" "$(paths_of "$name" | paste -sd' ')"
			continue
		fi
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
	[ -z "$base" ] || echo "This checked the changes since $base. Only a full run checks all indirect effects."
	if [ -n "$failed" ]; then
		printf '\nTo repeat what failed:\n%s' "$failed"
		return 1
	fi
}
