package schedule

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/objstore"
	"parley/internal/server/remembered"
	"parley/realnet"
	"parley/realnet/operator"
)

// parleyd init can't change the replicated settings, because no server is running yet. It leaves the backup location and
// the public key in the data directory, and the server applies them before its first backup.

const (
	initialLocationKey  = "initial-backup-location"
	initialRecipientKey = "initial-backup-recipient"
)

// SetupCommands returns the commands that send encrypted, continuous backups to a location. The key comes first, so that
// no unencrypted backup goes there.
func SetupCommands(location, recipient string) []chat.Set {
	return []chat.Set{{Name: backupcrypt.Setting, Value: recipient}, {Name: chat.BackupLocationName, Value: location},
		{Name: chat.ContinuousBackupName, Value: "on"}}
}

// DailyBackups is the command that sets a daily schedule. It follows SetupCommands in a cluster that has no schedule.
var DailyBackups = chat.Set{Name: "backup-every", Value: "1d"}

// RequestSetup makes a new server apply SetupCommands at its first start.
func RequestSetup(data, location, recipient string) error {
	return remembered.Update(data, remembered.Settings{initialLocationKey: location, initialRecipientKey: recipient})
}

// finishSetup returns when the request of RequestSetup, if any, has been applied, or when ctx is done.
func (s *Service) finishSetup(ctx context.Context, server *realnet.Server, log *slog.Logger) {
	data := s.cfg.Data.Path
	request, _ := remembered.Load(data) // runPlan reports the error
	if request[initialLocationKey] == "" {
		return
	}
	commands := SetupCommands(request[initialLocationKey], request[initialRecipientKey])
	if server.Settings().BackupEverySec == 0 {
		commands = append(commands, DailyBackups)
	}
	s.report.Store(&backupReport{interval: DefaultPlan.Every})
	for ctx.Err() == nil {
		err := applySettings(ctx, data, commands)
		if err == nil {
			err = RequestSetup(data, "", "")
		}
		if err == nil {
			log.Info("backups are set up", "location", request[initialLocationKey])
			return
		}
		s.report.Store(&backupReport{interval: DefaultPlan.Every,
			problems: []string{"backups are not set up yet: " + err.Error()}})
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
}

func applySettings(ctx context.Context, data string, commands []chat.Set) error {
	ctx, cancel := context.WithTimeout(ctx, settingsTimeout)
	defer cancel()
	for _, set := range commands {
		if _, err := operator.Operate(ctx, data, set); err != nil {
			return err
		}
	}
	return awaitSettings(ctx, data)
}

// ForgetFormerFolder removes a location from FormerFoldersFile, after a failed setup has emptied it again.
func ForgetFormerFolder(data, dir string) error {
	dirs := slices.DeleteFunc(FormerLocations(data), func(former string) bool { return former == dir })
	if len(dirs) == 0 {
		return objstore.Dir(data).Remove(context.Background(), FormerFoldersFile)
	}
	return writeFormerLocations(data, dirs)
}
