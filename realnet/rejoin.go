package realnet

import (
	"time"

	"parley/core/replica"
	"parley/realnet/wire"
)

// dialed tells the replica how far the main connection to the peer got. A restarted replica uses that to decide how
// long to wait for the peer before it votes: see core/replica/rejoin.go.
func (p *peer) dialed(result replica.DialResult, bulk bool) {
	if !bulk && replica.DialResult(p.lastDial.Swap(uint32(result))) != result {
		p.server.post(happening{input: replica.Dialed{Peer: p.id, Result: result}})
	}
}

// noteAwaitedPeers explains in the log why a restarted server is not voting yet.
func (l *loop) noteAwaitedPeers(isAlone bool) {
	wait := l.machine.RestartWait(l.now())
	if wait.NeedsLearner(l.roster.now()) {
		l.log.Error("this server is missing messages that a learner has, probably because its disk was rolled back. "+
			"A learner cannot be elected, so start any voter that is down. Otherwise stop all servers, and run "+
			"parleyd recover on the learner: see docs/operating/recovery.md", "learners", wait.Ahead)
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

// afterRestartWait returns what is left of a timeout that counts from the end of the cluster's latest wait for a peer
// of a restarted server. The result is negative once the timeout has expired.
func (s *Server) afterRestartWait(timeout time.Duration) time.Duration {
	at := time.Duration(s.lastRestartWait.Load())
	if at == 0 || s.draining.Load() {
		return -1
	}
	return at + timeout - s.now()
}
