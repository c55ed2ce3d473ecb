package realnet

import (
	"context"
	"errors"
	"time"

	"parley/core/replica"
	"parley/realnet/wire"
)

// dialed tells the replica the result of dialling the peer's main connection, if the result has changed. A restarted
// replica uses it to decide how long to wait for the peer before it votes: see core/replica/rejoin.go.
func (p *peer) dialed(result replica.DialResult, bulk bool) {
	if !bulk && replica.DialResult(p.lastDial.Swap(uint32(result))) != result {
		p.server.post(happening{input: replica.Dialed{Peer: p.id, Result: result}})
	}
}

// dialFailed handles a failed dial of the peer, other than "connection refused". If the peer refused before, it is now
// reported as silent. A machine that shuts down refuses connections before it falls silent, and the replica won't
// pledge to ignore an absent peer while it believes that the peer refuses.
func (p *peer) dialFailed(err error, bulk bool) {
	if bulk || errors.Is(err, context.Canceled) {
		return
	}
	if p.lastDial.CompareAndSwap(uint32(replica.DialRefused), uint32(replica.DialSilent)) {
		p.server.post(happening{input: replica.Dialed{Peer: p.id, Result: replica.DialSilent}})
	}
}

// noteAwaitedPeers explains in the log why a restarted server is not voting yet.
func (l *loop) noteAwaitedPeers(isAlone bool) {
	wait := l.machine.RestartWait(l.now())
	if wait.NeedsLearner(l.roster.now()) {
		l.log.Error("this server is missing messages that a learner has, probably because its disk was rolled back. "+
			"A learner cannot be elected, so start any voter that is down. Otherwise stop all servers, and run "+
			"parleyd recover --data LEARNER_DIR on the learner: see docs/operating/recovery.md", "learners", wait.Ahead)
		return
	}
	if awaited, _ := l.machine.Rejoining(); len(awaited) > 0 && !isAlone {
		l.log.Warn("waiting before voting, because other servers may have messages that are missing here. If this "+
			"lasts over a minute and they are permanently lost, restart this server to continue without those messages",
			"servers", awaited)
	}
}

func (l *loop) describeRestartWait(reply *wire.StatusReply) {
	wait := l.machine.RestartWait(l.now())
	for _, id := range wait.Awaited {
		reply.AwaitedPeers = append(reply.AwaitedPeers, uint64(id))
	}
	for _, id := range wait.Ahead {
		reply.PeersAhead = append(reply.PeersAhead, uint64(id))
	}
}

// timeoutLeftAfterRestartWait returns the remainder of a timeout. A restarted server may delay an election to wait for
// a silent peer, and the timeout starts when the last such wait ended. The result is negative if the timeout has
// expired, if there was no such wait, or if this server is draining.
func (s *Server) timeoutLeftAfterRestartWait(timeout time.Duration) time.Duration {
	at := time.Duration(s.lastRestartWait.Load())
	if at == 0 || s.draining.Load() {
		return -1
	}
	return at + timeout - s.now()
}
