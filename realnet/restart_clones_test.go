package realnet

import (
	"testing"
	"time"
)

// A follower names the copy of a silent follower once the first link has stood longer than that of a dead server could.
func TestCopyOfSilentPeerIsNamed(t *testing.T) {
	p := &peer{id: 3, lives: map[string]int{"original": 1}}
	p.noteLife([]byte("copy"), "127.0.0.1", time.Minute)
	if text := p.twinWarning(time.Minute + twinTimeout/2); text != "" {
		t.Errorf("it may still be a restart, but status says %q", text)
	}
	if p.twinWarning(time.Minute+2*twinTimeout) == "" {
		t.Error("the copy is not named")
	}
	p.countLife([]byte("original"), -1)
	if text := p.twinWarning(time.Minute + 2*twinTimeout); text != "" {
		t.Errorf("the first link has ended, but status says %q", text)
	}
}
