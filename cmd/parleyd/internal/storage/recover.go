package storage

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/backup/schedule"
	"parley/internal/sys/bounded"
	"parley/internal/sys/host"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/client"
	"parley/realnet/offline"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
	"parley/realnet/trust"
	"parley/realnet/web"
)

// recoveryReportFile is the file in a recovered data directory that lists what was kept and what is missing.
const recoveryReportFile = "recovered.txt"

// recovery is one run of parleyd recover, which turns a stopped server into a new single-server cluster.
type recovery struct {
	restoreChoices
	data, advertise, listen string
	backupPath              string // backup to restore; empty to use the server's own store
	force, damaged, trial   bool
	attachmentSources       []string // additional attachment sources
	report                  strings.Builder

	hasAllOldData bool // the new cluster is known to contain all of the old server's data
	// leavesNewerBackups is true if the backup location may have more than the new cluster.
	leavesNewerBackups bool
	// newerSource is the backup location that was used because it is ahead of the server, or nil.
	newerSource *backupLocation
	review      *restoreReview
}

// RecoverCommand returns parleyd recover.
func RecoverCommand(std cli.Stdio) *cobra.Command {
	var r recovery
	cmd := &cobra.Command{
		Use:   "recover --data DIR",
		Short: "Rebuild a cluster that has permanently lost its majority",
		Long: `Rebuild the cluster from the stopped server in DIR after permanently losing the majority. The result
is a new single-server cluster that contains everything in this server's log. Any data that existed
only on the lost servers is gone. The server keeps its name and key, so users stay signed in. Its
old data is kept in DIR.

Run this command on only one server, and then add the others with parleyd join. If an old server
contacts the new cluster, the old server shuts down permanently.

If the server's or the cluster's backup location is newer than its log, the command uses the backup,
which needs --identity if it is encrypted. Unless you pass --accept-loss, it stops if it can't read
the backups, or if they show that a restored cluster has already replaced this one.

Attachments stay in place and are verified. Missing attachments are fetched from any servers that
still respond, from the backups and from --files. Any that cannot be found are listed.

Pass --from to start from a backup instead, for example if the server's database is corrupt or
missing. The command stops if that would leave out newer data or attachments, unless you pass
--accept-loss or choose a point with --at. Access that was revoked after the backup stays revoked. If
data was erased after it, you must choose what happens to that data with --erasures.`,
		Example: `  parleyd recover --data /var/lib/parley
  parleyd recover --data /var/lib/parley --from chat.backup`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return r.run(cmd.Context(), std) },
	}
	fl := cmd.Flags()
	cli.DataFlag(fl, &r.data, cli.ThisServer)
	fl.StringVar(&r.advertise, "advertise", "",
		"`host:port` that peers and clients use to reach this server (default: unchanged)")
	fl.StringVar(&r.listen, "listen", "", "`host:port` to listen on (default: --advertise, or unchanged)")
	fl.BoolVar(&r.force, "force", false, "continue even if other servers respond")
	fl.BoolVar(&r.trial, "trial", false,
		"run a test recovery on a copy in DIR; the new cluster will never shut down the old servers")
	fl.BoolVar(&r.damaged, "damaged", false,
		"keep the intact data and list the rest (automatic if corruption is detected)")
	fl.StringVar(&r.backupPath, "from", "",
		"restore this `BACKUP` in place: a name from parleyd backup list, a file, a URL, or - for standard input")
	sourcesFlag(cmd, &r.attachmentSources)
	r.addFlags(cmd)
	cmd.AddCommand(newRecoverClean(std))
	PointInTimeFlags(cmd)
	IdentityFlag(cmd, std)
	return cmd
}

