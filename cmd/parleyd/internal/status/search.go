package status

import (
	"fmt"
	"io"
	"time"

	"parley/realnet/wire"
)

// indexBuild is the progress of a server that is building its search index.
type indexBuild struct {
	Done   uint64 `json:"done"` // log entries indexed so far
	Total  uint64 `json:"total"`
	LeftMs int64  `json:"left_ms,omitempty"` // estimated time remaining
}

func indexBuildOf(r *wire.StatusReply) *indexBuild {
	b := r.GetIndexBuild()
	if b.GetTotal() == 0 {
		return nil
	}
	return &indexBuild{b.GetDone(), b.GetTotal(), b.GetLeftMs()}
}

// printIndexBuilds prints the progress of search index builds.
func (v *View) printIndexBuilds(w io.Writer) {

	for _, m := range v.Members {
		if b := m.IndexBuild; b != nil {
			fmt.Fprintf(w, "Search: %s is building its index, newest messages first: %s\n", m.ID, b)
		}
	}
}

func (b *indexBuild) String() string {
	text := fmt.Sprintf("%d%%", 100*b.Done/b.Total)
	if left := time.Duration(b.LeftMs) * time.Millisecond; left > 0 {
		text += fmt.Sprintf(", about %v left", max(left.Round(time.Second), time.Second))
	}
	return text
}
