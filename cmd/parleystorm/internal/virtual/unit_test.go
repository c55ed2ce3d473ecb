package virtual

import (
	"errors"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"
)

const unitHead = "[Unit]\nStartLimitIntervalSec=0\n[Service]\n"

func shippedUnit(t testing.TB) string {
	text, err := os.ReadFile("../../../../tools/package/files/parleyd.service")
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

// The shipped unit restarts a server unless its exit code asks for a person. It means the same however an
// editor has saved it.
func TestShippedUnitRestarts(t *testing.T) {
	text := shippedUnit(t)
	for name, text := range map[string]string{
		"as shipped":      text,
		"CRLF":            strings.ReplaceAll(text, "\n", "\r\n"),
		"byte-order mark": "\ufeff" + text,
		"spaces":          strings.NewReplacer("=", " \t= ", "\n", " \n  ").Replace(text),
		"comments":        strings.Replace(text, "[Install]", "# Restart=no\n  ; RestartSteps=3\n[Install]", 1),
		"continued lines": strings.Replace(text, "=64 ", "=64\\\n# between\n", 1),
	} {
		t.Run(name, func(t *testing.T) {
			u, err := ParseUnit(text)
			isSupervised := reflect.DeepEqual(u.Switches, []string{"--supervised"})
			if err != nil || u.RestartAfter != 2*time.Second || u.StopWithin != 90*time.Second || !isSupervised {
				t.Fatalf("got %+v, %v", u, err)
			}
			for code, want := range map[int]bool{
				0: true, 1: true, 2: true, Killed: true, 64: false, 74: false, 78: false,
			} {
				if u.Restarts(code) != want {
					t.Errorf("Restarts(%d) is not %v", code, want)
				}
			}
		})
	}
}

// Restart and RestartPreventExitStatus decide together. A later Restart wins, and lists add up until an empty one.
func TestUnitRestartPolicies(t *testing.T) {
	const prevent = "\nRestartPreventExitStatus="
	for rules, want := range map[string][]int{
		"":                           nil,
		"Restart=always\nRestart=no": nil,
		"Restart=on-failure":         {Killed, 1, 2},
		"Restart=always" + prevent + "1" + prevent + "2":           {Killed, 0},
		"Restart=always" + prevent + "1" + prevent + prevent + "2": {Killed, 0, 1},
		"ExecStart=echo \\\nRestart=always":                        nil,
	} {
		u, err := ParseUnit(unitHead + rules)
		var got []int
		for code := Killed; code <= 2; code++ {
			if u.Restarts(code) {
				got = append(got, code)
			}
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q restarts after %v (%v), want %v", rules, got, err, want)
		}
	}
}

// Times have systemd's defaults and units.
func TestUnitTimes(t *testing.T) {
	for rules, want := range map[string][2]time.Duration{
		"":                                     {100 * time.Millisecond, 90 * time.Second},
		"RestartSec=0\nTimeoutStopSec=5":       {0, 5 * time.Second},
		"RestartSec=1.5\nTimeoutStopSec=30min": {1500 * time.Millisecond, 30 * time.Minute},
		"RestartSec=5ms\nTimeoutSec=1min 10s":  {5 * time.Millisecond, 70 * time.Second},
	} {
		u, err := ParseUnit(unitHead + rules)
		if err != nil || u.RestartAfter != want[0] || u.StopWithin != want[1] {
			t.Errorf("%q gives %+v (%v), want %v", rules, u, err, want)
		}
	}
}

// ParseUnit refuses a rule that it does not know, or that systemd would read otherwise, and names its key.
func TestUnitRefusesUnknownRules(t *testing.T) {
	for _, rule := range []string{
		"Restart=on-abort", "RestartSteps=3", "RestartSteps = 3", "RestartMode=direct", "RestartMaxDelaySec=1min",
		"RestartForceExitStatus=64", "SuccessExitStatus=1", "WatchdogSec=5", "RuntimeMaxSec=1h", "KillSignal=SIGINT",
		"RemainAfterExit=yes", "StartLimitInterval=10", "StartLimitIntervalSec=0", "[Unit]\nRestart=always",
		"[Unit]\nStartLimitIntervalSec=10", "RestartPreventExitStatus=SIGKILL", "RestartPreventExitStatus=-1",
		"RestartSec=", "RestartSec=-2s", "RestartSec=soon", "TimeoutStopSec=infinity", "TimeoutStopSec=0",
	} {
		key, _, _ := strings.Cut(strings.TrimPrefix(rule, "[Unit]\n"), "=")
		_, err := ParseUnit(unitHead + rule)
		if !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), key) {
			t.Errorf("%q: got the error %v", rule, err)
		}
	}
	_, err := ParseUnit("[Service]\nRestart=always\n")
	if !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("systemd's default limit on starts: got the error %v", err)
	}
}

// No text makes ParseUnit panic, and each refusal is errors.ErrUnsupported.
func FuzzParseUnit(f *testing.F) {
	f.Add(shippedUnit(f))
	f.Add(unitHead + "RestartSec=1min \\\n30s\\")
	f.Fuzz(func(t *testing.T, text string) {
		_, err := ParseUnit(text)
		if err != nil && !errors.Is(err, errors.ErrUnsupported) {
			t.Error(err)
		}
	})
}
