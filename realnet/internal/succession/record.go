package succession

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"parley/internal/disk"
	"parley/realnet/internal/datadir"
)

// RecordName is the file in an old server's directory. There is none until it has met a successor.
const RecordName = "successors.json"

// Record is what an old server has decided.
type Record struct {
	Dismissed []string `json:"dismissed,omitempty"`  // clusters
	StoppedBy []byte   `json:"stopped_by,omitempty"` // a proof
}

// ReadRecord gives the record in dir.
func ReadRecord(d disk.Disk, dir string) (Record, error) {
	var r Record
	path := filepath.Join(dir, RecordName)
	text, err := disk.ReadFile(d, path)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("read %s: %w. If no other cluster has taken the place of this one, remove the file",
			path, err)
	}
	return r, nil
}

// Write makes the record durable.
func (r Record) Write(d disk.Disk, dir string) error {
	text, _ := json.Marshal(r) // plain data
	return datadir.ReplaceFileOn(d, filepath.Join(dir, RecordName), append(text, '\n'))
}
