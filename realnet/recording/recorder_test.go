package recording

import (
	"errors"
	"io"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/realnet/client"
)

type closer struct{ io.Writer }

func (closer) Close() error { return nil }

func at(pos uint64, res chat.Result) replica.Reply {
	return replica.Reply{Class: session.Applied, Pos: replica.Pos{Epoch: 1, Index: raft.Index(pos)}, Result: res}
}

// reused is the answer to a Void that came too late: the command's own position and result.
func reused(pos uint64, res chat.Result) replica.Reply {
	r := at(pos, res)
	r.Class, r.Code, r.Replayed = session.Rejected, string(session.SeqReused), true
	return r
}

var (
	signup = chat.Signup{Name: "ada"}
	send   = chat.Send{To: "ada", Body: "hi"}
	sent   = chat.Result{Members: [2]chat.UID{5, 5}, Seq: 1}
	page   = replica.Reply{Class: session.Applied, Pos: replica.Pos{Epoch: 1, Index: 9}, Thread: &replica.Thread{Last: 1,
		Messages: []chat.Message{{Index: 6, Seq: 1, Author: 5, Body: "hi"}}}}
	empty = replica.Reply{Class: session.Applied, Pos: replica.Pos{Epoch: 1, Index: 9}, Thread: &replica.Thread{}}
	read  = replica.History{Members: [2]chat.UID{5, 5}, Limit: 10}
)

// What a client observed becomes a history that passes; want stands in it once each.
func TestRecord(t *testing.T) {
	begin := []client.Observation{
		{Kind: client.Called, Op: 1, DSeq: 1, Command: signup},
		{Kind: client.Tried, Op: 1, DSeq: 1},
		{Kind: client.Answered, Op: 1, DSeq: 1, Reply: at(5, chat.Result{UID: 5})},
		{Kind: client.Called, Op: 2, DSeq: 2, Command: send},
	}
	lookAfter := func(r replica.Reply) []client.Observation {
		return []client.Observation{{Kind: client.Called, Op: 90, Query: read}, {Kind: client.Answered, Op: 90, Reply: r}}
	}
	void := client.Observation{Kind: client.Called, Op: 8, DSeq: 2, Command: chat.Void{}}
	unsettled := client.Observation{Kind: client.Unsettled, Op: 2, DSeq: 2, Why: "timeout"}
	resolved := `"e":"resolved","id":2,"t":T,"pos":6,"conv":[5],"seq":1`
	for _, test := range []struct {
		name string
		then []client.Observation
		last replica.Reply
		want string
	}{
		{"answered", []client.Observation{{Kind: client.Answered, Op: 2, DSeq: 2, Reply: at(6, sent)}}, page, `"e":"ok","id":2`},
		{"failed", []client.Observation{{Kind: client.Failed, Op: 2, DSeq: 2, Why: "E_UNAVAILABLE"}}, empty, `"e":"fail","id":2`},
		{"unknown, and it happened", []client.Observation{unsettled}, page, `"e":"info","id":2`},
		{"unknown, and it never happened", []client.Observation{unsettled}, empty, `"e":"info","id":2`},
		{"late", []client.Observation{unsettled, {Kind: client.LateAnswer, DSeq: 2, Reply: at(6, sent)}}, page, resolved},
		{"taken up again and answered", []client.Observation{unsettled,
			{Kind: client.Called, Op: 5, DSeq: 2, Command: send},
			{Kind: client.Unsettled, Op: 5, DSeq: 2, Why: "timeout"},
			{Kind: client.Called, Op: 6, DSeq: 2, Command: send},
			{Kind: client.Answered, Op: 6, DSeq: 2, Reply: at(6, sent)}}, page, resolved},
		{"taken up again and never to happen", []client.Observation{unsettled,
			{Kind: client.Called, Op: 5, DSeq: 2, Command: send},
			{Kind: client.Failed, Op: 5, DSeq: 2, Why: "E_VOIDED"}}, empty, `"e":"resolved","id":2,"t":T,"never":true`},
		{"voided", []client.Observation{unsettled, void,
			{Kind: client.Answered, Op: 8, DSeq: 2, Reply: at(7, chat.Result{})}}, empty, `"e":"resolved","id":2,"t":T,"never":true`},
		{"voided too late", []client.Observation{unsettled, void,
			{Kind: client.Answered, Op: 8, DSeq: 2, Reply: reused(6, sent)}}, page, resolved},
		{"voided too late while it was under way", []client.Observation{void,
			{Kind: client.Answered, Op: 2, DSeq: 2, Reply: reused(6, sent)},
			{Kind: client.Answered, Op: 8, DSeq: 2, Reply: reused(6, sent)}}, page, `"e":"ok","id":2,"t":T,"pos":6,"conv":[5],"seq":1`},
		{"voided too late, heard of late", []client.Observation{unsettled,
			{Kind: client.LateAnswer, DSeq: 2, Reply: reused(6, sent)}}, page, resolved},
		{"a void of unknown outcome", []client.Observation{unsettled, void,
			{Kind: client.Unsettled, Op: 8, DSeq: 2, Why: "timeout"}}, page, `"e":"info","id":8`},
		{"the number was used for something else", []client.Observation{
			{Kind: client.Answered, Op: 2, DSeq: 2, Reply: reused(6, sent)}}, empty, `"e":"err","id":2,"t":T,"pos":6,"code":"E_SEQ_REUSED"`},
		{"reads without an answer", []client.Observation{
			{Kind: client.Called, Op: 4, Query: replica.List{Limit: 10}},
			{Kind: client.Unsettled, Op: 4, Why: "timeout"}}, empty, `"e":"fail","id":4`},
		{"what has no word is left out", []client.Observation{
			{Kind: client.Called, Op: 3, Query: replica.Whoami{}}, {Kind: client.Answered, Op: 3},
			{Kind: client.Acked, Feed: 9, N: 1}, {Kind: client.FeedClosed, Feed: 9}}, empty, `"e":"end"`},
	} {
		t.Run(test.name, func(t *testing.T) {
			var out strings.Builder
			r := New(closer{&out}, lin.LoginExclusive, "c-1")
			for _, o := range append(append(begin[:len(begin):len(begin)], test.then...), lookAfter(test.last)...) {
				o.Device = session.DeviceID{1}
				r.Observe(o)
			}
			if err := r.Close(); err != nil {
				t.Fatal(err)
			}
			h, err := lin.Read(strings.NewReader(out.String()))
			if err != nil {
				t.Fatalf("%v\n%s", err, out.String())
			}
			if report := lin.Check(h, lin.Options{}); report.Verdict != lin.Pass {
				t.Errorf("%s\n%s", report, out.String())
			}
			if n := strings.Count(timeless(out.String()), test.want); n != 1 {
				t.Errorf("%s stands there %d times, want once\n%s", test.want, n, out.String())
			}
		})
	}
}

