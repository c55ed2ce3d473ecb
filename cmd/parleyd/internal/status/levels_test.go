package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/health"
	"parley/realnet/wire"
)

// mixedReplies has a letter for each server: old, new, new and pacing, hidden, or down. The first one leads.
func mixedReplies(level uint8, servers string) map[uint64]*wire.StatusReply {
	replies := map[uint64]*wire.StatusReply{}
	for i, kind := range servers {
		r := &wire.StatusReply{
			Id: uint64(i + 1), Leader: 1, Level: uint32(level), UptimeMs: 2 * health.TimeToLinkMs(0), Durable: uint64(i),
			Members: []*wire.MemberStatus{{Id: 1}, {Id: 2}, {Id: 3}}, PaceLargeRooms: kind == 'p',
			DetailsHidden: kind == 'h',
		}
		if kind == 'n' || kind == 'p' {
			r.NewestLevel = uint32(chat.NewestLevel)
		}
		if kind != 'd' {
			replies[r.Id] = r
		}
	}
	for _, r := range replies {
		for _, m := range r.Members {
			m.Linked = replies[m.Id] != nil
		}
	}
	replies[1].Role = wire.Role_ROLE_LEADER
	return replies
}

func judgeReplies(replies map[uint64]*wire.StatusReply, problems ...string) *View {
	var e health.Evidence
	for _, id := range slices.Sorted(maps.Keys(replies)) {
		e.Reports = append(e.Reports, replies[id])
	}
	return judge(e, problems...)
}

func printed(v *View, onScreen bool) (stdout, stderr string) {
	var out, notes strings.Builder
	v.onScreen = onScreen
	v.dir = cli.DirOf("here")
	_ = v.print(&out, false)
	v.printFlagConflicts(&notes)
	return out.String(), notes.String()
}

// Status names the next step of an upgrade, at a terminal and in a pipe.
func TestStatusNamesNextStepOfUpgrade(t *testing.T) {
	for servers, want := range map[string]string{
		"ooo": ": n1, n2, n3\n",
		"ono": ": n1, n3\n",
		"nnd": "first start the new version on n3\n",
		"hhh": "requires the new version on all servers",
		"nnn": "cannot be undone. To activate it now: parleyd upgrade --data here\n",
	} {
		v := judgeReplies(mixedReplies(chat.FloorLevel, servers))
		if out, notes := printed(v, true); !strings.Contains(out, want) ||
			(!v.isBrief() && !strings.Contains(out, "not compared")) || notes != "" {
			t.Errorf("%s at a terminal:\n%s%s", servers, out, notes)
		}
		out, notes := printed(v, false)
		if !strings.Contains(out, want) || !strings.Contains(out, "0000 at 1") || notes != "" {
			t.Errorf("%s in a pipe:\n%s%s", servers, out, notes)
		}
	}
}

// After the upgrade a terminal still shows the level. Standard error only warns of servers that pace differently.
func TestStatusAfterUpgrade(t *testing.T) {
	for servers, warns := range map[string]bool{"nnn": false, "ppp": false, "ppd": false, "pnp": true} {
		out, notes := printed(judgeReplies(mixedReplies(chat.NewestLevel, servers)), true)
		showsLevel := strings.Contains(strings.ReplaceAll(out, "level:", "level"), fmt.Sprintf("level %d\n", chat.NewestLevel))
		if !showsLevel || (notes != "") != warns {
			t.Errorf("%s:\n%s%s", servers, out, notes)
		}
	}
}

// A server that went back too late is named once. JSON keeps each link.
func TestStatusOfLockedOutServer(t *testing.T) {
	replies := mixedReplies(chat.NewestLevel, "nno")
	why := (&replica.OlderProgram{Level: chat.NewestLevel, MaxLevel: chat.FloorLevel, Where: "n3"}).Error()
	for id := uint64(1); id <= 2; id++ {
		replies[id].Behind = []uint64{3}
		replies[id].Members[2].LinkError = why
		replies[3].Members[id-1].LinkError = why
	}
	v := judgeReplies(replies)
	if got := v.verdict().Error(); strings.Count(got, "n3") != 1 || len(v.Wrong) != 4 {
		t.Errorf("it ends with %q, and JSON has %q", got, v.Wrong)
	}
	if out, _ := printed(v, true); strings.Contains(out, "wait") || !strings.Contains(out, "n3 locked out") {
		t.Errorf("at a terminal:\n%s", out)
	}
	if out, _ := printed(v, false); !strings.Contains(out, "n3 locked out") || !strings.Contains(out, "new version on n3") {
		t.Errorf("in a pipe:\n%s", out)
	}
}

