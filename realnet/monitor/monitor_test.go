//go:build slow || nightly

package monitor

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"

	"parley/core/replica"
	"parley/realnet/wire"
)

// Each state of a server has its answers.
func TestEndpoints(t *testing.T) {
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
		{&wire.StatusReply{Leader: 1, Certificates: []*wire.CertificateStatus{{Name: "a"}, {Name: "b", NotAfterMs: 7000}}}, nil, 200, 200,
			`parley_certificate_expiry_timestamp_seconds{name="b"} 7`},
		{&wire.StatusReply{Leader: 1, Files: &wire.FileStatus{All: &wire.FileCount{Bytes: 70}, Reserved: &wire.FileCount{Bytes: 20}, Lost: &wire.FileCount{Bytes: 8}, NoRoom: true}},
			nil, 200, 200, "parley_files_stored_bytes 42"},
		{&wire.StatusReply{Leader: 1, Files: &wire.FileStatus{GivenUp: &wire.FileCount{Files: 3}}}, nil, 200, 200, "parley_files_given_up 3"},
		{&wire.StatusReply{Leader: 1, WebPush: &wire.WebPushStatus{Services: []*wire.PushServiceStatus{{Name: "a", Failed: 1}, {Name: "b", Accepted: 2, Failed: 3}}}},
			nil, 200, 200, `parley_push_requests_total{outcome="failed",service="b"} 3`},
		{&wire.StatusReply{Leader: 1, Erasure: &wire.ErasureStatus{WaitingMs: 601_000}}, nil, 200, 200, "parley_erasure_waiting_seconds 601"},
		{nil, ErrNotOpen, 200, 503, "parley_running 0"},
		{nil, context.DeadlineExceeded, 503, 503, "parley_running 0"},
	} {
		h := Handler(func(context.Context) (*wire.StatusReply, error) { return c.status, c.err }, false)
		for path, want := range map[string]int{"/healthz": c.health, "/readyz": c.ready, "/metrics": 200, "/debug/pprof/heap": 404} {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
			if w.Code != want || (path == "/metrics" && !strings.Contains(w.Body.String(), c.metric)) {
				t.Errorf("%v, %v: %s answers %d, want %d and %s", c.status, c.err, path, w.Code, want, c.metric)
			}
		}
	}
}
