package chatfuzz_test

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/chatfuzz"
)

// longTimeout is the duration above which a timeout needs a draw of its own. Ordinary faults outlast shorter ones.
const longTimeout = 3 * time.Second

// leaderClockPackages measure their timeouts on the leader's clock, so the swarm can skip to either side of them.
var leaderClockPackages = []string{"chat", "mailer", "notify", "refresh", "tlsdomain"}

// otherTimeouts lists the long timeouts that are not in expiryPeriods, by what the generator draws for them.
var otherTimeouts = map[string][]string{
	"Degraded.Lasts":      {"raft.peakDecayTime", "raft.rateLifetime", "session.slownessLifetime"},
	"Degraded.WriteStall": {"replica.giveUpAfter", "replica.maxAckWithholding"},
	"Config, which the simulator also sets to shorter values": {
		"replica.DefaultAbsentAfter", "replica.DefaultRaiseAfter", "replica.DefaultStaleFor", "replica.DefaultSurveyWait",
		"replica.SaveLimit"},
	"swarm.jumpClocksAhead":                               {"chat.clockJumpMs"},
	"swarm.skipToInteractionDeadline and interactionDate": {"chat.interactionRetentionNs", "chat.maxClockLeadMs"},
	"fuzzer.anyDueTime":                                   {"chat.maxAheadMs"},
	"nothing, because these are units and bounds on values": {
		"chat.maxDateMs", "chat.maxSkipMs", "chat.minLeaseNs", "part.Never", "raft.Noon", "raft.never", "session.Never",
		"wallclock.ZonesAfterMs", "wallclock.ZonesBeforeMs", "wallclock.dayMs"},
	"nearExpiryPeriod, as the same duration in package chat": {"session.TombstoneNs"},
	"nearExpiryPeriod, which skips 15 minutes or an hour":    {"chat.offerLifeNs"},
	"nearExpiryPeriod, which skips a day or a week":          {"mailer.maxResumedAge"},
	"nearExpiryPeriod, because the leader measures these on the clock that the swarm skips": {
		"replica.maxSurveyInterval", "replica.pushTestInterval", "wallclock.readingLifetime"},
	"scenario.ageCluster, which skips days between the requests of different accounts": {"replica.activeAccountTimeout"},
	"restores.scenario, whose restored clocks are five minutes or an hour ahead":       {"session.maxClockSkew"},
	"successorScenario.restoreBesideMinority, and then checkEnd":                       {"successor.maxElectionTime"},
	"the load profile's graceful shutdowns, which must end within it":                  {"replica.DrainWithin"},
	// One such fault in eight lasts until the fault phase ends, which is after 40 s in a std run.
	"FaultSpec.Lasting, for read errors": {"files.recheckAfter", "store.maxRestartDelay"},
	"FaultSpec.Lasting, for crashes and partitions": {
		"autoraise.responseLifetime", "files.changeStallTimeout", "replica.comparisonRequestInterval",
		"replica.maxTimeoutExtension",
		"replica.splitEvery", "watch.attachTimeout"},
	"the fault phase of a std run, in which this periodic timer fires repeatedly": {"replica.renewEvery"},
	"the fault phase of a long run, because healing resets the backoff":           {"store.stableRunTime"},

	// The simulator never outlasts the remaining timeouts.
	"nothing, because the limits begin after 100 to 1,000 first contacts from one address": {
		"replica.contactEvery", "replica.refusedEvery"},
	"nothing, because no run waits ten minutes to raise its feature level": {"autoraise.backupLifetime",
		"autoraise.maxRetryDelay"},
	"nothing, because this cap applies only above 2,850 feeds on one server": {"replica.maxReconnectWindow"},
	"nothing, because this takes seconds of one account's backlog, and rooms and schedules are small": {
		"replica.maxBroadcastDebt", "replica.maxNotifyDelay"},
	"nothing, because these caps lie beyond the longest Degraded.RoundTrip": {
		"successor.maxCallWait", "wallclock.longestRound"},
}

