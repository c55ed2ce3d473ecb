package e2e

import (
	"crypto/sha256"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/internal/auth/totp"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/render"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// signInRoom is a cluster with passwords, and the account ada in the profile "desk".
type signInRoom struct{ *room }

func newSignInRoom(t *testing.T) signInRoom {
	r := signInRoom{newRoom(t, false)}
	r.script("desk", exit.OK, "signup ada --password-stdin", render.SignupDone)
	return r
}

func (r signInRoom) operate(cmd chat.Command) {
	r.Helper()
	_, err := operator.Operate(r.Context(), r.servers.nodes[0].home, cmd)
	ok(r.T, err)
}

// script runs a command without a terminal, with the password on its standard input.
func (r signInRoom) script(home string, code int, line, want string) string {
	r.Helper()
	cmd := parley(r, filepath.Join(r.dir, home), r.servers.addresses(), strings.Fields("--timeout 2m "+line)...)
	cmd.Stdin = strings.NewReader("secret\n")
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), want) {
		r.Fatalf("parley %s: exit %d, want %d and %q:\n%s", line, cmd.ProcessState.ExitCode(), code, want, out)
	}
	return string(out)
}

func (r signInRoom) sit(home, line string) *sitter {
	return sit(r.T, filepath.Join(r.dir, home), r.servers.addresses(), strings.Fields(line)...)
}

func (r signInRoom) ends(s *sitter, code int) {
	r.Helper()
	if err := s.cmd.Wait(); s.cmd.ProcessState.ExitCode() != code {
		r.Fatalf("%q: %v, want exit code %d", s.cmd.Args[1:], err, code)
	}
}

// answer types a line once a prompt has come.
func (s *sitter) answer(prompt, line string) {
	s.see(prompt)
	s.press(line + "\r")
}

var (
	seedText = regexp.MustCompile(`[A-Z2-7]{32}`)
	codeText = regexp.MustCompile(`(?:[A-Z2-7]{4}-){3}[A-Z2-7]{4}`)
)

// scan takes the key from the screen, and mistypes its code once.
func (s *sitter) scan() (seed string) {
	seed = seedText.FindString(s.see(render.AskCode))
	s.press("12345\r")
	s.see("wrong code")
	s.answer(render.AskCode, totp.Code(seed, time.Now()))
	return seed
}

// Single commands add an app and ask for codes. A script is told what is missing, and an administrator
// helps after a loss.
func TestTerminalSecondFactor(t *testing.T) {
	tier.Slow(t)
	r := newSignInRoom(t)
	r.operate(chat.Set{Name: "login-policy", Value: "multi"})
	s := r.sit("desk", "factor add")
	s.answer("Password: ", "secret")
	next := totp.Code(s.scan(), time.Now().Add(30*time.Second))
	recovery := codeText.FindAllString(s.see("Authenticator app added"), -1)
	r.ends(s, exit.OK)

	r.script("laptop", exit.Refused, "login ada --password-stdin", "requires a 2FA code")
	r.script("laptop", exit.OK, "login ada --password-stdin --code "+next, render.LoginDone)
	s = r.sit("third", "login ada")
	s.answer("Password: ", "secret")
	s.answer(render.AskCode, next)
	s.see("already been used")
	s.answer(render.AskCode, strings.ToLower(recovery[9]))
	r.ends(s, exit.OK)
	r.script("third", exit.OK, "factor list", "recovery codes left: 9")
	r.script("third", exit.OK, "factor recovery-codes --json", `"left":10`)
	r.script("fourth", exit.Refused, "login ada --password-stdin --code "+recovery[0], "wrong code")

	r.script("root", exit.OK, "signup root --password-stdin", "")
	r.operate(chat.SetRole{Name: "root", Admin: true})
	r.script("root", exit.OK, "user list --json", `"app":true`)
	r.script("root", exit.OK, "user reset-factors ada --password-stdin", "Reset ada's 2FA")
	r.script("laptop", exit.Refused, "whoami", "signed out by the administrator root")
	r.script("laptop", exit.OK, "login ada --password-stdin", render.LoginDone)
}

