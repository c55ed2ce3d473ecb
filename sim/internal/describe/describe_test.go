package describe

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// Every input and request of replicas and clients has a readable description instead of a Go type name.
func TestThereAreWordsForEverything(t *testing.T) {
	var all []string
	for _, in := range []replica.Input{replica.Tick{}, replica.Peer{}, replica.PeerDown{},
		replica.Stored{}, replica.Fetched{},
		replica.Exported{}, replica.Loaded{}, replica.Staged{}, replica.Calls{}, replica.Verified{}, replica.Hashed{},
		replica.ProofChecked{}, replica.RefreshDone{},
		replica.Attach{},
		replica.Ack{}, replica.Detach{}, replica.Hangup{}, replica.Disk{}, replica.Resign{},
		replica.Scrubbed{}, replica.Knows{}} {
		all = append(all, Input(in))
	}
	for _, q := range []replica.Query{
		replica.Barrier{}, replica.List{}, replica.History{}, replica.Whoami{}, replica.Require{},
	} {
		all = append(all, Query(q))
	}
	for _, c := range []chat.Command{chat.Signup{}, chat.Login{}, chat.Logout{}, chat.Passwd{},
		chat.DeleteAccount{}, chat.Send{},
		chat.Void{}, chat.Heard{}, chat.Expire{}, chat.CloseIdle{}, chat.Raise{}} {
		all = append(all, Command(c))
	}
	for _, text := range all {
		if strings.HasPrefix(text, "replica.") || strings.HasPrefix(text, "chat.") {
			t.Errorf("%s has no words", text)
		}
	}
}

// Keys that differ only at their ends, or only in where their zeros are, look different.
func TestDifferentKeysLookDifferent(t *testing.T) {
	seen := map[string]bool{}
	for _, key := range [][]byte{{1, 2, 3, 4, 5}, {1, 2, 3, 4, 6}, {1, 0, 2, 3}, {0, 1, 2, 3}} {
		text := Hash(key)
		if seen[text] {
			t.Errorf("%x looks like another key: %s", key, text)
		}
		seen[text] = true
	}
	const long = "https://push.example/a-long-path-that-all-share/"
	if a, b := truncateWithChecksum(long+"1"), truncateWithChecksum(long+"2"); a == b {
		t.Errorf("two values of a row both look like %s", a)
	}
}
