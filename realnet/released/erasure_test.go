package released

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// erasing is a server of today in this process, with a Go client bob, and a released device of ada.
type erasing struct {
	*realnettest.Cluster
	t   *testing.T
	ada person
	bob *realnettest.Person
}

func startErasing(t *testing.T, r release, maxQueue int) *erasing {
	old := r.commands(t)
	r.promised(t, programsWork)
	settings := realnettest.Settings()
	settings.OpenAuth = true
	settings.MaxQueue = maxQueue
	e := &erasing{Cluster: realnettest.Start(t, realnettest.Options{Size: 1, Settings: &settings}), t: t}
	e.ada = person{t: t, version: old, home: filepath.Join(t.TempDir(), "ada"), servers: e.Addresses()}
	e.ada.parley("signup", "ada")
	e.bob = e.signUp("bob")
	e.ada.parley("read")
	return e
}

func (e *erasing) signUp(name string) *realnettest.Person {
	p := realnettest.NewPerson(name, "", e.Addresses())
	e.t.Cleanup(p.Close)
	p.Signup(e.t)
	return p
}

func (e *erasing) do(p *realnettest.Person, cmd chat.Command) chat.Result {
	e.t.Helper()
	r, err := p.Command(e.t.Context(), cmd)
	if err != nil || r.Code != "" {
		e.t.Fatalf("%+v: %q, %v", cmd, r.Code, err)
	}
	return r.Result
}

func (e *erasing) operate(cmd chat.Command) {
	e.t.Helper()
	if _, err := realnet.Operate(e.t.Context(), e.Dir(0), cmd); err != nil {
		e.t.Fatalf("%+v: %v", cmd, err)
	}
}

// say has bob send texts, each in braces.
func (e *erasing) say(to string, texts ...string) {
	for _, text := range texts {
		e.bob.Say(e.t, to, "{"+text+"}")
	}
}

// expireAll has retention erase all that bob has in these conversations, and turns it off again.
func (e *erasing) expireAll(conversations ...string) {
	e.operate(chat.SetRetention{Cluster: true, Seconds: 1})
	for _, with := range conversations {
		e.Until("the expiry in "+with, func() bool {
			r, err := e.bob.Query(e.t.Context(), replica.History{With: with})
			return err == nil && r.Thread != nil && r.Thread.First > r.Thread.Last
		})
	}
	e.operate(chat.SetRetention{Cluster: true})
}

// shows demands that a command of ada's ends well, and prints exactly these of bob's texts, in this order.
func (e *erasing) shows(command string, texts ...string) string {
	e.t.Helper()
	out := e.ada.parley(strings.Fields(command)...)
	var got []string
	for _, part := range strings.Split(out, "{")[1:] {
		text, _, _ := strings.Cut(part, "}")
		got = append(got, text)
	}
	if fmt.Sprint(got) != fmt.Sprint(texts) {
		e.t.Errorf("parley %s shows %q, want %q:\n%s", command, got, texts, out)
	}
	return out
}

// A released device goes on when waiting messages expire, and reads conversations that begin above number 1.
func TestReleasedDeviceAfterExpiry(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		e := startErasing(t, r, 100)
		e.say("ada", "old 1", "old 2")
		e.say("#general", "old 3")
		e.do(e.bob, chat.Edit{In: chat.Where{Name: "ada"}, Seq: 1, Body: "{old 4}"})
		e.expireAll("ada", "#general")
		e.shows("history bob")
		e.say("ada", "a", "b")
		e.say("#general", "c")
		contains(t, e.shows("read", "a", "b", "c"), "erased")
		e.shows("read")
		e.shows("history bob --limit 0", "a", "b")
		e.shows("history bob --before 4", "a")
		e.shows("history bob --before 2")
		e.shows("read bob --since 1", "a", "b")
		e.ada.parley("send", "bob", "it goes on")
		if r.Level >= chat.Rooms {
			e.shows("history #general --limit 0", "c")
			e.shows("search old")
			e.ada.parley("mark", "read", "bob")
			e.ada.parley("unread")
		}
	})
}

// A released device fetches by number what a catch-up names. It goes on, and repeats nothing, whether all of that is
// erased or a part.
func TestReleasedDeviceCatchesUpAfterExpiry(t *testing.T) {
	tier.Nightly(t, "promises")
	for name, more := range map[string]bool{"all": false, "a part": true} {
		t.Run(name, func(t *testing.T) {
			eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
				e := startErasing(t, r, 8)
				for code := ""; code == ""; { // with a full queue, her own messages and the room's wait for catch-ups
					r, err := e.bob.Command(t.Context(), chat.Send{To: "ada", Body: "{old}"})
					if code = r.Code; err != nil || (code != "" && code != string(chat.QueueFull)) {
						t.Fatal(code, err)
					}
				}
				e.say("#general", "old")
				e.bob = e.signUp("cy") // bob's own queue is full too
				e.ada.parley("send", "cy", "mine")
				e.ada.parley("send", "cy", "mine")
				e.expireAll("ada", "#general")
				if more {
					e.ada.parley("send", "cy", "mine")
				}
				e.operate(chat.Set{Name: "max-queue", Value: "100"})
				if more {
					e.say("ada", "a", "b")
					e.shows("read", "a", "b")
				}
				e.shows("read")
				e.say("ada", "c")
				e.shows("read", "c")
			})
		})
	}
}

