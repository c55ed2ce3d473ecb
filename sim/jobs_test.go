package sim

import (
	"slices"
	"strings"
	"testing"

	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/cluster"
	"parley/sim/internal/describe"
	"parley/sim/internal/scenario"
	"parley/sim/plan"
)

// withUniqueIdentifiers is the plan of a seed without collisions and jobs, for a test that needs one
// certain course of events.
func withUniqueIdentifiers(seed uint64, profile Profile) Plan {
	p, _ := Generate(seed, profile).Without("few-identifiers", string(scenario.JobInterference))
	return p
}

// onlyJob is a plan in which nothing else happens. Its seed draws the short log, with which a catch-up
// needs a snapshot.
func onlyJob(kind int) Plan {
	return Plan{Seed: 1, Voters: 4, Chaos: 1, Knobs: plan.DefaultKnobs(), Network: plan.ReliableNetwork(),
		Faults: []Fault{{ID: 1, Kind: scenario.JobInterference, Arg: uint64(kind)}}}
}

// Each kind of job has stages that are held back, and passes all checkers.
func TestCommandsMeetEveryJob(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for kind := range chatfuzz.JobKindCount() {
		r := Run(onlyJob(kind))
		held := r.Stats.Marks["commands meet a stage of a job"]
		t.Logf("job %d: %d stages held, %d events", kind, held, r.Stats.Events)
		if r.Failure != nil || held == 0 {
			t.Errorf("job %d: %v", kind, r.Failure)
		}
	}
}

// A card tells what has happened to the file, the subscription, the conversation or the server that its failure names.
func TestCardTellsThePastOfWhatItNames(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	// complain fails at the first file for a bucket, notification or installed snapshot.
	complain := func(m cluster.Moment) string {
		if i := slices.IndexFunc(m.Out.FileJobs, func(j replica.FileJob) bool {
			return j.Kind == replica.PutInBucket
		}); i >= 0 {
			return describe.FileJob(&m.Out.FileJobs[i])
		}
		if i := slices.IndexFunc(m.Out.Notifications, func(n replica.Notification) bool {
			return n.Content.Kind == replica.MessageContent
		}); i >= 0 {
			return describe.Notification(&m.Out.Notifications[i])
		}
		if slices.ContainsFunc(m.Out.Notes, func(n replica.Note) bool { return n.Kind == replica.SnapshotInstalled }) {
			return m.ID.String() + " has other rows"
		}
		return ""
	}
	for _, c := range []struct {
		job   int
		about string
		want  []string
	}{
		{6, "put file", []string{"reserve the file", "set the bucket"}},
		{9, "notification", []string{"subscribe at", "set push-delay", "send "}},
		{14, "other rows", []string{"installs the snapshot"}},
	} {
		watch := cluster.Watch{Stepped: func(m cluster.Moment) string {
			if text := complain(m); strings.Contains(text, c.about) {
				return text
			}
			return ""
		}}
		failed := Options{Checks: []Check{{Name: "own",
			Begin: func() cluster.Watch { return watch }}}}.Case(onlyJob(c.job))
		if failed.Result.Failure == nil {
			t.Errorf("job %d never comes to %q", c.job, c.about)
			continue
		}
		card := Card(&failed)
		for _, want := range c.want {
			if !slices.ContainsFunc(strings.Split(card, "\n"), func(l string) bool {
				return strings.HasPrefix(l, "related ") && strings.Contains(l, want)
			}) {
				t.Errorf("no line of the past says %q:\n%s", want, card)
			}
		}
	}
}
