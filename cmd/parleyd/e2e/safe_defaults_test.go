package e2e

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/web"
)

// A cluster that other machines can reach is created with the team settings, and explicit choices are recorded.
func TestInitSelectsTeamSettingsOnANetwork(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const network = "--advertise 192.0.2.1:2056 "
	for flags, want := range map[string]string{
		"":                           "invite=false password=0 backups=false chosen=[]",
		"--advertise localhost:2056": "invite=false password=0 backups=false chosen=[]",
		"--registration open":        "invite=false password=0 backups=false chosen=[registration]",
		network + "--auth open":      "invite=false password=0 backups=false chosen=[]",

		"--team":                    "invite=true password=10 backups=true chosen=[]",
		network:                     "invite=true password=10 backups=true chosen=[]",
		"--domain chat.example.com": "invite=true password=10 backups=true chosen=[]",
		"--web-proxy 127.0.0.1":     "invite=true password=10 backups=true chosen=[]",
		"--advertise 127.0.0.1:2056 --listen :2056":          "invite=true password=10 backups=true chosen=[]",
		"--name n1 --peers n1=127.0.0.1:1,n2=192.0.2.2:2056": "invite=true password=10 backups=true chosen=[]",

		network + "--registration open": "invite=false password=10 backups=true chosen=[registration]",
		network + "--backup-every off":  "invite=true password=10 backups=false chosen=[backup-every]",
		network + "--backups off":       "invite=true password=10 backups=false chosen=[backup-every]",
	} {
		o := operatorCLI{t: t, dir: filepath.Join(t.TempDir(), "n1")}
		o.sees("init "+flags, cli.ExitOK, "")
		home, err := serverdir.LoadHome(o.dir)
		if err != nil {
			t.Fatal(err)
		}
		birth, err := serverdir.ParseToken(home.Token()) // as other servers receive it
		s := birth.Settings
		got := fmt.Sprintf("invite=%t password=%d backups=%t chosen=%v",
			s.InviteOnly, s.MinPassword, s.BackupEverySec > 0, birth.Chosen)
		if got != want || err != nil {
			t.Errorf("init %s: %s, %v; want %s", flags, got, err, want)
		}
	}
}

