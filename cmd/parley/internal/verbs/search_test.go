package verbs

import (
	"context"
	"testing"

	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/profile"
)

// slowIndex returns one hit for each search, and stops ten entries further back.
type slowIndex struct{ app.Link }

func (slowIndex) Ask(_ context.Context, q replica.Query, _ bool) (replica.Reply, error) {
	next := q.(replica.Search).Before - 10
	found := &replica.Found{Hits: make([]replica.Hit, 1), Next: next, Stopped: next != 0}
	return replica.Reply{Class: session.Applied, Found: found}, nil
}

// A search that the server stops can be continued, unless it has already reached its limit or the oldest message.
func TestStoppedSearchCanContinue(t *testing.T) {
	s := &cluster.Session{App: &app.App{}, Profile: &profile.Profile{Device: &profile.Device{}}, Link: slowIndex{}}
	for _, c := range []struct {
		limit        int
		before, want uint64
	}{{5, 30, 20}, {0, 30, 20}, {1, 30, 0}, {5, 10, 0}} {
		r := &searchRequest{limit: c.limit, mayStop: true}
		found, err := r.collectHits(t.Context(), s, replica.Search{Before: c.before})
		if err != nil || len(found.hits) != 1 || found.stoppedAt != c.want {
			t.Errorf("%+v: %d hits, stopped at %d, %v", c, len(found.hits), found.stoppedAt, err)
		}
	}
}

// A script can't be asked whether to continue, so it gets all the results of a slow search.
func TestSlowSearchIsCompleteInAScript(t *testing.T) {
	s := &cluster.Session{App: &app.App{}, Profile: &profile.Profile{Device: &profile.Device{}}, Link: slowIndex{}}
	found, err := new(searchRequest).collectHits(t.Context(), s, replica.Search{Before: 30})
	if err != nil || len(found.hits) != 3 || found.stoppedAt != 0 {
		t.Errorf("%d hits, stopped at %d, %v", len(found.hits), found.stoppedAt, err)
	}
}
