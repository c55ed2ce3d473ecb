package chat

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// warned gives a warning, and says who got which message.
func (w *world) warned(topic, text string) string {
	w.t.Helper()
	if code := w.operate(Warn{Topic: topic, Text: text, Date: 7}).Code; code != OK {
		return string(code)
	}
	return w.lastTold()
}

// lastTold says who got which message from the last command.
func (w *world) lastTold() string {
	var told []string
	for _, e := range w.out.Events {
		if e.Kind == MessageEvent {
			told = append(told, w.s.ShownName(e.Account))
		}
	}
	if m := w.out.Message; m != nil {
		return fmt.Sprintf("%s to %s: %s", w.s.ShownName(m.Author), strings.Join(told, " "), m.Body)
	}
	return ""
}

// Administrators hear once of a warning and once of its end. Only those who have the role at that moment do.
func TestWarningsReachAdministratorsOnce(t *testing.T) {
	w := withRooms(t)
	room := Where{Name: WarningRoom}
	w.raiseToTeams()
	w.refused(dev("ada"), ChangeRoom{Op: CreateRoom, Room: room}, BadName)
	w.operate(SetRole{Name: "eve", Admin: false})
	equal(t, "without an administrator", w.warned("n3 down", "n3 is down"), string(NoSuchUser))
	w.operate(SetRole{Name: "ada", Admin: true})
	w.operate(SetRole{Name: "bob", Admin: true})
	equal(t, "first", w.warned("n3 down", "n3 is down"), "system to ada bob: Warning: n3 is down")
	equal(t, "unread", w.summary("ada", room).Unread, 1)
	w.operate(SetRole{Name: "eve", Admin: true})
	equal(t, "a new administrator below level Upkeep", w.lastTold(), "")
	w.operate(SetRole{Name: "eve", Admin: false})
	equal(t, "again", w.warned("n3 down", "n3 is still down"), "")
	w.refused(dev("eve"), ChangeRoom{Op: JoinRoom, Room: room}, NoSuchRoom)

	w.must(dev("ada"), ChangeRoom{Op: InviteMember, Room: room, User: "eve"})
	w.must(dev("ada"), ChangeRoom{Op: LeaveRoom, Room: room})
	w.operate(SetRole{Name: "bob", Admin: false})
	equal(t, "end", w.warned("n3 down", ""), "system to ada: Resolved: n3 is down")
	equal(t, "end again", w.warned("n3 down", ""), "")

	w.must(dev("ada"), ChangeRoom{Op: ArchiveRoom, Room: room})
	equal(t, "in a new room", w.warned("n3 down", "n3 is down"), "system to ada: Warning: n3 is down")
	equal(t, "too long", w.warned("n1 disk", strings.Repeat("x", MaxWarning+1)), string(TooLarge))
	equal(t, "no text", w.warned("n1 disk", "\xff"), string(BadText))
	w.operate(Suspend{"ada"})
	equal(t, "an end that nobody hears", w.warned("n3 down", ""), "")
	equal(t, "open", len(w.s.warnings.Warnings()), 0)
}

// Whoever becomes an administrator hears of the open warnings, in one message. The command keeps its own result.
func TestNewAdministratorHearsOfOpenWarnings(t *testing.T) {
	w := withProvider(t)
	invite := InviteHash{1}
	w.signup("ada")
	told := func(cmd Command) string {
		t.Helper()
		equal(t, "result", w.operated(cmd, OK), Result{UID: w.s.recipient("ada").uid})
		return w.lastTold()
	}
	appoint := SetRole{Name: "ada", Admin: true}
	demote := SetRole{Name: "ada"}
	equal(t, "nothing is open", told(appoint)+told(demote), "")
	w.warned("n1 disk", "the disk is full")
	w.warned("n1 backups", "backups fail")
	const first = ": Still open, repeated for a new administrator:\nWarning: the disk is full\n"
	const both = first + "Warning: backups fail"
	equal(t, "appointed", told(appoint), "system to root ada"+both)
	equal(t, "repeats", told(appoint)+told(Resume{"ada"}), "")
	equal(t, "while suspended", told(demote)+told(Suspend{"ada"})+told(appoint), "")
	equal(t, "resumed", told(Resume{"ada"}), "system to root ada"+both)

	w.operated(CreateInvite{Hash: invite, Uses: 1, LifeNs: dayNs, Admin: true}, OK)
	w.shows("bob", Signup{Name: "bob"}, Evidence{Invite: invite, Hash: "hash"}, OK)
	equal(t, "invited", w.lastTold(), "system to root ada bob"+both)
	w.operated(Set{Name: "max-body", Value: "80"}, OK)
	w.operated(CreateInvite{Hash: InviteHash{2}, Uses: 1, LifeNs: dayNs, Admin: true}, OK)
	w.shows("cy", SignIn{}, w.vouched(employee("cy"), InviteHash{2}), OK)
	equal(t, "by the provider, and too long",
		w.lastTold(), "system to root ada bob cy"+first+"`parleyd status` shows 1 more.")
}

// A warning is told when it has lasted ten minutes, and its end after one. Each letter of a script is a minute of
// looks: w has the warning, a dot does not, s is its server's silence, capitals are seen by a follower, - has no looks,
// and r restarts the watch.
func TestWarningWatch(t *testing.T) {
	for script, want := range map[string]string{
		"wwwwwwwww..wwwwwwwww":     "",
		"wwwwwwwwwwwwwwwwwwwwww..": "10m15s begins; 23m0s ends; ",
		"WWWWWWWWWWWWw":            "12m15s begins; ",
		"wwwwwwwwwwwsssss..":       "10m15s begins; 17m0s ends; ",
		"wwwwwwwwwwwr..":           "10m15s begins; 12m15s ends; ",
		"wwwwwwwwwww--..":          "10m15s begins; 14m15s ends; ",
		"wwwww-----wwwww":          "",
	} {
		watch := WarningDebouncer{Threshold: 10 * time.Minute}
		got := ""
		var l HealthSample
		for _, minute := range script {
			if minute == 'r' {
				watch = WarningDebouncer{Threshold: watch.Threshold}
				continue
			}
			for range time.Minute / watch.Interval() {
				l.Now += watch.Interval()
				l.IsLeader = minute != 'W'
				l.Problems = nil
				l.UnresponsiveServers = nil
				switch minute {
				case '-':
					continue
				case 'w', 'W':
					l.Problems = []Warn{{Topic: "n3 disk", Text: "full"}}
				case 's':
					l.UnresponsiveServers = []string{"n3"}
				}
				for _, warn := range watch.Observe(l) {
					l.OpenTopics = nil
					if warn.Text == "" {
						got += fmt.Sprint(l.Now, " ends; ")
					} else {
						l.OpenTopics = []string{warn.Topic}
						got += fmt.Sprint(l.Now, " begins; ")
					}
				}
			}
		}
		equal(t, script, got, want)
	}
}

// A long time without a majority is told once when it is over, also by a follower. A server that was only
// cut off tells nothing.
func TestOutageIsToldAfterwards(t *testing.T) {
	for _, c := range []struct {
		outage, leaderFor time.Duration
		want              int
	}{{time.Hour, time.Second, 1}, {time.Minute, time.Second, 0}, {time.Hour, time.Hour, 0}} {
		watch := WarningDebouncer{Threshold: 10 * time.Minute}
		told := 0
		for now := time.Duration(0); now < 2*time.Hour; now += watch.Interval() {
			told += len(watch.Observe(HealthSample{Now: now, NoMajority: now < c.outage, LeaderFor: c.leaderFor}))
		}
		equal(t, fmt.Sprint(c), told, c.want)
	}
}