func (r *recovery) run(ctx context.Context, std cli.Stdio) error {
	if r.data == "" {
		return cli.Usage("recover requires --data DIR")
	}
	if backupAccessFrom(ctx).point != nil && r.backupPath == "" {
		return cli.Usage("--at requires --from with the directory or URL of the backups")
	}
	if err := serverdir.CheckAdvertised(r.advertise); r.advertise != "" && err != nil {
		return cli.Usage("--advertise: %v", err)
	}
	if err := r.validate(); err != nil {
		return err
	}
	ctx = r.withSpools(ctx, std.Err)
	kept, err := serverdir.ReplaceHome(r.data, func(next, scratch string, hold func() error) error {
		if r.backupPath != "" {
			return r.createFromBackup(ctx, std.Err, next, hold)
		}
		return r.createFromOwnData(ctx, next, scratch, hold)
	})
	if err != nil {
		return cli.ExplainDataError(r.data, err)
	}
	report, err := bounded.ReadFile(filepath.Join(r.data, recoveryReportFile), bounded.Record)
	fmt.Fprintf(std.Out, "%sThe old data is kept in %s.\n", cli.ForPod(string(report)), kept)
	if r.hasAllOldData && serverdir.MarkExpirable(kept) == nil { // otherwise the old files never expire
		fmt.Fprintln(std.Err, "The new cluster contains all of the old data, so the old data expires with the backups of its time.")
	}
	dir := cli.DirOf(r.data)
	fmt.Fprintf(std.Err, "Start the server with:  %s\nThen add servers with:  %s\n%s",
		dir.StartCommand(), dir.Command("parleyd invite server"), r.oldServersAdvice())
	if err != nil || r.review == nil { // there is no review if this run has only finished an interrupted one
		return err
	}
	return r.review.reportLockout(std.Err, r.data)
}

func (r *recovery) oldServersAdvice() string {
	if r.trial {
		return ""
	}
	return "Never start the old servers again, because clients that haven't connected to the new cluster would keep using them.\n" +
		"Erasure doesn't apply to the old servers' directories or to the old data here, so delete them once the new cluster has all that you need.\n"
}

// createFromOwnData builds the new data directory in next, by exporting the old server as a backup and restoring that.
func (r *recovery) createFromOwnData(ctx context.Context, next, scratch string, hold func() error) error {
	old, err := serverdir.LoadHome(r.data)
	if err != nil {
		return err
	}
	address := cmp.Or(r.advertise, old.Address(old.ID))
	if err := r.checkServer(old, address); err != nil {
		return err
	}
	from := fileSources{credentialsDir: r.data}
	defer from.close()
	if err := from.addSourcesFromFlag(ctx, r.attachmentSources); err != nil {
		return err
	}
	file := filepath.Join(scratch, "backup")
	var claim string
	var log localLogSummary
	err = r.readOldData(ctx, scratch, func(w *offline.Whole) error {
		answering, err := r.checkOtherServers(ctx, w.Home, offline.LogEnd(w.Found).Index)
		if err := errors.Join(hold(), err); err != nil {
			return err
		}
		r.describeLogEnd(w)
		log = summarizeLocalLog(w)
		r.hasAllOldData = !r.damaged && !cli.Exists(r.data, filepath.Join("store", sqlite.Aside))
		claim = r.recoveryClaim(w, address, answering)
		defer ShowSnapshotProgress(ctx, r.data, scratch)()
		return exportBackup(w, old, file)
	})
	if err != nil {
		return err
	}
	b, done, err := openBackup(ctx, file, file)
	if err != nil {
		return err
	}
	defer done()
	return r.withNewestData(ctx, b, log, scratch, func(newest newestData) error {
		if err := r.reviewOwnData(ctx, newest, scratch); err != nil {
			return err
		}
		for _, l := range newest.locations {
			if err := l.addAttachmentSources(&from, newest.Backup); err != nil && !r.acceptLoss {
				return cli.Fail(cli.ExitNo, err, "nothing was changed. Make the backups readable and try again.\n"+ownDataRemedy)
			} else if err != nil {
				from.addFailingSource(l.name(), err)
			}
		}
		r.newerSource = newest.source
		home, err := r.newServerConfig(newest.Backup, old, address, claim)
		if err != nil {
			return err
		}
		source := cli.Either(newest.source != nil, "its backups", "the data of "+serverdir.NodeName(old.ID))
		r.sealClusterConfig(&home, old,
			fmt.Sprintf("recovered the cluster from %s, up to log entry %d", source, newest.Head.Index))
		r.hasAllOldData = r.hasAllOldData && newest.source == nil
		if !r.trial {
			r.review.report(&r.report, r.data)
		}
		return r.buildDataDir(ctx, newest.Backup, &from, next, old, &home)
	})
}