// askPage sends a request to a server's session endpoint, and returns the response body. It signs up if name is not
// empty. header is "" or one line.
func askPage(t *testing.T, page, name, header string) string {
	t.Helper()
	request, _ := http.NewRequestWithContext(patient(t), cli.Either(name == "", http.MethodGet, http.MethodPost),
		page+"/api/session", strings.NewReader(`{"signup": {"name": "`+name+`"}, "password": "correct-horse-9"}`))
	request.Header.Set("Origin", page)
	if key, value, found := strings.Cut(header, ": "); found {
		request.Header.Set(key, value)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

// Every server rejects an uninvited sign-up that has passed through a proxy, until open registration is chosen. A choice
// that 0.9 has recorded in a file counts on that server. Sign-ups on loopback are unaffected.
func TestRemoteSignUpNeedsAChoice(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	site, err := web.New(web.Config{})
	if err != nil {
		t.Fatal(err)
	}
	c := realnettest.Start(t, realnettest.Options{NoSearch: true, Web: site.Serve, Tuning: realnettest.Patient,
		Older: func(int) bool { return true }}) // founded without a choice
	follower := (c.Leader() + 1) % 3
	count := 0
	signsUp := func(i int, header string, want bool) {
		t.Helper()
		c.Until("the web app", func() bool { return c.Status(i).GetPage() != "" })
		page := c.Status(i).GetPage()
		count++
		got := askPage(t, page, fmt.Sprint("user", count), header)
		if !strings.Contains(got, cli.Either(want, `"device":`, string(chat.InviteNeeded))) {
			t.Errorf("n%d with %q: want a sign-up: %t, got %s", i+1, header, want, got)
		}
		if got := askPage(t, page, "", header); !strings.Contains(got, fmt.Sprintf(`"inviteOnly":%t`, !want)) {
			t.Errorf("n%d with %q: want an invite field: %t, got %s", i+1, header, !want, got)
		}
	}
	const proxied = "X-Forwarded-For: 203.0.113.7"
	for i := range 3 {
		signsUp(i, "", true)
		signsUp(i, proxied, false)
		signsUp(i, "Forwarded: for=127.0.0.1", false)
	}
	signUp(t, "local", c.Addresses())

	c.Stop(follower)
	if err := os.WriteFile(filepath.Join(c.Dir(follower), "chosen-settings.json"), []byte(`["registration"]`), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Restart(follower)
	c.Until("the restarted web app", func() bool { return !c.Status(follower).GetWebPending() })
	signsUp(follower, proxied, true)
	signsUp((follower+1)%3, proxied, false)
}

// A loopback cluster that is published later requires invites over gRPC and takes backups, and status names the
// commands that choose otherwise. It also gets the other team settings. A choice applies to every server.
func TestPublishedClusterGetsSafeDefaults(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 3)
	for i := range s.Servers {
		cmd := parleyd("serve", "--data", s.Dirs[i], "--ballast", "0", "--metrics", "off")
		cmd.Env = append(cmd.Environ(), "PARLEYD_PUBLIC_ADDRESSES="+s.Addresses[0]+"="+s.Addresses[0])
		s.Launch(i, cmd)
	}
	awaitDefaults := func(want ...string) {
		t.Helper()
		for i := range s.Servers {
			realnettest.Until(t, fmt.Sprint("the safe defaults ", want), func() bool {
				own := status.AskLocal(t.Context(), s.Dirs[i])
				return own.GetLevel() == uint32(chat.NewestLevel) && slices.Equal(own.GetSafeDefaults(), want) &&
					(own.GetBackups() != nil) == slices.Contains(want, "backup-every")
			})
		}
	}
	awaitDefaults("registration", "backup-every")
	s.AwaitText(0, "need an invite to sign up")
	_, _, notes := outcome(t, "status", "--data", s.Dirs[0])
	for _, command := range []string{"parleyd set registration open", "parleyd set backup-every off"} {
		if strings.Count(notes, command) != 1 {
			t.Errorf("status does not name %q once:\n%s", command, notes)
		}
	}
	signsUp := func(name string, server int, invite []byte, want chat.Code) {
		t.Helper()
		p := realnettest.NewPerson(name, "correct-horse-9", slices.Concat(s.Addresses[server:], s.Addresses[:server]))
		defer p.Close()
		p.Secrets.Invite = string(invite)
		if r, err := p.Command(patient(t), chat.Signup{Name: name}); err != nil || r.Code != string(want) {
			t.Errorf("%s signs up at n%d: %q, %v; want %q", name, server+1, r.Code, err, want)
		}
	}
	for i := range s.Servers {
		signsUp("eve", i, nil, chat.InviteNeeded)
	}
	signsUp("eve", 0, []byte("0123456789abcdef"), chat.NoSuchInvite)
	code, create := trust.NewInvite(1, time.Hour, false)
	if err := cli.SubmitOperatorCommand(patient(t), s.Dirs[0], create); err != nil {
		t.Fatal(err)
	}
	signsUp("ada", 1, code, chat.OK)
	realnettest.Until(t, "the other team settings", func() bool {
		settings, _ := cli.ReadSettings(patient(t), s.Dirs[0])
		want := map[string]string{"login-policy": "multi", "min-password": "10", "hide-names": "on", "guest-daily-files": "250MiB"}
		return len(slices.DeleteFunc(settings, func(set chat.Setting) bool { return want[set.Name] != set.Value || set.Value == "" })) == len(want)
	})

	s.on(0, "set", "registration", "open")
	signsUp("eve", 2, nil, chat.OK)
	s.on(1, "set", "backup-every", "off")
	awaitDefaults()
}

// The raise to level 14 gives a published trial the team settings, except one that an operator had chosen before.
func TestRaiseKeepsAChosenTrialSetting(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	isOlder := true
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true, Published: true, Older: func(int) bool { return isOlder }})
	o := operatorCLI{t: t, dir: c.Dir(0)}
	c.Until("level 13", func() bool { return c.Status(0).GetLevel() == uint32(chat.Level13) })
	o.sees("set login-policy exclusive", cli.ExitOK, "")
	c.Stop(0)
	isOlder = false
	c.Restart(0)
	o.sees("upgrade", cli.ExitOK, "")
	values := map[string]string{}
	c.Until("the last team setting", func() bool {
		settings, _ := cli.ReadSettings(patient(t), c.Dir(0))
		for _, set := range settings {
			values[set.Name] = set.Value
		}
		return values["guest-daily-files"] == "250MiB"
	})
	if values["login-policy"] != "exclusive" || values["min-password"] != "10" {
		t.Errorf("login-policy is %s and min-password is %s, want exclusive and 10", values["login-policy"], values["min-password"])
	}
}
