package rollbacks

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/disk"
)

// A server is an idle cluster of one real replica. It is immutable: each input goes to a copy, and the result is
// cached.
type server struct {
	id uint64
	// previous is the state before the server's last entries, which a rollback or a restore may return to. It is nil for
	// the initial state.
	previous *server
	machine  *replica.Machine
	disk     *disk.Disk
	now      time.Duration

	historyOrigin
	log        []raft.Chain        // chain checksums of all entries, including compacted ones
	executedAt [maxCommands]uint64 // the entry at which each command has run, or 0
}

// historyOrigin records the restores and rollbacks that led to a history.
type historyOrigin struct {
	epoch      uint64
	dataLosses uint8 // number of rollbacks and restores so far
	rollbacks  uint8
}

// serverKey identifies a server's state. Servers with the same key are treated as equal.
type serverKey struct {
	historyOrigin
	log hash
}

// A request is a client's attempt without its attempt ID.
type request struct {
	kind          byte // a command's letter, or cancelRequest, read, attach or signUp
	dseq, through uint64
	pos           session.Pos
	anchor        session.Anchor
}

const (
	cancelRequest = 'v'
	read          = 'r'
	attach        = 'f' // subscribes to a feed
)

// An serverResponse is a server's response, together with the server's state afterwards.
type serverResponse struct {
	reply session.Reply
	from  *server
}

// serverCache memoises all states of the cluster that a search has reached, and the transitions between them. Its maps
// are never iterated, so map order can't affect determinism.
type serverCache struct {
	scope           *Scope
	byKey           map[serverKey]*server
	responses       map[requestKey]*serverResponse
	changeResults   map[clusterChange]*server
	checksumMatches map[issuedChecksum]bool
}

type requestKey struct {
	to *server
	request
}

type clusterChange struct {
	of   *server
	kind moveKind
	historyOrigin
}

type issuedChecksum struct {
	entry raft.Chain
	check uint64
}

const (
	account   = "ada"
	firstDate = 1_767_225_600_000 // in Unix milliseconds
	rowDelay  = time.Millisecond  // delay before a server saves its rows and may compact its log
)

func newServers(scope *Scope) *serverCache {
	return &serverCache{scope, map[serverKey]*server{}, map[requestKey]*serverResponse{},
		map[clusterChange]*server{}, map[issuedChecksum]bool{}}
}

// newCluster returns a new cluster without accounts.
func (all *serverCache) newCluster() *server {
	settings := chat.DefaultSettings()
	settings.OpenAuth = true
	settings.SendPerSec = 0
	v := &server{historyOrigin: historyOrigin{epoch: 1}, disk: disk.New(foundingChain(1), store.Genesis(settings))}
	v.start(all.scope.compact)
	return all.findOrAdd(v)
}

func foundingChain(epoch uint64) raft.Chain { return raft.Chain{byte(epoch)} }

// findOrAdd returns the first server that had the same log and historyOrigin as v. A request that adds no entry
// therefore leaves its server unchanged.
func (all *serverCache) findOrAdd(v *server) *server {
	key := serverKey{historyOrigin: v.historyOrigin}
	for _, chain := range v.log {
		key.log = key.log.text(string(chain[:]))
	}
	if all.byKey[key] == nil {
		v.runUntil(v.now + 3*rowDelay)
		must(v.machine.Check())
		v.id = uint64(len(all.byKey) + 1)
		all.byKey[key] = v
	}
	return all.byKey[key]
}

// sendRequest sends a request to a server, or returns the cached result.
func (all *serverCache) sendRequest(to *server, r request) *serverResponse {
	if a := all.responses[requestKey{to, r}]; a != nil {
		return a
	}
	v := to.clone()
	got := v.serve(r, all.command(r.kind))
	reply := session.Reply{DSeq: r.dseq, Class: got.Class, Code: got.Code, Leader: -1, Expected: got.Expected,
		Replayed: got.Replayed,
		Pos:      session.Pos{Epoch: got.Pos.Epoch, Index: uint64(got.Pos.Index)}, Check: got.Check}
	if i, ok := commandIndex(r.kind); ok && executed(&reply) {
		v.executedAt[i] = reply.Pos.Index
	}
	if reply.Check != 0 {
		all.checksumMatches[issuedChecksum{v.log[reply.Pos.Index-1], reply.Check}] = true
	}
	a := &serverResponse{reply, all.findOrAdd(v)}
	all.responses[requestKey{to, r}] = a
	return a
}

func executed(r *session.Reply) bool { return r.Class == session.Applied && !r.Replayed }

// signUp is the letter of the command that creates the account before the search begins.
const signUp = 's'

func (all *serverCache) command(what byte) chat.Command {
	switch {
	case what == read, what == attach:
		return nil
	case what == cancelRequest:
		return chat.Void{}
	case what == signUp, what == 'a' && all.scope.newDevice:
		return chat.Signup{Name: account, Token: chat.Token{1}}
	}
	return chat.Send{To: account, Body: string(what)}
}

