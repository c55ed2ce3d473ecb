package restores

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/disk"
)

// cluster is the set of servers of one history. Their disks respond immediately, and their links lose no messages.
type cluster struct {
	*history
	s                      *scenario
	site                   int
	servers                []*server
	stopped                bool
	memoryRolledBack       bool // it was rolled back together with its memory
	onlyForSwitchedDevices bool // only devices that have already switched to the newest epoch can reach it
}

type server struct {
	*cluster
	id          raft.ID
	disk        *disk.Disk
	machine     *replica.Machine
	memory      machineRecording
	out         replica.Output
	clockOffset time.Duration // how far its clock is behind the scenario's time
	tickAt      time.Duration
	lag         time.Duration // delay of messages to this server
	spools      map[uint64]store.Spool
	conns       map[replica.Conn]*connection
	open        map[callID]openRequest
}

// machineRecording holds a replica's initial state and all of its inputs. Replaying them reproduces its memory.
type machineRecording struct {
	config    replica.Config
	recovered store.Recovered
	inputs    []timedInput
}

type timedInput struct {
	at time.Duration
	in replica.Input
}

// clusterImage is a VM snapshot of a cluster.
type clusterImage struct {
	committed raft.Index
	disks     []*disk.Disk
	memory    *machineRecording // the memory of its only server; nil if the servers restart from disk
}

func (v *server) String() string { return fmt.Sprintf("n%d of %v", v.id, v.history) }

// createFirstCluster starts the first cluster, and waits until it reaches its feature level.
func (s *scenario) createFirstCluster() {
	h := newHistory(0)
	settings := chat.DefaultSettings()
	settings.OpenAuth = true
	settings.SendPerSec = 0
	var disks []*disk.Disk
	for range s.voters {
		disks = append(disks, disk.New(h.chain, store.Genesis(settings)))
	}
	s.histories = append(s.histories, h)
	s.startCluster(h, 0, disks, nil)
	lacksLevel := func(v *server) bool { return v.machine.Chat().Level() < s.level || v.disk.Applied < 2 }
	if !s.runUntil(time.Minute, func() bool { return !slices.ContainsFunc(s.newest.servers, lacksLevel) }) {
		s.fail(nil, "the first cluster did not reach feature level %d", s.level)
	}
}

func (s *scenario) restoredDisks(h *history, backup *store.Held) (disks []*disk.Disk) {
	for range s.voters {
		d, err := disk.FromBackup(backup, h.chain)
		s.must(err)
		disks = append(disks, d)
	}
	return disks
}

// allCommitted reports whether every entry on every disk is committed.
func (c *cluster) allCommitted() bool {
	return !slices.ContainsFunc(c.servers, func(v *server) bool { return int(v.disk.Last()) > len(c.log) })
}

func (c *cluster) image(withMemory bool) clusterImage {
	m := clusterImage{committed: raft.Index(len(c.log))}
	for _, v := range c.servers {
		m.disks = append(m.disks, v.disk.Clone())
	}
	if v := c.servers[0]; withMemory {
		m.memory = &machineRecording{v.memory.config, v.memory.recovered, slices.Clone(v.memory.inputs)}
	}
	return m
}

// startCluster starts the servers of a history, which becomes the newest one. In a cluster of three, one server may
// have a slow link.
func (s *scenario) startCluster(h *history, site int, disks []*disk.Disk, old *machineRecording) {
	c := &cluster{history: h, s: s, site: site, memoryRolledBack: old != nil}
	s.clusters[site] = c
	s.newest = c
	var voters []raft.ID
	for i, d := range disks {
		voters = append(voters, raft.ID(i+1))
		c.servers = append(c.servers, &server{cluster: c, id: raft.ID(i + 1), disk: d, tickAt: -1,
			lag:    s.random.Between(time.Millisecond, 4*time.Millisecond),
			spools: map[uint64]store.Spool{}, conns: map[replica.Conn]*connection{}, open: map[callID]openRequest{}})
	}
	if len(disks) > 1 && s.oneIn(2) {
		c.servers[len(disks)-1].lag = s.random.Between(20*time.Millisecond, 80*time.Millisecond)
	}
	for _, v := range c.servers {
		if old != nil {
			v.resume(*old)
			continue
		}
		s.must(v.disk.Reopen())
		recovered, err := v.disk.Recover()
		s.must(err)
		v.resume(machineRecording{recovered: recovered,
			config: replica.Config{Raft: raft.Config{ID: v.id, Voters: voters, Chain: h.chain, Seed: s.random.Next()},
				Epoch: h.epoch, Level: s.level, KeepEntries: s.keepEntries, LogGrowth: 1, EffectDelay: 40 * time.Millisecond,
				HoldCalls: holdCalls}})
		for _, id := range voters {
			v.step(replica.Knows{Member: id, Level: chat.NewestLevel})
		}
	}
}

