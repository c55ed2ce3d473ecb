package realnet

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/raft"
	"parley/core/successor"
	"parley/internal/sys/disk"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/succession"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file prevents split brain after a restore or recovery. The new cluster is the "successor", and the cluster that
// it was made from is its "ancestor". If the ancestor's servers came back, both clusters could accept writes, so the
// successor presents a signed proof that makes them stop permanently. Package succession defines the proof, and
// core/successor makes the old server's decisions.
//
// Both sides look for each other. An old server probes the address of each member that it has no link with, starting
// before it opens any link. A successor calls the old servers, because it may have a new address. An old server that
// accepts a proof asks the other members whether they object. If none does, it saves the proof, stops, and notifies
// them.

// lineage runs both sides of the succession protocol for one server. It stops this server if a restored cluster has
// replaced its cluster, and tells the servers of the cluster that this one was restored from to stop.
type lineage struct {
	wire.UnimplementedSuccessionServer
	*Server

	// checked is closed when the startup check for a replacement cluster has finished, or when such a cluster
	// has superseded this server.
	checked chan struct{}

	mu              disk.Mutex
	stateMachine    *successor.Machine
	record          succession.Record
	oldServerSeenAt map[string]time.Duration // when each old server was last seen, by warning topic
}

func newLineage(s *Server) *lineage {
	return &lineage{Server: s, checked: make(chan struct{}), oldServerSeenAt: map[string]time.Duration{}}
}

const probeTimeout = 10 * time.Second

// probeResult describes the server that responded at an address.
type probeResult struct {
	cluster string // cluster ID in its certificate; empty if no server responded
	key     trust.Key
	reply   *wire.MeetReply // nil if the call failed
	err     error           // set if the call failed
}

// probeAddress makes one Meet call to address. If want is a known key, the server must present it.
func probeAddress(
	ctx context.Context, address string, own tls.Certificate, want trust.Key, r *wire.MeetRequest,
) probeResult {
	ctx, stop := context.WithTimeout(ctx, probeTimeout)
	defer stop()
	var m probeResult
	cc, hangUp, err := dialOnce(ctx, address, own, func(certs []*x509.Certificate) error {
		m.cluster = certs[0].Subject.SerialNumber
		m.key = fingerprint.Of(certs[0])
		if fingerprint.IsSet(want) && m.key != want {
			return wrongKeyError(address, certs[0], want, "")
		}
		return nil
	})
	if err != nil {
		return probeResult{err: err}
	}
	defer hangUp()
	m.reply, m.err = wire.NewSuccessionClient(cc).Meet(ctx, r)
	return m
}

// Meet implements wire.SuccessionServer.
func (l *lineage) Meet(ctx context.Context, r *wire.MeetRequest) (*wire.MeetReply, error) {
	conn := connOf(ctx)
	conn.keepPace(ctx, 1)
	member := string(r.GetCluster()) == string(l.home.Cluster[:]) && l.isMember(conn.shown())
	switch {
	case len(r.GetProof()) == 0 && member:
		l.mu.Lock()
		defer l.mu.Unlock()
		own := l.stateMachine.Status()
		return &wire.MeetReply{Running: own.HasLeader, Checked: own.StartupCheckDone}, nil
	case len(r.GetProof()) == 0 || l.home.FindAncestor(hex.EncodeToString(r.GetCluster())) != nil:
		return &wire.MeetReply{Proof: l.proofForAncestor(hex.EncodeToString(r.GetCluster()), conn.shown())}, nil
	}
	p, err := succession.Verify(r.GetProof())
	if err == nil && !member && (!fingerprint.IsSet(conn.shown()) || p.Successor.Key != conn.shown()) {
		err = errors.New("the proof of succession is another server's")
	}
	if err != nil {
		l.refused(originOf(ctx), err)
		return nil, status.Error(codes.PermissionDenied, err.Error())
	}
	if member && r.GetAsks() {
		return &wire.MeetReply{Objects: l.step(successor.ObjectionRequest(l.toMachineProof(p, r.GetAtMember())), p).Objects}, nil
	}
	return &wire.MeetReply{Objects: !l.evaluateProof(ctx, p, member && r.GetAtMember())}, nil
}

