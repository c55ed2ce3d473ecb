package linearizability

import (
	"flag"
	"runtime/debug"
	"testing"
)

// TestMain lets garbage gather longer, but not in benchmarks: a test's history is small and soon gone.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(800)
	}
	m.Run()
}
