package web

import (
	"testing"
	"time"
)

// A lone sign-in does not wait, a crowd is spread out, and a flood leaves nothing behind.
func TestCompanySignInsAreSpreadOut(t *testing.T) {
	var s signInSpacing
	now := time.Unix(1e9, 0)
	for i := range time.Duration(1000) {
		if got, want := s.reserve(now), min(i*signInGap, maxSignInDelay); got != want {
			t.Fatalf("sign-in %d waits %v, want %v", i, got, want)
		}
	}
	if got := s.reserve(now.Add(maxSignInDelay + signInGap)); got != 0 {
		t.Errorf("after the flood one waits %v", got)
	}
}
