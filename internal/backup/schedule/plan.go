package schedule

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/server/remembered"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// Plan specifies where and how often a server makes backups. It combines the cluster's settings with the server's
// flags, which take precedence. The server persists both.
type Plan struct {
	Dir   string // absolute path or bucket URL; empty if backups are off
	Every trust.Lifetime
	Keep  int

	recipient string // the backup-recipient setting; empty for no encryption
	// allowsUnencrypted is true if the operator has added bucket.UnencryptedOption to the URL. Dir doesn't include it.
	allowsUnencrypted bool

	fromFlags, fromCluster scheduleSettings
	// formerDir is the value of --backups before this start. It stays remembered for as long as the new folder can't
	// accept a backup.
	formerDir string

	// lastBackup and lastMountPoint are persisted, so that a lost backup or unmounted disk is detected even after a
	// restart.
	lastBackup          string // name of the latest backup
	lastBackupIndex     uint64 // its log index; 0 if that is unknown
	lastMountPoint      string // mount point of the disk that holds it
	isLastBackupAdopted bool   // the latest backup was found in the location, not taken by this server's scheduler

	// futureDatedBackups lists, separated by spaces, the backups whose date is later than that of a backup created
	// after them.
	futureDatedBackups string
	// extraBackups lists, separated by spaces, the backups that were taken on request while none was due.
	extraBackups string
}

// scheduleSettings is the schedule requested by a server or its cluster, in command-line syntax. An empty field is
// unset.
type scheduleSettings struct{ dir, every, keep string }

// DefaultPlan has the interval and the number of backups that apply unless others are set.
var DefaultPlan = Plan{Every: trust.Lifetime(24 * time.Hour), Keep: chat.DefaultBackupKeep}

// RecipientKey is the key under which a server remembers the setting backup-recipient.
const RecipientKey = "cluster-backup-recipient"

// LocationKey is the key under which a server remembers the setting backup-location.
const LocationKey = "cluster-backup-location"

// clusterScheduleSettings converts the cluster's backup settings into changes for LoadPlan. Continuous backup needs
// full backups, so it implies the default schedule.
func clusterScheduleSettings(s chat.Settings) remembered.Settings {
	if s.ContinuousBackup && s.BackupEverySec == 0 {
		s.BackupEverySec = int(time.Duration(DefaultPlan.Every) / time.Second)
	}
	changes := remembered.Settings{"cluster-backup-every": "", "cluster-backup-keep": ""}
	if s.BackupEverySec != 0 {
		changes["cluster-backup-every"] = fmt.Sprint(s.BackupEverySec, "s")
	}
	if s.BackupKeep != 0 {
		changes["cluster-backup-keep"] = fmt.Sprint(s.BackupKeep)
	}
	return changes
}

// LoadPlan returns the server's plan, computed from its remembered settings with changes applied.
func LoadPlan(data DataDir, changes remembered.Settings) (Plan, error) {
	old, err := remembered.Load(data.Path)
	r := old.With(changes)
	p := DefaultPlan
	p.fromFlags = scheduleSettings{r["backups"], r["backup-every"], r["backup-keep"]}
	p.formerDir = old["backups"]
	p.fromCluster = scheduleSettings{r[LocationKey], r["cluster-backup-every"], r["cluster-backup-keep"]}
	p.recipient = r[RecipientKey]
	switch {
	case p.fromFlags.dir == remembered.Off:
	case p.fromFlags.dir != "":
		p.Dir = p.fromFlags.dir
	case p.fromCluster.every != "":
		p.Dir = cmp.Or(p.fromCluster.dir, data.DefaultFolder)
	}
	p.Dir, p.allowsUnencrypted = bucket.CutUnencrypted(p.Dir)
	if p.Dir == cmp.Or(old["last-backup-folder"], old["backups"]) {
		p.lastBackup = old["last-backup"]
		p.lastBackupIndex, _ = strconv.ParseUint(old["last-backup-index"], 10, 64)
		p.lastMountPoint = old["backup-mount"]
		p.isLastBackupAdopted = p.lastBackup != "" && old["adopted-backup"] == p.lastBackup
		p.futureDatedBackups = old["backups-ahead"]
		p.extraBackups = old["extra-backups"]
	}
	if text := cmp.Or(p.fromFlags.every, p.fromCluster.every); text != "" &&
		(p.Every.Set(text) != nil || time.Duration(p.Every) < time.Second) {
		p.Every = DefaultPlan.Every
		p.fromFlags.every = ""
		err = fmt.Errorf("%s is corrupt: backup-every is %q", remembered.File(data.Path), text)
	}
	if text := cmp.Or(p.fromFlags.keep, p.fromCluster.keep); text != "" {
		if p.Keep, _ = strconv.Atoi(text); p.Keep < 1 {
			p.Keep = DefaultPlan.Keep
			p.fromFlags.keep = ""
			err = fmt.Errorf("%s is corrupt: backup-keep is %q", remembered.File(data.Path), text)
		}
	}
	if _, named := changes["backups"]; err != nil && !named {
		return DefaultPlan,
			fmt.Errorf("read the schedule: %w. Start the server with --backups DIR, --backups default or --backups off",
				err)
	}
	return p, nil
}