func (l *lineage) isMember(key trust.Key) bool {
	return fingerprint.IsSet(key) && slices.ContainsFunc(l.roster.now().Servers, func(m raft.Server) bool {
		return l.keys.Of(m.ID) == key
	})
}

// run does two things until ctx is done: it tells the servers of the clusters that this one was restored from to stop,
// and it watches for a cluster that replaces this one. If this server was superseded, it then notifies the other
// members.
func (l *lineage) run(ctx context.Context) {
	var calls sync.WaitGroup
	for _, a := range l.home.Ancestors {
		claim := succession.DecodeClaim(a.Claim)
		for _, old := range claim.Servers {
			calls.Go(func() { l.callAncestor(ctx, a.Cluster, &claim, old) })
		}
	}
	l.watchMembers(ctx, &calls)
	calls.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	announceStopped(l.onHost(context.Background()), l.home, l.keys, l.record.StoppedByProof)
}

// ---- The old server.

// ErrSuperseded means that another cluster has replaced this server's cluster.
var ErrSuperseded = errors.New(
	"this server has stopped permanently, because another cluster has replaced its own",
)

func supersededError(p *succession.Proof) error {
	s := p.Successor
	return fmt.Errorf("%w. The new cluster was created from the data of %v, has epoch %d, and has a server at %q",
		ErrSuperseded, p.Grant.Signer, s.Epoch, s.Address)
}

// superseded reads the succession record in dir. It returns an error that matches ErrSuperseded if the server has
// stopped permanently.
func superseded(d disk.Disk, dir string) (succession.Record, error) {
	r, err := succession.ReadRecord(d, dir)
	if err != nil || r.StoppedByProof == nil {
		return r, err
	}
	if p, err := succession.Verify(r.StoppedByProof); err == nil {
		return r, supersededError(p)
	}
	return r, ErrSuperseded
}

// open loads the succession record, and fails if the server has stopped permanently. In that case it notifies the other
// members again, because they may have been down.
func (l *lineage) open() (err error) {
	if l.record, err = superseded(l.cfg.disk(), l.cfg.Dir); errors.Is(err, ErrSuperseded) {
		if keys, err := serverdir.OpenKeys(l.cfg.disk(), l.cfg.Dir, l.home); err == nil {
			announceStopped(l.onHost(context.Background()), l.home, keys, l.record.StoppedByProof)
		}
	}
	l.stateMachine = successor.New(successor.Config{Cluster: l.home.ClusterID(), Self: l.home.ID, Dismissed: l.record.DismissedClusters})
	return err
}

// announceStopped sends the other members the proof of succession that made this server stop permanently. It does
// nothing if proof is nil.
func announceStopped(ctx context.Context, h *serverdir.Home, keys *serverdir.ServerKeys, proof []byte) {
	if proof != nil {
		probeMembers(ctx, h, keys, &wire.MeetRequest{Cluster: h.Cluster[:], Proof: proof, AtMember: true})
	}
}

// memberProbeTimeout is how long a server that is about to stop waits for the other members. The call takes three round
// trips, so a member that is linked, or whose dial takes at least slowDialThreshold, gets the longer probeTimeout to
// object.
const (
	memberProbeTimeout = 3 * time.Second
	slowDialThreshold  = memberProbeTimeout / 10
)

// probeMembers calls all other members in parallel, and returns the results of those that responded as members of this
// cluster.
func probeMembers(
	ctx context.Context, h *serverdir.Home, keys *serverdir.ServerKeys, r *wire.MeetRequest, linked ...raft.ID,
) map[raft.ID]probeResult {
	var calls sync.WaitGroup
	var mu sync.Mutex
	answers := map[raft.ID]probeResult{}
	for _, m := range keys.Roster().Servers {
		calls.Go(func() {
			if m.ID == h.ID {
				return
			}
			call, stop := context.WithCancel(ctx)
			defer stop()
			if !slices.Contains(linked, m.ID) {
				expiry := time.AfterFunc(memberProbeTimeout, stop)
				defer expiry.Stop()
				call = socket.WithDialTime(call, func(took time.Duration) {
					if took >= slowDialThreshold {
						expiry.Stop()
					}
				})
			}
			if answer := probeAddress(call, m.Address, keys.Cert, keys.Of(m.ID), r); answer.cluster == h.ClusterID() {
				mu.Lock()
				defer mu.Unlock()
				answers[m.ID] = answer
			}
		})
	}
	calls.Wait()
	return answers
}

