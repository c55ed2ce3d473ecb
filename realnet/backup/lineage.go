package backup

import (
	"encoding/json"
	"io"
	"slices"

	"parley/core/chat"
	"parley/realnet/serverdir"
)

// Lineage lists the clusters that a backup's history has passed through, oldest first. The last is the backup's own.
// Each has the last log index that belongs to the history.
type Lineage []serverdir.Ancestor

func (h *fileHead) lineage() Lineage {
	return append(slices.Clone(h.Ancestors), serverdir.Ancestor{Cluster: h.Cluster, Epoch: h.Epoch, Index: h.Index})
}

// Lineage returns the backup's lineage.
func (b *Backup) Lineage() Lineage {
	return (&fileHead{Head: b.Head, Ancestors: b.ancestors}).lineage()
}

// PeekLineage is PeekHead, and also returns the backup's lineage.
func PeekLineage(r io.Reader) (Head, Lineage, error) {
	var h fileHead
	_, text, err := readStart(r)
	if err == nil {
		err = json.Unmarshal(text, &h)
	}
	lineage := h.lineage()
	const idDigits = 32
	if err == nil && slices.ContainsFunc(lineage, func(a serverdir.Ancestor) bool { return len(a.Cluster) != idDigits }) {
		err = errNoBackup
	}
	return h.Head, lineage, err
}

// IsRelatedTo reports whether two lineages begin with the same cluster.
func (l Lineage) IsRelatedTo(other Lineage) bool { return l.commonPrefixLen(other) > 0 }

// DescendsFrom reports whether l's cluster was restored from the other's, directly or indirectly.
func (l Lineage) DescendsFrom(other Lineage) bool {
	return len(other) > 0 && len(l) > len(other) && l.commonPrefixLen(other) == len(other)
}

func (l Lineage) commonPrefixLen(other Lineage) (n int) {
	for n < min(len(l), len(other)) && l[n].Cluster == other[n].Cluster {
		n++
	}
	return n
}

// LastCommonIndex returns the last log index that two histories have in common. isLater is true if the other one is a longer
// history of the same cluster, or belongs to a related cluster that was restored after this one began.
func (l Lineage) LastCommonIndex(other Lineage) (index uint64, isLater bool) {
	n := l.commonPrefixLen(other)
	if n == 0 {
		return 0, false
	}
	own := l[len(l)-1]
	theirs := other[len(other)-1]
	isLonger := theirs.Cluster == own.Cluster && theirs.Index > own.Index
	return min(l[n-1].Index, other[n-1].Index), isLonger || theirs.Epoch > own.Epoch
}

// LastCommonIndex is Lineage.LastCommonIndex for two backups.
func (b *Backup) LastCommonIndex(other *Backup) (index uint64, isLater bool) {
	return b.Lineage().LastCommonIndex(other.Lineage())
}

// IsUnconfirmed reports whether the backup's cluster was restored from another one, and had not been confirmed as its
// replacement.
func (b *Backup) IsUnconfirmed() (bool, error) {
	if len(b.ancestors) == 0 {
		return false, nil
	}
	isConfirmed, err := chat.RowScan(b.scanRows).ConfirmsRestoreAfter(b.ancestors[len(b.ancestors)-1].Index)
	return !isConfirmed, err
}

// MessagesAfter counts the backup's messages that were written after a log index.
func (b *Backup) MessagesAfter(index uint64) (int, error) {
	return chat.RowScan(b.scanRows).MessagesAfter(index)
}
