package health

import (
	"fmt"
	"strings"
	"testing"
	"unicode"

	"parley/core/replica"
	"parley/realnet/wire"
)

// onMachines returns one report per letter, which names the server's machine. A capital letter is a learner.
func onMachines(layout string) (rs Reports) {
	var members []*wire.MemberStatus
	for i, letter := range layout {
		id := uint64(i + 1)
		members = append(members, &wire.MemberStatus{Id: id, Address: fmt.Sprintf("10.0.0.%d:2056", id), Met: true,
			Learner: unicode.IsUpper(letter)})
		rs = append(rs, &wire.StatusReply{Id: id, Applied: 9, Machine: []byte{byte(unicode.ToLower(letter))}})
	}
	for _, r := range rs {
		r.Members = members
	}
	rs[0].Role = wire.Role_ROLE_LEADER
	return rs
}

// The loss follows from the best copy outside the machine that has a majority of the voters.
func TestWorstMachineLoss(t *testing.T) {
	type change func(Reports) Reports
	backup := func(server int, location string, ageMs int64, notes ...string) change {
		return func(rs Reports) Reports {
			rs[server].Backups = &wire.BackupStatus{Location: location, AgeMs: ageMs, Notes: notes}
			return rs
		}
	}
	edit := func(do func(Reports)) change {
		return func(rs Reports) Reports {
			do(rs)
			return rs
		}
	}
	continuous := func(lagMs int64, isRestorable bool) change {
		return edit(func(rs Reports) {
			rs[0].Backups = &wire.BackupStatus{Location: BackupsInBucket, AgeMs: 3_600_000,
				Continuous: &wire.ContinuousBackupStatus{LagMs: lagMs, Restorable: isRestorable}}
		})
	}
	lastIsDown := func(rs Reports) Reports { return rs[:len(rs)-1] }
	unidentified := edit(func(rs Reports) {
		for _, r := range rs {
			r.Machine = nil
		}
	})
	onLoopback := edit(func(rs Reports) {
		for i, m := range rs.Members() {
			m.Address = fmt.Sprintf("127.0.0.%d:2056", i+1)
		}
	})
	for _, c := range []struct {
		layout  string
		changes []change
		loss    Loss
		text    string
	}{
		{"a", nil, LosesEverything, "Losing n1's machine would lose everything, because there is no"},
		{"a", []change{backup(0, BackupsInBucket, -1)}, LosesEverything, "there is no"},
		{"a", []change{backup(0, BackupsOnDataDisk, 0)}, LosesEverything, "on that machine too"},
		{"a", []change{backup(0, BackupsOnThisMachine, 0)}, LosesEverything, "on that machine too"},
		{"a", []change{backup(0, BackupsInBucket, 11_400_000)}, LosesSinceBackup, "in S3, taken 3h10m ago."},
		{"a", []change{continuous(4000, true)}, LosesUnshipped, "Losing n1's machine would lose at most the last 15 seconds."},
		{"a", []change{continuous(90_000, true)}, LosesUnshipped, "the last 1m30s"},
		{"a", []change{continuous(4000, false)}, LosesSinceBackup, "taken 1h0m ago"},
		{"a", []change{backup(0, BackupsOnOtherDisk, 5000)}, LosesSinceBackup, "5s ago, if the backup disk survives."},
		{"a", []change{backup(0, "", 5000)}, LosesSinceBackup, "if the backup disk survives"},
		{"aB", nil, LosesUnreplicated, "not reached n2 yet."},
		{"aB", []change{edit(func(rs Reports) { rs.Members()[1].BehindMs = 90_000 })}, LosesUnreplicated, "1m30s behind"},
		{"aB", []change{edit(func(rs Reports) { rs[1].Quarantine = replica.Joining })}, LosesEverything, ""},
		{"aB", []change{lastIsDown}, LosesUnreplicated, "n2, which is not responding"},
		{"aB", []change{lastIsDown, edit(func(rs Reports) { rs.Members()[1].Met = false })}, LosesEverything, ""},
		{"aB", []change{lastIsDown, backup(0, BackupsInBucket, 0)}, LosesSinceBackup, ""},
		{"aA", nil, LosesEverything, "the machine that runs n1 and n2 would"},
		{"aaa", nil, LosesEverything, "the machine that runs n1, n2 and n3"},
		{"aaa", []change{backup(0, BackupsInBucket, 9000), backup(2, BackupsInBucket, 2000)}, LosesSinceBackup, "2s ago"},
		{"baa", nil, LosesUnreplicated, "Losing the machine that runs n2 and n3 would lose any messages"},
		{"ab", nil, LosesNothing, ""},
		{"abc", nil, LosesNothing, "Losing any one machine"},
		{"abc", []change{lastIsDown}, LosesNothing, ""},
		{"abc", []change{onLoopback}, LosesNothing, ""},
		{"aabbc", nil, LosesNothing, ""},
		{"abc", []change{unidentified}, LosesNothing, "If each server has its own machine"},
		{"abc", []change{unidentified, onLoopback}, LosesEverything, "the machine that runs"},
	} {
		rs := onMachines(c.layout)
		for _, change := range c.changes {
			rs = change(rs)
		}
		if got := rs.WorstMachineLoss(); got.Loss != c.loss || !strings.Contains(got.Text, c.text) {
			t.Errorf("%s: got %+v, want %s and %q", c.layout, got, c.loss, c.text)
		}
	}
}

// A standby is offered only if the only voter is missing, and the standby has data and doesn't hear from the voter.
func TestStandbyIsOfferedOnlyWithoutItsVoter(t *testing.T) {
	for name, c := range map[string]struct {
		layout  string
		failure Failure
		change  func(learner *wire.StatusReply)
		want    string
	}{
		"the voter is stopped":   {"aB", Refused, nil, "n2"},
		"the voter is silent":    {"aB", NoResponse, nil, "n2"},
		"the voter lacks space":  {"aB", HasNoSpace, nil, ""},
		"there are other voters": {"abcD", Refused, nil, ""},
		"the learner is new":     {"aB", Refused, func(r *wire.StatusReply) { r.Quarantine = replica.Joining }, ""},
		"the learner hears it": {"aB", NoResponse, func(r *wire.StatusReply) {
			r.Leader = 1
			r.Members[0].Linked = true
		}, ""},
	} {
		rs := onMachines(c.layout)
		learner := rs[len(rs)-1]
		if c.change != nil {
			c.change(learner)
		}
		v := Assess(Evidence{Reports: Reports{learner}, Failures: map[string]Failure{"10.0.0.1:2056": c.failure}})
		if standby, _ := v.Standby(); (standby != 0) != (c.want != "") || (standby != 0 && standby.String() != c.want) {
			t.Errorf("%s: the standby is %v, want %q", name, standby, c.want)
		}
	}
}
