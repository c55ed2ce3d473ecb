//go:build slow || nightly

package when

import (
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dop251/goja"

	"parley/core/chat"
	"parley/internal/testing/whentest"
)

// outcome is all that a parser makes of a text, both as a time and as a whole reminder.
type outcome struct {
	Due      int64
	Repeat   chat.Repeat
	Cause    Cause
	Readings string

	At, Text string
	HasDoubt bool
}

func outcomeOf(typed string, now time.Time, was chat.Repeat) outcome {
	parsed, err := ParseChange(typed, now, was)
	at, text, doubt := Split(typed, now)
	o := outcome{Repeat: parsed.Every, Cause: causeOf(err), Readings: strings.Join(Interpretations(typed, now), "|"),
		At: at, Text: text, HasDoubt: doubt != nil}
	if err == nil {
		o.Due = parsed.At.UnixMilli()
	}
	return o
}

// webOutcomeOf returns outcomeOf as the web app's scripts compute it. An exception fails the test.
func webOutcomeOf(t testing.TB) func(testing.TB, string, time.Time, chat.Repeat) outcome {
	var source []byte
	for _, name := range []string{"time_words.js", "times.js", "reminder_line.js"} {
		script, err := os.ReadFile("../../../realnet/web/page/parts/later/" + name)
		if err != nil {
			t.Fatal(err)
		}
		source = append(source, regexp.MustCompile(`(?m)^export |^import [^;]*;`).ReplaceAll(script, nil)...)
	}
	vm := goja.New()
	vm.SetFieldNameMapper(goja.UncapFieldNameMapper())
	script, err := vm.RunString(string(source) + `(typed, now, name, offsetsIn, was) => {
		const findZone = (name) => (offsetsIn(name, now).length ? { name, offsetAt: (date) => offsetsIn(name, date)[0] } : undefined);
		const context = { now, zone: findZone(name), findZone, was };
		const { time, error } = readTime(typed, context);
		const { at, text, doubt } = splitReminder(typed, context);
		const readings = readingsOf(typed, context).join('|');
		return { ...(error ? { cause: error.cause } : time), readings, at, text, hasDoubt: Boolean(doubt) };
	}`)
	var call func(string, int64, string, func(string, int64) []int, chat.Repeat) (outcome, error)
	if err == nil {
		err = vm.ExportTo(script, &call)
	}
	if err != nil {
		t.Fatal(err)
	}
	zones := map[string]*time.Location{}
	offsetsIn := func(name string, date int64) []int {
		if _, known := zones[name]; !known {
			zones[name], _ = time.LoadLocation(name)
		}
		if zones[name] == nil {
			return []int{}
		}
		return []int{1000 * offsetAt(time.UnixMilli(date), zones[name])}
	}
	return func(t testing.TB, typed string, now time.Time, was chat.Repeat) outcome {
		o, err := call(typed, now.UnixMilli(), now.Location().String(), offsetsIn, was)
		if err != nil {
			t.Fatalf("%q: %v", typed, err)
		}
		return o
	}
}

// The web app reads the shared tables and random phrases exactly as the terminal does.
func TestWebAppAgrees(t *testing.T) {
	web := webOutcomeOf(t)
	compare := func(typed string, m whentest.CaseGroup, was chat.Repeat) {
		now := nowOf(t, m)
		if got, want := web(t, typed, now, was), outcomeOf(typed, now, was); got != want {
			t.Errorf("%q at %s:\n     web %+v\nterminal %+v", typed, m.Now, got, want)
		}
	}
	for _, m := range whentest.CaseGroups {
		for _, c := range m.Cases {
			compare(c.Typed, m, chat.Repeat{})
		}
	}
	for _, line := range whentest.SplitCases {
		compare(line.Typed, whentest.CaseGroups[0], chat.Repeat{})
	}
	for phase := range uint8(2) {
		compare("every other tue", whentest.CaseGroups[0], chat.Repeat{Days: 1, Interval: 2, Phase: phase})
	}
	random := rand.New(rand.NewPCG(3, 4))
	for i := range *phraseCount {
		compare(randomPhrase(random), whentest.CaseGroups[i%len(whentest.CaseGroups)], chat.Repeat{})
	}
}

// In the web app, any text means a time that lies ahead, or is refused with a cause.
func FuzzPageReadsTimes(f *testing.F) {
	for i, m := range whentest.CaseGroups {
		f.Add(m.Cases[0].Typed, uint8(i))
	}
	web := webOutcomeOf(f)
	f.Fuzz(func(t *testing.T, typed string, moment uint8) {
		now := nowOf(t, whentest.CaseGroups[int(moment)%len(whentest.CaseGroups)])
		if got := web(t, typed, now, chat.Repeat{}); got.Cause == "" && got.Due <= now.UnixMilli() {
			t.Errorf("%q at %s: %+v", typed, now, got)
		}
	})
}
