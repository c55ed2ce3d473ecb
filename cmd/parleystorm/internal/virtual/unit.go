package virtual

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Unit is what a systemd unit says about restarts. See systemd.service(5). It leaves out the time limit of a start.
type Unit struct {
	RestartAfter time.Duration // RestartSec
	StopWithin   time.Duration // TimeoutStopSec; then the process is killed
	Switches     []string      // the flags of ExecStart that have no value

	policy     string        // Restart
	prevented  []int         // RestartPreventExitStatus
	startLimit time.Duration // StartLimitIntervalSec
}

// Killed is the exit code of a process that a signal has ended.
const Killed = -1

// ParseUnit reads the text of a unit. It refuses rules that Restarts does not know, so that the storm never follows
// other rules than systemd.
func ParseUnit(text string) (Unit, error) {
	u := Unit{RestartAfter: 100 * time.Millisecond, StopWithin: 90 * time.Second, policy: "no",
		startLimit: 10 * time.Second}
	section := ""
	for _, line := range unitLines(text) {
		if strings.HasPrefix(line, "[") {
			section = line
			continue
		}
		key, value, _ := strings.Cut(line, "=")
		err := u.set(section, strings.TrimSpace(key), strings.TrimSpace(value))
		if err != nil {
			return Unit{}, fmt.Errorf("read the unit's %s %s: %w", section, line, err)
		}
	}
	if u.startLimit != 0 {
		return Unit{}, fmt.Errorf("read the unit: it limits starts, since [Unit] lacks StartLimitIntervalSec=0: %w",
			errors.ErrUnsupported)
	}
	return u, nil
}

// unitLines drops comments, and joins a line that ends in a backslash with the next. See systemd.syntax(7).
func unitLines(text string) (lines []string) {
	joined := ""
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";"):
		case strings.HasSuffix(line, `\`):
			joined += strings.TrimSuffix(line, `\`) + " "
		default:
			lines = append(lines, joined+line)
			joined = ""
		}
	}
	return append(lines, joined)
}

// decidesRestarts matches the keys that change whether, when or how a service is stopped or started again.
// set refuses those that it does not know, and those in a section where systemd would ignore them.
var decidesRestarts = regexp.MustCompile(`^(Restart.*|StartLimit.*|RuntimeMaxSec|Timeout(Stop.*|Sec)|WatchdogSec|` +
	`Success(ExitStatus|Action)|FailureAction|RemainAfterExit|ExitType|ExecCondition|ExecStop|KillSignal|SendSIGKILL)$`)

func (u *Unit) set(section, key, value string) (err error) {
	switch section + key {
	case "[Unit]StartLimitIntervalSec":
		u.startLimit, err = parseSpan(value)
	case "[Service]ExecStart":
		u.Switches = switchesIn(strings.Fields(value))
	case "[Service]Restart":
		u.policy = value
		if !slices.Contains([]string{"no", "always", "on-failure"}, value) {
			return errors.ErrUnsupported
		}
	case "[Service]RestartSec":
		u.RestartAfter, err = parseSpan(value)
	case "[Service]TimeoutStopSec", "[Service]TimeoutSec":
		u.StopWithin, err = parseSpan(value)
		if err == nil && u.StopWithin == 0 {
			return errors.ErrUnsupported // it means no limit
		}
	case "[Service]RestartPreventExitStatus":
		return u.prevent(value)
	default:
		if decidesRestarts.MatchString(key) {
			return errors.ErrUnsupported
		}
	}
	return err
}

func switchesIn(words []string) (switches []string) {
	for i, word := range words {
		hasValue := i+1 < len(words) && !strings.ContainsAny(words[i+1][:1], "-$")
		if strings.HasPrefix(word, "--") && !hasValue {
			switches = append(switches, word)
		}
	}
	return switches
}

// prevent adds exit codes to the list. An empty value empties it. The names of codes and of signals are not supported.
func (u *Unit) prevent(value string) error {
	if value == "" {
		u.prevented = nil
	}
	for word := range strings.FieldsSeq(value) {
		code, err := strconv.ParseUint(word, 10, 8)
		if err != nil {
			return fmt.Errorf("%q is no number from 0 to 255: %w", word, errors.ErrUnsupported)
		}
		u.prevented = append(u.prevented, int(code))
	}
	return nil
}

// parseSpan reads "2", "2s", "500ms" or "1min 30s".
func parseSpan(text string) (sum time.Duration, err error) {
	unsupported := fmt.Errorf("%q is no time such as 2s or 1min 30s: %w", text, errors.ErrUnsupported)
	if text == "" {
		return 0, unsupported
	}
	for word := range strings.FieldsSeq(text) {
		if strings.Trim(word, "0123456789.") == "" {
			word += "s"
		}
		span, err := time.ParseDuration(strings.Replace(word, "min", "m", 1))
		if err != nil || span < 0 {
			return 0, unsupported
		}
		sum += span
	}
	return sum, nil
}

// Restarts says whether systemd starts the service again after it has ended with an exit code, or was Killed.
func (u Unit) Restarts(code int) bool {
	if slices.Contains(u.prevented, code) {
		return false
	}
	return u.policy == "always" || (u.policy == "on-failure" && code != 0)
}
