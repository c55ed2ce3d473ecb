package storage

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/server/remembered"
	"parley/internal/terminal/shell"
	"parley/realnet/operator"
	"parley/realnet/progress"
)

// Confirming a restore resumes scheduled backups. They go to the cluster's backup location if this machine can use it,
// and otherwise to the location from which the cluster was restored.

// planResumption returns the backup location that the restored cluster should switch to if this machine can't use the
// configured one.
func (r *restoreRun) planResumption(ctx context.Context) schedule.Resumption {
	source := scheduledLocation(ctx, r.backupPath)
	state := r.history.State
	settings := r.backup.Head.Settings
	if at, err := bucket.Parse(source); err == nil {
		if !encryptsBackups(r.backup) { // a bucket needs a key or an explicit choice
			return schedule.Resumption{}
		}
		return schedule.Resumption{Location: at.String(), Replaces: state.BackupLocation()}
	}
	isDefaultFolder := source == DataDir(r.dir).DefaultFolder || cli.Exists(filepath.Dir(source), "node.json")
	usedDefaultFolder := settings.BackupEverySec != 0 && !settings.ContinuousBackup &&
		state.BackupLocation() == "" && !state.ExpectsOffSiteBackup()
	// Don't adopt the directory of a single backup file, which may have been copied anywhere.
	if backupAccessFrom(ctx).point == nil || isDefaultFolder || usedDefaultFolder {
		return schedule.Resumption{}
	}
	return schedule.Resumption{Location: source, Replaces: state.BackupLocation()}
}

// needsNewBackupLocation reports whether the setting backup-location is unset, or names a directory that is missing
// here.
func needsNewBackupLocation(setting string) bool {
	_, err := os.Stat(setting)
	return setting == "" || (!bucket.IsURL(setting) && os.IsNotExist(err))
}

// backupResumption is the part of parleyd confirm-restore that concerns backups.
type backupResumption struct {
	io   cli.Stdio
	data string
	// location is where the server will write its backups. It is empty if the server has --backups, if the cluster uses
	// the default folders, or if isWaitingForKey is true.
	location       string
	missingDir     string     // the directory in the cluster's setting, if location replaces it
	settingChanges []chat.Set // the settings that switch the cluster to location
	// isWaitingForKey is true if the cluster takes no backups until an operator chooses their key.
	isWaitingForKey bool
}

func newBackupResumption(ctx context.Context, io cli.Stdio, data string) (*backupResumption, error) {
	r := &backupResumption{io: io, data: data}
	if known, _ := remembered.Load(data); known["backups"] != "" { // status reports a corrupt file
		return r, nil
	}
	list, err := cli.ReadSettings(ctx, data)
	settings := map[string]string{}
	for _, s := range list {
		settings[s.Name] = s.Value
	}
	recipient := settings[backupcrypt.Setting]
	if r.isWaitingForKey = recipient == chat.UnconfirmedRecipient; r.isWaitingForKey {
		return r, err
	}
	if setting := settings[chat.BackupLocationName]; setting != setup.Default {
		r.location = setting
	}
	// If the setting differs from its value in the backup, an operator has changed it since the restore.
	planned := schedule.LoadResumption(data)
	isPlanned := planned.Location != "" && planned.Location != r.location && planned.Replaces == r.location
	wouldExpose := bucket.IsURL(planned.Location) && recipient == setup.Off
	if !isPlanned || wouldExpose || !needsNewBackupLocation(r.location) {
		return r, err
	}
	r.missingDir = r.location
	r.location = planned.Location
	r.settingChanges = []chat.Set{{Name: chat.BackupLocationName, Value: r.location}}
	if settings[schedule.DailyBackups.Name] == setup.Off {
		r.settingChanges = append(r.settingChanges, schedule.DailyBackups)
	}
	return r, err
}

// describe returns a line that tells the operator how the confirmation affects backups, or "".
func (r *backupResumption) describe() string {
	if r.location == "" {
		return ""
	}
	text := "  - writes and prunes its backups in " + r.location
	if r.missingDir != "" {
		text += ", because " + r.missingDir + " doesn't exist on this machine"
	}
	if r.isOnDataDisk() {
		text += ". That directory is on the data disk, so it doesn't count as off-site"
	}
	return text + "\n"
}

func (r *backupResumption) isOnDataDisk() bool {
	return !bucket.IsURL(r.location) && localdisk.OnServersDisk(r.location, r.data)
}

// prepare applies the backup settings before the restore is confirmed, so that an interrupted command can be repeated.
// The servers don't use the location until the confirmation. A missing access key doesn't block the confirmation,
// because the bucket may have been lost too.
func (r *backupResumption) prepare(ctx context.Context, mayAsk bool) error {
	if err := supplyAccessKey(ctx, r.io, r.data, r.location, mayAsk); ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	} else if err != nil {
		fmt.Fprintln(r.io.Err, "warning:", cli.OneLine(err.Error()))
	}
	for _, set := range r.settingChanges {
		if err := cli.SubmitOperatorCommand(ctx, r.data, set); err != nil {
			return err
		}
	}
	return nil
}

