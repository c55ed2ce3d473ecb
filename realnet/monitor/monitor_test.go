package monitor

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"parley/core/replica"
	"parley/internal/server/latency"
	"parley/realnet/wire"
)

// Each state of a server has its answers.
func TestEndpoints(t *testing.T) {
	members := []*wire.MemberStatus{{Id: 1}, {Id: 2, Linked: true}, {Id: 3, Linked: true},
		{Id: 4, Linked: true, Learner: true}}
	for _, c := range []struct {
		status        *wire.StatusReply
		err           error
		health, ready int
		metric        string
	}{
		{&wire.StatusReply{Leader: 1}, nil, 200, 200, "parley_ready 1"},
		{&wire.StatusReply{}, nil, 200, 503, "parley_has_leader 0"},
		{&wire.StatusReply{Leader: 1, Quarantine: "rot"}, nil, 200, 503, "parley_damaged 1"},
		{&wire.StatusReply{Leader: 1, Quarantine: replica.Joining}, nil, 200, 503, "parley_damaged 0"},
		{&wire.StatusReply{Leader: 1, Full: true, ShortOfSpace: true}, nil, 200, 503, "parley_disk_short 1"},
		{&wire.StatusReply{Leader: 1, Resigning: true, ClusterName: "a\"\n"}, nil, 200, 503, `cluster="a\"\n"`},
		{&wire.StatusReply{Leader: 1,
			Certificates: []*wire.CertificateStatus{{Name: "a"}, {Name: "b", NotAfterMs: 7000}}}, nil, 200, 200,
			`parley_certificate_expiry_timestamp_seconds{name="b"} 7`},
		{&wire.StatusReply{Leader: 1, Files: &wire.FileStatus{All: &wire.FileCount{Bytes: 70},
			Reserved: &wire.FileCount{Bytes: 20}, Lost: &wire.FileCount{Bytes: 8}, NoRoom: true}},
			nil, 200, 200, "parley_files_stored_bytes 42"},
		{&wire.StatusReply{Leader: 1, Files: &wire.FileStatus{GivenUp: &wire.FileCount{Files: 3}}}, nil, 200, 200,
			"parley_files_given_up 3"},
		{&wire.StatusReply{Leader: 1, WebPush: &wire.WebPushStatus{
			Services: []*wire.PushServiceStatus{{Name: "a", Failed: 1}, {Name: "b", Accepted: 2, Failed: 3}},
		}},
			nil, 200, 200, `parley_push_requests_total{outcome="failed",service="b"} 3`},
		{&wire.StatusReply{Leader: 1, Mail: &wire.MailStatus{Accepted: 2, Failed: 3}}, nil, 200, 200,
			`parley_mail_attempts_total{outcome="failed"} 3`},
		{&wire.StatusReply{Leader: 1, Erasure: &wire.ErasureStatus{WaitingMs: 601_000}}, nil, 200, 200,
			"parley_erasure_waiting_seconds 601"},
		{&wire.StatusReply{StalledMs: 25_500}, nil, 200, 503, "parley_disk_stalled_seconds 25.5"},
		{&wire.StatusReply{Id: 2, Members: members}, nil, 200, 503, "parley_is_voter 1"},
		{&wire.StatusReply{Id: 4, Members: members}, nil, 200, 503, "parley_is_voter 0"},
		{&wire.StatusReply{Id: 4, Members: members}, nil, 200, 503, "parley_voters 3"},
		{&wire.StatusReply{Id: 4, Members: members}, nil, 200, 503, "parley_voters_linked 2"},
		{nil, ErrNotOpen, 200, 503, "parley_running 0"},
		{nil, context.DeadlineExceeded, 503, 503, "parley_running 0"},
	} {
		h := Handler(func(context.Context) (*wire.StatusReply, error) { return c.status, c.err }, false)
		for path, want := range map[string]int{
			"/healthz": c.health, "/readyz": c.ready, "/metrics": 200, "/debug/pprof/heap": 404,
		} {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
			if w.Code != want || (path == "/metrics" && !strings.Contains(w.Body.String(), c.metric)) {
				t.Errorf("%v, %v: %s answers %d, want %d and %s", c.status, c.err, path, w.Code, want, c.metric)
			}
		}
	}
}

// The histograms are there also while no store is open. A time that equals a bound is in its bucket.
func TestHistograms(t *testing.T) {
	var set latency.Set
	for _, took := range []time.Duration{time.Second, 1500 * time.Millisecond, time.Minute} {
		set.Sends[latency.Limited].Observe(took)
	}
	set.Saves.Observe(time.Millisecond)
	w := httptest.NewRecorder()
	closed := func(context.Context) (*wire.StatusReply, error) { return nil, ErrNotOpen }
	HandlerWithLatencies(closed, &set, false).ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	for _, line := range []string{
		`send_duration_seconds_bucket{outcome="limited",le="0.5"} 0`,
		`send_duration_seconds_bucket{outcome="limited",le="1"} 1`,
		`send_duration_seconds_bucket{outcome="limited",le="30"} 2`, `send_duration_seconds_count{outcome="limited"} 3`,
		`send_duration_seconds_sum{outcome="limited"} 62.5`, `send_duration_seconds_count{outcome="failed"} 0`,
		`save_duration_seconds_count 1`, `delivery_duration_seconds_count 0`,
	} {
		if !strings.Contains(w.Body.String(), "parley_"+line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}
}
