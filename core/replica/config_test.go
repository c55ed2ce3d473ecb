package replica

import (
	"reflect"
	"testing"
	"time"
)

var defaultLimits = Limits{}.WithDefaults()

// Every field of Limits is in Limits.Fields, so it has a default and the simulator draws it.
func TestEveryLimitHasADefault(t *testing.T) {
	for field, value := range reflect.ValueOf(defaultLimits).Fields() {
		if value.IsZero() {
			t.Errorf("%s has no default. Add it to Limits.Fields.", field.Name)
		}
	}
}

// A replica does not start with a limit at which it could make no progress.
func TestTooSmallLimitIsRejected(t *testing.T) {
	for _, l := range []Limits{{Relays: -1}, {Loading: 1}, {ComparedDigests: 1}} {
		if l.Check() == nil {
			t.Errorf("%+v is accepted, want an error", l)
		}
	}
}

func safeguardsOf(c Config) [6]time.Duration {
	return [...]time.Duration{time.Duration(c.Share), c.StaleFor, c.StallAfter, c.SurveyWait, c.AbsentAfter, c.RaiseAfter}
}

// A zero field selects its safeguard's default, and only Off disables it.
func TestZeroConfigEnablesSafeguards(t *testing.T) {
	for name, c := range map[string]struct {
		config Config
		want   [6]time.Duration
	}{
		"zero": {Config{}, [...]time.Duration{10, DefaultStaleFor, SaveLimit, DefaultSurveyWait, DefaultAbsentAfter,
			DefaultRaiseAfter}},
		"off":     {Config{}.WithUnsetSafeguardsOff(), [6]time.Duration{}},
		"one set": {Config{StaleFor: time.Hour}.WithUnsetSafeguardsOff(), [6]time.Duration{1: time.Hour}},
	} {
		effective := c.config.withDefaults()
		if got := safeguardsOf(effective); got != c.want || effective.Epoch != 1 {
			t.Errorf("%s: got %v in epoch %d, want %v in epoch 1", name, got, effective.Epoch, c.want)
		}
	}
}
