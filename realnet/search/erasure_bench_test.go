//go:build unix

package search

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/searchtext"
)

var indexed = flag.Int("indexed", 20_000, "how many messages BenchmarkForget indexes")

// benchBatches gives batches of messages with twelve words each, of 50,000 by Zipf's law. A hundred
// accounts write them in turn.
func benchBatches(each func(*batch)) {
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 1)), 1.01, 1, 50_000)
	for entry := uint64(1); entry <= uint64(*indexed); {
		b := &batch{audiences: map[chat.ConversationID]chat.Audience{1: {Public: true}}, erasures: new(erasures)}
		for ; b.bytes < batchBytes && entry <= uint64(*indexed); entry++ {
			var body []byte
			for range 12 {
				body = strconv.AppendUint(append(body, " w"...), zipf.Uint64(), 10)
			}
			b.add(document{logIndex: entry, conversation: 1, seq: entry, author: chat.UID(1 + entry%100),
				body: string(body)})
		}
		each(b)
	}
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// measure prints the processor time of some work, and the size of the index after it.
func (f *fixture) measure(what string, work func()) {
	begin := processorTime()
	work()
	f.must(f.emptyWAL())
	info, err := os.Stat(filepath.Join(f.cfg.Dir, fileName))
	f.must(err)
	fmt.Printf("%-30s %-24s %7.3f s %7.1f MB\n",
		f.Name(), what, (processorTime() - begin).Seconds(), float64(info.Size())/1e6)
}

// BenchmarkForget compares ways to remove erased texts from the file. It leaves out the pauses. Run it
// with -benchtime 1x.
func BenchmarkForget(b *testing.B) {
	b.Run("parts", func(b *testing.B) { benchParts(b, partBytes) })
	b.Run("one-table", func(b *testing.B) { benchParts(b, math.MaxInt) })
	b.Run("secure-delete", benchSecureDelete)
}

func benchParts(b *testing.B, partBytes int) {
	f := newFixture(b)
	_, err := f.indexNextBatch()
	f.must(err)
	purge := func() {
		for from := uint64(0); from != math.MaxInt64; f.must(err) {
			from, err = f.eraseNextPart(from, true)
		}
	}
	eraseAccounts := func(n chat.UID) {
		f.erased = &erasures{version: f.erased.version + 1, erasedAccounts: map[chat.UID]bool{}}
		for uid := range n {
			f.erased.erasedAccounts[1+uid] = true
		}
		purge()
	}
	f.measure("index", func() { benchBatches(func(next *batch) { f.must(f.file.writeBatch(next, partBytes)) }) })
	for _, word := range []string{"w0", "w49999", "none"} {
		f.measure("100 searches for "+word, func() {
			for range 100 {
				_, err := f.file.find(b.Context(), f.parse(word),
					&replica.Match{Account: 1, Before: math.MaxInt64, Limit: 21})
				f.must(err)
			}
		})
	}
	f.measure("forget one message", func() {
		f.must(f.file.writeBatch(&batch{documents: []document{{logIndex: uint64(*indexed / 2), edited: true}}}, partBytes))
		purge()
	})
	f.measure("forget one in 100", func() { eraseAccounts(1) })
	if partBytes == math.MaxInt {
		f.measure("VACUUM", func() { _, err = f.file.Exec("VACUUM"); f.must(err) })
		return
	}
	f.measure("forget one in 2", func() { eraseAccounts(50) })
	f.measure("forget the rest", func() { eraseAccounts(100) })
}

// benchSecureDelete uses FTS5's own option. That needs the terms of a message when it is deleted, so the
// table stores them.
func benchSecureDelete(b *testing.B) {
	f := newFixture(b)
	f.must(f.open())
	exec := func(query string) { f.must(f.file.update(func(u *writeTx) { u.exec(query) })) }
	exec(`CREATE VIRTUAL TABLE message USING fts5(terms, tokenize="ascii tokenchars '_'")`)
	exec("INSERT INTO message(message, rank) VALUES ('secure-delete', 1)")
	f.measure("index", func() {
		benchBatches(func(next *batch) {
			f.must(f.file.update(func(u *writeTx) {
				for _, d := range next.documents {
					u.exec("INSERT INTO origin VALUES (?, ?, 0, 1, ?, false)", d.logIndex, d.author, d.seq)
					u.exec("INSERT INTO message(rowid, terms) VALUES (?, ?)",
						d.logIndex, authorTerm(d.author)+" _c1 _public "+searchtext.Terms(d.body))
				}
			}))
		})
	})
	f.measure("forget one message", func() { exec(fmt.Sprint("DELETE FROM message WHERE rowid = ", *indexed/2+1)) })
	f.measure("forget one in 1,000", func() {
		exec("DELETE FROM message WHERE rowid IN (SELECT id FROM origin WHERE id % 1000 = 0)")
	})
	f.measure("VACUUM", func() { _, err := f.file.Exec("VACUUM"); f.must(err) })
}
