package report

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"parley/core/raft"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/shrink"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// The page of a run. What is on it stands here as data, and the files in the folder page show it. All of
// it goes into one file that needs no network. Whatever a history says is shown as text: the data is JSON
// in which no "<" stands, and the script makes text nodes of it, never HTML.

// WriteReport writes a page that shows a run, failed or not, and needs nothing else: no network, no other file.
func WriteReport(w io.Writer, c *Case) error {
	data, err := Picture(c)
	if err != nil {
		return err
	}
	return writePage(w, json.RawMessage(data), "report.js", "", reportPolicy)
}

// Picture returns all that the page shows of a run, as JSON.
func Picture(c *Case) ([]byte, error) {
	porcupine, err := c.porcupinePage()
	if err != nil {
		return nil, fmt.Errorf("draw Porcupine's picture: %w", err)
	}
	p := c.picture()
	p.Porcupine = porcupine
	return json.Marshal(p)
}

// picture is all that the page shows.
type picture struct {
	overview
	Passed  bool          `json:"passed"`
	Checker string        `json:"checker"`
	Head    string        `json:"head"`
	Want    string        `json:"want"`
	Got     []string      `json:"got"`
	Repro   string        `json:"repro"`
	Card    string        `json:"card"`
	Plan    string        `json:"plan"`
	Sizes   [][3]any      `json:"sizes"` // what, was, now
	Tried   int           `json:"tried"`
	Passes  []shrink.Pass `json:"passes"`
	Others  []string      `json:"others"`
	Seen    []string      `json:"seen"` // accidents of the plan, in words
	Still   bool          `json:"still"`
	Lanes   []string      `json:"lanes"`
	Steps   []pageStep    `json:"steps"`
	Packets []pageMail    `json:"packets"`
	Saves   []pageSave    `json:"saves"`
	Story   []pageLine    `json:"story"`
	Here    int           `json:"here"`

	Lesson   pageLesson           `json:"lesson"`
	Names    map[string]string    `json:"names"` // of clients: ada for c0
	Outages  []pageOutage         `json:"outages"`
	Entries  []pageEntry          `json:"entries"`
	Logs     map[string][]pageLog `json:"logChanges"`
	Unstruck []pageFault          `json:"unstruck"`
}

// pageStep is a step that came to something. Places are among these steps.
type pageStep struct {
	Event uint64      `json:"e"`
	At    int64       `json:"t"` // ns
	Who   string      `json:"w"`
	Cause int         `json:"k"` // -1: none
	Cone  bool        `json:"c"`
	Dull  bool        `json:"d"` // heartbeats and the like
	Texts []string    `json:"x"`
	News  [][3]uint64 `json:"n,omitempty"` // what changed about whom: node, what, to
}

// What News are about.
const (
	newsLog    = iota // in memory
	newsDisk          // on disk
	newsCommit        // of this replica
)

type pageMail struct {
	From int    `json:"a"` // step
	To   int    `json:"b"` // step, or -1
	On   string `json:"f"`
	At   string `json:"g"`
	Kind string `json:"k"`
	Text string `json:"x"`
	Fate string `json:"z"` // ok, lost, shut, missed, double, late
}

type pageSave struct {
	On   string `json:"o"`
	From int    `json:"a"`
	To   int    `json:"b"` // -1: it never came to an end
	Fate string `json:"z"` // durable, gone, kept
	Text string `json:"x"`
}

type pageLine struct {
	Step int    `json:"a"`
	Text string `json:"x"`
}

// picturing makes a picture of a tape.
type picturing struct {
	c      *Case
	p      *picture
	place  []int // of each step of the tape among those shown; -1: not
	sent   map[mailKey][]int
	saving map[tape.Who]int
	times  []int64 // of each step of the tape
}

type mailKey struct {
	say   plan.Saying
	nth   int
	which uint64
}

