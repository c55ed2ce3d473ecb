package status

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/health"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// BackupTimeout is how long a server may take to send a backup.
const BackupTimeout = 10 * time.Minute

// backupView is the status of one server's backup schedule.
type backupView struct {
	EveryMs int64    `json:"every_ms"`
	AgeMs   int64    `json:"age_ms"` // age of the last good backup; -1 if there is none
	Error   string   `json:"error,omitempty"`
	Notes   []string `json:"notes,omitempty"`

	Continuous *continuousView `json:"continuous,omitempty"`
}

// continuousView is the JSON form of wire.ContinuousBackupStatus.
type continuousView struct {
	LagMs        int64  `json:"lag_ms"`
	IsRestorable bool   `json:"restorable"`
	Index        uint64 `json:"index"`
	SpoolBytes   int64  `json:"spool_bytes"`
	WaitingFiles int64  `json:"waiting_files"`
	FileLagMs    int64  `json:"file_lag_ms"`
	MissingFiles int64  `json:"missing_files"`
}

func continuousViewOf(b *wire.BackupStatus) *continuousView {
	c := b.GetContinuous()
	if c == nil {
		return nil
	}
	return &continuousView{c.GetLagMs(), c.GetRestorable(), c.GetIndex(), c.GetSpoolBytes(), c.GetWaitingFiles(),
		c.GetFileLagMs(), c.GetMissingFiles()}
}

func (c *continuousView) String() string {
	text := "up to date"
	if !c.IsRestorable {
		text = "waiting for a full backup"
	} else if c.LagMs > 0 {
		text = fmt.Sprintf("%ds behind", (c.LagMs+999)/1000)
	}
	if c.WaitingFiles > 0 {
		text += ", " + cli.CountOfFiles(c.WaitingFiles) + " to copy"
	}
	if c.MissingFiles > 0 {
		text += ", " + cli.CountOfFiles(c.MissingFiles) + " missing"
	}
	return text
}

// backupProblems calls add with the topic and the text of each problem.
func (m *MemberView) backupProblems(add func(topic, text string)) {
	switch b := m.Backups; {
	case b == nil:
	case b.Error != "":
		others, losses, isLost := strings.Cut(b.Error, health.BackupsLost)
		if others != "" {
			add("backups", "backups of "+m.ID+": "+strings.TrimSuffix(others, "; "))
		}
		if isLost {
			add(health.BackupsLostTopic, m.ID+"'s "+health.BackupsLost+losses)
		}
	case min(b.AgeMs, m.UptimeMs) > 2*b.EveryMs+BackupTimeout.Milliseconds():
		// This is the same threshold as in the ParleyBackupMissing alert.
		add("backups", "the backup of "+m.ID+" is overdue; check whether its disk is responding")
	}
}

// LossesOfOtherServers returns the lost backups that the peers of the running server in data report. Each server knows
// only about its own backups.
func LossesOfOtherServers(ctx context.Context, data string) (texts []string) {
	if data == "" || !operator.IsServerRunning(data) {
		return nil
	}
	home, err := serverdir.LoadHome(data)
	if err != nil || len(home.Servers()) == 1 {
		return nil
	}
	for _, m := range AskCluster(ctx, data, home).Members {
		m.backupProblems(func(topic, text string) {
			if topic == health.BackupsLostTopic && m.ID != serverdir.NodeName(home.ID) {
				texts = append(texts, text)
			}
		})
	}
	return texts
}

const lostOffSiteBackup = "the cluster had an off-site backup, but no server writes one now. " +
	"A directory on a server's data disk doesn't count. " +
	"After a restore or recovery that is not a test, first run parleyd confirm-restore. " +
	"Choose a bucket or another disk with parleyd backup setup, or go without one: parleyd set " + chat.OffSiteBackupName + " off"

// hasLostOffSiteBackup reports whether the cluster's off-site backup has stopped, for example because the server with
// --backups was replaced. A server that is down may be the one that writes it.
func (v *View) hasLostOffSiteBackup() bool {
	mayHaveOne := func(m MemberView) bool { return m.hasOffSiteBackup || m.State == "down" }
	return slices.ContainsFunc(v.Members, func(m MemberView) bool { return m.expectsOffSiteBackup }) &&
		!slices.ContainsFunc(v.Members, mayHaveOne)
}

// printBackups prints the state of each server's backups. It warns if no server makes backups, which can happen after a
// restore or after replacing the only server with a schedule.
func (v *View) printBackups(w io.Writer) {
	if v.onScreen {
		v.printBackupsBriefly(w)
	} else {
		for _, m := range v.Members {
			m.printBackup(w)
		}
	}
	if !slices.ContainsFunc(v.Members, func(m MemberView) bool { return m.Backups != nil }) {
		fmt.Fprintf(w, "Backups are off%s. To enable them: parleyd set backup-every 1d\n",
			cli.Either(v.Up < v.Size, " on all running servers", ""))
	}
}

// printBackupsBriefly prints one line for all backup ages, and one line per distinct note.
func (v *View) printBackupsBriefly(w io.Writer) {
	var ages, lags []string
	var notes sharedTexts
	for _, m := range v.Members {
		if b := m.Backups; b != nil {
			ages = append(ages, m.ID+" "+cli.Either(b.AgeMs < 0, "none", b.age().String()+" old"))
			if b.Continuous != nil {
				lags = append(lags, m.ID+" "+b.Continuous.String())
			}
		}
		for _, note := range m.backupNotes() {
			notes.add(m.ID, note)
		}
	}
	if len(ages) > 0 {
		fmt.Fprintln(w, "Latest backups:", strings.Join(ages, "   "))
	}
	if len(lags) > 0 {
		fmt.Fprintln(w, "Continuous backup:", strings.Join(lags, "   "))
	}
	notes.print(w, "Backups of %s: %s\n")
}

func (b *backupView) age() time.Duration {
	return (time.Duration(b.AgeMs) * time.Millisecond).Round(time.Second)
}

func (m *MemberView) backupNotes() []string {
	if m.Backups == nil {
		return m.LeftoverBackups
	}
	return slices.Concat(m.Backups.Notes, m.LeftoverBackups)
}

func (m *MemberView) printBackup(w io.Writer) {
	switch b := m.Backups; {
	case b == nil:
	case b.AgeMs < 0:
		fmt.Fprintf(w, "%s has no valid backup.\n", m.ID)
	default:
		fmt.Fprintf(w, "The latest backup of %s is %v old.\n", m.ID, b.age())
	}
	if b := m.Backups; b != nil && b.Continuous != nil {
		fmt.Fprintf(w, "Continuous backup of %s: %v\n", m.ID, b.Continuous)
	}
	for _, note := range m.backupNotes() {
		fmt.Fprintf(w, "Backups of %s: %s\n", m.ID, note)
	}
}

// CheckBackupKeys explains why the cluster of the server in data would reject post-quantum keys, or returns nil.
func CheckBackupKeys(ctx context.Context, data, keys string) error {
	if !backupcrypt.IsPostQuantum(keys) {
		return nil
	}
	if level := AskLocal(ctx, data).GetLevel(); level == 0 || level >= uint32(chat.LevelPostQuantumKeys) {
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("post-quantum keys need feature level %d", chat.LevelPostQuantumKeys),
		"upgrade all servers and run parleyd upgrade, or create another key with age-keygen -pq=false")
}
