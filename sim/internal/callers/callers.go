// Package callers tells a failure report where in the source code a run failed. It is the simulator's only use of
// package runtime. Its results contain no addresses or goroutine IDs, so they depend only on the source code.
package callers

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
)

// maxFrames limits how much of the stack is inspected.
const maxFrames = 100

// forwarders are the names of the functions that report a failure on behalf of a rule.
var forwarders = []string{"fail", "Fail", "failUnderLoad", "Broken", "require", "must", "mismatch", "feedMismatch"}

// PanicStack returns the stack of the current panic, innermost call first, with lines such as
// "core/raft/follow.go:12 raft.(*Machine).appended". It must be called by a deferred function.
func PanicStack() (lines []string) {
	all := frames()
	// If a deferred function panicked again, the outermost panic is the original one.
	for i, f := range slices.Backward(all) {
		if f.Function == "runtime.gopanic" {
			all = all[i:]
			break
		}
	}
	for _, f := range all {
		name := f.Function[strings.LastIndex(f.Function, "/")+1:]
		if name == "cluster.(*Cluster).execute" { // the event loop's callers say nothing about the panic
			break
		}
		if !strings.HasPrefix(name, "runtime.") && !strings.HasPrefix(f.Function, "internal/") {
			lines = append(lines, position(f)+" "+name)
		}
	}
	return lines
}

// Rule returns the file and line of the rule that is reporting a failure. It skips the functions that only forward it.
func Rule() string {
	for _, f := range frames() {
		name := strings.TrimSuffix(f.Function[strings.LastIndex(f.Function, ".")+1:], "-fm")
		if !slices.Contains(forwarders, name) {
			return position(f)
		}
	}
	return ""
}

// frames returns the stack, starting at the caller of the exported function.
func frames() (all []runtime.Frame) {
	pcs := make([]uintptr, maxFrames)
	iterator := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs)])
	for more := true; more; {
		var f runtime.Frame
		f, more = iterator.Next()
		all = append(all, f)
	}
	return all
}

// position returns a frame's file and line. Parley's own files are relative to the repository's root.
func position(f runtime.Frame) string {
	_, self, _, _ := runtime.Caller(0)
	root := strings.TrimSuffix(self, "sim/internal/callers/callers.go")
	return fmt.Sprintf("%s:%d", strings.TrimPrefix(f.File, root), f.Line)
}