func (c *Case) picture() *picture {
	p := &picture{Passed: c.Result.Failure == nil, Head: clusterSize(&c.Result), Repro: c.Repro, Card: c.Result.String(),
		Plan: string(c.Result.Plan.Encode()), Still: c.Result.Plan.Still}
	for n := range c.Result.Plan.Clients {
		p.Lanes = append(p.Lanes, tape.Client(n).String())
	}
	for n := range c.Result.Plan.Machines() {
		p.Lanes = append(p.Lanes, tape.Node(raft.ID(n+1)).String())
	}
	for _, d := range c.Result.Plan.Deviations {
		p.Seen = append(p.Seen, d.String())
	}
	c.sized(p)
	d := picturing{c: c, p: p, sent: map[mailKey][]int{}, saving: map[tape.Who]int{}, times: distinctTimes(c.Tape)}
	d.steps()
	for i := range c.Tape.Facts {
		d.fact(&c.Tape.Facts[i])
	}
	d.overview()
	d.people()
	d.logs(tape.OutlineOf(c.Tape))
	p.Lesson = lessonOf(c.Result.Plan.Note)
	p.Unstruck = d.unstruckFaults()
	if p.Passed {
		return p
	}
	p.Head, p.Got = c.headline()
	p.Checker = c.Result.Failure.Checker
	p.Want = check.Demand(p.Checker)
	p.Card = Card(c)
	for _, l := range c.Story() {
		p.Story = append(p.Story, pageLine{d.place[l.Step], l.Text})
		if l.Here {
			p.Here = d.place[l.Step]
		}
	}
	return p
}

// sized puts the plan's sizes beside those it had.
func (c *Case) sized(p *picture) {
	now := &c.Result.Plan
	was := now
	if c.Was != nil {
		was = &c.Was.Was.Plan
		p.Tried = c.Was.Tried
		p.Passes = c.Was.Passes
		for _, o := range c.Was.Others {
			p.Others = append(p.Others, o.Signature())
		}
	}
	row := func(what string, of func(p *plan.Plan) int) {
		p.Sizes = append(p.Sizes, [3]any{what, of(was), of(now)})
	}
	row("faults", func(p *plan.Plan) int { return len(p.Faults) })
	row("operations", func(p *plan.Plan) int { return len(p.Ops) })
	row("servers", func(p *plan.Plan) int { return p.Machines() })
	row("clients", func(p *plan.Plan) int { return p.Clients })
}

// steps takes those steps of the tape that came to something.
func (d *picturing) steps() {
	t := d.c.Tape
	crux := []int{len(t.Steps) - 1}
	if !d.p.Passed {
		crux = d.c.crux()
	}
	cone := t.CausalPast(crux)
	d.place = make([]int, len(t.Steps))
	for i := range t.Steps {
		d.place[i] = -1
		s := pageStep{Event: t.Steps[i].Event, At: d.times[i], Who: t.WhoOf(i).String(), Cone: cone[i], Cause: -1}
		s.Texts, s.News = d.told(i)
		s.Dull = t.Dull(i)
		if len(s.Texts) == 0 && !cone[i] {
			continue
		}
		if k := t.Cause(i); k >= 0 {
			s.Cause = d.place[k]
		}
		d.place[i] = len(d.p.Steps)
		d.p.Steps = append(d.p.Steps, s)
	}
}

// told is what a step says and changes.
func (d *picturing) told(i int) (texts []string, news [][3]uint64) {
	texts = []string{}
	who := d.c.Tape.WhoOf(i)
	facts := d.c.Tape.FactsOf(i)
	for k := range facts {
		f := &facts[k]
		if text := f.Words(); text != "" {
			if f.On.Kind != 0 && f.On != who {
				text = f.On.String() + " " + text
			}
			texts = append(texts, describe.CutTo(describe.OneLine(d.named(text)), 300))
		}
		news = append(news, newsOf(f)...)
	}
	return texts, news
}

