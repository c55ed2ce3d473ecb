package render

import (
	"bytes"
	"flag"
	"os"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	lin "parley/linearizability"
	"parley/realnet/client"
)

var rewrite = flag.Bool("rewrite", false, "write the golden files anew")

// The JSON of every type, byte for byte: a contract.
func TestJSONGolden(t *testing.T) {
	theirs := event.Event{N: 4, Pos: 10234, Kind: event.KindMessage, Me: 2, Members: [2]uint64{1, 2},
		Names: [2]string{"alice", "bob"},
		Seq:   17, From: 1, Date: 1795341662345, Body: "hi"}
	hostile := theirs
	hostile.Body = "<a>&\"\\ \x1b[2J \u009b \u202e \u2028\n世界\x7f"
	hostile.ReplyTo = 3
	hostile.Recreated = 1795341662000
	mine := theirs
	mine.From = 2
	lost := theirs
	lost.Kind = event.KindUndeliverable
	lost.To = 19
	sent := replica.Reply{Pos: replica.Pos{Epoch: 1, Index: 77},
		Result: chat.Result{Seq: 5, Date: 1795341662345, Sent: true, Chain: chat.Chain{1, 2, 3}}}
	queued := sent
	queued.Result.Sent = false
	reply := inOps(2, 3, "yes @ada")
	unsent := inOps(1, 2, "")
	notice := inOps(2, 1, "created the room")
	promoted := inOps(0, 4, "")
	reply.ReplyTo = 2
	reply.Quote = &event.Quote{From: "ada", Body: "ready?"}
	reply.Edited = true
	unsent.Kind = event.KindEdit
	unsent.Edited = true
	notice.Notice = true
	promoted.Kind = event.KindMembership
	promoted.Change = chat.OwnerEvent
	counts := lin.Counts{Checked: 7, Unknown: 2, Steps: 30, Sends: 5, SendsChecked: 4, Pages: 3, PagesChecked: 1}

	var out bytes.Buffer
	for _, v := range []any{
		EventObject(&theirs), EventObject(&hostile), EventObject(&mine), EventObject(&lost),
		SentObject("bob", sent), SentObject("bob", queued),
		PendingObject(client.PendingLine{DSeq: 8, Command: chat.Send{To: "bob", Body: "wait"}}, "pending"),
		PendingObject(client.PendingLine{DSeq: 9, Command: chat.Logout{}}, "voided"),
		AccountJSON{V: 1, T: "account", Name: "ada"},
		AccountJSON{V: 1, T: "account", Name: "ada", UID: 11, State: "logged in", Label: "laptop",
			Device: "00ff", Queued: 3},
		ConnectionObject(client.Note{Kind: client.ServerLost, Server: "n1", Trying: []string{"n2", "n3"}}),
		ConnectionObject(client.Note{Kind: client.ServerBack, Server: "n2"}),
		ConnectionObject(client.Note{Kind: client.NoMajority, Kept: 2}),
		StatusObject(&client.ServerStatus{Address: "127.0.0.1:2056", Node: 1, Role: "leader", Leader: 1, Term: 3,
			Applied: 9, Cluster: "home", Version: "0.1.0"}),
		StatusObject(&client.ServerStatus{Address: "127.0.0.1:3056", Err: os.ErrDeadlineExceeded}),
		ProblemObject(problem.Refusal(session.Rejected, "E_NO_SUCH_USER", problem.Details{Name: "bob"})),
		VersionJSON{1, "version", "0.1.0", "go1.26"},
		ReportJSON{1, "history", "h.jsonl", lin.Report{Verdict: lin.Illegal, Findings: []lin.Finding{
			{Verdict: lin.Illegal, Rule: lin.RuleSearch, Ops: []uint64{4, 3},
				Text: "a read ends too early"}}}},
		DemoJSON{1, "demo", "failover",
			"n2 leads term 2; 140 ms from the kill to the next acknowledgement", 140, 0, nil},
		EventObject(&reply), EventObject(&unsent), EventObject(&notice), EventObject(&promoted), RoomObject(opsRoom),
		MemberJSON{1, "member", "#ops", "ada", 1, "owner", false, false},
		ReportJSON{1, "porcupine", "h.jsonl",
			lin.Report{Verdict: lin.Illegal, Findings: []lin.Finding{}, Counts: counts}},
		DemoJSON{1, "demo", "history", "linearizable", 0, 9, &counts},
	} {
		if err := PrintJSON(&out, v); err != nil {
			t.Fatal(err)
		}
	}
	const path = "testdata/json.golden"
	if *rewrite {
		if err := os.WriteFile(path, out.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(out.Bytes(), want) {
		t.Errorf("JSON is\n%s\nwant\n%s", out.Bytes(), want)
	}
}

// The sample of the manual.
func TestJSONSample(t *testing.T) {
	e := event.Event{Pos: 10234, Kind: event.KindMessage, Me: 2, Members: [2]uint64{1, 2},
		Names: [2]string{"alice", "bob"},
		Seq:   17, From: 1, Date: 1795341662345, Body: "hi"}
	var out bytes.Buffer
	if err := PrintJSON(&out, EventObject(&e)); err != nil {
		t.Fatal(err)
	}
	want := `{"v":1,"t":"msg","pos":10234,"conv":"@alice","seq":17,"from":"alice","at":"2026-11-22T10:01:02.345Z","body":"hi"}` + "\n"
	if out.String() != want {
		t.Errorf("got %s want %s", out.String(), want)
	}
}
