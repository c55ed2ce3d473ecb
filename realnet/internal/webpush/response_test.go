package webpush

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
	"unicode"

	"parley/core/replica"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

// Retry-After has seconds or a date, and asks for at most an hour.
func TestRetryAfter(t *testing.T) {
	for header, want := range map[string]time.Duration{
		"": 0, "soon": 0, "-5": 0, "1.5": 0, "0": 0, "30": 30 * time.Second, "86400": time.Hour,
		"99999999999999999999999":       time.Hour,
		"Thu, 01 Jan 2026 12:01:00 GMT": time.Minute, "Thu, 01 Jan 2026 11:00:00 GMT": 0,
		"Fri, 31 Dec 9999 00:00:00 GMT": time.Hour,
	} {
		if got := retryAfter(header, noon); got != want {
			t.Errorf("%q: got %v, want %v", header, got, want)
		}
	}
}

// Whatever a service answers, the wait is bounded, and the reason is one short line without the endpoint's path.
func FuzzAnswer(f *testing.F) {
	f.Add(uint16(429), "30", `{"reason":"TooManyRequests"}`)
	f.Add(uint16(400), "", `{"reason":"SecretPath"}`)
	f.Add(uint16(503), "Thu, 01 Jan 2026 12:01:00 GMT", `{"reason":"A\u001b[2J","errno":201}`)
	f.Fuzz(func(t *testing.T, status uint16, wait, body string) {
		resp := &http.Response{StatusCode: int(status), Header: http.Header{"Retry-After": {wait}},
			Body: io.NopCloser(strings.NewReader(body))}
		done := classifyResponse("push.example.org", resp, noon)
		isBounded := 0 <= done.RetryAfter && done.RetryAfter <= time.Hour
		isShortLine := len(done.Why) <= 200 && !strings.ContainsFunc(done.Why, unicode.IsControl)
		outcomeFits := (done.Outcome == replica.Accepted) == (200 <= status && status < 300)
		if !isBounded || !isShortLine || strings.Contains(done.Why, "SecretPath") || !outcomeFits {
			t.Errorf("got %+v", done)
		}
	})
}
