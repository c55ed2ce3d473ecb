package main

import (
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// Bad arguments are rejected before anything is built or imported.
func TestAgedRejectsBadArguments(t *testing.T) {
	for _, args := range []string{"--messages many", "--messages 0", "--only nothing", "--bin missing", "extra"} {
		if err := run(t.Context(), strings.Fields("aged "+args), io.Discard); !errors.As(err, new(usageError)) {
			t.Errorf("%s: %v", args, err)
		}
	}
}

// Every operation of the aged benchmark works with today's programs.
func TestAgedRunsEveryOperation(t *testing.T) {
	tier.Nightly(t, "servers")
	if runtime.GOOS != "linux" {
		tier.Lacks(t, "Linux")
	}
	t.Chdir("../..")
	var out strings.Builder
	err := run(t.Context(), strings.Fields("aged --messages 2000"), &out)
	if table := out.String(); err != nil || strings.Contains(table, "failed") || !strings.Contains(table, "verified") {
		t.Errorf("%v\n%s", err, table)
	}
}