func newsOf(f *tape.Fact) [][3]uint64 {
	if f.On.Kind != 'n' {
		return nil
	}
	n := uint64(f.On.N)
	switch f.Kind {
	case tape.FactBorn:
		return [][3]uint64{{n, newsDisk, f.M}}
	case tape.FactDied:
		return [][3]uint64{{n, newsLog, 0}, {n, newsCommit, 0}}
	case tape.FactLog:
		return [][3]uint64{{n, newsLog, f.N}}
	case tape.FactDurable:
		return [][3]uint64{{n, newsDisk, f.M}}
	case tape.FactKept:
		if f.M > 0 {
			return [][3]uint64{{n, newsDisk, f.M}}
		}
	case tape.FactCommit:
		return [][3]uint64{{n, newsCommit, f.N}}
	}
	return nil
}

// fact adds what joins two steps, or lasts.
func (d *picturing) fact(f *tape.Fact) {
	at := d.place[f.Step]
	key := mailKey{f.Say, f.Nth, f.N}
	switch f.Kind {
	case tape.FactSent:
		d.sent[key] = append(d.sent[key], len(d.p.Packets))
		d.p.Packets = append(d.p.Packets, pageMail{From: at, To: -1, On: f.On.String(), At: f.To.String(), Kind: mailKind(f.Say.Kind),
			Text: f.Packet(), Fate: [...]string{"ok", "double", "late"}[f.N]})
	case tape.FactLost:
		fate := "lost"
		if f.N == 1 {
			fate = "shut"
		}
		d.p.Packets = append(d.p.Packets, pageMail{From: at, To: -1, On: f.On.String(), At: f.To.String(), Kind: mailKind(f.Say.Kind),
			Text: f.Packet(), Fate: fate})
	case tape.FactArrived, tape.FactMissed:
		if l := d.sent[key]; len(l) > 0 {
			m := &d.p.Packets[l[0]]
			d.sent[key] = l[1:]
			m.To = at
			if f.Kind == tape.FactMissed {
				m.Fate = "missed"
			}
		}
	case tape.FactFault:
		d.p.Faults = append(d.p.Faults, d.plannedFault(f))
	case tape.FactBegun:
		d.saving[f.On] = len(d.p.Saves) + 1
		d.p.Saves = append(d.p.Saves, pageSave{On: f.On.String(), From: at, To: -1, Text: fmt.Sprintf("write %d: %s", f.N, f.Text)})
	case tape.FactDurable, tape.FactGone, tape.FactKept:
		if n := d.saving[f.On]; n > 0 {
			s := &d.p.Saves[n-1]
			s.To = at
			s.Fate = map[tape.FactKind]string{tape.FactDurable: "durable", tape.FactGone: "gone", tape.FactKept: "kept"}[f.Kind]
			d.saving[f.On] = 0
		}
	}
	d.client(f, at)
}

// client adds what clients and servers say to each other: an event at one that the other scheduled.
func (d *picturing) client(f *tape.Fact, at int) {
	if f.Kind != tape.FactTook && f.Kind != tape.FactHeard {
		return
	}
	s := &d.c.Tape.Steps[f.Step]
	if (s.Name != "request" && s.Name != "reply") || s.Cause < 0 {
		return
	}
	from := d.c.Tape.WhoOf(s.Cause)
	if from == f.On || from.Kind == 0 || d.place[s.Cause] < 0 {
		return
	}
	d.p.Packets = append(d.p.Packets, pageMail{From: d.place[s.Cause], To: at, On: from.String(), At: f.On.String(), Kind: "client",
		Text: describe.OneLine(describe.CutTo(d.named(f.Text), 80)), Fate: "ok"})
}

// mailKind sorts packets by what they are for.
func mailKind(kind string) string {
	switch {
	case strings.Contains(kind, "vote"), kind == "timeout-now", kind == "successors":
		return "election"
	case kind == "heartbeat", kind == "presence":
		return "heartbeat"
	case strings.HasPrefix(kind, "append-reply"):
		return "reply"
	case strings.HasPrefix(kind, "chunk"):
		return "snapshot"
	case strings.HasPrefix(kind, "read-index"):
		return "read"
	}
	return "append"
}