const holdCalls = 300 * time.Millisecond

// resume recreates a replica by replaying a recording. Its clock continues from the last input.
func (v *server) resume(m machineRecording) {
	var err error
	v.machine, err = replica.New(m.config.WithUnsetSafeguardsOff(), cloneRecovered(m.recovered), 0)
	v.s.must(err)
	v.memory = m
	v.clockOffset = v.s.now
	for _, step := range m.inputs {
		v.out.Reset()
		v.machine.Step(step.at, step.in, &v.out)
		v.clockOffset = v.s.now - step.at
	}
	v.step(replica.Tick{})
}

// cloneRecovered returns r with a copy of its log, which a replica may keep.
func cloneRecovered(r store.Recovered) store.Recovered {
	r.Raft.Entries = slices.Clone(r.Raft.Entries)
	return r
}

// stop shuts down a cluster, which may be nil. Responses that it has already sent are still delivered.
func (s *scenario) stop(c *cluster) {
	if c == nil {
		return
	}
	s.log(nil, "%v stops", c)
	c.stopped = true
	s.clusters[c.site] = nil
	for _, d := range s.devices {
		for _, conn := range d.conns {
			if conn != nil && conn.server != nil && conn.server.cluster == c {
				conn.close()
			}
		}
	}
}

// step passes an input to the replica, followed by its disk's responses to each step.
func (v *server) step(first replica.Input) {
	s := v.s
	for inputs := []replica.Input{first}; len(inputs) > 0 && !v.stopped && s.Failure == ""; inputs = inputs[1:] {
		if s.voters == 1 {
			v.memory.inputs = append(v.memory.inputs, timedInput{s.now - v.clockOffset, inputs[0]})
		}
		v.out.Reset()
		v.machine.Step(s.now-v.clockOffset, inputs[0], &v.out)
		if v.out.Fatal != "" {
			s.fail(nil, "%v halted unexpectedly: %s", v, v.out.Fatal)
			return
		}
		v.recordCommitted()
		v.checkOutput()
		v.send()
		inputs = append(inputs, v.useDisk()...)
	}
	if at := v.machine.Deadline(); at != v.tickAt && !v.stopped {
		v.tickAt = at
		s.after(min(max(at-(s.now-v.clockOffset), 0), time.Hour), func() {
			if v.tickAt == at {
				v.tickAt = -1
				v.step(replica.Tick{})
			}
		})
	}
}

func (v *server) send() {
	for _, m := range v.out.Sends {
		to := v.servers[m.To-1]
		v.s.after(to.lag, func() { to.step(replica.Peer{Message: &m}) })
	}
	for _, r := range v.out.Replies {
		if conn := v.conns[r.Conn]; conn != nil {
			conn.reply(r)
		}
	}
}

func (v *server) useDisk() (answers []replica.Input) {
	answer := func(in replica.Input, stop *replica.Stop) {
		if stop != nil {
			v.s.must(stop.Err)
		}
		answers = append(answers, in)
	}
	out := &v.out
	if out.Save != nil {
		saved, err := v.disk.Save(*out.Save)
		answer(replica.SaveAnswer(out.Save, saved, err))
	}
	for i := range out.Fetches {
		rows, err := v.disk.Rows(out.Fetches[i].Ranges)
		answer(replica.FetchAnswer(&out.Fetches[i], rows, err))
	}
	for _, id := range out.Exports {
		spool, err := v.disk.Export()
		v.spools[id] = spool
		answer(replica.ExportAnswer(id, spool, err))
	}
	for _, l := range out.Loads {
		data, err := v.spools[l.Spool].Load(l.Offset, l.Size)
		answer(replica.LoadAnswer(l, data, err))
	}
	for i, piece := range out.Stages {
		next, err := v.disk.Stage(piece.Snapshot, piece.Offset, piece.Data)
		answer(replica.StageAnswer(&out.Stages[i], next, err))
	}
	if out.Scrub > 0 {
		answer(replica.ScrubAnswer(v.disk.Scrub(out.Scrub)))
	}
	return answers
}

// recordCommitted appends to the history the entries that this server is the first to commit.
func (v *server) recordCommitted() {
	for commit := v.machine.Raft().Status().Commit; int(commit) > len(v.log); {
		e, ok := v.disk.Entry(raft.Index(len(v.log) + 1))
		if !ok {
			v.s.fail(nil, "%v committed entry %d before saving it", v, len(v.log)+1)
			return
		}
		added := entry{chain: e.Chain}
		if e.Kind == raft.Command {
			request, err := store.DecodeRequest(e.Data)
			v.s.must(err)
			added.request = request
		}
		if text, before := v.add(added); v.s.commands[text] != nil {
			v.s.commands[text].checkRun(v.history, before)
		}
	}
}
