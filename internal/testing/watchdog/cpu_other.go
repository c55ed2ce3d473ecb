//go:build !unix

package watchdog

import "time"

// cpuTime approximates CPU time with the wall clock. A suspension of any length still counts as only one interval.
func cpuTime() time.Duration { return time.Duration(time.Now().UnixNano()) }
