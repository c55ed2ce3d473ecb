package main

import (
	"fmt"
	"runtime"
	"strings"

	"parley/internal/sys/bounded"
)

// machine says on what it was measured.
func machine() string {
	model := runtime.GOARCH
	text, _ := bounded.ReadFile("/proc/cpuinfo", bounded.Record)
	if _, rest, ok := strings.Cut(string(text), "model name\t: "); ok {
		model, _, _ = strings.Cut(rest, "\n")
	}
	return fmt.Sprintf("%d cores (%s), %s, %s", runtime.NumCPU(), strings.TrimSpace(model), runtime.GOOS, runtime.Version())
}