// Resetting a user's 2FA holds their scheduled messages unless they are kept, and only if the reset succeeds.
func TestResetFactorsHoldsScheduled(t *testing.T) {
	tier.Slow(t)
	r := newSignInRoom(t)
	r.script("root", exit.OK, "signup root --password-stdin", "")
	r.operate(chat.SetRole{Name: "root", Admin: true})
	r.script("desk", exit.OK, "send root --at 2h --zone UTC pay", "")
	r.script("root", exit.OK, "send ada --at 2h --zone UTC lunch", "")

	r.script("root", exit.Refused, "user reset-factors root --password-stdin", "another administrator")
	r.script("root", exit.OK, "later", "  scheduled  ")

	r.script("root", exit.OK, "user reset-factors ada --password-stdin --keep-created", "Reset ada's 2FA")
	r.script("laptop", exit.OK, "login ada --password-stdin", render.LoginDone)
	r.script("laptop", exit.OK, "later", "  scheduled  ")

	r.script("root", exit.OK, "user reset-factors ada --password-stdin", "held 1 scheduled item")
	r.script("laptop", exit.Refused, "whoami", "signed out by the administrator root")
	r.script("laptop", exit.OK, "login ada --password-stdin", render.LoginDone)
	r.script("laptop", exit.OK, "later", "someone else may have had access")
}

// Where a factor is required, 1|NAME adds one, and 2|NAME asks for its code. Only an operator's rescue link needs none.
func TestLineModeSecondFactor(t *testing.T) {
	tier.Slow(t)
	r := newSignInRoom(t)
	r.operate(chat.Set{Name: "second-factor", Value: "required"})
	r.script("desk", exit.OK, "whoami", "parley factor add")
	r.script("bob", exit.Refused, "signup bob --password-stdin", "requires 2FA")
	s := r.sit("bob", "")
	s.answer(askDoor, "1|bob")
	s.answer("Password: ", "secret")
	s.answer("Password: ", "secret")
	s.scan()
	s.see("recovery codes")
	r.operate(chat.EndDevices{Name: "bob", All: true})
	recovery := codeText.FindString(s.see("type 2|bob to sign in again"))
	s.answer(askDoor, "2|bob")
	s.answer("Password: ", "secret")
	s.answer(render.AskCode, recovery)
	s.see(render.LoginDone)

	keys, err := realnet.ReadKeys(r.servers.nodes[0].home)
	ok(t, err)
	code, reset := trust.NewReset("bob", time.Hour)
	r.operate(chat.CreateRescue(reset))
	link := strings.Replace(trust.ResetLink{Invitation: keys.Invitation(code), Name: "bob"}.String(),
		"/reset#", "/rescue#", 1)
	r.script("other", exit.OK, "reset "+link, render.LoginDone)
	id := strings.Fields(r.script("other", exit.OK, "factor list", ""))[0]
	r.script("other", exit.Refused, "factor remove "+id, "your last 2FA method")
	r.operate(chat.Set{Name: "second-factor", Value: "optional"})
	r.script("other", exit.OK, "factor remove "+id, "Removed.")
}

// A browser's approval logs a terminal in, and deletes its account, also where the browser has to take over for that.
func TestTerminalApprovedInABrowser(t *testing.T) {
	tier.Nightly(t, "signin")
	r := newSignInRoom(t)
	cfg := client.Config{Servers: r.servers.addresses(), Device: [16]byte{1}, Secret: [32]byte{1}, Timeout: time.Minute}
	browser, err := client.New(cfg)
	ok(t, err)
	defer browser.Close()
	approve := func(s *sitter) {
		code, _ := chat.ParseApprovalCode(codeText.FindString(s.see("Waiting")))
		for _, cmd := range []chat.Command{chat.Login{Name: "ada", Token: sha256.Sum256(cfg.Secret[:]), Takeover: true},
			chat.Prove{}, chat.ApproveDevice{Code: code}} {
			if reply, err := browser.Do(t.Context(), cmd, "secret"); err != nil || reply.Code != "" {
				t.Fatalf("%T: %s, %v", cmd, reply.Code, err)
			}
		}
		r.ends(s, exit.OK)
	}
	r.script("laptop", exit.Usage, "login", "")
	for _, line := range []string{"login --browser", "delete-account --yes --browser"} {
		s := r.sit("laptop", line)
		s.see("Waiting")
		s.press("\x03")
		r.ends(s, exit.Interrupted)
		approve(r.sit("laptop", line))
	}
	r.script("laptop", exit.NoSuch, "login ada --password-stdin", "no such user")
}

