package webapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// A limit that will pass is a 503 with Retry-After, and names its setting.
func TestPassingRefusalsAre503(t *testing.T) {
	for want, answer := range map[string]hookResponse{
		"60 E_DAILY_LIMIT: daily-bytes=1MiB": hookResponseFor(replica.Reply{Code: string(chat.DailyLimit),
			Result: chat.Result{Label: "daily-bytes=1MiB"}}, ""),
		"60 E_QUEUE_FULL": hookResponseFor(replica.Reply{Code: string(chat.QueueFull)}, "ada"),
		"1 E_UNAVAILABLE": retryResponse(replica.Reply{Code: string(replica.Unavailable)}),
		"10 E_RATE: this sender has exceeded the send-rate setting": retryResponse(replica.Reply{Code: string(replica.Rate),
			AfterMs: 9001}),
	} {
		w := httptest.NewRecorder()
		answer.write(w, nil, true)
		got := w.Header().Get("Retry-After") + strings.TrimPrefix(w.Body.String(), "try_again:")
		if w.Code != http.StatusServiceUnavailable || got != want {
			t.Errorf("got %d %q, want 503 %q", w.Code, got, want)
		}
	}
}
