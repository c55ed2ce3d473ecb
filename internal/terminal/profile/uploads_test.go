package profile

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Of many records the newest stay. One that was never written counts as the oldest.
func TestUploadRecordsAreBounded(t *testing.T) {
	dir := t.TempDir()
	for i, text := range []string{"old", "kept", "kept", ""} {
		path := filepath.Join(dir, fmt.Sprint(i))
		at := time.Unix(int64(1e9+i), 0)
		if os.WriteFile(path, []byte(text), 0o600) != nil || os.Chtimes(path, at, at) != nil {
			t.Fatal("cannot write", path)
		}
	}
	err := pruneRecords(dir, 2)
	if left, _ := os.ReadDir(dir); err != nil || len(left) != 2 || left[0].Name() != "1" || left[1].Name() != "2" {
		t.Errorf("%v are left, error %v", left, err)
	}
}
