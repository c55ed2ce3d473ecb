package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/wire"
)

var fileBenchmarks = map[string]tableBenchmark{
	"upload": {"file | what | median | fastest, slowest | MB/s | speed against the first row | against the second",
		timeUploads},
	"latency": {"uploads at once | their MB/s | messages | p50 | p99 | p99.9 | slowest | failed",
		timeMessagesBesideUploads},
	"memory": {"file | through | servers before | added to each | added to the client | MB/s up, down",
		weighTransfers},
	"start": {"files | listens | acknowledges a message | has read its folder | memory then | peak", timeStarts},
}

// withCluster starts a cluster, and signs up the accounts of a load.
func withCluster(ctx context.Context, o *options, use func(*cluster, *load) error) (err error) {
	own, err := startCluster(o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.close()) }()
	l := newLoad(o, own.addresses())
	defer l.close()
	if err := l.connect(ctx); err != nil {
		return err
	}
	for _, p := range own.replicas { // a new cluster begins at the first feature level
		if err := until(ctx, "the feature level of teams", func() bool {
			return p.status(ctx).GetLevel() >= uint32(chat.Teams)
		}); err != nil {
			return err
		}
	}
	return use(own, l)
}

// status is nil if the server does not tell it.
func (p *process) status(ctx context.Context) *wire.StatusReply {
	keys, _ := realnet.ReadKeys(p.dir)
	status, _ := keys.AskStatus(ctx, p.address)
	return status
}

// sample is a file of random bytes beside the servers' directories.
type sample struct {
	file *os.File
	size int64
}

// newSample syncs the file, so that writing it delays nothing that is measured. It has no name, and goes
// when it is closed.
func newSample(dir string, mib int) (sample, error) {
	f, err := os.Create(filepath.Join(dir, "sample"))
	if err != nil {
		return sample{}, err
	}
	s := sample{f, int64(mib) << 20}
	_, err = io.CopyN(f, rand.NewChaCha8([32]byte{}), s.size)
	if err = errors.Join(err, f.Sync(), os.Remove(f.Name())); err != nil {
		return sample{}, errors.Join(err, f.Close())
	}
	return s, nil
}

func (s sample) close()                    { _ = s.file.Close() }
func (s sample) reader() *io.SectionReader { return io.NewSectionReader(s.file, 0, s.size) }
func (s sample) String() string            { return gauge.Thousands(float64(s.size>>20)) + " MiB" }

// speed is in MB a second.
func (s sample) speed(took time.Duration) float64 { return float64(s.size) / 1e6 / took.Seconds() }

// upload stores the sample, as a new file.
func (s sample) upload(ctx context.Context, c *conn) (chat.File, error) {
	return c.client.Upload(ctx, client.Upload{Name: "sample", Size: s.size, Content: s.file})
}

// share sends files in a message. An account may have only a hundred that wait for one.
func (c *conn) share(ctx context.Context, files ...chat.File) error {
	_, err := c.do(ctx, client.Attach(chat.Send{To: c.partner.name, Body: "here"}, files...))
	return err
}

// until polls each millisecond.
func until(ctx context.Context, what string, holds func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	for !holds() {
		wait(ctx, time.Millisecond, nil)
		if ctx.Err() != nil {
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		}
	}
	return nil
}

func median[T time.Duration | float64](list []T) T {
	return slices.Sorted(slices.Values(list))[len(list)/2]
}

func msText(d time.Duration) string { return gauge.Digits(inMs(d)) + " ms" }
