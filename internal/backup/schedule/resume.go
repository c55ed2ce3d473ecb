package schedule

import (
	"strconv"

	"parley/internal/server/remembered"
	"parley/realnet/serverdir"
)

// A backup doesn't always name a location that the restored server can use: the old server may have had --backups, or
// the disk may be mounted at another path. The restore then records where it found the backups, and parleyd
// confirm-restore makes that the cluster's location.

const (
	resumeLocationKey = "resume-backups-in"
	resumeReplacesKey = "resume-backups-instead-of"
	resumeEpochKey    = "resume-backups-epoch"
)

// Resumption is a change to the setting backup-location that will be made when a restore is confirmed.
type Resumption struct {
	Location string // where the restore found the backups; empty if no change is due
	Replaces string // the setting in the backup; empty for the default
}

// Save records the resumption for the cluster with an epoch, before its server first starts.
func (r Resumption) Save(data string, epoch uint64) error {
	if r.Location == "" {
		return nil
	}
	return remembered.Update(data, remembered.Settings{resumeLocationKey: r.Location, resumeReplacesKey: r.Replaces,
		resumeEpochKey: strconv.FormatUint(epoch, 10)})
}

// LoadResumption returns what Save has recorded, unless the server has been recovered into another cluster since.
func LoadResumption(data string) Resumption {
	known, _ := remembered.Load(data) // the scheduler reports the error
	if known[resumeEpochKey] == "" {
		return Resumption{}
	}
	if home, err := serverdir.LoadHome(data); err != nil || known[resumeEpochKey] != strconv.FormatUint(home.Epoch, 10) {
		return Resumption{}
	}
	return Resumption{Location: known[resumeLocationKey], Replaces: known[resumeReplacesKey]}
}
