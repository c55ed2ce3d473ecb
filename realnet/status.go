package realnet

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"slices"
	"sync"
	"time"

	grpcpeer "google.golang.org/grpc/peer"

	"parley/core/raft"
	"parley/internal/sys/bounded"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/mailworker"
	"parley/realnet/internal/pushworker"
	"parley/realnet/internal/socket"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// status describes this replica; the loop calls it between rounds.
func (l *loop) status() *wire.StatusReply {
	st, h := l.machine.Status(), l.home
	reply := &wire.StatusReply{
		ClusterName: h.Name, Cluster: h.Cluster[:], Id: uint64(h.ID), Address: l.roster.address(h.ID), Version: BuildVersion(),
		Boot: l.boot, UptimeMs: l.now().Milliseconds(),
		Role: wire.Role(st.Raft.Role.Kind), Term: uint64(st.Raft.Role.Term), Leader: uint64(st.Raft.Role.Leader),
		Epoch: h.Epoch, Applied: uint64(st.Applied), Durable: uint64(st.Durable), Commit: uint64(st.Raft.Commit),
		Last: uint64(st.Raft.Last.Index), Compact: uint64(st.Raft.Compact.Index), Digest: st.Digest[:],
		FsyncP99Us: uint64(l.saveTimes.p99().Microseconds()), Policy: l.policy(),
		Connections: l.guests.count(), HeldBytes: l.guests.buffered.Load() + l.unsent.Load(),
		Feeds: uint64(st.Feeds), Accounts: uint64(st.Accounts), Sessions: uint64(l.sessions.Load()),
		Resigning: st.Resigning, Saves: uint64(l.saveTimes.n),
		Free: st.Free, ShortOfSpace: st.Short, Full: st.Full,
		Quarantine: st.Quarantine, Diverged: st.Diverged, Mending: st.Mending, Aside: st.Aside, StalledMs: st.Stalled.Milliseconds(),
	}
	reply.Level, reply.ClearClients = uint32(l.machine.Level()), l.guests.clearClients()
	reply.NewestLevel, reply.PaceLargeRooms = uint32(l.knows()), l.cfg.PaceLargeRooms
	for _, id := range st.Behind {
		reply.Behind = append(reply.Behind, uint64(id))
	}
	if reply.Leader != 0 {
		reply.LeaderForMs = (l.now() - l.leaderSince).Milliseconds()
	}
	if l.cfg.Backups != nil {
		reply.Backups = l.cfg.Backups()
	}
	if l.cfg.OffSiteBackup != nil {
		reply.HasOffSiteBackup, reply.ExpectsOffSiteBackup = l.cfg.OffSiteBackup()
	}
	if l.cfg.LeftoverBackups != nil {
		reply.LeftoverBackups = l.cfg.LeftoverBackups()
	}
	reply.WarningTopics, reply.Warnings = l.warnings.list()
	l.describeCopies(reply)
	l.describeIndex(reply)
	pushworker.Describe(reply, &st.WebPush)
	mailworker.Describe(reply, l.machine.MailStatus())
	describeScheduled(reply, &st.Scheduled)
	if st.Mending == "" {
		reply.ToldWarnings = l.machine.Chat().Warnings().Warnings()
		reply.NoAdministrator = l.machine.Chat().Admin().LacksAdministrator()
		describePaused(reply, l.machine.Chat())
	}
	l.files.Describe(reply, &st.Files, l.machine.Settings().ClusterFileQuota)
	st.Erasure.Files += l.files.HeldBack()
	reply.Erasure = wire.EncodeErasureStatus(&st.Erasure)
	reply.Erasure.InputLog = l.inputLog
	l.oldCopies.describeOldCopies(reply.Erasure, h.RemovedIn(l.roster.now()))
	reply.Raise = l.raise.raiseStatus(l.machine)
	reply.DiskTestOverdue = l.diskTest.isOverdue()
	l.describeSyncs(reply)
	reply.Crashes = l.crashes.recentCrashes(l.cfg.WallDate())
	reply.Machine = machineID(h.Secret)
	reply.SafeDefaults = l.safeDefaults()
	l.web.describe(reply, l.cfg.Web != nil)
	reply.DateMs = l.cfg.WallDate()
	reply.Posts = l.posts.describe()
	reply.WrongPasswords, reply.RefusedGuesses = l.guesses.wrong, l.guesses.refused
	reply.RollbackReports = l.rollbacks.rollbackReports(l.now())
	reply.PageAddress = l.pages.View().Own().GetAddress()
	l.certs.Describe(reply)
	l.provider.Describe(reply, l.machine)
	l.describePasskeys(reply)
	l.describeTasks(reply)
	l.describeRestartWait(reply)
	c := l.roster.now()
	reply.MembersIndex = uint64(c.Index)
	for _, m := range c.Servers {
		reply.Members = append(reply.Members, l.memberStatus(c, m, st.Raft.Progress))
	}
	return reply
}