// step passes an input to the state machine, then saves and carries out its decision. p is the proof that the input
// refers to, if any.
func (l *lineage) step(in successor.Input, p *succession.Proof) (out successor.Output) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stateMachine.Step(l.now(), in, &out)
	if out.Dismiss {
		l.log.Warn("another cluster that was created from this one's data is running. It is treated as a test, so this server keeps running",
			"address", p.Successor.Address, "epoch", p.Successor.Epoch)
		l.record.DismissedClusters = append(l.record.DismissedClusters, p.Successor.Cluster)
		l.saveRecord()
	}
	if out.Stop {
		l.record.StoppedByProof = p.Bytes
		l.saveRecord()
		l.fail("serve as "+serverdir.NodeName(l.home.ID), supersededError(p))
	}
	if (out.MayConnect || out.Stop) && !l.isStartupCheckDone() {
		close(l.checked)
	}
	return out
}

func (l *lineage) timeUntilTick() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stateMachine.Deadline() - l.now()
}

// watchMembers ticks the state machine and probes the addresses of members that have no link, until ctx is done.
func (l *lineage) watchMembers(ctx context.Context, calls *sync.WaitGroup) {
	answers := make(chan successor.ProbeResult)
	leaders := make(chan successor.LeaderStatus, 1)
	asking := map[raft.ID]bool{}
	for {
		select {
		case m := <-answers:
			asking[m.Member] = false
			l.step(m, nil)
		case in := <-leaders:
			l.step(in, nil)
		case <-time.After(l.timeUntilTick()):
		case <-ctx.Done():
			return
		}
		peers := *l.roster.peers.Load()
		known := slices.ContainsFunc(slices.Collect(maps.Keys(peers)), func(id raft.ID) bool {
			return l.witness.of(id).Boot != 0
		})
		if !l.step(successor.Tick{Peers: len(peers), WasConnected: known}, nil).Probe {
			continue
		}
		if l.isStartupCheckDone() {
			l.requestLeaderStatus(leaders)
		}
		for id, p := range peers {
			if asking[id] || p.main.linked.Load() != nil || (l.isStartupCheckDone() && p.trouble() == "") {
				continue
			}
			asking[id] = true
			calls.Go(func() {
				select {
				case answers <- l.probeMember(ctx, p):
				case <-ctx.Done():
				}
			})
		}
	}
}

func (l *lineage) isStartupCheckDone() bool {
	select {
	case <-l.checked:
		return true
	default:
		return false
	}
}

