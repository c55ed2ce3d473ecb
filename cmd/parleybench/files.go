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
		measureUploads},
	"latency": {"uploads at once | their MB/s | messages | p50 | p99 | p99.9 | slowest | failed",
		measureSendsDuringUploads},
	"memory": {"file | through | servers before | added to each | added to the client | MB/s up, down",
		measureTransferMemory},
	"start": {"files | listens | acknowledges a message | has read its folder | memory then | peak", measureStartup},
}

// withCluster starts a cluster, signs up the load's accounts and calls use.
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
	return use(own, l)
}

// status returns the server's status, or nil if it doesn't respond.
func (p *process) status(ctx context.Context) *wire.StatusReply {
	keys, _ := realnet.ReadKeys(p.dir)
	status, _ := keys.AskStatus(ctx, p.address)
	return status
}

// sampleFile is a file of random bytes, on the same disk as the servers' directories.
type sampleFile struct {
	file *os.File
	size int64
}

// newSampleFile creates an unlinked sample file, which disappears when closed. It syncs the file, so that writeback
// doesn't disturb the measurements.
func newSampleFile(dir string, mib int) (sampleFile, error) {
	f, err := os.Create(filepath.Join(dir, "sample"))
	if err != nil {
		return sampleFile{}, err
	}
	s := sampleFile{f, int64(mib) << 20}
	_, err = io.CopyN(f, rand.NewChaCha8([32]byte{}), s.size)
	if err = errors.Join(err, f.Sync(), os.Remove(f.Name())); err != nil {
		return sampleFile{}, errors.Join(err, f.Close())
	}
	return s, nil
}

func (s sampleFile) close()                    { _ = s.file.Close() }
func (s sampleFile) reader() *io.SectionReader { return io.NewSectionReader(s.file, 0, s.size) }
func (s sampleFile) String() string            { return gauge.Thousands(float64(s.size>>20)) + " MiB" }

// throughputMBps returns the throughput in MB/s for transferring the file in the given time.
func (s sampleFile) throughputMBps(took time.Duration) float64 {
	return float64(s.size) / 1e6 / took.Seconds()
}

// upload uploads the sample as a new attachment.
func (s sampleFile) upload(ctx context.Context, c *conn) (chat.File, error) {
	return c.client.Upload(ctx, client.Upload{Name: "sample", Size: s.size, Content: s.file})
}

// share sends a message with the attachments. An account may have only 100 uploads that aren't attached to a message.
func (c *conn) share(ctx context.Context, files ...chat.File) error {
	_, err := c.do(ctx, client.Attach(chat.Send{To: c.partner.name, Body: "here"}, files...))
	return err
}

// until polls a condition every millisecond, for at most contactTimeout.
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