// LastKnownPlan is like LoadPlan, but also works for a server that has never run, in which case it uses the cluster's
// initial settings.
func LastKnownPlan(data DataDir, changes remembered.Settings) (Plan, error) {
	if home, err := serverdir.LoadHome(data.Path); err == nil && !exists(data.Path, "lives") {
		changes = changes.With(clusterScheduleSettings(home.Settings))
	}
	return LoadPlan(data, changes)
}

// Save persists the plan in a data directory.
func (p Plan) Save(data string) error {
	lastFolder := p.Dir
	lastIndex := fmt.Sprint(p.lastBackupIndex)
	if p.lastBackup == "" {
		lastIndex = ""
		lastFolder = ""
	}
	adopted := ""
	if p.isLastBackupAdopted {
		adopted = p.lastBackup
	}
	return remembered.Update(data, remembered.Settings{
		"backups": p.fromFlags.dir, "backup-every": p.fromFlags.every, "backup-keep": p.fromFlags.keep,
		"cluster-backup-every": p.fromCluster.every, "cluster-backup-keep": p.fromCluster.keep,
		RecipientKey:  p.recipient,
		LocationKey:   p.fromCluster.dir,
		"last-backup": p.lastBackup, "last-backup-folder": lastFolder, "backup-mount": p.lastMountPoint,
		"last-backup-index": lastIndex, "backups-ahead": p.futureDatedBackups, "extra-backups": p.extraBackups,
		"adopted-backup": adopted,
	})
}

// SaveInitial is like Save, for a command that prepares a server's first start.
func (p Plan) SaveInitial(data DataDir) error {
	if err := openLedger(data, p).save(data.Path); err != nil {
		return err
	}
	return p.Save(data.Path)
}

// describeSource explains where the plan comes from and how to change it.
func (p Plan) describeSource() string {
	switch {
	case p.fromFlags.dir == remembered.Off:
		return "the server was started with --backups off. To turn them on, pass --backups DIR, or --backups default for the cluster's settings"
	case p.Dir == "":
		return "to turn them on, run parleyd set backup-every 1d, or pass --backups DIR for this server only"
	case p.fromFlags == scheduleSettings{}:
		return "using the cluster's settings. To turn them off, run parleyd set backup-every off, or pass --backups off for this server only"
	}
	return "using this server's remembered flags. To change that, pass --backups off, or --backups default for the cluster's settings"
}

// ParseRecipients parses the backup-recipient setting. It returns nil if backups are not encrypted.
func ParseRecipients(value string) (*backupcrypt.Recipients, error) {
	if value == "" || value == remembered.Off {
		return nil, nil
	}
	if value == chat.UnconfirmedRecipient {
		return nil, fmt.Errorf("backups are waiting for an operator, because a restore found a later key or location, or a "+
			"salvage may have lost the key: check backup-location, then run parleyd set %s KEY, or set it to off for unencrypted backups", backupcrypt.Setting)
	}
	r, err := backupcrypt.ParseRecipients(value)
	if err != nil {
		return nil, fmt.Errorf("the setting %s: %w", backupcrypt.Setting, err)
	}
	return r, nil
}

// FlagDir returns the server's own value of --backups, or "" if it follows the cluster.
func (p Plan) FlagDir() string { return p.fromFlags.dir }

// LastTaken returns the time in the name of the server's latest backup, or the zero time if it has none.
func (p Plan) LastTaken() time.Time { return TimeInName(p.lastBackup) }

// IsClusterLocation reports whether Dir comes from the setting backup-location.
func (p Plan) IsClusterLocation() bool {
	return p.fromFlags.dir == "" && p.Dir != "" && p.fromCluster.dir != ""
}

// Recipients returns the keys for which backups are encrypted, or nil if they aren't.
func (p Plan) Recipients() (*backupcrypt.Recipients, error) { return ParseRecipients(p.recipient) }

// needsEncryptionChoice reports whether the plan would send unencrypted backups to a bucket, although no operator has
// chosen that.
func (p Plan) needsEncryptionChoice() bool {
	return bucket.IsURL(p.Dir) && p.recipient == "" && !p.allowsUnencrypted
}

// encryptionChoiceRemedy returns a hint on how to set an encryption key, or to allow unencrypted backups in the bucket.
func (p Plan) encryptionChoiceRemedy(data DataDir) string {
	optOut := "start the server with --backups " + data.Quote(bucket.WithUnencrypted(p.Dir))
	if p.IsClusterLocation() {
		optOut = "run:  " + data.Command("parleyd set "+chat.BackupLocationName+" "+data.Quote(bucket.WithUnencrypted(p.Dir)))
	}
	return fmt.Sprintf("To encrypt them, run:  %s  To go without encryption, %s",
		data.Command("parleyd backup setup "+data.Quote(p.Dir)), optOut)
}

// exists reports whether dir contains an entry called name.
func exists(dir, name string) bool {
	_, err := os.Lstat(filepath.Join(dir, name))
	return err == nil
}