// kernelBootID is shared by all processes and containers on a Linux machine. It is empty on other systems.
var kernelBootID = sync.OnceValue(func() []byte {
	id, _ := bounded.ReadFile("/proc/sys/kernel/random/boot_id", bounded.Record) // without it, status compares the servers' addresses
	return id
})

// machineID lets status tell whether servers share a machine, which their addresses don't reveal in containers.
func machineID(secret []byte) []byte {
	if len(kernelBootID()) == 0 {
		return nil
	}
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("parley machine\n"))
	mac.Write(kernelBootID())
	return mac.Sum(nil)[:8]
}

func (l *loop) memberStatus(c *raft.Members, m raft.Server, progress []raft.Progress) *wire.MemberStatus {
	w := &wire.MemberStatus{Id: uint64(m.ID), Address: m.Address, HeardMs: -1, Key: fingerprint.Bytes(l.keys.Of(m.ID))}
	w.Learner, w.Leaving = !c.Votes(m.ID), c.Votes(m.ID) && !slices.Contains(c.Voters, m.ID)
	if w.Learner && c.Votes(m.InsteadOf) {
		w.InsteadOf = uint64(m.InsteadOf)
	}
	w.DnsFailing = socket.IsDNSFailing(l.cfg.Network, m.Address)
	if p := l.roster.peer(m.ID); p != nil {
		w.LinkError, w.Met = p.trouble(), l.witness.of(m.ID).Boot != 0
		w.Linked = p.hasDirectLinkToUs()
		w.Detoured = p.isDetoured()
		p.quality.describe(w, l.now())
		if err := p.tlsError.Load(); err != nil {
			w.TlsError = err.Reason()
		}
		if at := p.heard.Load(); at != 0 {
			w.HeardMs = (l.now() - time.Duration(at)).Milliseconds()
		}
	} else {
		w.Linked, w.HeardMs = true, 0 // this is us
	}
	for _, p := range progress {
		if p.Peer == m.ID {
			w.Match, w.Snapshot = uint64(p.Match), p.Snapshot
			w.BehindMs = l.behindFor(p.Match).Milliseconds()
		}
	}
	return w
}

// behindFor is the age of the first committed entry after match. It is at most the time for which this server has led,
// because a new leader doesn't know yet what its peers have.
func (l *loop) behindFor(match raft.Index) time.Duration {
	log := l.machine.Raft()
	if match >= log.Status().Commit {
		return 0
	}
	leading := l.now() - l.leaderSince
	missing, inLog := log.Mark(match + 1)
	if !inLog {
		return leading
	}
	return min(leading, max(0, time.Duration(l.machine.ClusterTime(l.now())-int64(missing.Time))))
}

// statusFor gives a caller what it may learn of this server's status.
func (s *Server) statusFor(ctx context.Context, r *wire.StatusRequest, all *wire.StatusReply) *wire.StatusReply {
	if _, remote := grpcpeer.FromContext(ctx); !remote {
		return all
	}
	var shown trust.Key
	if c := connOf(ctx); c != nil && c.encrypted {
		shown = s.keys.Of(s.home.ID)
	}
	if hmac.Equal(r.GetProof(), wire.ProveStatus(wire.StatusKey(s.home.Secret), fingerprint.Bytes(shown))) {
		return all
	}
	return s.withPublicAddresses(publicStatus(all))
}

// AskStatus asks the server at an address how it is. It takes whatever key the server shows: the question holds no secret.
// The reply has no details: for those, use the method AskStatus of what ReadKeys gives.
func AskStatus(ctx context.Context, address string) (*wire.StatusReply, error) {
	return trust.ClusterKeys{}.AskStatus(ctx, address)
}
