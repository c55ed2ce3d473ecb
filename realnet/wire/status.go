package wire

import (
	"crypto/hmac"
	"crypto/sha256"

	"parley/core/replica"
)

// This file separates a server's public status from its details. Anyone who can reach a server learns the servers'
// addresses, the leader, the log position and whether something is wrong. Everything else requires proof that the
// caller can read a server's data directory (see docs/operating/security.md).

// Hidden replaces the version in a public status. It isn't empty, because older releases omit an empty version from
// their JSON.
const Hidden = "hidden"

// hiddenReason replaces a reason in a public status. It isn't empty, because older releases treat an empty reason as
// healthy.
const hiddenReason = "to see why, run parleyd status --data DIR on a server"

// StatusKey derives the key for ProveStatus from a cluster's secret. The key can't be used for anything else.
func StatusKey(secret []byte) []byte { return statusMAC(secret, nil) }

// ProveStatus computes StatusRequest.Proof for the server that presented serverKey in TLS. Without TLS, serverKey is
// empty. Binding the proof to the key prevents an impostor from replaying it to a real server.
func ProveStatus(statusKey, serverKey []byte) []byte { return statusMAC(statusKey, serverKey) }

func statusMAC(key, data []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("parley status\n"))
	mac.Write(data)
	return mac.Sum(nil)
}

// PublicStatus returns a copy of r without its details. It uses an allowlist, so a new field stays private until it is
// added here.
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

// hideReason reveals only that there is a reason, because the text may contain paths and names.
func hideReason(why string) string {
	if why == "" || why == replica.Joining {
		return why
	}
	return hiddenReason
}
