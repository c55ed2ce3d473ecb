package released

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/sim/plan"
)

// Today's parleysim runs a plan that a release has shrunk, and saves it with the same moves. Its crowd makes moves of
// the list, and leaves out others. A plan does not fix what servers do, so the two versions need not commit the same
// entries.
func TestReleasedPlanWithMoves(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		s := r.made(t, "plan-with-moves", 26370, func(t *testing.T, s site, _ binaries) {
			const crowd = `{"seed":1,"voters":1,"clients":1,"chaos":"1s","ops":[{"id":1,"client":0,"op":"crowd"}]}`
			s.save("plan", proctest.Output(t, exec.Command(r.program(t, "shrink"), crowd)))
		})
		text := saved[string](s, "plan")
		var released plan.Plan
		check(t, json.Unmarshal([]byte(text), &released))
		if len(released.Moves) < 2 {
			t.Fatalf("the release has listed too few moves:\n%s", text)
		}

		again := s.path("again.json")
		listed := entriesOfPlan(t, []byte(text), "--save", again)
		sameObjects(t, textOf(t, again), text)
		entriesWith := func(moves []plan.Move) int {
			p := released
			p.Moves = moves
			return entriesOfPlan(t, p.Encode())
		}
		onlyTurns := slices.DeleteFunc(slices.Clone(released.Moves), func(m plan.Move) bool { return !m.IsSegment() })
		if none, all := entriesWith(onlyTurns), entriesWith(nil); listed <= none || listed >= all {
			t.Errorf("the plan commits %d entries, its bare turns %d, and a free crowd %d; want it between them:\n%s",
				listed, none, all, text)
		}
	})
}

// entriesOfPlan has today's parleysim run a plan, which must pass. It returns how many entries were committed.
func entriesOfPlan(t *testing.T, text []byte, flags ...string) int {
	cmd := today.command(t, "parleysim", append([]string{"run", "--plan", "-"}, flags...)...)
	cmd.Stdin = bytes.NewReader(text)
	out := proctest.Output(t, cmd)
	count := regexp.MustCompile(`committed (\d+) log entries`).FindStringSubmatch(out)
	if count == nil {
		t.Fatalf("parleysim run has printed no count of entries:\n%s", out)
	}
	n, err := strconv.Atoi(count[1])
	check(t, err)
	return n
}

// Today's parleysim runs a release's plans with the target "follower", and resolves that target to a server. A Go
// program prints the plans, because parleysim run --save replaces each target with the server that it hit. There are
// several, because such a fault misses while there is no leader.
func TestReleasedPlansWithFollowerTarget(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		s := r.made(t, "plans-with-follower", 26380, func(t *testing.T, s site, _ binaries) {
			s.save("plans", proctest.Output(t, exec.Command(r.program(t, "follower"))))
		})
		plans := json.NewDecoder(strings.NewReader(saved[string](s, "plans")))
		hits := 0
		for plans.More() {
			var text json.RawMessage
			check(t, plans.Decode(&text))
			contains(t, string(text), `"on":"follower"`)
			hits += followersHit(t, text)
		}
		if hits == 0 {
			t.Error("no fault with that target hit a server")
		}
	})
}

// followersHit has today's parleysim run a plan, and counts the faults on "follower" that hit a server.
func followersHit(t *testing.T, text []byte) (hits int) {
	path := filepath.Join(t.TempDir(), "saved.json")
	entriesOfPlan(t, text, "--save", path)
	var released, pinned plan.Plan
	check(t, json.Unmarshal(text, &released))
	check(t, json.Unmarshal([]byte(textOf(t, path)), &pinned))
	for _, hit := range pinned.Faults {
		isItsSource := func(f plan.Fault) bool { return f.ID == hit.ID && f.On == "follower" }
		if kind, _ := hit.On.Place(); kind == 'n' && slices.ContainsFunc(released.Faults, isItsSource) {
			hits++
		}
	}
	return hits
}
