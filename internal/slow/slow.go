// Package slow marks the tests that take seconds, so that a plain "go test ./..." stays under three minutes.
package slow

import (
	"flag"
	"testing"
)

// Test skips a test unless the flag -run has chosen it. So "go test ./... -run ." runs all slow tests, as CI does.
func Test(t *testing.T) {
	t.Helper()
	if flag.Lookup("test.run").Value.String() == "" {
		t.Skip("slow: it runs if -run chooses it, and -run . chooses all")
	}
}
