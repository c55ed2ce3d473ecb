package serve

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"parley/realnet"
	"parley/realnet/wire"
)

// A new member says how many files it still lacks, until it has all.
func TestJoinShowsTheFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		showFetchedFiles(t.Context(), nil, func(context.Context) (*wire.StatusReply, error) {
			left := int64(2 - len(got))
			return &wire.StatusReply{Files: &wire.FileStatus{Scanned: true, All: &wire.FileCount{Files: 2},
				Lacking: &wire.FileCount{Files: left, Bytes: 5 * left}}}, nil
		}, func(s string) { got = append(got, s) })
		if want := []string{"fetching the files: missing 2 files (10 B)",
			"fetching the files: missing 1 file (5 B)"}; !slices.Equal(got, want) {
			t.Errorf("it said %q", got)
		}
	})
}

// The status of a new member follows its snapshot.
func TestSystemdStatusWhileJoining(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states := []realnet.JoinProgress{{Joining: true}, {Joining: true, Received: 2, Size: 8},
			{Joining: true, Received: 8, Size: 8}, {Joining: true, Received: 8, Size: 8}, {}}
		tasks := [][]*wire.Task{3: {{Name: "installing the snapshot", Done: 4, Total: 8}}}
		var got []string
		showJoin(t.Context(), nil, func(context.Context) realnet.JoinProgress { return states[len(got)] },
			func() []*wire.Task { return tasks[len(got)] }, func(s string) { got = append(got, s) })
		if want := []string{"waiting for a snapshot", "fetching the data: 25%",
			"storing the data", "installing the snapshot: 50%"}; !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}