// reviewOwnData looks for revocations and erasures that the recovered data doesn't have.
func (r *recovery) reviewOwnData(ctx context.Context, newest newestData, scratch string) (err error) {
	if r.review, err = newRestoreReview(&r.restoreChoices, newest.Backup, scratch); err != nil {
		return err
	}
	r.review.isOwnData = newest.source == nil
	r.review.point = newest.point
	for _, l := range newest.locations {
		if l != newest.source {
			r.review.readOwnCluster(l, true)
		}
		r.review.readSuccessorClusters(l, true)
	}
	return cmp.Or(r.review.readAllLaterData(ctx, "-"), r.review.check())
}

// sealClusterConfig completes the new cluster's configuration and binds it to the reviewed backup. did describes the
// recovery for the audit log.
func (r *recovery) sealClusterConfig(home, old *serverdir.Home, did string) {
	home.Chosen = slices.Compact(slices.Sorted(slices.Values(slices.Concat(home.Chosen, old.ChosenSettings()))))
	r.review.amendBackup(&home.Birth, did)
	r.review.backup.Seal(&home.Birth)
}

// buildDataDir restores a backup's database rows into the directory next. The attachments stay in the server's existing
// directory.
func (r *recovery) buildDataDir(
	ctx context.Context, b *backup.Backup, from *fileSources, next string, old, home *serverdir.Home,
) error {
	address := home.Address(home.ID)
	if err := restoreWithoutFiles(ctx, b, next, *home); err != nil {
		return err
	}
	if err := r.fetchMissingAttachments(ctx, b, from); err != nil {
		return err
	}
	if err := r.keepUnreferencedFiles(ctx, b, next, home.Epoch); err != nil {
		return err
	}
	if err := errors.Join(
		r.preventPruningOldBackups(old, address), r.forgetListenAddresses(old, address), r.disableDomainForTrial(b),
		r.setAsideSpool(b, next),
	); err != nil {
		return err
	}
	if r.trial {
		if err := schedule.MarkTrial(r.data, home.Epoch); err != nil {
			return err
		}
	}
	return r.finishReport(next, b, home, address)
}

// checkServer fails if this server must not be recovered at the given address.
func (r *recovery) checkServer(old *serverdir.Home, address string) error {
	insists := r.force && r.advertise != ""
	if old.Configuration().Removed(old.ID) && !insists {
		return cli.Misconfigured(realnet.ErrRemoved,
			"it is missing everything since its removal. If no other directory is left, add --force and --advertise HOST:PORT")
	}
	hasAddress := func(m serverdir.Member) bool { return replica.SameAddress(m.Address, address) }
	if r.trial && slices.ContainsFunc(old.Servers(), hasAddress) {
		return cli.Usage("--trial requires an address that no server of the cluster uses: add --advertise HOST:PORT")
	}
	return r.checkAttachmentsNotShared(old, address)
}

