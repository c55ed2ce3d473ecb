package diary

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"time"

	"parley/core/replica"
	"parley/core/store"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Writer keeps the diary of one life of a replica. It is for one goroutine, the replica's.
type Writer struct {
	dir     string
	file    io.WriteCloser // nil: not begun
	pending []byte         // frames, until the next sum
	scratch []byte
}

// New keeps diaries in a directory: each life makes a file there, named by the replica and the number of the
// life.
func New(dir string) *Writer { return &Writer{dir: dir} }

// Begin begins the diary with what the replica is made of.
func (w *Writer) Begin(cfg replica.Config, rec store.Recovered, now time.Duration) error {
	if err := os.MkdirAll(w.dir, 0o700); err != nil {
		return err
	}
	name := filepath.Join(w.dir, fmt.Sprintf("n%d-%d.diary", cfg.Raft.ID, rec.Boot))
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	w.file, w.pending = f, []byte(newest.title())
	w.frame(begin{cfg, rec, now})
	return w.flush()
}

// Told notes an input that the replica is about to take.
func (w *Writer) Told(now time.Duration, in replica.Input) { w.frame(told{now, in}) }

// Did notes what came of all inputs since the last time, and writes it all.
func (w *Writer) Did(out *replica.Output) error {
	var sum [8]byte
	sum, w.scratch = sumOf(out, w.scratch)
	w.frame(did{sum})
	return w.flush()
}

// Close ends the diary.
func (w *Writer) Close() error {
	if w.file == nil {
		return nil
	}
	return w.file.Close()
}

// sumOf stands for an output. It uses the buffer, and gives it back.
func sumOf(out *replica.Output, buffer []byte) ([8]byte, []byte) {
	buffer = encode(buffer[:0], reflect.ValueOf(out).Elem(), true)
	whole := sha256.Sum256(buffer)
	return [8]byte(whole[:8]), buffer
}

func (w *Writer) frame(v any) {
	w.scratch = encode(w.scratch[:0], reflect.ValueOf(&v).Elem(), false)
	w.pending = binary.AppendUvarint(w.pending, uint64(len(w.scratch)))
	w.pending = append(w.pending, w.scratch...)
	w.pending = binary.BigEndian.AppendUint32(w.pending, crc32.Checksum(w.scratch, castagnoli))
}

func (w *Writer) flush() error {
	_, err := w.file.Write(w.pending)
	w.pending = w.pending[:0]
	return err
}
