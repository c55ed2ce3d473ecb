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

// Unit holds the restart settings of a systemd unit. See systemd.service(5). The start timeout is not modelled.
type Unit struct {
	RestartAfter time.Duration // RestartSec
	StopWithin   time.Duration // TimeoutStopSec, after which the process is killed
	Switches     []string      // the flags in ExecStart that take no value

	policy         string        // the value of Restart=
	noRestartCodes []int         // RestartPreventExitStatus
	startLimit     time.Duration // StartLimitIntervalSec
}

// Killed is the exit code of a process that was killed by a signal.
const Killed = -1

// ParseUnit parses a unit file. It rejects restart settings that Restarts does not model, so that the chaos test
// doesn't silently ignore a setting that systemd would follow.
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

// restartKeyPattern matches the keys that affect whether, when or how a service is stopped or restarted. set rejects
// such a key if it is unsupported or in a section where systemd would ignore it.
var restartKeyPattern = regexp.MustCompile(`^(Restart.*|StartLimit.*|RuntimeMaxSec|Timeout(Stop.*|Sec)|WatchdogSec|` +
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
			return errors.ErrUnsupported // 0 would mean no limit
		}
	case "[Service]RestartPreventExitStatus":
		return u.addNoRestartCodes(value)
	default:
		if restartKeyPattern.MatchString(key) {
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

// addNoRestartCodes adds the exit codes in value to the list, or clears the list if value is empty. Symbolic names of
// codes and signals are not supported.
func (u *Unit) addNoRestartCodes(value string) error {
	if value == "" {
		u.noRestartCodes = nil
	}
	for word := range strings.FieldsSeq(value) {
		code, err := strconv.ParseUint(word, 10, 8)
		if err != nil {
			return fmt.Errorf("%q is no number from 0 to 255: %w", word, errors.ErrUnsupported)
		}
		u.noRestartCodes = append(u.noRestartCodes, int(code))
	}
	return nil
}

// parseSpan parses a systemd time span such as "2", "2s", "500ms" or "1min 30s".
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

// Restarts reports whether systemd restarts the service after it exits with code, which may be Killed.
func (u Unit) Restarts(code int) bool {
	if slices.Contains(u.noRestartCodes, code) {
		return false
	}
	return u.policy == "always" || (u.policy == "on-failure" && code != 0)
}
