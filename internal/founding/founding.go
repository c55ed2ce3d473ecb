// Package founding is the state machine that bootstraps a cluster from servers that all start with the same command. It
// decides when creating the cluster is safe.
//
// Each founder has a fixed position in a list, and a volume that may be lost and replaced with an empty one. The first
// founder runs three rounds, each of which needs a response from all other founders:
//
//  1. Look. Each founder identifies its volume and reports that it is empty.
//  2. Promise. Each of those volumes, if it is still empty, permanently promises to accept a cluster only from the
//     first founder's current volume.
//  3. Create. The first founder saves the new cluster and sends it to those volumes. The first founder is the last to
//     become a server.
//
// The first two rounds prove that all volumes were empty at the same moment, and the promises reject a delayed Create
// from a first volume that has since been lost. As a result, no second cluster is created while any volume of the first
// cluster is still in place. A volume that replaces a lost one never receives the cluster and must join as a new
// member. Package sim/internal/founders checks both properties.
package founding

import (
	"fmt"
	"slices"
	"time"
)

// maxFounders is the length of the longest list of founders.
const maxFounders = 7

const (
	roundEvery = 500 * time.Millisecond
	never      = time.Duration(1<<63 - 1)
)

// Volume tells an empty directory from all others. It is random, and not 0.
type Volume uint64

// Config is fixed for the life of a Machine.
type Config struct {
	Place, Founders int    // this founder's place in the list, from 0, and the list's length
	Cluster         string // the cluster to found, in the shell's encoding; a new one in each life
}

// State is what a founder keeps on its volume, until that holds a server. The shell saves the first one,
// which has only Volume.
type State struct {
	Volume   Volume
	Promised Volume              // the first founder's volume, once this one has promised
	Cluster  string              // first founder: the cluster, once all have promised
	Volumes  [maxFounders]Volume // those that get Cluster, by place
}

// Round is what a Request asks for.
type Round uint8

// The rounds, in their order.
const (
	Look Round = iota + 1
	Promise
	Create
)

// Input is Tick, Request, Answers or Saved.
type Input interface{ input() }

// Tick says that time has passed.
type Tick struct{}

// Request goes from one founder to another. It may arrive late, or never.
type Request struct {
	Round    Round
	Place    int    // of the receiver
	From, To Volume // Look has no To
	Cluster  string // of Create
}

// Answer says what is in a place. The zero Answer is silence.
type Answer struct {
	Server           bool   // a server runs there, and so no Machine does
	Volume, Promised Volume // of an empty founder
}

// Answers ends a round. It has one Answer for each of Output.Requests, in the same order.
type Answers []Answer

// Saved says that Output.Save is durable.
type Saved struct{}

func (Tick) input()    {}
func (Request) input() {}
func (Answers) input() {}
func (Saved) input()   {}

// Output is what the shell must do. Step overwrites it.
type Output struct {
	Save     *State    // make it durable; the next input must be Saved
	Requests []Request // send them, and give Answers when all are answered or given up
	Answer   Answer    // to the last Request, unless there is a Save
	Create   string    // make this place's server of that cluster; the machine has then ended
}

// Machine is one founder whose volume holds no server. It can be copied and compared.
type Machine struct {
	cfg    Config
	state  State
	seen   [maxFounders]Volume // in the last Look
	round  Round               // that waits for its answers; 0: none does
	nextAt time.Duration
}

// New returns the machine for a volume's last saved state.
func New(cfg Config, state State) Machine {
	if cfg.Place < 0 || cfg.Place >= cfg.Founders || cfg.Founders > maxFounders || state.Volume == 0 {
		panic(fmt.Sprintf("founder %d of %d with volume %d", cfg.Place, cfg.Founders, state.Volume))
	}
	return Machine{cfg: cfg, state: state}
}

// Deadline says when a Tick is next worth giving.
func (m *Machine) Deadline() time.Duration {
	if m.round != 0 {
		return never
	}
	return m.nextAt
}

// Step takes one input.
func (m *Machine) Step(now time.Duration, in Input, out *Output) {
	*out = Output{}
	switch in := in.(type) {
	case Tick:
		if now >= m.Deadline() {
			m.begin(out)
		}
	case Answers:
		m.nextAt = now + roundEvery
		m.endRound(in, out)
	case Request:
		m.asked(in, out)
	case Saved:
		out.Answer = m.answer()
	}
}

// ---- The founder that asks. All look, so that each can tell its operator what it waits for.

func (m *Machine) begin(out *Output) {
	if m.state.Cluster != "" {
		m.ask(Create, m.state.Volumes, out)
		return
	}
	m.ask(Look, [maxFounders]Volume{}, out)
}

func (m *Machine) ask(round Round, volumes [maxFounders]Volume, out *Output) {
	m.round = round
	for place := range m.cfg.Founders {
		if place != m.cfg.Place {
			out.Requests = append(out.Requests, Request{round, place, m.state.Volume, volumes[place], m.state.Cluster})
		}
	}
	if len(out.Requests) == 0 {
		m.endRound(nil, out)
	}
}

func (m *Machine) endRound(answers Answers, out *Output) {
	round := m.round
	m.round = 0
	switch {
	case m.cfg.Place != 0:
	case round == Look && !slices.ContainsFunc(answers, m.prevents):
		for i, a := range answers {
			m.seen[i+1] = a.Volume
		}
		m.ask(Promise, m.seen, out)
	case round == Promise && m.allPromised(answers):
		m.state.Cluster = m.cfg.Cluster
		m.state.Volumes = m.seen
		out.Save = new(m.state)
	case round == Create && m.allServed(answers):
		out.Create = m.state.Cluster
	}
}

// prevents reports whether an answer to Look keeps this founder from going on.
func (m *Machine) prevents(a Answer) bool {
	return a.Volume == 0 || (a.Promised != 0 && a.Promised != m.state.Volume)
}

func (m *Machine) allPromised(answers Answers) bool {
	for i, a := range answers {
		if a.Volume != m.seen[i+1] || a.Promised != m.state.Volume {
			return false
		}
	}
	return true
}

// allServed reports whether no volume waits for the cluster any more. A server could not give it out.
func (m *Machine) allServed(answers Answers) bool {
	for i, a := range answers {
		lost := a.Volume != 0 && a.Volume != m.state.Volumes[i+1]
		if !a.Server && !lost {
			return false
		}
	}
	return true
}

// ---- The founder that is asked.

func (m *Machine) asked(r Request, out *Output) {
	switch meant := r.To == m.state.Volume; {
	case r.Place != m.cfg.Place: // a name still leads to an address that this founder has now
	case meant && r.Round == Promise && m.state.Promised == 0:
		m.state.Promised = r.From
		out.Save = new(m.state)
	case meant && r.Round == Create && r.From == m.state.Promised:
		out.Create = r.Cluster
	default:
		out.Answer = m.answer()
	}
}

func (m *Machine) answer() Answer { return Answer{Volume: m.state.Volume, Promised: m.state.Promised} }