// applyChange returns the server that results from a change.
func (all *serverCache) applyChange(c clusterChange) *server {
	if v := all.changeResults[c]; v != nil {
		return v
	}
	v := c.of.clone()
	v.historyOrigin = c.historyOrigin
	switch c.kind {
	case othersAppend:
		for range 2 {
			n := byte(len(v.log))
			v.call(replica.Call{Device: session.DeviceID{2, n}, DSeq: 1,
				Command: chat.Signup{Name: fmt.Sprint("other", n)}})
		}
	case restore:
		backup, err := v.disk.Snapshot()
		must(err)
		v.disk, err = disk.FromBackup(backup, foundingChain(v.epoch))
		must(err)
		v.log = v.log[:backup.Of.Mark.Index]
		v.start(all.scope.compact)
	case rollBack:
		if !all.scope.withMemory {
			v.start(all.scope.compact)
		}
	}
	all.changeResults[c] = all.findOrAdd(v)
	return all.changeResults[c]
}

// hasAnchor reports whether an anchor identifies an entry in v's log. Its checksum contains 20 bits of the entry's
// chain, so no server can distinguish entries for which those bits collide.
func (all *serverCache) hasAnchor(v *server, a session.Anchor) bool {
	if a.Check == 0 || a.Index > v.pos().Index {
		return a.Index <= v.pos().Index
	}
	c := v.log[a.Index-1]
	return all.checksumMatches[issuedChecksum{c, a.Check}] ||
		a.Check&0xfffff == uint64(c[5]&0xf)<<16|uint64(c[6])<<8|uint64(c[7])
}

func (v *server) pos() session.Pos { return session.Pos{Epoch: v.epoch, Index: uint64(len(v.log))} }

func (v *server) clone() *server {
	w := *v
	w.previous = v
	w.machine = v.machine.Clone()
	w.disk = v.disk.Clone()
	w.log = slices.Clone(v.log)
	return &w
}

// start creates a replica from the disk, and runs it until it is the leader.
func (v *server) start(compact bool) {
	must(v.disk.Reopen())
	recovered, err := v.disk.Recover()
	must(err)
	cfg := replica.Config{Raft: raft.Config{ID: 1, Voters: []raft.ID{1}, Chain: foundingChain(v.epoch)}, Epoch: v.epoch,
		Level: chat.NewestLevel, EffectDelay: rowDelay}
	if compact {
		cfg.KeepEntries = 1
		cfg.LogGrowth = 1
	}
	v.machine, err = replica.New(cfg.WithUnsetSafeguardsOff(), recovered, v.now)
	must(err)
	v.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	v.runUntil(v.now + 3*time.Second)
	if v.machine.Level() != chat.NewestLevel {
		panic("the server did not reach the newest feature level")
	}
}

func (v *server) runUntil(end time.Duration) {
	for v.now < end {
		v.step(replica.Tick{})
		v.now = min(max(v.machine.Deadline(), v.now+rowDelay), end)
	}
}

func (v *server) serve(r request, command chat.Command) replica.Reply {
	c := replica.Call{Device: session.DeviceID{1}, Token: session.Token{1}, DSeq: r.dseq,
		Through: r.through, Command: command,
		Pos: replica.Pos{Epoch: r.pos.Epoch, Index: raft.Index(r.pos.Index)}, Anchor: r.anchor}
	switch r.kind {
	case read:
		c.Query = replica.Whoami{}
	case attach:
		out := v.step(replica.Attach{Conn: 1, Sub: 1, Device: c.Device, Token: c.Token, Pos: c.Pos,
			Anchor: c.Anchor, FromCursor: true})
		if len(out.Attached) == 0 {
			return replica.Reply{Class: session.NotApplied}
		}
		return replica.Reply{Class: session.Applied, Pos: out.Attached[0].Pos, Check: out.Attached[0].Check}
	}
	return v.call(c)
}

func (v *server) call(c replica.Call) replica.Reply {
	c.Conn = 1
	c.ID = uint64(len(v.log))
	c.Date = firstDate + (v.now + time.Duration(v.dataLosses)*time.Hour).Milliseconds()
	replies := v.step(replica.Calls{List: []replica.Call{c}}).Replies
	if len(replies) != 1 {
		panic(fmt.Sprintf("the server sent %d responses to one request, expected one", len(replies)))
	}
	return replies[0]
}

// step passes an input to the replica, completes its saves, and returns all of its output.
func (v *server) step(in replica.Input) *replica.Output {
	out := &replica.Output{}
	for v.machine.Step(v.now, in, out); out.Save != nil; v.machine.Step(v.now, in, out) {
		saved, err := v.disk.Save(*out.Save)
		must(err)
		in = replica.Stored{Saved: saved}
		out.Save = nil
		for i := raft.Index(len(v.log) + 1); i <= v.disk.Last(); i++ {
			v.log = append(v.log, v.disk.MarkAt(i).Chain)
		}
	}
	if out.Fatal != "" {
		panic(out.Fatal)
	}
	return out
}

// must panics on an error that only a bug in a state machine can cause. The search reports the panic as a failure.
func must(err error) {
	if err != nil {
		panic(err.Error())
	}
}
