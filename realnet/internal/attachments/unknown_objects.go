package attachments

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
)

// The leader deletes the objects in the bucket that no row refers to. After a restore, or in a clone of a server's disk,
// such objects are the attachments that the original received later, and may be the only copies. For a while after
// either event, the replica therefore isn't told of them. The files that it deletes itself are unaffected.

// unknownObjectRetention is how long unknown objects are kept after a restore or a change of machine.
const unknownObjectRetention = 30 * 24 * time.Hour

const bucketUseName = "bucket-use.json"

// bucketUse is the content of the file bucketUseName.
type bucketUse struct {
	Machine string `json:"machine"` // ID of the machine on which the server last used the bucket
	// Epoch is the cluster's epoch when the server last listed the bucket. A restored cluster doesn't list the bucket
	// until the restore is confirmed.
	Epoch              uint64 `json:"epoch"`
	KeepUnknownUntilMs int64  `json:"keep_unknown_until_ms"`
}

// bucketObservation is what a server sees when it uses the bucket.
type bucketObservation struct {
	machine string
	epoch   uint64 // 0 unless it has listed the bucket
	dateMs  int64
	// hasFutureObject is true if an object's ID is beyond this log, so that another copy of the cluster has written it.
	hasFutureObject bool
}

func (u bucketUse) update(seen bucketObservation) bucketUse {
	hasMoved := u.Machine != "" && u.Machine != seen.machine
	wasRestored := seen.epoch > 1 && seen.epoch != u.Epoch
	isKeeping := seen.dateMs < u.KeepUnknownUntilMs
	if hasMoved || wasRestored || (seen.hasFutureObject && !isKeeping) {
		u.KeepUnknownUntilMs = seen.dateMs + unknownObjectRetention.Milliseconds()
	}
	u.Machine = seen.machine
	if seen.epoch != 0 {
		u.Epoch = seen.epoch
	}
	return u
}

// machineID identifies this machine by whatever a clone is likely to have changed.
func machineID() string {
	sum := sha256.New()
	name, _ := os.Hostname() // any part may be unavailable
	fmt.Fprintln(sum, name)
	for _, path := range []string{"/etc/machine-id", "/sys/class/dmi/id/product_uuid"} {
		text, _ := bounded.ReadFile(path, bounded.Record)
		sum.Write(text)
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}

// recordBucketUse updates the file, and reports whether unknown objects must be kept.
func (s *Service) recordBucketUse(seen bucketObservation) (keepsUnknown bool, err error) {
	s.bucketUseMu.Lock()
	defer s.bucketUseMu.Unlock()
	seen.machine = machineID()
	seen.dateMs = s.host.WallDate()
	path := filepath.Join(s.cfg.Dir, bucketUseName)
	var before bucketUse
	text, err := disk.ReadFile(s.cfg.Disk, path, bounded.Record)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return true, err
	} else if err == nil && json.Unmarshal(text, &before) != nil {
		before = bucketUse{Machine: "unknown"}
	}
	next := before.update(seen)
	if next.KeepUnknownUntilMs != before.KeepUnknownUntilMs {
		s.host.Log().Info("objects in the bucket that no message refers to are kept, because this server was restored or moved",
			"until", time.UnixMilli(next.KeepUnknownUntilMs).UTC().Format(time.DateOnly))
	}
	if next != before {
		text, _ = json.Marshal(next) // can't fail for this type
		if err := datadir.ReplaceFileOn(s.cfg.Disk, path, append(text, '\n')); err != nil {
			return true, err
		}
	}
	return seen.dateMs < next.KeepUnknownUntilMs, nil
}

// recordMachineOnce records the machine at the first upload after a start, so that a follower's clone is recognised too.
func (s *Service) recordMachineOnce() {
	if !s.hasRecordedMachine.Swap(true) {
		_, _ = s.recordBucketUse(bucketObservation{}) // the next listing reports the error
	}
}

// hideUnknownObjects removes the unknown objects from a listing of the bucket, for as long as they must be kept.
func (s *Service) hideUnknownObjects(ctx context.Context, listed []replica.FoundFile) ([]replica.FoundFile, error) {
	seen := bucketObservation{epoch: s.host.Epoch()}
	var known []replica.FoundFile
	err := s.host.ReadChat(ctx, func(state *chat.State) {
		applied := s.cfg.Applied()
		known = slices.DeleteFunc(slices.Clone(listed), func(o replica.FoundFile) bool {
			seen.hasFutureObject = seen.hasFutureObject || uint64(o.Key.ID) > applied
			f := state.Files().ByID(o.Key.ID)
			return f == nil || f.Key() != o.Key
		})
	})
	if err != nil {
		return nil, err
	}
	keepsUnknown, err := s.recordBucketUse(seen)
	if err != nil {
		s.host.Log().Warn("cannot update "+bucketUseName+", so unknown objects in the bucket are kept", "err", err)
	}
	if keepsUnknown {
		return known, nil
	}
	return listed, nil
}
