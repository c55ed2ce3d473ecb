package client

import (
	"strings"
	"testing"
)

// Connections are shared by their network, so one that cannot be compared is refused at once, with the remedy.
func TestNetworkMustBeComparable(t *testing.T) {
	type tunnel struct {
		Network
		Hops []string
	}
	if _, err := New(Config{Network: tunnel{}}); err == nil || !strings.Contains(err.Error(), "give a pointer") {
		t.Errorf("New says %v", err)
	}
}
