package realnet

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/worker"
	"parley/realnet/offline"
	"parley/realnet/wire"
)

// dialed tells the replica the result of dialling the peer's main connection, if the result has changed. A restarted
// replica uses it to decide how long to wait for the peer before it votes: see core/replica/rejoin.go.
func (p *peer) dialed(result replica.DialResult, bulk bool) {
	if !bulk && replica.DialResult(p.lastDial.Swap(uint32(result))) != result {
		p.server.post(happening{input: replica.Dialed{Peer: p.id, Result: result}})
	}
}

// dialFailed handles a failed dial of the peer, other than "connection refused". If the peer refused connections
// before, it is now reported as silent. A machine that shuts down refuses connections before it stops responding, and
// the replica won't promise to ignore an absent peer while it believes that the peer refuses.
func (p *peer) dialFailed(err error, bulk bool) {
	if bulk || errors.Is(err, context.Canceled) {
		return
	}
	if p.lastDial.CompareAndSwap(uint32(replica.DialRefused), uint32(replica.DialSilent)) {
		p.server.post(happening{input: replica.Dialed{Peer: p.id, Result: replica.DialSilent}})
	}
}

// logAwaitedPeers explains in the log why a restarted server is not voting yet.
func (l *loop) logAwaitedPeers(isAlone bool) {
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

// absentVoters stores the list of long-silent voters that the replica has promised to ignore, because that promise still
// applies after a restart.
type absentVoters struct {
	host      worker.Host
	file      stateFile
	logFilter *logfilter.News
	atStart   []raft.ID // the list that recallAbsent passed to the replica
}

// recallAbsent loads the list of absent voters into the replica's configuration. A server that can't read the list
// behaves as if it had promised to ignore some of them, unless its log shows that it has never followed a leader of
// this cluster.
func (a *absentVoters) recallAbsent(cfg *replica.Config, rec *store.Recovered, restoredThrough uint64) {
	cfg.StartDate = a.host.WallDate()
	err := a.file.read(&cfg.Absent)
	isNew := rec.Verdict == store.Clean && uint64(offline.LogEnd(*rec).Index) <= restoredThrough
	const consequence = ", which lists the servers that have long been silent, so this server waits until all voters " +
		"have responded, for at most ten seconds"
	switch isMissing := errors.Is(err, fs.ErrNotExist); {
	case isMissing && isNew:
		_ = a.save(nil) // without the file, the next start only waits longer
	case isMissing: // normal at the first start after an upgrade from 0.8 or earlier
		a.host.Log().Info("there is no " + datadir.AbsentName + consequence)
		cfg.Absent = []raft.ID{replica.UnknownAbsent}
	case err != nil:
		a.host.Log().Warn("cannot read "+datadir.AbsentName+consequence, "err", err)
		cfg.Absent = []raft.ID{replica.UnknownAbsent}
	}
	a.atStart = cfg.Absent
}

// save writes the list. An empty one is stored as [] instead of null.
func (a *absentVoters) save(absent []raft.ID) error {
	return a.file.write(append([]raft.ID{}, absent...))
}

// watchAbsent keeps absent.json, the list of voters that have long been silent, up to date, and tells the replica
// which list is stored. It runs until ctx is done.
func (a *absentVoters) watchAbsent(ctx context.Context, inspect func(func(*replica.Machine))) {
	stored := a.atStart
	isUncertain := false // a write has failed, so the file's contents are unknown
	for rest(ctx, time.Second) {
		var absent []raft.ID
		inspect(func(m *replica.Machine) { absent = m.AbsentToStore() })
		if isUncertain || !slices.Equal(absent, stored) {
			if err := a.save(absent); err != nil {
				isUncertain = true
				if a.logFilter.IsNews(datadir.AbsentName, a.host.Now()) {
					a.host.Log().Warn("cannot save "+datadir.AbsentName+", so a restart will wait for silent servers", "err", err)
				}
				continue
			}
			stored = absent
			isUncertain = false
		}
		if len(absent) > 0 {
			a.host.Post(replica.AbsentStored{Absent: absent, Date: a.host.WallDate()})
		}
	}
}
