package chat

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	linkCode   = InviteHash{1}
	inviteCode = InviteHash{2}
	rescueCode = InviteHash{3}
	guestCode  = InviteHash{4}
)

// demands are the columns of waysIn. Each begins with a member ada who has only a password, and who has got every link
// and grant with it.
var demands = []struct {
	name   string
	impose func(*world)
}{
	{"a password", func(*world) {}},
	{"her own factors", (*world).enrolAda},
	{"a required factor that she lacks", func(w *world) { w.operated(Set{"second-factor", "required"}, OK) }},
	{"her link", func(w *world) { w.linkOwn("ada") }},
	{"her link, after factors", func(w *world) {
		w.enrolAda()
		w.shows("ada", LinkProvider{}, w.vouched(employee("ada"), InviteHash{}), OK)
	}},
	{"her link, with a reset link from while it was off", func(w *world) {
		w.linkOwn("ada")
		w.operateAll(SetProvider{}, CreateReset{"ada", linkCode, dayNs}, SetProvider{acme})
	}},
	{"a required link that she lacks", func(w *world) { w.operated(Set{requireProviderName, "required"}, OK) }},
	{"the same, with factors", func(w *world) { w.enrolAda(); w.operated(Set{requireProviderName, "required"}, OK) }},
	{"the same, as a guest", func(w *world) {
		w.operateAll(Set{requireProviderName, "required"}, SetRole{Name: "ada", Guest: true})
	}},
	{"a suspension", func(w *world) { w.enrolAda(); w.operated(Suspend{"ada"}, OK) }},
}

// waysIn says whether a way opens a device under each demand: + it does, 1 it does only once, - it does not.
// The leader has found every password, code and signature right, so only Apply stands in the way. The columns are:
//
//	password | own factors, required factor | three with a link | three with a required link | suspended
var waysIn = []struct {
	opens string
	cmd   Command
	way   Way
	code  InviteHash
}{
	{"+ -- --- --+ -", Login{Name: "ada"}, ByPassword, InviteHash{}},
	{"- 1- --- --- -", Login{Name: "ada"}, ByCode, InviteHash{}},
	{"- 1- --- --- -", Login{Name: "ada"}, ByRecoveryCode, InviteHash{}},
	{"1 -1 --- --1 -", Login{Name: "ada"}, ByNewFactor, InviteHash{}},
	{"1 -- --- --1 -", Login{Name: "ada"}, BySinglePassword, InviteHash{}},
	{"+ ++ +++ +++ +", Login{Name: "bot"}, ByPassword, InviteHash{}},
	{"1 -- --- --1 -", UseReset{Name: "ada"}, ByPassword, linkCode},
	{"- 1- --- --- -", UseReset{Name: "ada"}, ByCode, linkCode},
	{"- 1- --- --- -", UseReset{Name: "ada"}, ByRecoveryCode, linkCode},
	{"1 -1 --- --1 -", UseReset{Name: "ada"}, ByNewFactor, linkCode},
	{"1 -- --- --1 -", UseReset{Name: "ada"}, ByPassword, emailedCode},
	{"- 1- --- --- -", UseReset{Name: "ada"}, ByCode, emailedCode},
	{"1 -1 --- --1 -", UseReset{Name: "ada"}, ByNewFactor, emailedCode},
	{"- -- +++ --- -", SignIn{Name: "ada"}, ByProvider, emailedCode},
	{"- -- --- --- -", SignIn{Name: "ada"}, ByPassword, rescueCode},
	{"- -- +++ --- -", SignIn{Name: "ada"}, ByProvider, InviteHash{}},
	{"- -- +++ --- -", SignIn{Name: "ada"}, ByProvider, inviteCode},
	{"+ -+ +++ +-+ -", SignIn{Name: "ada"}, ByProvider, linkCode},
	{"- 1- --- --- -", SignIn{Name: "ada"}, ByPasskey, InviteHash{}},
	{"1 -- --- --1 -", SignIn{Name: "ada", Token: Token{1}}, ByApproval, InviteHash{}},
	{"1 11 111 111 -", SignIn{Name: "ada"}, ByRescue, rescueCode},
	{"- -- --- --- -", SignIn{Name: "ada"}, ByRescue, linkCode},
	{"1 1- 111 --- 1", Signup{Name: "new"}, ByPassword, InviteHash{}},
	{"1 1- 111 --- 1", Signup{Name: "new"}, ByPassword, inviteCode},
	{"1 1- 111 111 1", Signup{Name: "new"}, ByPassword, guestCode},
	{"1 11 111 --- 1", Signup{Name: "new"}, ByNewFactor, inviteCode},
}

var adasApp = NewFactor{Seed: strings.Repeat("s", 20), Recovery: strings.Repeat("r", 10*recoveryHashLen)}

func (w *world) operateAll(commands ...Command) {
	w.t.Helper()
	for _, cmd := range commands {
		w.operated(cmd, OK)
	}
}

func (w *world) enrolAda() {
	for _, f := range []NewFactor{adasApp, {Passkey: Passkey{Credential: "ada's", Key: "key", Host: "localhost"}}} {
		w.shows("ada", AddFactor{}, Evidence{Proof: &Proof{Way: ByNewFactor, Factor: f, Challenge: w.at.Index}}, OK)
	}
}

