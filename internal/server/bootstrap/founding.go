// Package bootstrap is the state machine that bootstraps a cluster from servers that all start with the same command. It
// decides when creating the cluster is safe.
//
// Each founder has a fixed position in a list, and a volume that may be lost and replaced with an empty one. The first
// founder runs three rounds, each of which needs a response from all other founders:
//
//  1. Discover. Each founder identifies its volume and reports that it is empty.
//  2. Promise. Each of those volumes, if it is still empty, permanently promises to accept a cluster only from the
//     first founder's current volume.
//  3. Create. The first founder saves the new cluster and sends it to those volumes. The first founder is the last to
//     become a server.
//
// The first two rounds prove that all volumes were empty at the same moment, and the promises reject a delayed Create
// from a first volume that has since been lost. As a result, no second cluster is created while any volume of the first
// cluster is still in place. A volume that replaces a lost one never receives the cluster and must join as a new
// member. Package sim/internal/bootstrapsearch checks both properties.
package bootstrap

import (
	"fmt"
	"slices"
	"time"
)

// maxFounders is the maximum number of founders.
const maxFounders = 7

const (
	roundEvery = 500 * time.Millisecond
	never      = time.Duration(1<<63 - 1)
)

// Volume is a random, non-zero ID that distinguishes one empty data directory from all others.
type Volume uint64

// Config is the configuration of a Machine, which never changes.
type Config struct {
	Place, Founders int    // this founder's zero-based position in the list, and the list's length
	Cluster         string // the cluster to create, as encoded by the caller; new on every start
}

// State is what a founder stores on its volume until the volume contains a server. The caller saves the initial State,
// in which only Volume is set.
type State struct {
	Volume   Volume
	Promised Volume              // the first founder's volume, once this founder has promised
	Cluster  string              // on the first founder: the cluster, once all have promised
	Volumes  [maxFounders]Volume // the volumes that receive Cluster, by position
}

// Round is the protocol round that a Request belongs to.
type Round uint8

// The rounds, in order.
const (
	Discover Round = iota + 1
	Promise
	Create
)

// Input is Tick, Request, Responses or Saved.
type Input interface{ input() }

// Tick tells the machine that time has passed.
type Tick struct{}

// Request is a message from one founder to another. It may be delayed or lost.
type Request struct {
	Round    Round
	Place    int    // the receiver's position
	From, To Volume // To is 0 in the Discover round
	Cluster  string // set only in the Create round
}

// Response is the response to a Request and describes what runs at the receiver's position. The zero Response means that
// there was no response.
type Response struct {
	Server           bool   // a server runs there instead of a Machine
	Volume, Promised Volume // the state of a founder whose volume is still empty
}

// Responses ends a round. It has one Response for each of Output.Requests, in the same order.
type Responses []Response

// Saved tells the machine that Output.Save is durable.
type Saved struct{}

func (Tick) input()      {}
func (Request) input()   {}
func (Responses) input() {}
func (Saved) input()     {}

// Output lists the I/O that the caller must perform. Step overwrites it.
type Output struct {
	Save     *State    // make this state durable; the next input must be Saved
	Requests []Request // send these, and pass Responses once each has a response or has timed out
	Response Response  // the response to the last Request, unless Save is set
	Create   string    // create this founder's server for this cluster; the machine is then finished
}

// Machine is the state machine of one founder whose volume contains no server. It can be copied and compared.
type Machine struct {
	cfg               Config
	state             State
	discoveredVolumes [maxFounders]Volume // the volumes reported in the last Discover round
	round             Round               // the round that is waiting for responses, or 0
	nextAt            time.Duration
}

// New returns the machine for a volume's last saved state.
func New(cfg Config, state State) Machine {
	if cfg.Place < 0 || cfg.Place >= cfg.Founders || cfg.Founders > maxFounders || state.Volume == 0 {
		panic(fmt.Sprintf("founder %d of %d with volume %d", cfg.Place, cfg.Founders, state.Volume))
	}
	return Machine{cfg: cfg, state: state}
}

// Deadline returns the time at which the machine next needs a Tick.
func (m *Machine) Deadline() time.Duration {
	if m.round != 0 {
		return never
	}
	return m.nextAt
}

// Step processes one input.
func (m *Machine) Step(now time.Duration, in Input, out *Output) {
	*out = Output{}
	switch in := in.(type) {
	case Tick:
		if now >= m.Deadline() {
			m.startRound(out)
		}
	case Responses:
		m.nextAt = now + roundEvery
		m.endRound(in, out)
	case Request:
		m.handleRequest(in, out)
	case Saved:
		out.Response = m.currentResponse()
	}
}

// ---- Sending requests. Every founder runs the Discover round, so that each can tell its operator what it is waiting for.

func (m *Machine) startRound(out *Output) {
	if m.state.Cluster != "" {
		m.sendRound(Create, m.state.Volumes, out)
		return
	}
	m.sendRound(Discover, [maxFounders]Volume{}, out)
}

func (m *Machine) sendRound(round Round, volumes [maxFounders]Volume, out *Output) {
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

func (m *Machine) endRound(answers Responses, out *Output) {
	round := m.round
	m.round = 0
	switch {
	case m.cfg.Place != 0:
	case round == Discover && !slices.ContainsFunc(answers, m.blocksBootstrap):
		for i, a := range answers {
			m.discoveredVolumes[i+1] = a.Volume
		}
		m.sendRound(Promise, m.discoveredVolumes, out)
	case round == Promise && m.allPromised(answers):
		m.state.Cluster = m.cfg.Cluster
		m.state.Volumes = m.discoveredVolumes
		out.Save = new(m.state)
	case round == Create && m.allHaveCluster(answers):
		out.Create = m.state.Cluster
	}
}

// blocksBootstrap reports whether a response in the Discover round prevents this founder from proceeding.
func (m *Machine) blocksBootstrap(a Response) bool {
	return a.Volume == 0 || (a.Promised != 0 && a.Promised != m.state.Volume)
}

func (m *Machine) allPromised(answers Responses) bool {
	for i, a := range answers {
		if a.Volume != m.discoveredVolumes[i+1] || a.Promised != m.state.Volume {
			return false
		}
	}
	return true
}

// allHaveCluster reports whether every other founder either runs a server or has lost its volume. Until then, the first
// founder must not become a server, because a server can't send the cluster to the others.
func (m *Machine) allHaveCluster(answers Responses) bool {
	for i, a := range answers {
		lost := a.Volume != 0 && a.Volume != m.state.Volumes[i+1]
		if !a.Server && !lost {
			return false
		}
	}
	return true
}

// ---- Handling requests.

func (m *Machine) handleRequest(r Request, out *Output) {
	switch meant := r.To == m.state.Volume; {
	case r.Place != m.cfg.Place: // a stale name resolved to this founder's address
	case meant && r.Round == Promise && m.state.Promised == 0:
		m.state.Promised = r.From
		out.Save = new(m.state)
	case meant && r.Round == Create && r.From == m.state.Promised:
		out.Create = r.Cluster
	default:
		out.Response = m.currentResponse()
	}
}

func (m *Machine) currentResponse() Response {
	return Response{Volume: m.state.Volume, Promised: m.state.Promised}
}
