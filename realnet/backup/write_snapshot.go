package backup

import (
	"encoding/hex"
	"fmt"
	"io"
	"time"

	"parley/core/store"
	"parley/realnet"
)

// WriteSnapshot writes a backup of a later snapshot of b's cluster, such as the result of applying log entries to b. Like
// Write, it includes only rows.
func (b *Backup) WriteSnapshot(w io.Writer, s store.Snapshot, from store.Pieces, taken time.Time) error {
	h := b.Head
	h.Taken = taken.UTC().Truncate(time.Second)
	h.Version = realnet.BuildVersion()
	h.Index = uint64(s.Mark.Index)
	h.Term = uint64(s.Mark.Term)
	h.Chain = hex.EncodeToString(s.Mark.Chain[:])
	h.Time = int64(s.Mark.Time)
	h.Digest = s.Digest
	h.Size = s.Size
	h.Whole = hex.EncodeToString(s.Whole[:])
	head := fileHead{Head: h, Ancestors: b.ancestors, Chosen: b.chosen}
	if _, err := write(w, head, nil, &pieceReader{from: from, size: s.Size}); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

// pieceReader reads a snapshot as a stream.
type pieceReader struct {
	from         store.Pieces
	offset, size uint64
	rest         []byte // of the current piece
}

func (r *pieceReader) Read(p []byte) (n int, err error) {
	if len(r.rest) == 0 {
		if r.offset == r.size {
			return 0, io.EOF
		}
		if r.rest, err = r.from(r.offset, int(min(r.size-r.offset, store.SnapshotPiece))); err != nil {
			return 0, err
		}
		r.offset += uint64(len(r.rest))
	}
	n = copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