func underDemand(t *testing.T, impose func(*world)) *world {
	w := withProvider(t)
	w.linkOwn("root")
	w.signup("ada")
	w.addEmail("ada", adasAddress)
	w.requestReset(emailedCode)
	w.provePassword("ada")
	w.must(dev("ada"), ApproveDevice{ApprovalCode{1}})
	w.must(dev("ada"), CreateSinglePassword{InviteHash{5}})
	w.operateAll(CreateBot{"bot", InviteHash{6}}, CreateReset{"ada", linkCode, dayNs})
	impose(w)
	w.operateAll(CreateInvite{Hash: inviteCode, Uses: 9, LifeNs: dayNs, Admin: true},
		CreateInvite{Hash: guestCode, Uses: 9, LifeNs: dayNs, Guest: true})
	w.operate(CreateRescue{"ada", rescueCode, dayNs})
	return w
}

// bestEvidence is what the leader gives to a caller who has all of ada's secrets.
func (w *world) bestEvidence(cmd Command, way Way, code InviteHash) Evidence {
	ev := w.evidence(DeviceID{}, cmd)
	p := &Proof{Way: way, Account: w.uid("ada"), Challenge: w.at.Index}
	switch way {
	case ByPassword:
		p = nil
	case ByProvider:
		p = w.vouched(employee("ada"), code).Proof
	case ByCode:
		_, p.Version = w.s.auth.TOTPSecret(p.Account)
		p.Counter = 1
	case ByRecoveryCode:
		p.Data = adasApp.Recovery[:recoveryHashLen]
	case ByPasskey:
		_, _, p.Version = w.s.auth.FindPasskey("ada's")
	case ByNewFactor:
		p.Factor = adasApp
	case BySinglePassword:
		_, p.Version, _ = w.s.auth.SingleUsePassword("ada", w.at.Time)
	}
	ev.Hash = "new hash"
	ev.Invite = code
	ev.Proof = p
	return ev
}

// No way in is weaker than the account demands, and what is meant for one use works once, also at a server that has
// restarted (G22).
func TestNoWayInIsWeaker(t *testing.T) {
	for column, demand := range demands {
		base := underDemand(t, demand.impose)
		for _, in := range waysIn {
			w := *base
			w.s = base.s.Clone()
			w.store = maps.Clone(base.store)
			ev := w.bestEvidence(in.cmd, in.way, in.code)
			opened := 0
			for _, from := range []DeviceID{dev("first"), dev("second")} {
				w.try(from, in.cmd, ev)
				if w.s = w.reload(); w.s.Whoami(from).Name == reflect.ValueOf(in.cmd).FieldByName("Name").String() {
					opened++
				}
			}
			if got, want := "-1+"[opened], strings.ReplaceAll(in.opens, " ", "")[column]; got != want {
				t.Errorf("%s: %T by way %d with code %d: %c (%q), want %c",
					demand.name, in.cmd, in.way, in.code[0], got, w.out.Result.Code, want)
			}
		}
	}
}

// Every way of every command that can begin a device has a row in waysIn, or is refused. No other code opens a device.
func TestEveryWayInIsListed(t *testing.T) {
	w := underDemand(t, func(*world) {})
	listed := map[string]bool{}
	for _, in := range waysIn {
		listed[fmt.Sprint(in.cmd.info().Name, in.way)] = true
	}
	for _, cmd := range commands {
		for way := Way(0); cmd.info().FirstContact && way < 17; way++ {
			if listed[fmt.Sprint(cmd.info().Name, way)] {
				continue
			}
			if way == ByPassword || cmd.info().Ways.Has(way) {
				t.Fatalf("%T can open a device by way %d: have it ask refuseEntry, and add a row to waysIn", cmd, way)
			}
			w.shows("new", cmd, Evidence{Proof: &Proof{Way: way}}, BadProof)
		}
	}
	files, _ := filepath.Glob("*.go")
	opensDevice := regexp.MustCompile(`\bs\.(open|enter)\(`)
	var callers []string
	for _, name := range slices.DeleteFunc(files, func(name string) bool {
		return strings.HasSuffix(name, "_test.go")
	}) {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for range opensDevice.FindAll(source, -1) {
			callers = append(callers, name)
		}
	}
	equal(t, "the places that open a device",
		strings.Join(callers, " "), "account.go auth_reset.go login.go login.go sso_sign_in.go")
}

// An approval, a single-use password and a rescue link end with their time, and with whatever is meant to
// shut a thief out.
func TestGrantsEnd(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*world)
		left int
	}{
		"nothing":       {func(*world) {}, 3},
		"ten minutes":   {func(w *world) { w.at.Time += recentAuthNs }, 1},
		"a day":         {func(w *world) { w.at.Time += dayNs }, 0},
		"an ended page": {func(w *world) { w.operateAll(EndDevices{Name: "ada", Device: dev("ada")}) }, 1},
		"a password":    {func(w *world) { w.must(dev("ada"), Passwd{}) }, 0},
		"a suspension":  {func(w *world) { w.operateAll(Suspend{"ada"}, Resume{"ada"}) }, 0},
	} {
		w := underDemand(t, func(*world) {})
		opened := 0
		single := w.bestEvidence(Login{Name: "ada"}, BySinglePassword, InviteHash{})
		c.end(w)
		opened += int(bit(w.try(dev("old"), Login{Name: "ada"}, single).Code == OK))
		for _, way := range []Way{ByApproval, ByRescue} {
			opened += int(bit(w.try(dev(fmt.Sprint(way)), SignIn{Token: Token{1}},
				w.bestEvidence(SignIn{}, way, rescueCode)).Code == OK))
		}
		equal(t, "grants that outlast "+name, opened, c.left)
		equal(t, "the rescue is recorded after "+name, Audit(SignIn{}, &w.out) != "", c.left > 0)
	}
}
