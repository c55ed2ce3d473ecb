package serve

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/storage"
	"parley/core/chat"
	"parley/internal/backup/schedule"
	"parley/internal/server/exposure"
	"parley/realnet/serverdir"
)

// policyFlags holds the flags for the replicated settings that can be chosen when a cluster is created.
type policyFlags struct {
	auth, login, registration string
	rate, queue               int
	team                      bool
	flags                     *pflag.FlagSet
}

var policyNames = []string{"auth", "login-policy", "registration", "send-rate", "max-queue", "team", "min-password",
	"backup-every", "backup-keep", "hide-names", "guest-daily-files"}

func (p *policyFlags) add(cmd *cobra.Command) {
	d := chat.DefaultSettings()
	f := cmd.Flags()
	f.BoolVar(&p.team, "team", false,
		"use the team defaults on loopback too: invite-only sign-up, multiple devices, "+
			"10-character passwords, daily backups, hidden names and guest limits")
	f.StringVar(&p.auth, "auth", "password",
		"`HOW` users sign in: password, or open (anyone can sign in to any account; "+
			"keeps the classroom defaults on any address)")
	f.StringVar(&p.login, "login-policy", "exclusive",
		"the device `POLICY`: exclusive (one device per account at a time) or multi (team default)")
	f.StringVar(&p.registration, "registration", "open",
		"`WHO` can sign up: open (anyone), invite (people with an invite; team default) or closed (nobody)")
	f.IntVar(&p.rate, "send-rate", d.SendPerSec, "limit each account to `N` messages per second (0 for no limit)")
	f.IntVar(&p.queue, "max-queue", d.MaxQueue, "queue at most `N` messages and other events per account")
	f.Int("min-password", 0, "require at least `N` characters in new passwords")
	f.String("backup-every", "off", "`time` between scheduled backups on each server, such as 6h")
	f.Int("backup-keep", chat.DefaultBackupKeep, "keep the newest `N` backups on each server")
	f.String("hide-names", "off",
		"`WHETHER` an unknown user name gets the same response as a wrong password: on or off")
	f.String("guest-daily-files", "off",
		"the total `size` of the files that a guest can upload per day, such as 250MiB")
	p.flags = f
}

// selectDefaults selects the team defaults if other machines can reach the new cluster, either at the members'
// addresses or, if isPublished is set, in another way. A cluster with --auth open keeps the classroom defaults.
func (p *policyFlags) selectDefaults(members []serverdir.Member, isPublished bool) {
	isPublic := func(m serverdir.Member) bool { return !exposure.IsLocal(m.Address) }
	if p.auth != "open" && (isPublished || slices.ContainsFunc(members, isPublic)) {
		p.team = true
	}
}

// chosen returns the settings that the operator has chosen explicitly, for serverdir.Birth.Chosen.
func (p *policyFlags) chosen() (names []string) {
	if p.flags.Changed(exposure.Registration) && p.registration == "open" {
		names = append(names, exposure.Registration)
	}
	every, _ := p.flags.GetString(exposure.Backups)
	if every == setup.Off && (p.flags.Changed(exposure.Backups) || p.hasNoBackups()) {
		names = append(names, exposure.Backups)
	}
	for _, team := range exposure.TeamSettings() {
		if team.Name != exposure.Registration && team.Name != exposure.Backups && p.flags.Changed(team.Name) {
			names = append(names, team.Name)
		}
	}
	return names
}

// hasNoBackups reports whether --backups off was passed. parleyd dev doesn't have that flag.
func (p *policyFlags) hasNoBackups() bool {
	backups, _ := p.flags.GetString("backups")
	return backups == setup.Off
}

func (p *policyFlags) settings() (chat.Settings, error) {
	s := chat.DefaultSettings()
	var err error
	choose := func(name, value, no, yes string) bool {
		if value != no && value != yes {
			err = errors.Join(err, cli.Usage("--%s must be %s or %s, not %q", name, no, yes, value))
		}
		return value == yes
	}
	s.OpenAuth = choose("auth", p.auth, "password", "open")
	s.MultiLogin = choose("login-policy", p.login, "exclusive", "multi")
	s.ClosedRegistration = p.registration == "closed"
	s.InviteOnly = p.registration == "invite"
	if !s.ClosedRegistration && !s.InviteOnly && p.registration != "open" {
		err = errors.Join(err, cli.Usage("--registration must be open, invite or closed, not %q", p.registration))
	}
	s.SendPerSec = p.rate
	s.MaxQueue = p.queue
	for _, set := range p.namedSettings() {
		var bad error
		if s, bad = s.With(set.Name, set.Value); bad != nil {
			err = errors.Join(err, cli.Usage("%v", bad))
		}
	}
	if err == nil {
		if bad := s.Check(); bad != nil {
			err = cli.Usage("%v", bad)
		}
	}
	return s, err
}

// namedSettings returns the settings that are applied by name, as with parleyd set: the --team defaults that no other
// flag overrides, and the flags that take their values in that form.
func (p *policyFlags) namedSettings() (list []chat.Set) {
	noBackups := p.hasNoBackups()
	for _, set := range exposure.TeamSettings() {
		if p.team && !p.flags.Changed(set.Name) && !(set.Name == "backup-every" && noBackups) {
			list = append(list, set)
		}
	}
	for _, name := range []string{"min-password", "backup-every", "backup-keep", "hide-names", "guest-daily-files"} {
		if flag := p.flags.Lookup(name); flag.Changed {
			list = append(list, chat.Set{Name: name, Value: flag.Value.String()})
		}
	}
	return list
}

// birth returns the initial configuration of a new cluster. See selectDefaults for isPublished.
func (p *policyFlags) birth(name string, members []serverdir.Member, isPublished bool) (serverdir.Birth, error) {
	p.selectDefaults(members, isPublished)
	settings, err := p.settings()
	if err != nil {
		return serverdir.Birth{}, err
	}
	b, err := serverdir.NewBirth(name, members, settings)
	if err != nil {
		return b, cli.Usage("--peers: %v", err)
	}
	b.Chosen = p.chosen()
	return b, nil
}

// tellTeam says that the team defaults were applied to the cluster of the server in dir.
func (p *policyFlags) tellTeam(w io.Writer, dir string) {
	if !p.team {
		return
	}
	fmt.Fprintf(w, "Applied the team settings. To review or change them, run parleyd set.\n")
	if plan, _ := schedule.LastKnownPlan(storage.DataDir(dir), nil); plan.Dir != "" && !p.flags.Changed("backup-setup") {
		fmt.Fprintf(w, "Backups will be saved in %s. To survive the loss of this machine, run this once the server is up:\n  %s\n",
			plan.Dir, cli.DirOf(dir).Command("parleyd backup setup LOCATION"))
	}
}
