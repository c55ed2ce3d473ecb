package serverdir

import (
	"encoding/hex"
	"encoding/json"
	"path/filepath"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/lastcontact"
	"parley/realnet/internal/succession"
	"parley/realnet/wire"
)

// This file records which clusters this one was restored from, and creates the claims that backups and recoveries pass
// on to a restored cluster. realnet/restart_successor.go uses those claims to stop the old servers.

// Ancestor is a cluster from which this one was restored, directly or indirectly.
type Ancestor struct {
	Cluster string `json:"cluster"`
	Epoch   uint64 `json:"epoch"`
	Index   uint64 `json:"index"` // last entry that both clusters have in common

	// Claim is a secret with which the restored cluster can make the ancestor's servers stop permanently. It may be
	// empty.
	Claim string `json:"claim,omitempty"`
	// RestoreEntries counts the entries after Index that the restore itself wrote.
	RestoreEntries uint64 `json:"amendments,omitempty"`
}

// Origin returns the ID of the oldest ancestor, or the cluster's own ID if it has none. Clients identify a cluster by
// it, so that the identity survives a restore.
func (b *Birth) Origin() []byte {
	if len(b.Ancestors) == 0 {
		return b.Cluster[:]
	}
	id, _ := hex.DecodeString(b.Ancestors[0].Cluster) // backup.Read has validated it
	return id
}

// Fork returns the last log index that the cluster shares with the one that it was restored from, or 0 if it wasn't
// restored.
func (b *Birth) Fork() uint64 {
	if len(b.Ancestors) == 0 {
		return 0
	}
	return b.Ancestors[len(b.Ancestors)-1].Index
}

// TellAncestors adds the cluster's origin and ancestors to a hello.
func (b *Birth) TellAncestors(h *wire.ServerHello) {
	for _, a := range b.Ancestors {
		h.Origin = b.Origin()
		h.Ancestors = append(h.Ancestors, &wire.Ancestor{Epoch: a.Epoch, Index: a.Index})
	}
}

// ClusterID returns the cluster's ID in hexadecimal.
func (b *Birth) ClusterID() string { return hex.EncodeToString(b.Cluster[:]) }

// FindAncestor returns the ancestor with the given cluster ID, or nil.
func (b *Birth) FindAncestor(cluster string) *Ancestor {
	if i := slices.IndexFunc(b.Ancestors, func(a Ancestor) bool { return a.Cluster == cluster }); i >= 0 {
		return &b.Ancestors[i]
	}
	return nil
}

// ---- Claims: the secrets with which a restored cluster stops the old servers.

// BackupClaim returns the secret that a cluster restored from this server's backup uses to stop the old servers. It is
// stored in Ancestor.Claim.
func (h *Home) BackupClaim() string { return h.encodeClaim(false, &succession.Grant{}) }

// IsInPlaceRecovery reports whether a recovery at address replaces this server itself, as opposed to being a test on a
// copy of its directory. At a different address it requires evidence that the directory is the original, because a
// false positive would stop a healthy cluster permanently.
func (h *Home) IsInPlaceRecovery(address string) bool {
	last, _ := lastcontact.Read(disk.System{}, h.dir) // a missing record just means no evidence
	return last.IsOriginal(h.dir) || (!last.IsCopy(h.dir) && replica.SameAddress(address, h.Address(h.ID)))
}

// RecoveryClaim returns the secret (Ancestor.Claim) that a cluster recovered at address uses to stop the old servers.
// rec was read from a copy of this server's store, and answering lists the members that are still running. If they form
// a majority or include this server, the claim can't stop any server and stops is false.
func (h *Home) RecoveryClaim(rec *store.Recovered, address string, answering []raft.ID) (claim string, stops bool) {
	runs := func(id raft.ID) bool { return slices.Contains(answering, id) }
	inPlace := h.IsInPlaceRecovery(address) && !runs(h.ID)
	switch {
	case runs(h.ID) || h.Configuration().Quorum(runs):
		return h.encodeClaim(inPlace, nil), false
	case !inPlace:
		return h.BackupClaim(), true
	}
	kept := replica.KeptBy(rec)
	boot := max(kept.Boot, 1) - 1 // opening the copy incremented the boot counter
	at := succession.Position{Boot: boot, Term: kept.Hard.Term, Vote: uint64(kept.Hard.Vote), Last: kept.Last}
	return h.encodeClaim(true, &succession.Grant{RecoveredAt: &at}), true
}

// maxClaimVoucherBytes limits the size of the membership voucher inside a succession claim, because the claim becomes
// part of the token that the restored cluster's founders share.
const maxClaimVoucherBytes = 4 * voucherLinkBytes

// encodeClaim returns the claim with which a restored cluster can take over from this one. It lists the members. It
// also contains the grant, signed with this server's key, unless grant is nil or the server has no private key.
func (h *Home) encodeClaim(inPlace bool, grant *succession.Grant) string {
	keys, err := LoadKeys(disk.System{}, h.dir, h)
	if h.dir == "" || err != nil {
		return ""
	}
	c := succession.Claim{IsInPlaceRecovery: inPlace}
	for _, m := range h.Servers() {
		c.Servers = append(c.Servers, succession.Server{ID: m.ID, Address: m.Address, Key: keys.Of(m.ID)})
	}
	if private, err := readPrivateKey(disk.System{}, filepath.Join(h.dir, keyName)); err == nil && grant != nil {
		grant.Cluster = h.ClusterID()
		grant.Signer = h.ID
		grant.Voucher = h.Voucher()[:min(len(h.Voucher()), maxClaimVoucherBytes)]
		c.Sign(*grant, private)
	}
	return c.Encode()
}

// RestoredThrough returns the last log index that a restored cluster's founders begin with, or 0 if it wasn't restored.
func (b *Birth) RestoredThrough() uint64 {
	if len(b.Ancestors) == 0 {
		return 0
	}
	return b.Fork() + b.Ancestors[len(b.Ancestors)-1].RestoreEntries
}

// ChosenSettings returns the settings whose values are deliberate although the replicated state doesn't say so: those of
// Birth.Chosen, and those that an operator has set on this server. A restored cluster inherits them.
func (h *Home) ChosenSettings() []string {
	var local []string
	if text, err := disk.ReadFile(disk.System{}, filepath.Join(h.dir, datadir.ChoicesName), bounded.Record); err == nil && h.dir != "" {
		_ = json.Unmarshal(text, &local) // without them, the safe defaults apply
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.Chosen, local))))
}

// IdentifyDir returns the inode of a data directory, and reports whether the directory is a copy of the one in which its
// server first ran. It can't detect a clone of a whole disk.
func IdentifyDir(dir string) (inode uint64, isCopy bool) {
	last, _ := lastcontact.Read(disk.System{}, dir) // a missing record just means no evidence
	return lastcontact.Inode(dir), last.IsCopy(dir)
}