// It also fetches the messages that a deleted account has not received.
func TestReleasedDeviceHearsOfErasedUndeliverables(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		e := startErasing(t, r, 100)
		cy := e.signUp("cy")
		e.ada.parley("send", "cy", "never read")
		e.do(cy, chat.DeleteAccount{})
		e.say("ada", "old") // it expires no earlier than hers
		e.expireAll("ada")
		e.say("ada", "a")
		e.shows("read", "a")
		e.shows("read")
	})
}

// A released device shows nothing of a removed message, a deleted room or an erased author, and goes on.
func TestReleasedDeviceAfterModeration(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		e := startErasing(t, r, 100)
		e.operate(chat.SetRole{Name: "bob", Admin: true})
		ops := chat.Where{Name: "#ops"}
		eve := e.signUp("eve")
		room := e.do(e.bob, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops}).Conversation
		e.do(e.bob, chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "ada"})
		e.say("#ops", "seen")
		e.shows("read", "seen")

		e.say("#ops", "in the room")
		rude := eve.Say(t, "#general", "{removed}").Result.Seq
		eve.Say(t, "ada", "{erased}")
		e.do(e.bob, chat.RemoveMessage{In: chat.Where{Name: chat.General}, Seq: rude})
		e.do(e.bob, chat.DeleteRoom{Room: room, Name: "#ops"})
		if r.Level >= chat.Teams {
			contains(t, e.shows("history #general"), "removed by bob")
		} else if r.Level >= chat.Rooms {
			contains(t, e.shows("history #general"), "taken back")
		}
		e.do(eve, chat.DeleteAccount{Erase: true})
		e.say("ada", "a")
		e.shows("read", "a")
		e.shows("read")

		e.do(e.bob, chat.ChangeRoom{Op: chat.CreateRoom, Room: ops})
		e.do(e.bob, chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "ada"})
		e.say("#ops", "b")
		e.shows("read", "b")
		if r.Level >= chat.Rooms {
			e.shows("history #ops", "b")
			e.ada.parley("send", "#ops", "it goes on")
			e.ada.parley("unread")
		}
	})
}

// Everybody in a release's data reads the same before level Teams is in force and after its sweep and purge, with the
// released client.
func TestUpgradeErasesNothingReadable(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.FirstLevel, func(t *testing.T, r release) {
		old := r.commands(t)
		dir := r.unpack(t)
		s := r.storedServers(t, dir)
		r.promised(t, dataOpens)
		for i := range s.Dirs {
			s.start(i, today, "--purge-after", "100ms")
		}
		s.level(today, 3)
		conversations := []string{"ada", "bob", "cleo", "dan"}
		if r.Level >= chat.Rooms {
			conversations = append(conversations, "#general", "#ops", "#secret", "#old:25")
		}
		readAll := func() (all string) {
			for _, home := range []string{"home-ada", "home-bob", "home-cleo"} {
				for _, with := range conversations {
					all += person{t: t, version: old, home: filepath.Join(dir, home),
						servers: s.Addresses}.try("history", with, "--limit", "0").Stdout
				}
			}
			return all
		}
		person{t: t, version: old, home: filepath.Join(dir, "home-ada"), servers: s.Addresses}.parley("outbox", "retry")
		before := readAll()
		realnettest.Until(t, "the upgrade", func() bool { // it is refused until all servers have been heard
			level, _ := realnet.UpgradeCluster(t.Context(), s.Dirs[0])
			return level >= uint32(chat.Teams)
		})
		for i := range s.Dirs {
			s.awaitPurge(i)
		}
		if after := readAll(); after != before || strings.Count(before, "\n") < 40 {
			t.Errorf("before the upgrade people read\n%s\nand now\n%s", before, after)
		}
	})
}

func (s *servers) awaitPurge(i int) {
	keys, err := realnet.ReadKeys(s.Dirs[i])
	if err != nil {
		s.t.Fatal(err)
	}
	realnettest.Until(s.t, "the sweep and the purge", func() bool {
		st, _ := keys.AskStatus(s.t.Context(), s.Addresses[i]) // without an answer it is asked again
		e := st.GetErasure()
		return st.GetLevel() >= uint32(chat.Teams) && e != nil && !e.Blanking && e.Purged == e.Last
	})
}
