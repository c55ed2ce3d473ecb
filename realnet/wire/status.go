package wire

import (
	"crypto/hmac"
	"crypto/sha256"

	"parley/core/replica"
)

// Everybody who reaches a server learns where the servers are, who leads, how far the log is, and whether something is
// wrong. All else is a detail, and needs a proof that the caller can read a server's directory: see
// docs/reference/security.md.

// Hidden stands for a version that is not told. Released programs leave an empty one out of their JSON.
const Hidden = "hidden"

// hiddenReason stands for a reason that is not told. Released programs take an empty one to mean that all is well.
const hiddenReason = "parleyd status --data DIR on a server says why"

// StatusKey derives from a cluster's secret the key for ProveStatus. The key is good for nothing else.
func StatusKey(secret []byte) []byte { return statusMAC(secret, nil) }

// ProveStatus gives StatusRequest.Proof for the server that has shown serverKey in TLS; in clear text that is empty.
// So an impostor cannot pass the proof on to a real server.
func ProveStatus(statusKey, serverKey []byte) []byte { return statusMAC(statusKey, serverKey) }

func statusMAC(key, data []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("parley status\n"))
	mac.Write(data)
	return mac.Sum(nil)
}

// PublicStatus is r without its details. It lists what is told, so a new field is a detail until it is added here.
func PublicStatus(r *StatusReply) *StatusReply {
	public := &StatusReply{
		DetailsHidden: true, Version: Hidden,

		ClusterName: r.ClusterName, Cluster: r.Cluster, Epoch: r.Epoch, Id: r.Id, Address: r.Address, Page: r.Page,
		PageAddress: r.PageAddress, PageTaken: r.PageTaken,
		Members: r.Members, MembersIndex: r.MembersIndex, Policy: r.Policy, Level: r.Level, Behind: r.Behind,

		Role: r.Role, Term: r.Term, Leader: r.Leader, LeaderForMs: r.LeaderForMs, Resigning: r.Resigning,
		Applied: r.Applied, Durable: r.Durable, Commit: r.Commit, Last: r.Last, Compact: r.Compact, Digest: r.Digest,
		Saves: r.Saves, FsyncP99Us: r.FsyncP99Us, Boot: r.Boot, UptimeMs: r.UptimeMs, DateMs: r.DateMs,

		ShortOfSpace: r.ShortOfSpace, Full: r.Full, Diverged: r.Diverged, Aside: r.Aside, StalledMs: r.StalledMs,
		Quarantine: hideReason(r.Quarantine), Mending: hideReason(r.Mending), DiskTestOverdue: r.DiskTestOverdue,
		MedianSyncUs: r.MedianSyncUs, ProbeStalledMs: r.ProbeStalledMs, Crashes: r.Crashes, WebPending: r.WebPending,
		AwaitedPeers: r.AwaitedPeers, PeersAhead: r.PeersAhead,
	}
	if b := r.Backups; b != nil {
		public.Backups = &BackupStatus{EveryMs: b.EveryMs, AgeMs: b.AgeMs, Error: hideReason(b.Error)}
	}
	if p := r.WebPush; p != nil {
		public.WebPush = &WebPushStatus{Off: p.Off, Unconfirmed: p.Unconfirmed}
	}
	if len(r.Warnings) > 0 {
		public.Warnings = []string{"it needs attention: " + hiddenReason}
	}
	return public
}

// hideReason keeps only that there is a reason: its text may hold paths and names.
func hideReason(why string) string {
	if why == "" || why == replica.Joining {
		return why
	}
	return hiddenReason
}
