package released

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"testing/fstest"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/sim/plan"
)

// shrinkCrowd prints a plan with moves. Only shrinking lists them, and it needs a failure, which a release's parleysim
// does not find. So this program adds a check that fails at the third message of a conversation.
const shrinkCrowd = `package main

import (
	"os"
	"strings"

	"parley/sim"
)

func thirdMessage(m sim.Moment) string {
	for _, r := range m.Out.Replies {
		if r.Result.Seq == 3 && r.Result.Date != 0 {
			return "a conversation has three messages"
		}
	}
	return ""
}

func main() {
	p, err := sim.ReadPlan(strings.NewReader(os.Args[1]))
	if err != nil {
		panic(err)
	}
	check := sim.Check{Name: "third-message", Begin: func() sim.Watch { return sim.Watch{Stepped: thirdMessage} }}
	small := sim.Shrink(sim.ShrinkOptions{Plan: p, Options: sim.Options{Checks: []sim.Check{check}}}).Now.Plan
	os.Stdout.Write(small.Encode())
}
`

// Today's parleysim runs a plan that a release has shrunk, and saves it with the same moves. Its crowd makes moves of
// the list, and leaves out others. A plan does not fix what servers do, so the two versions need not commit the same
// entries.
func TestReleasedPlanWithMoves(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Continuity, func(t *testing.T, r release) {
		shrink := filepath.Join(r.Programs(t, fstest.MapFS{"shrink/main.go": {Data: []byte(shrinkCrowd)}}), "shrink")
		r.promised(t, dataOpens)
		const crowd = `{"seed":1,"voters":1,"clients":1,"chaos":"1s","ops":[{"id":1,"client":0,"op":"crowd"}]}`
		text := proctest.Output(t, exec.Command(shrink, crowd))
		var released plan.Plan
		check(t, json.Unmarshal([]byte(text), &released))
		if len(released.Moves) < 2 {
			t.Fatalf("the release has listed too few moves:\n%s", text)
		}

		saved := filepath.Join(t.TempDir(), "saved.json")
		listed := entriesOfPlan(t, []byte(text), "--save", saved)
		sameObjects(t, textOf(t, saved), text)
		entriesWith := func(moves []plan.Move) int {
			p := released
			p.Moves = moves
			return entriesOfPlan(t, p.Encode())
		}
		onlyTurns := slices.DeleteFunc(slices.Clone(released.Moves), func(m plan.Move) bool { return !m.IsTurn() })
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
	count := regexp.MustCompile(`(\d+) entries, .*: nothing found`).FindStringSubmatch(out)
	if count == nil {
		t.Fatalf("parleysim run has printed no count of entries:\n%s", out)
	}
	n, err := strconv.Atoi(count[1])
	check(t, err)
	return n
}