func exportBackup(w *offline.Whole, old *serverdir.Home, file string) error {
	return w.Export(func(s store.Snapshot, from io.Reader) error {
		f, err := os.OpenFile(file, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		return errors.Join(backup.Write(f, old, s, from, time.Now()), f.Close())
	})
}

// newServerConfig returns the configuration of the new cluster's only server. claim is presented to the old cluster's
// servers to make them stop.
func (r *recovery) newServerConfig(b *backup.Backup, old *serverdir.Home, address, claim string) (serverdir.Home, error) {
	birth, err := b.BirthAt(old.Name, []serverdir.Member{{ID: old.ID, Address: address}}, time.Now())
	if err != nil {
		return serverdir.Home{}, err
	}
	// Keep the claims that make the servers of all earlier clusters stop, because those servers could also come back.
	if !r.trial {
		copy(birth.Ancestors, old.Ancestors)
	}
	birth.Ancestors[len(old.Ancestors)].Claim = claim
	return serverdir.Home{Birth: birth, ID: old.ID, Listen: cmp.Or(r.listen, old.ListenFor(address))}, nil
}

// finishReport adds the last lines to the report, and stores it in the new directory.
func (r *recovery) finishReport(next string, b *backup.Backup, home *serverdir.Home, address string) error {
	if !r.trial {
		r.report.WriteString(confirmRestoreAdvice(r.data, b))
	}
	fmt.Fprintf(&r.report, "Recovered cluster %q (epoch %d). Its only server is %s, at %s.\n",
		home.Name, home.Epoch, serverdir.NodeName(home.ID), address)
	f, err := os.OpenFile(filepath.Join(next, recoveryReportFile), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(r.report.String())
	return errors.Join(err, f.Sync(), f.Close())
}

// preventPruningOldBackups stops the new cluster from pruning backups that it can't replace. If the store was corrupt,
// its backups may contain more than it does. If this directory is a copy, the backups belong to the original server,
// and so does the backup folder unless the copy takes over the original's address.
func (r *recovery) preventPruningOldBackups(old *serverdir.Home, address string) error {
	isCopy := r.trial || !old.IsInPlaceRecovery(address)
	isComplete := !r.damaged && r.backupPath == "" && !r.leavesNewerBackups
	if !isCopy && isComplete {
		return nil
	}
	changes := setup.Remembered{schedule.KeepEarlierBackupsKey: "yes"}
	// Otherwise parleyd status on a test recovery would suggest deleting the original cluster's backups.
	if r.trial {
		_ = os.Remove(filepath.Join(r.data, schedule.FormerFoldersFile))
	}
	if plan, _ := schedule.LoadPlan(DataDir(r.data), nil); isCopy && plan.Dir != "" && plan.FlagDir() != "" &&
		!replica.SameAddress(address, old.Address(old.ID)) {
		changes["backups"] = ""
		changes[schedule.WithheldKey] = plan.Dir
		fmt.Fprintf(&r.report,
			"The backups in %s still belong to the original server. Pass --backups DIR to choose a folder for this one.\n", plan.Dir)
	}
	return setup.Remember(r.data, changes)
}

// forgetListenAddresses clears the remembered listen addresses of a copy at a different address, so that it doesn't
// take the original's ports. It also clears a remembered --listen that would override the one passed to recover.
func (r *recovery) forgetListenAddresses(old *serverdir.Home, address string) error {
	known, _ := setup.Recall(r.data) // the next start reports a corrupt file
	isCopy := (r.trial || !old.IsInPlaceRecovery(address)) && !replica.SameAddress(address, old.Address(old.ID))
	changes := setup.Remembered{}
	for _, name := range setup.AddressFlags {
		isRemembered := known[name] != "" && known[name] != setup.Off
		if isRemembered && (isCopy || (name == "listen" && r.listen != "")) {
			changes[name] = ""
			fmt.Fprintf(&r.report, "The server no longer remembers --%s %s.\n", name, cli.OneLine(known[name]))
		}
	}
	if len(changes) == 0 {
		return nil
	}
	return setup.Remember(r.data, changes)
}

// disableDomainForTrial stops a test recovery from serving the cluster's domain. The copy has valid certificates, so
// users couldn't tell it from the original if it took port 443 during a restart. Its certificate orders would also use
// up the original's validations.
func (r *recovery) disableDomainForTrial(b *backup.Backup) error {
	if !r.trial || (!hasDomain(b) && web.RequestedDomain(r.data) == "") {
		return nil
	}
	r.report.WriteString("The web app is off, so that this test neither serves the cluster's domain nor requests certificates. " +
		"To turn it on, run parleyd domain off on the test server and start it once with --web default.\n")
	return setup.Remember(r.data, setup.Remembered{"web": setup.Off})
}

// recoveryClaim returns the claim that makes the old servers stop when they contact the new cluster, and notes its
// limits in the report. A test recovery has no claim.
func (r *recovery) recoveryClaim(w *offline.Whole, address string, answering []raft.ID) string {
	if r.trial {
		return ""
	}
	claim, stops := w.Home.RecoveryClaim(&w.Found, address, answering)
	if !stops {
		r.report.WriteString("The old cluster is still running, so its servers won't shut down when they contact this one.\n")
	} else if !w.Home.IsInPlaceRecovery(address) {
		r.report.WriteString(
			"This directory may be a copy, so the old servers shut down only if they find this server at a member's address.\n",
		)
	}
	return claim
}

// readOldData passes all of the server's data to take or, if the store is corrupt, the intact part.
func (r *recovery) readOldData(ctx context.Context, scratch string, take func(*offline.Whole) error) error {
	if !r.damaged {
		err := offline.ReadWhole(ctx, r.data, scratch, take)
		if refused := new(sqlite.Refused); !errors.As(err, &refused) || refused.Reason != sqlite.Damaged {
			return err
		}
		r.damaged = true
		fmt.Fprintf(&r.report, "The database is corrupt: %v\n", err)
	}
	return offline.ReadCorrupt(ctx, r.data, scratch, func(w *offline.Whole, missing []string) error {
		for _, what := range missing {
			fmt.Fprintf(&r.report, "Possibly lost: %s\n", what)
		}
		return take(w)
	})
}

// describeLogEnd adds to the report where the log ends, and lists the entries that weren't known to be committed.
func (r *recovery) describeLogEnd(w *offline.Whole) {
	end := offline.LogEnd(w.Found)
	r.report.WriteString(describeEnd(w.Home, end, w.Committed, "kept"))
	if w.Committed < end.Index {
		found := w.Found
		found.Raft.Hard.Commit = w.Committed
		listLog(&r.report, found, w.Committed+1, 0)
	}
}

// checkOtherServers returns the members that respond. Unless --force is set, it fails if any server is still running or
// was already recovered, because recovery is then probably the wrong remedy. end is the last log index that the new
// cluster would have.
func (r *recovery) checkOtherServers(ctx context.Context, home *serverdir.Home,
	end raft.Index) (answering []raft.ID, err error) {
	if r.trial { // the real cluster is expected to be running
		return nil, nil
	}
	keys, err := realnet.ReadKeys(r.data)
	if err != nil && r.force {
		return nil, nil
	} else if err != nil {
		return nil, cli.Misconfigured(err, "pass --force to recover without checking the other servers")
	}
	c, err := client.New(client.Config{
		Servers: slices.Sorted(maps.Keys(keys.Servers)), Keys: trust.NewKeyring(keys, nil), Insecure: true,
		Agent: "parleyd recover", Network: host.From(ctx).Network,
	})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, status.SlowServerTimeout)
	defer cancel()
	var running []string
	hasLeader := false
	for _, s := range c.Status(ctx) {
		switch ours := s.ClusterID == hex.EncodeToString(home.Cluster[:]); {
		case s.Err != nil:
		case !r.force && !ours && s.Epoch > home.Epoch:
			return nil, cli.Misconfigured(fmt.Errorf("the server at %s has already been recovered", s.Address),
				"to join it, run parleyd invite server there and parleyd join --data NEW_DIR here. --force would create a second cluster")
		case !r.force && ours && s.Commit > uint64(end):
			return nil, cli.Misconfigured(fmt.Errorf("the server at %s has newer data than this one", s.Address),
				cli.Either(s.Leader != 0, "the cluster has a leader, so start this server again. --force would split it",
					"start this server again, or stop that one and recover there. --force discards its newer data"))
		case ours:
			running = append(running, s.Address)
			hasLeader = hasLeader || s.Leader != 0
		}
	}
	if len(running) > 0 && !r.force {
		start := "start it: " + cli.DirOf(r.data).StartCommand()
		return nil, cli.Misconfigured(fmt.Errorf("cannot recover while other servers of this cluster are running at %s",
			strings.Join(running, ", ")), cli.Either(hasLeader,
			"they have a leader, so --force would split the cluster. To bring this server back, "+start,
			"if they are a majority with this one, "+start+"; then parleyd members remove NAME drops a lost one. "+
				"If not, stop them, and recover the one whose log ends latest (parleyd log inspect --data EACH_DIR). To skip this check, pass --force"))
	}
	for _, m := range home.Servers() {
		if slices.Contains(running, m.Address) {
			answering = append(answering, m.ID)
		}
	}
	return answering, nil
}
