package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

// --team sets six settings, other flags win over it, and without it all defaults stay.
func TestInitTeam(t *testing.T) {
	t.Parallel()
	const oneDay = 24 * 3600
	for flags, change := range map[string]func(*chat.Settings){
		"": func(*chat.Settings) {},
		"--team": func(s *chat.Settings) {
			s.InviteOnly = true
			s.MultiLogin = true
			s.MinPassword = 10
			s.BackupEverySec = oneDay
			s.HideNames = true
			s.GuestDailyFiles = 250 << 20
		},
		"--registration open --team --login-policy exclusive --min-password 0 --backup-every off --hide-names off --guest-daily-files off": func(*chat.Settings) {},
		"--team --registration closed --min-password 14 --backup-every 6h --backup-keep 3 --hide-names off --guest-daily-files off": func(s *chat.Settings) {
			s.ClosedRegistration = true
			s.MultiLogin = true
			s.MinPassword = 14
			s.BackupEverySec = oneDay / 4
			s.BackupKeep = 3
		},
	} {
		o := operatorCLI{t: t, dir: t.TempDir()}
		want := chat.DefaultSettings()
		change(&want)
		o.sees("init "+flags, cli.ExitOK, "Created server")
		home, err := serverdir.LoadHome(o.dir)
		if err != nil || home.Settings != want {
			t.Fatalf("init %s: %+v, %v", flags, home, err)
		}
		if birth, err := serverdir.ParseToken(home.Token()); err != nil || birth.Settings != want ||
			strings.HasPrefix(home.Token(), "parley4-") != want.HideNames ||
			strings.HasPrefix(home.Token(), "parley3-") != (want.MinPassword > 0 && !want.HideNames) {
			t.Errorf("init %s: the token %.8s has %+v, %v", flags, home.Token(), birth.Settings, err)
		}
	}
	operatorCLI{t: t, dir: t.TempDir()}.sees("init --team --backup-every daily",
		cli.ExitUsage, `"daily" for backup-every; expected off or 1s to 365d`)
}

// A server that joins a team makes backups and refuses short passwords without any flag, and follows parleyd set. Its
// own flags win.
func TestTeamSettingsReachServersThatJoin(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := serversIn(t, filepath.Join(t.TempDir(), "n1"))
	token := s.on(0, "init", "--team", "--registration", "open", "--listen", s.Addresses[0])
	s.Launch(0, parleyd("serve", "--data", s.Dirs[0], "--ballast", "0", "--backups", "off", "--min-password", "0"))
	s.join(token)
	first := operatorCLI{t, s.Dirs[0], "short\n"}
	joined := operatorCLI{t, s.Dirs[1], "short\n"}
	s.AwaitText(1, "backup created")
	joined.sees("backup schedule", cli.ExitOK, "every day in "+filepath.Join(joined.dir, "backups")+" and keeps at least the latest 7")
	first.sees("backup schedule", cli.ExitOK, "Backups are off")
	joined.sees("set min-password 12", cli.ExitOK, "min-password is 12")
	ada := realnettest.NewPerson("ada", "short", s.Addresses[:1])
	defer ada.Close()
	if r, err := ada.Command(patient(t), chat.Signup{Name: "ada"}); err != nil || r.Code != "" {
		t.Fatalf("a signup at the server that takes any password: %q, %v", r.Code, err)
	}
	joined.sees("user passwd ada", cli.ExitNo, "at least 12 characters")
	first.sees("set backup-every off", cli.ExitOK, "backup-every is off")
	s.AwaitText(1, "this backup location is no longer used")
	late := s.join(token)
	s.AwaitText(late, "backups are off")
	if strings.Contains(s.Servers[late].Log.String(), "backup created") {
		t.Error("a server that joins makes a backup, although the cluster has turned them off")
	}
}
