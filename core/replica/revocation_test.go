package replica

import (
	"testing"

	"parley/core/chat"
	"parley/core/raft"
)

// A replica remembers only the latest stop lists, and a newer list does not change what a clone remembers.
func TestRecentStopListsAreBounded(t *testing.T) {
	var full recentStopLists
	for i := range raft.Index(maxRecentStopLists) {
		full = full.with(i+1, &chat.StopList{})
	}
	latest := &chat.StopList{}
	next := full.with(maxRecentStopLists+1, latest)
	if next.find(1) != nil || next.find(2) == nil || next.find(maxRecentStopLists+1) != latest {
		t.Errorf("after one more list, the replica remembers %v", next)
	}
	if full.find(1) == nil || full.find(maxRecentStopLists+1) != nil {
		t.Errorf("the clone remembers %v", full)
	}
}
