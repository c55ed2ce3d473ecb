package sim

import (
	"fmt"

	"parley/internal/sys/revision"
	"parley/internal/testing/watchdog"
)

// runs detects endless loops in the runs of seeds and saved plans. TestMain starts it.
var runs watchdog.Watchdog

// watched returns o with the watchdog as its monitor. flags select the run on the command line, as in "-seed=7".
func watched(o Options, flags string) Options {
	return watchedAs(o, "", func(Plan) string { return "go test ./sim " + flags })
}

// watchedAs is like watched for a run that differs from the one that the user selected. note says how it differs.
func watchedAs(o Options, note string, repro func(Plan) string) Options {
	o.Monitor = func(p Plan) (func(uint64), func()) {
		return runs.Watch(fmt.Sprint("seed ", p.Seed, note), func() string {
			return repro(p) + "\nbuild   " + revision.Describe()
		})
	}
	return o
}

// reproFromFile saves a plan, and returns the command that runs it.
func reproFromFile(p Plan) string { return "go test ./sim -plan=" + watchdog.SavePlan(p.Encode()) }
