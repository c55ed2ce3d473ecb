package realnet

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"parley/core/replica"
	"parley/core/store"
	"parley/realnet/internal/datadir"
	"parley/realnet/search"
	"parley/realnet/wire"
)

func (s *Server) newIndex(rec *store.Recovered) *search.Index {
	return search.New(search.Config{
		Dir: filepath.Join(s.cfg.Dir, datadir.SearchName), History: fmt.Sprintf("%x", s.home.Chain()),
		Rows: s.store.Rows, Log: s.log,
		Opened: s.giveToOwner, Off: s.cfg.NoSearch,
		// Keep a margin, so that the index is dropped well before a full disk causes messages to be rejected.
		FreeBytes: func() int64 {
			if free, ok := s.space.free(); ok {
				return free - 2*s.space.soft
			}
			return math.MaxInt64
		},
	}, rec.Condemned)
}

// keepIndex maintains the search index until ctx is done.
func (s *Server) keepIndex(ctx context.Context) { s.index.Run(ctx) }

func (s *Server) describeIndex(reply *wire.StatusReply) {
	if b := s.index.Building(); b != nil {
		reply.IndexBuild = &wire.IndexBuild{Done: b.Done, Total: b.Total, LeftMs: b.Left.Milliseconds()}
	}
}

func (l *loop) handOutMatches() {
	for _, m := range l.out.Matches {
		if l.cfg.NoSearch {
			l.again = append(l.again,
				replica.Matched{ID: m.ID, Code: replica.NoSearch, Why: "this server runs with --no-search"})
			continue
		}
		asked := time.Now()
		l.searchers.put(func() (replica.Input, *replica.Stop) { return l.index.Find(l.aborted, &m, asked), nil })
	}
}
