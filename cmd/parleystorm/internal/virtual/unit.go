package virtual

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Unit is what a systemd unit says about restarts. See systemd.service(5).
type Unit struct {
	RestartAfter time.Duration // RestartSec
	StopWithin   time.Duration // TimeoutStopSec; then the process is killed

	policy    string // Restart
	prevented []int  // RestartPreventExitStatus
}

// Killed is the exit code of a process that a signal has ended.
const Killed = -1

// ParseUnit reads the text of a unit. It refuses rules that Restarts does not know, so that the storm never follows
// other rules than systemd.
func ParseUnit(text string) (Unit, error) {
	u := Unit{RestartAfter: 100 * time.Millisecond, StopWithin: 90 * time.Second, policy: "no"}
	limited := true
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		if err := u.set(key, value); err != nil {
			return Unit{}, fmt.Errorf("read the unit's %s=%s: %w", key, value, err)
		}
		if key == "StartLimitIntervalSec" {
			limited = value != "0"
		}
	}
	if limited {
		return Unit{}, fmt.Errorf("read the unit: it limits starts, since it lacks StartLimitIntervalSec=0: %w", errors.ErrUnsupported)
	}
	return u, nil
}

func (u *Unit) set(key, value string) (err error) {
	switch key {
	case "Restart":
		u.policy = value
		if !slices.Contains([]string{"no", "always", "on-failure"}, value) {
			return errors.ErrUnsupported
		}
	case "RestartSec":
		u.RestartAfter, err = parseSpan(value)
	case "TimeoutStopSec":
		u.StopWithin, err = parseSpan(value)
	case "RestartPreventExitStatus":
		for word := range strings.FieldsSeq(value) {
			code, err := strconv.Atoi(word)
			if err != nil {
				return err
			}
			u.prevented = append(u.prevented, code)
		}
	case "RestartForceExitStatus", "RestartSteps", "RestartMode", "SuccessExitStatus", "WatchdogSec", "RuntimeMaxSec":
		return errors.ErrUnsupported
	}
	return err
}

// parseSpan reads "2", "2s", "500ms" or "30min".
func parseSpan(text string) (time.Duration, error) {
	if _, err := strconv.Atoi(text); err == nil {
		text += "s"
	}
	return time.ParseDuration(strings.Replace(text, "min", "m", 1))
}

// Restarts says whether systemd starts the service again after it has ended with an exit code, or was Killed.
func (u Unit) Restarts(code int) bool {
	if slices.Contains(u.prevented, code) {
		return false
	}
	return u.policy == "always" || (u.policy == "on-failure" && code != 0)
}
