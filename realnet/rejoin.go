package realnet

import "parley/core/replica"

// dialed tells the replica how far the main connection to the peer got. A restarted replica uses that to decide how
// long to wait for the peer before it votes: see core/replica/rejoin.go.
func (p *peer) dialed(result replica.DialResult, bulk bool) {
	if !bulk && replica.DialResult(p.lastDial.Swap(uint32(result))) != result {
		p.server.post(happening{input: replica.Dialed{Peer: p.id, Result: result}})
	}
}

// noteAwaitedPeers explains in the log why a restarted server is not voting yet.
func (l *loop) noteAwaitedPeers() {
	if awaited, _ := l.machine.Rejoining(); len(awaited) > 0 {
		l.log.Warn("waiting before voting, because other servers may have messages that are missing here. If this "+
			"lasts over a minute and they are permanently lost, restart this server to continue without those messages",
			"servers", awaited)
	}
}
