package replica

import (
	"reflect"
	"testing"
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
