package gauge

import (
	"fmt"
	"os"
	"strconv"
	"strings"

	"parley/internal/sys/bounded"
)

// ticksPerSecond is the unit of /proc/PID/stat on every Linux there is.
const ticksPerSecond = 100

// CPU is the processor time that a process has used, in seconds; 0 where the system does not tell.
func CPU(pid int) float64 {
	text, err := bounded.ReadFile(fmt.Sprintf("/proc/%d/stat", pid), bounded.Record)
	if err != nil {
		return 0
	}
	_, rest, ok := strings.Cut(string(text), ") ") // the name may hold anything else
	f := strings.Fields(rest)
	if !ok || len(f) < 13 {
		return 0
	}
	user, _ := strconv.ParseFloat(f[11], 64)
	system, _ := strconv.ParseFloat(f[12], 64)
	return (user + system) / ticksPerSecond
}

// PeakMB is the most memory that a process has held at a time, in MB; 0 where the system does not tell.
func PeakMB(pid int) float64 { return statusMB(pid, "VmHWM:") }

// ResidentMB is the memory that a process holds now, in MB; 0 where the system does not tell.
func ResidentMB(pid int) float64 { return statusMB(pid, "VmRSS:") }

// ResetPeak makes PeakMB begin again with what the process holds now. It needs Linux.
func ResetPeak(pid int) error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0)
}

func statusMB(pid int, field string) float64 {
	text, err := bounded.ReadFile(fmt.Sprintf("/proc/%d/status", pid), bounded.Record)
	if err != nil {
		return 0
	}
	_, rest, ok := strings.Cut(string(text), field)
	f := strings.Fields(rest)
	if !ok || len(f) == 0 {
		return 0
	}
	kib, _ := strconv.ParseFloat(f[0], 64)
	return kib * 1024 / 1e6
}