// takeFirstBackup takes the first backup after the confirmation. A failure is only a warning, which parleyd status
// repeats, because the confirmation has already taken effect.
func (r *backupResumption) takeFirstBackup(ctx context.Context) {
	if r.isWaitingForKey {
		fmt.Fprintf(r.io.Err, "warning: backups wait until you choose their key and location, as the restore explained. "+
			"To resume them with a new key, run:  %s\n", DataDir(r.data).Command("parleyd backup setup LOCATION"))
		return
	} else if r.location == "" {
		if known, _ := remembered.Load(r.data); known[schedule.WithheldKey] != "" && known["backups"] == "" {
			fmt.Fprintf(r.io.Err, "To resume the backups in the old cluster's location, run:  %s\n",
				DataDir(r.data).Command("parleyd backup setup "+shell.Path(known[schedule.WithheldKey])))
		}
		return
	}
	end := progress.From(ctx).Start("taking the first backup", 0, progress.Items)
	result, err := operator.BackUpNow(ctx, r.data)
	end()
	problem := result.GetError()
	if err != nil {
		problem = err.Error()
	} else if problem == "" && result.GetPath() != bucket.OpenStore(r.location, "").Path(result.GetName()) {
		problem = "the server has saved its backup as " + result.GetPath()
	}
	if problem != "" {
		fmt.Fprintf(r.io.Err, "warning: backups have not resumed in %s: %s\nTo resume them, run:  %s\n",
			r.location, cli.OneLine(problem), DataDir(r.data).Command("parleyd backup setup"))
		return
	}
	isOffSite := !r.isOnDataDisk()
	r.awaitStatus(ctx, isOffSite)
	fmt.Fprintf(r.io.Out, "Backups have resumed in %s. Created and verified %s (%s, %s).\n", r.location, result.GetName(),
		cli.Size(result.GetBytes()).Rounded(), cli.Either(result.GetEncrypted(), "encrypted", "not encrypted"))
	if !isOffSite {
		fmt.Fprintf(r.io.Err, "warning: that directory is on the server's own disk, so the backups would be lost with it. "+
			"To use another disk or a bucket, run:  %s\n", DataDir(r.data).Command("parleyd backup setup LOCATION"))
	}
	for _, problem := range result.GetProblems() {
		fmt.Fprintln(r.io.Err, "warning:", cli.OneLine(problem))
	}
}

// statusTimeout limits the wait for the server's status to show that backups have resumed.
const statusTimeout = 10 * time.Second

// awaitStatus gives the server a moment to report the new backup, because operators check the status next.
func (r *backupResumption) awaitStatus(ctx context.Context, isOffSite bool) {
	asksToConfirm := func(note string) bool { return strings.Contains(note, "confirm-restore") }
	_ = poll(ctx, statusTimeout, func() bool { // the backup exists either way
		s := status.AskLocal(ctx, r.data)
		continuous := s.GetBackups().GetContinuous()
		isOutdated := (isOffSite && s.GetExpectsOffSiteBackup()) || slices.ContainsFunc(s.GetLeftoverBackups(), asksToConfirm)
		return !isOutdated && (continuous == nil || continuous.GetRestorable())
	})
}

// supplyAccessKey gives a running server the access key for a bucket if it has none, from the environment or a prompt.
// If neither is available, it leaves the error to the next use of the bucket.
func supplyAccessKey(ctx context.Context, io cli.Stdio, data, url string, mayAsk bool) error {
	at, err := bucket.Parse(url)
	_, isTyped := cli.TerminalOf(io)
	mayAsk = mayAsk && isTyped
	if err != nil || (!mayAsk && !bucket.HasEnvCredentials()) {
		return nil
	}
	if isSaved, _ := bucket.HasSavedCredentials(data, at); isSaved {
		return nil
	}
	// The server may have a key in its own environment.
	if err := testBucket(ctx, data, url, false); err == nil || !strings.Contains(err.Error(), bucket.ErrNoCredentials.Error()) {
		return nil
	}
	key := new(bucket.CredentialsOf(""))
	if !bucket.HasEnvCredentials() {
		fmt.Fprintf(io.Err, "This server needs the access key for %s.\n", url)
		if key, err = promptAccessKey(ctx, io); err != nil {
			return err
		}
	}
	if _, err := bucket.Open(at, *key).Store().List(ctx, ""); err != nil {
		return cli.Fail(cli.ExitNo, err, "nothing was changed. Check the access key, and run this command again")
	}
	_, err = saveAccessKey(io.Err, key, at, data)
	return err
}