// Somebody with company sign-in is led to the browser by parley login and by 2|NAME, and deletes the
// account without a password.
func TestTerminalOfALinkedAccount(t *testing.T) {
	tier.Nightly(t, "signin")
	r := newSignInRoom(t)
	provider := oidctest.Start()
	defer provider.Close()
	provider.Add("cy", nil)
	home := r.servers.nodes[0].home
	options := openid.Options{Page: "http://localhost", SecretMark: openid.Fingerprint(oidctest.ClientSecret)}
	ok(t, os.WriteFile(filepath.Join(home, openid.SecretFile), []byte(oidctest.ClientSecret), 0o600))
	r.operate(chat.Set{Name: "login-policy", Value: "multi"})
	r.operate(chat.SetProvider{Provider: chat.Provider{Issuer: provider.Issuer, ClientID: "parley", Everybody: true,
		Options: options.String(), Epoch: 1}})
	proof := openid.NewProof()
	redirect, err := operator.QuerySSO(t.Context(), home, &wire.ProviderRequest{Challenge: proof.Challenge()})
	ok(t, err)
	proof.Code = provider.Code(redirect.GetAddress(), "cy")
	browser := realnettest.NewPerson("cy", "", r.servers.addresses())
	defer browser.Close()
	inBrowser := func(cmd chat.Command, way chat.Way, proof string) {
		browser.Secrets.Way = way
		browser.Secrets.Proof = proof
		if reply, err := browser.Command(t.Context(), cmd); err != nil || reply.Code != "" {
			t.Fatalf("%T: %s, %v", cmd, reply.Code, err)
		}
	}
	approve := func(s *sitter, done string) {
		s.see("http://localhost/approve")
		code, _ := chat.ParseApprovalCode(codeText.FindString(s.see("Waiting")))
		inBrowser(chat.ApproveDevice{Code: code}, chat.ByPassword, "")
		s.see(done)
	}
	inBrowser(chat.SignIn{Name: "cy"}, chat.ByProvider, proof.JSON())
	r.operate(chat.SetRole{Name: "cy", Admin: true})

	r.script("one", exit.Refused, "login cy --password-stdin", "--browser")
	approve(r.sit("one", "login"), "signed in as cy")
	r.script("one", exit.Refused, "passwd", "has no password")
	approve(r.sit("one", "user reset-factors ada"), "Reset ada's 2FA")
	s := r.sit("two", "")
	s.answer(askDoor, "2|cy")
	s.answer("Password: ", "")
	approve(s, render.LoginDone)
	s.answer("shows all commands", "\\delete")
	s.answer(render.AskDelete, "y")
	s.answer("Password: ", "")
	approve(s, render.AccountDeleted)
}

// A message that waits in the outbox when its session ends is kept for the account, and sent once when
// its author says so.
func TestUnsentMessageSurvivesItsSession(t *testing.T) {
	tier.Slow(t)
	r := newSignInRoom(t)
	for _, next := range []string{"login ada --password-stdin", "line mode"} {
		r.servers.stop()
		s := r.sit("desk", "--timeout 2s") // no server is there to wait for
		s.answer("shows all commands", "@ada before "+next)
		s.answer("pending", "\\quit")
		r.ends(s, exit.Unknown)
		ok(t, r.servers.start())
		r.operate(chat.EndDevices{Name: "ada", All: true})
		if next == "line mode" {
			s = r.sit("desk", "")
			s.answer(askDoor, "2|ada")
			s.answer("Password: ", "secret")
			s.see("unsent: send ada  before " + next)
			s.answer("discard it", `\outbox`)
			s.see("unsent: send ada  before " + next)
		} else {
			r.script("desk", exit.OK, next, "unsent: send ada  before "+next)
		}
		r.script("desk", exit.OK, "outbox", "before "+next)
		r.script("desk", exit.OK, "outbox resend", "before "+next)
		r.script("desk", exit.OK, "outbox resend", "no unsent messages")
		if history := r.script("desk", exit.OK, "history ada", ""); strings.Count(history, "before "+next) != 1 {
			t.Fatalf("the history is:\n%s", history)
		}
	}
}
