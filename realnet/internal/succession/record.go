package succession

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
)

// RecordName is the file in which a server stores its decisions about clusters that claim to replace its own. The file
// exists only once the server has encountered such a cluster.
const RecordName = "successors.json"

// Record stores an old server's decisions about clusters that claim to replace its own.
type Record struct {
	DismissedClusters []string `json:"dismissed,omitempty"`  // IDs of the clusters whose claims were dismissed
	StoppedByProof    []byte   `json:"stopped_by,omitempty"` // the encoded Proof that stopped this server
}

// ReadRecord returns the record in dir, or the zero Record if the file doesn't exist.
func ReadRecord(d disk.Disk, dir string) (Record, error) {
	var r Record
	path := filepath.Join(dir, RecordName)
	text, err := disk.ReadFile(d, path, bounded.Record)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("read %s: %w. If no other cluster has replaced this one, remove the file",
			path, err)
	}
	return r, nil
}

// Write durably stores the record in dir.
func (r Record) Write(d disk.Disk, dir string) error {
	text, _ := json.Marshal(r) // marshalling plain data can't fail
	return datadir.ReplaceFileOn(d, filepath.Join(dir, RecordName), append(text, '\n'))
}