// timeless replaces each time by T.
func timeless(text string) string {
	var b strings.Builder
	for {
		before, after, found := strings.Cut(text, `"t":`)
		b.WriteString(before)
		if !found {
			return b.String()
		}
		b.WriteString(`"t":T`)
		text = strings.TrimLeft(after, "0123456789")
	}
}

// A process of the history has one operation at a time; one whose operation never ended is not used
// again. The reader of histories sees to both, so here it only has to accept.
func TestProcesses(t *testing.T) {
	var out strings.Builder
	r := New(closer{&out}, lin.LoginExclusive, "c-1")
	for i := range uint64(9) {
		r.Observe(client.Observation{Kind: client.Called, Op: i + 1, DSeq: i + 1, Command: send})
		kind := []client.ObservationKind{client.Answered, client.Unsettled, client.Tried}[i%3]
		r.Observe(client.Observation{Kind: kind, Op: i + 1, DSeq: i + 1})
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := lin.Read(strings.NewReader(out.String())); err != nil {
		t.Errorf("%v\n%s", err, out.String())
	}
	if !strings.Contains(out.String(), `"id":9,"p":6,`) { // five stay busy or retired
		t.Errorf("processes are not used again:\n%s", out.String())
	}
}

// A sign-in by email address is checked as a sign-in to the account in its response, and the address is not recorded.
func TestSignInByAddress(t *testing.T) {
	var out strings.Builder
	r := New(closer{&out}, lin.LoginExclusive, "c-1")
	refused, other := session.DeviceID{2}, session.DeviceID{3}
	elsewhere := at(6, chat.Result{Code: chat.LoggedInElsewhere})
	elsewhere.Class = session.Rejected
	elsewhere.Code = string(chat.LoggedInElsewhere)
	for _, o := range []client.Observation{
		{Kind: client.Called, Op: 1, DSeq: 1, Command: signup},
		{Kind: client.Answered, Op: 1, DSeq: 1, Reply: at(5, chat.Result{UID: 5})},
		{Kind: client.Called, Op: 2, DSeq: 1, Device: refused, Command: chat.Login{Name: "ann@example.org"}},
		{Kind: client.Answered, Op: 2, DSeq: 1, Device: refused, Reply: elsewhere},
		{Kind: client.Called, Op: 3, DSeq: 1, Device: other, Command: chat.Login{Name: "ann@example.org", Takeover: true}},
		{Kind: client.Answered, Op: 3, DSeq: 1, Device: other, Reply: at(7, chat.Result{UID: 5, Epoch: 2})},
	} {
		r.Observe(o)
	}
	for n := range uint64(20) { // the checker gives no verdict if too many calls are rejected
		r.Observe(client.Observation{Kind: client.Called, Op: 4 + n, DSeq: 2 + n, Device: other, Command: chat.Void{}})
		r.Observe(client.Observation{Kind: client.Answered, Op: 4 + n, DSeq: 2 + n, Device: other, Reply: at(8+n, chat.Result{})})
	}
	if err := r.Close(); err != nil {
		t.Fatal(err)
	}
	h, err := lin.Read(strings.NewReader(out.String()))
	if err != nil {
		t.Fatal(err)
	}
	if report := lin.Check(h, lin.Options{}); report.Verdict != lin.Pass || strings.Contains(out.String(), "@") {
		t.Errorf("%v\n%s", report, out.String())
	}
}

// A recording that cannot be written ends with an error, not in silence.
func TestFailingWriter(t *testing.T) {
	r := New(closer{failingWriter{}}, lin.LoginExclusive, "c-1")
	r.Observe(client.Observation{Kind: client.Called, Op: 1, DSeq: 1, Command: chat.Logout{}})
	if err := r.Close(); err == nil || !strings.Contains(err.Error(), "disk full") {
		t.Errorf("close: %v", err)
	}
}

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, errors.New("disk full") }
