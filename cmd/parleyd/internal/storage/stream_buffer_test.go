package storage

import (
	"os"
	"strings"
	"testing"
)

// A stream stops before it takes the room that a server needs, and counts twice on that server's disk.
func TestSpoolLeavesRoomForTheServer(t *testing.T) {
	t.Parallel()
	file, err := os.CreateTemp(t.TempDir(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w := bufferWriter{onServerDisk: true, file: file, freeSpace: func(string) (int64, bool) { return bufferReserve + 10, true }}
	if _, err := w.Write(make([]byte, 10)); err != nil || w.capacity() != 5 {
		t.Errorf("with room for %d bytes: %v", w.capacity(), err)
	}
	if _, err := w.Write(make([]byte, 11)); err == nil || !strings.Contains(err.Error(), "the server needs") {
		t.Errorf("beyond the room: %v", err)
	}
	w.onServerDisk = false
	if _, err := w.Write(make([]byte, 11)); err != nil {
		t.Errorf("on another disk: %v", err)
	}
}