// Status says when the last server's waiting period ends, and what else delays the automatic upgrade. Only a failed
// backup is a problem.
func TestStatusOfAutomaticUpgrade(t *testing.T) {
	const hour = 3_600_000
	for want, third := range map[string]*wire.RaiseStatus{
		"(in 1 minute)":   {AfterMs: 24 * hour, LeftMs: 1},
		"(in 90 minutes)": {AfterMs: 24 * hour, LeftMs: 3 * hour / 2},
		"(in 5 hours)":    {AfterMs: 24 * hour, LeftMs: 5*hour - 60_000},
		"(in 14 days, postponed by --upgrade-after on n3)": {AfterMs: 336 * hour, LeftMs: 335 * hour},
		"in a moment":                     {AfterMs: 72 * hour},
		"after a successful backup on n3": {AfterMs: 24 * hour, BackupError: "no\nspace"},
	} {
		replies := mixedReplies(chat.FloorLevel, "nnn")
		for _, r := range replies {
			r.Raise = &wire.RaiseStatus{AfterMs: 24 * hour}
		}
		replies[3].Raise = third
		v := judgeReplies(replies)
		for _, onScreen := range []bool{false, true} {
			if out, _ := printed(v, onScreen); !strings.Contains(out, want) {
				t.Errorf("want %q in:\n%s", want, out)
			}
		}
		if err := v.verdict(); (err != nil) != (third.BackupError != "") {
			t.Errorf("%v: %v", third, err)
		}
	}
}

// A cluster whose data is below the oldest level that serves clients is unavailable, and status says what it waits for.
func TestStatusBelowTheFloor(t *testing.T) {
	v := judgeReplies(mixedReplies(chat.Teams, "nnn"))
	if err := v.verdict(); err == nil || !strings.Contains(err.Error(), "from feature level 7 to 13") ||
		v.Verdict.State != health.Unavailable {
		t.Errorf("the state is %s, and the error is %v", v.Verdict.State, err)
	}
}

// A rolling upgrade can't start from a version before 0.9, and waiting doesn't change that.
func TestCannotStopBesideVersionBeforeTheFloor(t *testing.T) {
	replies := mixedReplies(chat.Teams, "ooo")
	replies[2].Version = "0.3.0"
	if answer := judgeReplies(replies).healthVerdict.CanStop(1, 0); answer.Yes || !answer.IsFinal {
		t.Errorf("%+v", answer)
	}
}

// A cluster that runs 0.9 below the floor must raise its level before a rolling upgrade. Both the status and the
// restart check say so.
func TestCannotStopBelowTheFloor(t *testing.T) {
	for level, mustRaise := range map[uint8]bool{chat.FloorLevel - 1: true, chat.FloorLevel: false} {
		replies := mixedReplies(level, "ooo")
		for _, r := range replies {
			r.NewestLevel = uint32(chat.FloorLevel)
		}
		v := judgeReplies(replies)
		out, _ := printed(v, true)
		answer := v.healthVerdict.CanStop(2, 0)
		if answer.IsFinal != mustRaise || strings.Contains(answer.Reason, "parleyd upgrade") != mustRaise ||
			strings.Contains(out, "raise the level to 13") != mustRaise {
			t.Errorf("at level %d: %+v\n%s", level, answer, out)
		}
	}
}

// Status asks for a backup before the level rises only if no server would take one.
func TestStatusAsksForABackupBeforeTheLevelRises(t *testing.T) {
	for _, backups := range []*wire.BackupStatus{nil, {EveryMs: 3_600_000}} {
		replies := mixedReplies(chat.FloorLevel, "nnn")
		replies[2].Backups = backups
		if out, _ := printed(judgeReplies(replies), true); strings.Contains(out, "backup create FILE") != (backups == nil) {
			t.Errorf("with the backups %v:\n%s", backups, out)
		}
	}
}
