package gauge

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
)

// Quantiles are within three digits of the truth, and nothing is lost above the longest.
func TestLatencies(t *testing.T) {
	a, b := NewLatencies(), NewLatencies()
	for i := range 1000 {
		l := a
		if i%2 == 0 {
			l = b
		}
		l.Add(time.Duration(i+1) * time.Millisecond)
	}
	a.Merge(b)
	s := a.Summary()
	for _, c := range []struct{ got, want float64 }{
		{s.Mean, 500.5}, {s.P50, 500}, {s.P90, 900}, {s.P99, 990}, {s.P999, 999}, {s.Max, 1000},
	} {
		if c.got < c.want*0.999 || c.got > c.want*1.001 {
			t.Errorf("%+v: got %v, want %v", s, c.got, c.want)
		}
	}
	a.Add(time.Hour)
	a.Add(-time.Second)
	if s = a.Summary(); s.Count != 1002 || s.Max < 599_000 {
		t.Errorf("with an hour and a negative one: %+v", s)
	}
	if s := NewLatencies().Summary(); s != (Summary{}) {
		t.Errorf("of nothing: %+v", s)
	}
	var text strings.Builder
	if err := a.Write(&text); err != nil || !strings.Contains(text.String(), "TotalCount") {
		t.Errorf("%v: %s", err, text.String())
	}
}

// A process that works has used the processor, and one that does not exist has not.
func TestProcess(t *testing.T) {
	if _, err := os.Stat("/proc/self/stat"); err != nil {
		tier.Lacks(t, "/proc")
	}
	for begin := CPU(os.Getpid()); CPU(os.Getpid()) < begin+0.02; {
	}
	if mb := PeakMB(os.Getpid()); mb < 1 || mb > 10_000 {
		t.Errorf("we have held %v MB", mb)
	}
	if CPU(-1) != 0 || PeakMB(-1) != 0 {
		t.Error("a process that is none costs something")
	}
}

// A plot is well-formed whatever it shows, and nothing leaves the page.
func TestPlot(t *testing.T) {
	for name, series := range map[string][]Series{
		"nothing": nil,
		"zeros":   {{"a", []Point{{}}}},
		"one":     {{"", []Point{{64, 1000, 1, 2}}}},
		"ladders": {
			{"Parley & <co>", []Point{{1000, 60_000, 15, 30}, {1, 1200, 0.8, 2}, {64, 20_000, 2.7, 9}}},
			{"other", []Point{{1, 800, 1.2, 4}, {64, 6000, 9.5, 31}, {1000, 12_000, 83, 150}}},
		},
	} {
		text := Plot{Title: "a < b", Over: "connections", Series: series}.SVG()
		if strings.Contains(text, "NaN") || strings.Contains(text, "Inf") {
			t.Errorf("%s: a place that is none:\n%s", name, text)
		}
		circles := 0
		for d := xml.NewDecoder(strings.NewReader(text)); ; {
			token, err := d.Token()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if e, ok := token.(xml.StartElement); ok && e.Name.Local == "circle" {
				circles++
			}
		}
		points := 0
		for _, s := range series {
			points += 2 * len(s.Points)
			if s.Name != "" {
				points++ // in the legend
			}
		}
		if circles != points {
			t.Errorf("%s: %d circles, want %d", name, circles, points)
		}
	}
}

// Text replaces what is between its marks, and nothing else; without marks the page stays as it is.
func TestPaste(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	const before, after = "a\n<!-- x -->\nold\n<!-- /x -->\nb\n", "a\n<!-- x -->\n\nnew\n\n<!-- /x -->\nb\n"
	if err := os.WriteFile(path, []byte(before), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := Paste(path, "x", "new\n"); err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile(path); string(got) != after {
			t.Errorf("got %q, want %q", got, after)
		}
	}
	if err := Paste(path, "y", "new"); err == nil {
		t.Error("a page without these marks passes")
	}
	if got, _ := os.ReadFile(path); string(got) != after {
		t.Errorf("it is now %q", got)
	}
}

// Numbers are written for people.
func TestNumbers(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567"} {
		if got := Thousands(v); got != want {
			t.Errorf("%v is %q, want %q", v, got, want)
		}
	}
	for v, want := range map[float64]string{0.123: "0.12", 9.87: "9.9", 123.4: "123"} {
		if got := Digits(v); got != want {
			t.Errorf("%v is %q, want %q", v, got, want)
		}
	}
}