// Every long timeout in core is in the swarm's expiryPeriods, or is listed with the draw that outlasts it.
func TestEveryLongTimeoutIsAccountedFor(t *testing.T) {
	t.Parallel()
	timeouts := coreTimeouts(t)
	listed := slices.Concat(slices.Collect(maps.Values(otherTimeouts))...)
	for _, name := range listed {
		if timeouts[name] <= longTimeout {
			t.Errorf("%s is not a long timeout in core. Remove it from otherTimeouts.", name)
		}
	}
	for name, d := range timeouts {
		pkg, _, _ := strings.Cut(name, ".")
		switch {
		case d <= longTimeout || slices.Contains(listed, name):
		case !slices.Contains(leaderClockPackages, pkg):
			t.Errorf("nothing is known to outlast %s (%v). Draw durations on both sides of it, for example in "+
				"sim/plan/degraded.go, and list it in otherTimeouts.", name, d)
		case !chatfuzz.SkipsClockAround(d):
			t.Errorf("the swarm never skips to either side of %s. Add %v to expiryPeriods in swarm.go.", name, d)
		}
	}
}

// The simulator sets every duration in a replica's configuration, unless ordinary faults outlast its default.
func TestEveryConfiguredTimeoutIsAccountedFor(t *testing.T) {
	t.Parallel()
	shortDefaults := []string{"HoldCalls", "Heartbeat", "Base", "Stagger"}
	setByWorld := []string{"EffectDelay", "ScrubEvery", "TakeWithin", "KeepAway", "StaleFor", "CutOff", "FileGrace",
		"FileWait", "PurgeAfter", "BusyDelay", "ShortDelay", "DrainEvery", "StallAfter", "SurveyWait", "AbsentAfter",
		"SlowSave", "RaiseAfter", "SupportedFor"}
	for _, config := range []reflect.Type{reflect.TypeFor[replica.Config](), reflect.TypeFor[raft.Config]()} {
		for _, field := range reflect.VisibleFields(config) {
			isListed := slices.Contains(shortDefaults, field.Name) || slices.Contains(setByWorld, field.Name)
			if field.Type == reflect.TypeFor[time.Duration]() && !isListed {
				t.Errorf("%v.%s is new. Set it in package cluster so that runs outlast it, and list it here.",
					config, field.Name)
			}
		}
	}
}

// ---- Evaluating core's constants without compiling it.

// coreTimeouts returns the package-level constants of core that are a time.Duration or whose names end in a unit.
func coreTimeouts(t *testing.T) map[string]time.Duration {
	t.Helper()
	files := token.NewFileSet()
	packages := map[string][]*ast.File{}
	err := filepath.WalkDir("../../../core", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		packages[filepath.Dir(path)] = append(packages[filepath.Dir(path)], file)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	// Imports other than time fail, which only hides constants that are derived from another package's.
	config := types.Config{IgnoreFuncBodies: true, Error: func(error) {}, Importer: timeOnly{fakeTime(t, files)}}
	timeouts := map[string]time.Duration{}
	for dir, list := range packages {
		pkg, _ := config.Check(dir, files, list, nil)
		for _, name := range pkg.Scope().Names() {
			if c, ok := pkg.Scope().Lookup(name).(*types.Const); ok && unitOf(c) != 0 {
				n, _ := constant.Int64Val(constant.ToInt(c.Val()))
				timeouts[pkg.Name()+"."+name] = time.Duration(min(n, math.MaxInt64/int64(unitOf(c)))) * unitOf(c)
			}
		}
	}
	return timeouts
}

func unitOf(c *types.Const) time.Duration {
	switch {
	case c.Type().String() == "time.Duration" || strings.HasSuffix(c.Name(), "Ns"):
		return time.Nanosecond
	case strings.HasSuffix(c.Name(), "Ms"):
		return time.Millisecond
	}
	return 0
}

func fakeTime(t *testing.T, files *token.FileSet) *types.Package {
	t.Helper()
	const source = `package time; type Duration int64
		const Nanosecond, Microsecond, Millisecond, Second, Minute, Hour Duration = 1, 1e3, 1e6, 1e9, 60e9, 3600e9`
	file, err := parser.ParseFile(files, "time.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	pkg, err := new(types.Config).Check("time", files, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}

type timeOnly struct{ time *types.Package }

func (i timeOnly) Import(path string) (*types.Package, error) {
	if path != "time" {
		return nil, fs.ErrNotExist
	}
	return i.time, nil
}
