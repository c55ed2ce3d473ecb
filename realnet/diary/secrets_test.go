package diary

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
)

// No password, device secret, token, invite code or cluster secret is in a server's log, store or input log, in any
// usual notation.
func TestServersKeepNoSecrets(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	inputs := t.TempDir()
	settings := realnettest.Settings()
	settings.InviteOnly = true
	c := realnettest.Start(t,
		realnettest.Options{Size: 1, Settings: &settings, Diary: func(int) realnet.Diary { return New(inputs) },
			Logger: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug}))})
	do := func(p *realnettest.Person, cmd chat.Command, want string) {
		t.Helper()
		if r, err := p.Command(t.Context(), cmd); err != nil || r.Code != want {
			t.Fatalf("%s: %T: %q, %v; want %q", p.Name, cmd, r.Code, err, want)
		}
	}
	signUp := func(name string, code []byte, want string) *realnettest.Person {
		p := realnettest.NewPerson(name, name+"-first-password", c.Addresses())
		t.Cleanup(p.Close)
		p.Secrets.Invite = string(code)
		do(p, chat.Signup{Name: name}, want)
		return p
	}
	ada := signUp("adalovelace", c.Birth.FirstInvite(), "")
	code, cmd := trust.NewInvite(2, time.Hour, false)
	signUp("eve", code, "E_NO_SUCH_INVITE")
	do(ada, cmd, "")
	bob := signUp("bob", code, "")
	do(bob, chat.Login{Name: "bob"}, "")
	bob.Secrets.NewPassword = "changed-password"
	do(bob, chat.Passwd{}, "")
	bob.Secrets.Password = "mistyped-password"
	do(bob, chat.DeleteAccount{}, "E_BAD_PASSWORD")
	ada.Say(t, "bob", "hi")
	feed := realnettest.NewFeed(bob)
	if err := feed.Until(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	ada.Secrets.NewPassword = "assigned-password"
	do(ada, chat.ResetPassword{Name: "bob"}, "")
	operators, err := operator.CreateInvite(t.Context(), c.Dir(0), 1, time.Hour, false)
	if err != nil {
		t.Fatal(err)
	}
	botToken, botHash := trust.NewToken()
	hookToken, hookHash := trust.NewToken()
	do(ada, chat.CreateBot{Name: "robot", Hash: botHash}, "")
	do(ada, chat.CreateHook{Room: chat.Where{Name: chat.General}, Name: "alerts", Hash: hookHash}, "")
	robot := realnettest.NewPerson("robot", botToken, c.Addresses())
	defer robot.Close()
	do(robot, chat.Login{Name: "robot"}, "")
	c.Stop(0)

	secrets := map[string][]byte{"the cluster's secret": c.Birth.Secret, "ada's device secret": ada.Secrets.Device[:],
		"bob's device secret": bob.Secrets.Device[:],
		"the founding invite": c.Birth.FirstInvite(), "ada's invite": code, "the operator's invite": operators,
		"the bot's token": []byte(botToken), "the webhook's token": []byte(hookToken)}
	for _, password := range []string{
		"adalovelace-first", "bob-first", "eve-first", "changed", "mistyped", "assigned",
	} {
		secrets["the password "+password] = []byte(password + "-password")
	}
	for place, text := range map[string]string{
		"log": log.String(), "store": contentsOf(t, filepath.Join(c.Dir(0), "store")),
		"input log": contentsOf(t, inputs),
	} {
		if !strings.Contains(text, "adalovelace") {
			t.Errorf("the %s does not even have a name: this search proves nothing", place)
		}
		for name, secret := range secrets {
			for _, notation := range notationsOf(secret) {
				if strings.Contains(text, notation) {
					t.Errorf("the %s has %s, as %q", place, name, notation)
				}
			}
		}
	}
}

func notationsOf(secret []byte) []string {
	var varints []byte // as the input log writes arrays
	for _, b := range secret {
		varints = binary.AppendUvarint(varints, uint64(b))
	}
	return []string{string(secret), string(varints), hex.EncodeToString(secret),
		strings.Trim(strconv.Quote(string(secret)), `"`),
		strings.Trim(fmt.Sprint(secret), "[]"), base64.RawStdEncoding.EncodeToString(secret),
		base64.RawURLEncoding.EncodeToString(secret)}
}

func contentsOf(t *testing.T, dir string) string {
	var all strings.Builder
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		all.Write(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}
