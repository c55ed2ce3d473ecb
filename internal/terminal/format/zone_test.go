package format

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// fixedZone is a TZif file without transitions.
func fixedZone(hours int32) []byte {
	data := append([]byte("TZif"), make([]byte, 32)...)
	for _, n := range []int32{1, 2, hours * 3600} { // one type, two bytes of names, and the type's offset
		data = binary.BigEndian.AppendUint32(data, uint32(n))
	}
	return append(data, 0, 0, 'X', 0)
}

// A running program follows the machine into another time zone, and ignores a damaged file.
func TestTimesFollowTheMachine(t *testing.T) {
	f := zoneFile{path: filepath.Join(t.TempDir(), "localtime")}
	for i, step := range []struct {
		file []byte
		hour int
	}{{fixedZone(0), 12}, {fixedZone(-5), 7}, {[]byte("damaged"), 7}, {fixedZone(9), 21}} {
		if err := os.WriteFile(f.path, step.file, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := f.localize(time.Date(2026, 1, 1, 12, i, 0, 0, time.UTC)).Hour(); got != step.hour {
			t.Errorf("step %d: the hour is %d, want %d", i, got, step.hour)
		}
	}
}
