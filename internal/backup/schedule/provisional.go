package schedule

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"parley/internal/server/remembered"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// A test restore or a copy of a data directory can run next to the live cluster. It must not write or prune in that
// cluster's backup location, unless the operator passes it --backups.

// WithheldKey is the key under which a server remembers the backup location of the cluster that it was restored or
// copied from.
const WithheldKey = "withheld-backups"

// OnHoldKey is the key under which a server remembers the setting backup-location, while it may not use that location
// because the restore is unconfirmed.
const OnHoldKey = "backups-on-hold"

// confirmedKey is the key under which a server remembers the epoch of a restored cluster that is known to be confirmed.
const confirmedKey = "confirmed-epoch"

// trialKey is the key under which a server remembers the epoch of a cluster that recover --trial has created.
const trialKey = "trial-epoch"

// grantedKey is the key under which a server remembers the inode of a copied data directory, once it was passed
// --backups.
const grantedKey = "backups-granted-to"

// RecordWithheldLocation records that a restored server doesn't use the location that it was restored from, so that its status says
// so. location may be empty.
func RecordWithheldLocation(data DataDir, location string) error {
	if location == "" || location == data.DefaultFolder {
		return nil
	}
	return remembered.Update(data.Path, remembered.Settings{WithheldKey: location})
}

// MarkTrial records that the cluster with an epoch is only a test, and so needs no off-site backup.
func MarkTrial(data string, epoch uint64) error {
	return remembered.Update(data, remembered.Settings{trialKey: strconv.FormatUint(epoch, 10)})
}

// isTrialCluster reports whether the running server's cluster was passed to MarkTrial, and has not been confirmed since.
func isTrialCluster(ctx context.Context, data string) bool {
	known, _ := remembered.Load(data) // the scheduler reports the error
	if known[trialKey] == "" {
		return false
	}
	home, err := serverdir.LoadHome(data)
	return err == nil && known[trialKey] == strconv.FormatUint(home.Epoch, 10) && isUnconfirmedRestore(ctx, data)
}

// withheldLocationNotes returns a status note if the server has not been given a backup location since it was restored
// or copied.
func withheldLocationNotes(data DataDir, plan Plan) []string {
	known, _ := remembered.Load(data.Path) // the scheduler reports the error
	location := cmp.Or(known[OnHoldKey], known[WithheldKey])
	if location == "" || location == plan.Dir || plan.FlagDir() != "" {
		return nil
	} else if known[OnHoldKey] != "" || (known[confirmedKey] == "" && LoadResumption(data.Path).Location == location) {
		return []string{fmt.Sprintf("this restore is unconfirmed, so the server doesn't write backups to %s. "+
			"Unless it is a test, run:  %s", location, data.Command("parleyd confirm-restore"))}
	}
	return []string{fmt.Sprintf("this server was restored or copied, so it doesn't write backups to %s. "+
		"Unless it is a test, start it once with --backups %s", location, data.Quote(location))}
}

// checkCopiedDataDir fails if the data directory is a copy and still uses the backup location that was passed to the
// original server.
func (s *Service) checkCopiedDataDir(plan Plan) error {
	data := s.cfg.Data
	inode, isCopy := serverdir.IdentifyDir(data.Path)
	if !isCopy || plan.Dir == "" || plan.Dir == data.DefaultFolder {
		return nil
	}
	id := strconv.FormatUint(inode, 10)
	if _, isPassed := s.cfg.Flags["backups"]; isPassed {
		return remembered.Update(data.Path, remembered.Settings{grantedKey: id})
	}
	if known, _ := remembered.Load(data.Path); known[grantedKey] == id {
		return nil
	}
	return fmt.Errorf("the data directory was copied or moved, so this server doesn't write or prune backups in %s. "+
		"If the original will never run again, start the server once with --backups %s", plan.Dir, data.Quote(plan.Dir))
}

// withholdClusterLocation removes the cluster's location from its settings while the cluster is an unconfirmed restore.
// The server then uses its default folder.
func (s *Service) withholdClusterLocation(ctx context.Context, cluster remembered.Settings) remembered.Settings {
	data := s.cfg.Data.Path
	onHold := cluster[LocationKey]
	if onHold != "" && isUnconfirmedRestore(ctx, data) {
		cluster = cluster.With(remembered.Settings{LocationKey: ""})
	} else {
		onHold = ""
	}
	if known, err := remembered.Load(data); err == nil && known[OnHoldKey] != onHold {
		_ = remembered.Update(data, remembered.Settings{OnHoldKey: onHold, WithheldKey: ""}) // the next call retries
	}
	return cluster
}

// IsProvisional reports whether the running server in data may be a test next to the live cluster: an unconfirmed
// restore or recovery, or a copied data directory. It returns true if it can't tell.
func IsProvisional(ctx context.Context, data string) bool {
	_, isCopy := serverdir.IdentifyDir(data)
	return isCopy || isUnconfirmedRestore(ctx, data)
}

// confirmationTimeout limits the wait for a majority when a server asks whether a restore has been confirmed.
const confirmationTimeout = 3 * time.Second

// isUnconfirmedRestore reports whether the running server's cluster was restored and is not known to be confirmed.
func isUnconfirmedRestore(ctx context.Context, data string) bool {
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return true
	}
	epoch := strconv.FormatUint(home.Epoch, 10)
	if known, _ := remembered.Load(data); len(home.Ancestors) == 0 || known[confirmedKey] == epoch {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, confirmationTimeout)
	defer cancel()
	if outside, err := operator.ReadExternalServices(ctx, data); err != nil || outside.KeysInherited {
		return true
	}
	_ = remembered.Update(data, remembered.Settings{confirmedKey: epoch}) // otherwise the server asks again
	return false
}
