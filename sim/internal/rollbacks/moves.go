package rollbacks

import (
	"slices"

	"parley/core/replica"
	"parley/core/session"
)

// A move is one possible transition from a state.
type move struct {
	kind moveKind
	// arg selects a late packet, a connection or an outbox line, or specifies how many states the cluster goes back.
	arg uint8
}

type moveKind uint8

const (
	// A scope limits how often each of these moves happens.
	submit          moveKind = iota // the user submits the next command
	query                           // the user makes a read request
	cancel                          // the user cancels a pending command
	timeOut                         // the timeouts of the pending commands expire
	repeat                          // the client's retry timer expires, and it resends unanswered requests
	reconnect                       // the client's connection closes
	crash                           // the client restarts from its outbox
	delay                           // the next packet becomes late, and can then arrive out of order
	rejectBusy                      // the next request gets E_BUSY
	reachOldCluster                 // the next request reaches the cluster from before the restore
	othersAppend                    // other users add two entries to the log
	rollBack
	restore

	// These moves are not limited.
	deliver          // the next packet arrives
	deliverLate      // a late packet arrives
	cutLink          // the network starts to lose requests, until a reconnect or a crash
	detectDisconnect // the client learns that a rollback or a restore has broken a connection
	finishSave
	resume // the user resumes a stopped client
	wait   // like repeat, when the client has nothing else to wait for
)

// moveBounds specifies how often each limited kind of move may happen.
type moveBounds [deliver]uint8

// moves appends the possible moves from a state to list.
//
// A step of the cluster and a step of the client commute, so the search tries only one order. The client does nothing
// while a request that is not late is in flight, and other users write only just before a request can arrive.
func (s *state) moves(list []move) []move {
	add := func(k moveKind, arg int, possible bool) {
		if possible && (k >= deliver || s.movesLeft[k] > 0) {
			list = append(list, move{k, uint8(arg)})
		}
	}
	clustersTurn := len(s.requests) > 0
	add(deliver, 0, clustersTurn || len(s.replies) > 0)
	add(delay, 0, clustersTurn || len(s.replies) > 0)
	for i, p := range s.delayed {
		add(deliverLate, i, p.serverResponse == nil || !clustersTurn)
	}
	add(othersAppend, 0, clustersTurn ||
		slices.ContainsFunc(s.delayed, func(p packet) bool { return p.serverResponse == nil }))
	for back, v := 0, s.cluster; v != nil; back, v = back+1, v.previous {
		add(rollBack, back, back > 0 && v.epoch == s.cluster.epoch)
		add(restore, back, true)
	}
	if clustersTurn {
		add(rejectBusy, 0, true)
		add(reachOldCluster, 0, s.oldCluster != nil)
		add(cutLink, 0, s.movesLeft[reconnect]+s.movesLeft[crash] > 0)
		return list
	}
	running := s.client.Stopped() == ""
	busy := !s.client.Idle()
	add(finishSave, 0, s.saving != nil)
	add(submit, 0, running)
	add(query, 0, true)
	add(timeOut, 0, busy)
	add(repeat, 0, busy)
	add(reconnect, s.client.Server(), true)
	for link := range addresses {
		add(detectDisconnect, link, s.isLinkBroken(link))
	}
	add(crash, 0, true)
	add(resume, 0, s.client.Stopped() == string(replica.WrongEpoch))
	add(wait, 0, running && busy && s.isIdle())
	if s.movesLeft[cancel] > 0 {
		for i, l := range s.client.Outbox() {
			add(cancel, i, !l.Void && !l.First)
		}
	}
	return list
}

// isIdle reports whether the client will get no input unless time passes or its user acts.
func (s *state) isIdle() bool {
	nothingUnderWay := len(s.requests)+len(s.replies)+len(s.delayed) == 0 && s.saving == nil
	return nothingUnderWay && !s.losesRequests && !s.isLinkBroken(0) && !s.isLinkBroken(1)
}

func (s *step) execute(m move) {
	if m.kind < deliver {
		s.movesLeft[m.kind]--
	}
	switch m.kind {
	case submit:
		s.submit()
	case query:
		s.tracef("the user reads")
		s.input(0, session.Ask{ID: firstReadID + uint64(s.movesLeft[query]), Query: []byte{read}})
	case cancel:
		l := s.client.Outbox()[m.arg]
		s.tracef("the user voids %s", l.Command)
		s.commandFlags[l.Command[0]-'a'] |= voided
		s.input(0, session.Void{ID: firstVoidID + uint64(s.movesLeft[cancel]), DSeq: l.DSeq, Withdraw: true})
	case resume:
		s.tracef("the user resumes the client")
		s.resumed = true
		s.input(0, session.Resume{})
	case timeOut:
		s.tracef("the time limits end")
		s.input(timeLimit, session.Tick{})
	case repeat, wait:
		s.tracef("the client hears nothing for a while")
		s.idleRetries += uint8(boolToBit(m.kind == wait))
		s.input(8*retryTimeout, session.Tick{}) // the longest time that a read waits
	case finishSave:
		s.tracef("the outbox is saved")
		s.input(0, s.completeSave())
	case cutLink:
		s.tracef("the network loses all further requests")
		s.requests = nil
		s.losesRequests = true
	case reconnect, detectDisconnect:
		s.tracef("the connection to s%d ends", m.arg)
		s.endConnection(int(m.arg))
		s.losesRequests = s.losesRequests && m.kind == detectDisconnect
		s.input(0, session.ServerDown{Server: int(m.arg)})
	case crash:
		s.crash()
	case othersAppend, rollBack, restore:
		s.changeCluster(m)
	default:
		s.movePacket(m)
	}
}