// await blocks until the server has checked whether a restored cluster has replaced its own, and fails if
// so. Link handshakes call it, as does a sole voter before it starts its event loop.
func (l *lineage) await(ctx context.Context) error {
	select {
	case <-l.checked:
	case <-ctx.Done():
		return ctx.Err()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if p, err := succession.Verify(l.record.StoppedByProof); err == nil {
		return supersededError(p)
	}
	return nil
}

// runLoop calls run, the replica's event loop. A sole voter can acknowledge writes without any peer link, so it first
// waits for the check that no restored cluster has replaced it.
func (l *lineage) runLoop(ctx context.Context, run func(context.Context) error) error {
	if l.roster.now().IsSoleVoter(l.home.ID) {
		if err := l.await(ctx); errors.Is(err, ErrSuperseded) {
			return &FatalError{"serve as " + serverdir.NodeName(l.home.ID), err}
		}
	}
	return run(ctx)
}

// requestLeaderStatus asks the event loop whether a leader is known. The result arrives on a channel, because the event
// loop must not wait for l.mu, which is held during disk I/O.
func (l *lineage) requestLeaderStatus(answer chan<- successor.LeaderStatus) {
	l.post(happening{reached: func() {
		select {
		case answer <- successor.LeaderStatus{Known: l.machine.Role().Leader != 0}:
		default:
		}
	}})
}

// probeMember probes a member's address. If a server of a replacement cluster responds there, it evaluates that
// server's proof of succession.
func (l *lineage) probeMember(ctx context.Context, p *peer) successor.ProbeResult {
	timed := socket.WithDialTime(ctx, func(took time.Duration) { l.step(successor.DialResult{RoundTrip: took}, nil) })
	m := probeAddress(timed, p.address(), l.keys.Cert, trust.Key{}, &wire.MeetRequest{Cluster: l.home.Cluster[:]})
	if proof, err := succession.Verify(m.reply.GetProof()); err == nil && proof.Successor.Key == m.key {
		l.evaluateProof(ctx, proof, true)
	}
	return successor.ProbeResult{Member: p.id, Present: m.cluster == l.home.ClusterID() && m.key == cmp.Or(l.keys.Of(p.id), m.key),
		Status: successor.Status{HasLeader: m.reply.GetRunning(), StartupCheckDone: m.reply.GetChecked()}}
}

// toMachineProof converts a proof of succession to the state machine's form, and adds what this server knows about its
// signer.
func (l *lineage) toMachineProof(p *succession.Proof, atMember bool) successor.Proof {
	g := &p.Grant
	member := (l.roster.now().Has(g.Signer) && l.keys.Of(g.Signer) == g.SignerKey()) ||
		l.keys.VerifyVoucher(g.Voucher, g.Signer, g.SignerKey())
	return successor.Proof{OldCluster: g.Cluster, NewCluster: p.Successor.Cluster, Signer: g.Signer, RecoveredProgress: g.RecoveredAt.Kept(),
		IsSignedByMember: member, Seen: l.witness.of(g.Signer), IsAtMemberAddress: atMember}
}

func (l *lineage) saveRecord() {
	if err := l.record.Write(l.cfg.disk(), l.cfg.Dir); err != nil {
		l.log.Error("cannot save this server's decision about another cluster, so it will be lost at a restart", "err", err)
	}
}

// evaluateProof decides whether a replacement cluster's proof of succession must stop this server, polling the other
// members if the state machine asks for that. It reports whether this server has stopped as a result.
func (l *lineage) evaluateProof(ctx context.Context, p *succession.Proof, atMember bool) bool {
	polled := successor.PollResult{Poll: l.step(successor.ProofReceived(l.toMachineProof(p, atMember)), p).Poll}
	if polled.Poll == 0 {
		return false
	}
	// The poll continues even if the caller disconnects, because a member that doesn't respond counts as not objecting.
	question := &wire.MeetRequest{Cluster: l.home.Cluster[:], Proof: p.Bytes, AtMember: atMember, Asks: true}
	var linked []raft.ID
	for id, peer := range *l.roster.peers.Load() {
		if peer.main.linked.Load() != nil {
			linked = append(linked, id)
		}
	}
	for id, m := range probeMembers(l.onHost(context.WithoutCancel(ctx)), l.home, l.keys, question, linked...) {
		polled.Responses = append(polled.Responses, successor.ObjectionResponse{Member: id, Objects: m.reply.GetObjects()})
	}
	return l.step(polled, p).Stop
}

// ---- The successor.

const (
	// ancestorCallInterval is the time between calls to a server of the replaced cluster while it doesn't respond.
	ancestorCallInterval   = successor.ContactInterval
	ancestorFastCallPeriod = 7 * 24 * time.Hour
	// ancestorSlowInterval replaces ancestorCallInterval once this server has been up for ancestorFastCallPeriod.
	ancestorSlowInterval = time.Minute
	// ancestorRecheckInterval is the time between calls to a server of the replaced cluster after it has responded.
	ancestorRecheckInterval = 2 * time.Second
	oldServerWarningTTL     = time.Minute // how long the warning about a stopped old server lasts
)

func (l *lineage) successionProof(c *succession.Claim) []byte {
	return c.Prove(succession.Successor{Cluster: l.home.ClusterID(), Epoch: l.home.Epoch, Address: l.roster.address(l.home.ID),
		Key: l.keys.Of(l.home.ID)})
}

func oldServerTopic(ancestor string, id raft.ID) string {
	return fmt.Sprint("old server ", ancestor, id)
}

// proofForAncestor returns the proof that this cluster has replaced the given one, or nil if it wasn't restored from
// that cluster. shown is the caller's TLS key. If it belongs to one of the old servers, that server is recorded as
// seen.
func (l *lineage) proofForAncestor(cluster string, shown trust.Key) []byte {
	a := l.home.FindAncestor(cluster)
	if a == nil {
		return nil
	}
	claim := succession.DecodeClaim(a.Claim)
	for _, old := range claim.Servers {
		if fingerprint.IsSet(shown) && old.Key == shown {
			l.recordOldServerSeen(oldServerTopic(cluster, old.ID))
		}
	}
	return l.successionProof(&claim)
}

func (l *lineage) recordOldServerSeen(topic string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.oldServerSeenAt[topic] = l.now()
}

// oldServerSeenRecently reports whether an old server was seen within oldServerWarningTTL.
func (l *lineage) oldServerSeenRecently(topic string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	at, ok := l.oldServerSeenAt[topic]
	return ok && l.now() < at+oldServerWarningTTL
}

// callAncestor repeatedly presents the proof of succession to one server of the replaced cluster, so that it stops, and
// warns about what it finds at that address. A cluster that may be a test restore makes no calls, unless it has taken
// over one of the old addresses.
func (l *lineage) callAncestor(ctx context.Context, ancestor string, claim *succession.Claim, old succession.Server) {
	ours := func(s succession.Server) bool {
		return slices.ContainsFunc(l.roster.now().Servers, func(m raft.Server) bool { return m.Address == s.Address })
	}
	proof := l.successionProof(claim)
	topic := oldServerTopic(ancestor, old.ID)
	for ctx.Err() == nil {
		pause := ancestorRecheckInterval
		m := probeResult{}
		if !ours(old) && (claim.IsInPlaceRecovery || slices.ContainsFunc(claim.Servers, ours)) {
			if m = probeAddress(
				ctx, old.Address, l.keys.Cert, old.Key, &wire.MeetRequest{Cluster: l.home.Cluster[:], Proof: proof},
			); m.cluster == "" {
				pause = ancestorCallInterval
			}
		}
		l.warn(topic, l.oldServerWarning(ancestor, old, m, proof != nil))
		if m.cluster == "" && l.now() > ancestorFastCallPeriod {
			pause = ancestorSlowInterval
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// oldServerWarning returns the warning for the result of probing an old server's address, or "" if there is no problem.
func (l *lineage) oldServerWarning(ancestor string, old succession.Server, m probeResult, proved bool) string {
	topic := oldServerTopic(ancestor, old.ID)
	related := m.cluster == l.home.ClusterID() || l.home.FindAncestor(m.cluster) != nil
	keepsRunning := m.err == nil && (m.reply.GetObjects() || !proved)
	switch {
	case m.cluster == ancestor && keepsRunning:
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.oldServerSeenAt, topic) // so that the warning clears as soon as the operator stops it
		return fmt.Sprintf("%v of the old cluster is still running at %s, and messages sent to it won't appear here. Stop it and disable its service",
			old.ID, old.Address)
	case m.cluster == ancestor:
		l.recordOldServerSeen(topic)
	case m.cluster != "" && !related && m.key == old.Key:
		return fmt.Sprintf("%v of the old cluster was also recovered and is running at %s as a separate cluster. Keep only one cluster: stop the other, and let its machines join with empty directories",
			old.ID, old.Address)
	}
	if !l.oldServerSeenRecently(topic) {
		return ""
	}
	return fmt.Sprintf("%v of the old cluster was started at %s and has been told to stop. Disable its service. parleyd backup create FILE --data OLD_DIR saves any data that exists only there",
		old.ID, old.Address)
}