func (s *step) submit() {
	i := int(s.scope.bounds[submit] - s.movesLeft[submit] - 1)
	in := session.Submit{ID: uint64(i + 1), Command: []byte{commandLetter(i)}, Persist: true,
		First: i == 0 && s.scope.newDevice}
	if s.movesLeft[timeOut] > 0 {
		in.Timeout = timeLimit
	}
	if commandLetter(i) == s.scope.historyBoundCommand {
		s.boundAnchor = s.client.History().Anchor
	}
	s.tracef("the user gives %c", commandLetter(i))
	s.commandFlags[i] |= awaitsOutcome
	s.input(0, in)
}

// crash restarts the client, and loses the pending save. A crash that keeps the save is modelled as the sequence
// finishSave, cutLink, crash.
func (s *step) crash() {
	s.tracef("the client crashes and starts again")
	for link := range addresses {
		s.endConnection(link)
	}
	s.losesRequests = false
	s.forgetAtCrash()
	s.startClient(false)
}

// endConnection closes a connection, which loses the responses in it. Its late requests may still arrive.
func (s *state) endConnection(link int) {
	lost := func(p packet) bool { return p.link == link && p.serverResponse != nil }
	s.links[link] = 0
	s.replies = withoutPackets(s.replies, lost)
	s.delayed = withoutPackets(s.delayed, lost)
	for i, p := range s.delayed {
		if p.link == link {
			s.delayed[i] = packet{request: p.request}
		}
	}
}

func (s *step) changeCluster(m move) {
	c := clusterChange{s.cluster, m.kind, s.cluster.historyOrigin}
	for range m.arg {
		c.of = c.of.previous
	}
	switch m.kind {
	case othersAppend:
		s.tracef("other people write two entries")
	case rollBack:
		s.tracef("the cluster is rolled back to entry %d", len(c.of.log))
		c.dataLosses++
		c.rollbacks++
	case restore:
		s.tracef("the cluster is restored from a backup of entry %d", len(c.of.log))
		c.dataLosses++
		c.epoch++
		if s.movesLeft[reachOldCluster] > 0 {
			s.oldCluster = s.cluster
		}
	}
	s.cluster = s.servers.applyChange(c)
	lost := func(p packet) bool { return p.serverResponse == nil && p.id != 0 && s.isLinkBroken(p.link) }
	s.requests = withoutPackets(s.requests, lost)
	s.delayed = withoutPackets(s.delayed, lost)
}

func (s *step) movePacket(m move) {
	var p packet
	switch {
	case m.kind == deliverLate:
		p = s.delayed[m.arg]
		s.delayed = slices.Concat(s.delayed[:m.arg], s.delayed[m.arg+1:])
	case len(s.requests) > 0:
		p = s.requests[0]
		s.requests = s.requests[1:]
	default:
		p = s.replies[0]
		s.replies = s.replies[1:]
	}
	switch {
	case m.kind == delay:
		s.tracef("%v is delayed", p)
		s.delayed = withPacket(s.delayed, p)
	case p.serverResponse != nil:
		s.tracef("the client gets %v", p)
		reply := p.reply
		reply.ID = p.id
		s.sender = p.from
		s.input(0, session.Answered{Server: p.link, Reply: reply})
	case m.kind != deliverLate:
		p.serverResponse = s.serve(p, m.kind)
		s.replies = withPacket(s.replies, p)
	default:
		p.serverResponse = s.serve(p, m.kind)
		if p.id != 0 {
			s.delayed = withPacket(s.delayed, p)
		}
	}
}

func (s *step) serve(p packet, how moveKind) *serverResponse {
	if p.id != 0 {
		s.links[p.link] = 1 + s.cluster.dataLosses
	}
	v := &s.cluster
	story := "the cluster gets %v: %s"
	switch how {
	case rejectBusy:
		s.tracef("the cluster is too busy for %v", p)
		return &serverResponse{session.Reply{DSeq: p.dseq, Class: session.NotApplied, Code: string(replica.Busy),
			Pos: s.cluster.pos()}, s.cluster}
	case reachOldCluster:
		v = &s.oldCluster
		story = "the old cluster gets %v: %s"
	case deliverLate:
		story = "the cluster gets %v, late: %s"
	}
	a := s.servers.sendRequest(*v, *p.request)
	if s.isTracing {
		s.tracef(story, p, describe(&a.reply))
	}
	s.checkReply(*v, p.request, &a.reply)
	*v = a.from
	if s.movesLeft[reachOldCluster] == 0 {
		s.oldCluster = nil
	}
	return a
}
