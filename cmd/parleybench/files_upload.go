package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/realnet/serverdir"
)

// measureUploads alternates uploads with plain copies of the same file, so that both see the same machine conditions.
func measureUploads(ctx context.Context, o *options) (rows []string, err error) {
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		s, err := newSampleFile(own.dir, o.fileMiB)
		if err != nil {
			return err
		}
		defer s.close()
		whats := []string{
			fmt.Sprintf("copy, hash and sync it %d times, in turn", o.start), "the same, all at once",
			"upload, until it is acknowledged", "upload, until all servers have it",
		}
		var weed *seaweed
		if o.seaweedfs != "" {
			if weed, err = startSeaweed(o.seaweedfs, own.dir, o.start); err != nil {
				return err
			}
			defer weed.close()
			whats = append(whats, "SeaweedFS, until all have written it")
		}
		times := make([][]time.Duration, len(whats))
		for round := range o.rounds + 1 {
			took, err := s.measureRound(ctx, own, l.conns[0], round)
			if err != nil {
				return err
			}
			if weed != nil {
				theirs, err := weed.store(ctx, s)
				if err != nil {
					return err
				}
				took = append(took, theirs)
			}
			for i := 0; i < len(took) && round > 0; i++ { // the first round only establishes the connections
				times[i] = append(times[i], took[i])
			}
		}
		for i, what := range whats {
			took := median(times[i])
			rows = append(rows, fmt.Sprintf("%v | %s | %s | %s, %s | %.0f | %.2f | %.2f",
				s, what, msText(took), gauge.Digits(inMs(slices.Min(times[i]))),
				msText(slices.Max(times[i])), s.throughputMBps(took), median(times[0]).Seconds()/took.Seconds(),
				median(times[1]).Seconds()/took.Seconds()))
		}
		return nil
	})
	return rows, err
}

// measureRound runs one round and returns a time for each table row. The plain copies are kept, like the servers'
// copies, because deleting them would also load the disk.
func (s sampleFile) measureRound(ctx context.Context, own *cluster, c *conn, round int) (took []time.Duration, err error) {
	took = make([]time.Duration, 4)
	errs := make([]error, len(own.replicas))
	path := func(how string, i int) string { return filepath.Join(own.dir, fmt.Sprint("copy-", how, round, "-", i)) }
	begin := clock()
	for i := range errs {
		err = errors.Join(err, s.copyTo(path("turn", i)))
	}
	took[0] = clock() - begin
	begin = clock()
	var copying sync.WaitGroup
	for i := range errs {
		copying.Go(func() { errs[i] = s.copyTo(path("once", i)) })
	}
	copying.Wait()
	if err := errors.Join(append(errs, err)...); err != nil {
		return took, err
	}
	took[1] = clock() - begin
	begin = clock()
	file, err := s.upload(ctx, c)
	took[2] = clock() - begin
	if err != nil {
		return took, err
	}
	err = own.awaitCopies(ctx, file)
	took[3] = clock() - begin
	return took, errors.Join(err, c.share(ctx, file))
}

// copyTo hashes, writes and syncs the sample, which is the minimum work that a server must do.
func (s sampleFile) copyTo(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(io.MultiWriter(sha256.New(), f), s.reader(), make([]byte, 256<<10))
	return errors.Join(err, f.Sync(), f.Close())
}

// awaitCopies waits until every server has an attachment. A copy appears under its name only after it is verified and
// synced.
func (c *cluster) awaitCopies(ctx context.Context, file chat.File) error {
	return until(ctx, "all servers to have the file", func() bool {
		return !slices.ContainsFunc(c.replicas, func(p *process) bool {
			r, err := serverdir.FilesIn(p.dir).Get(ctx, file)
			return err != nil || r.Close() != nil
		})
	})
}

// measureSendsDuringUploads measures a normal load run while other accounts upload attachments continuously.
func measureSendsDuringUploads(ctx context.Context, o *options) (rows []string, err error) {
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		s, err := newSampleFile(own.dir, o.fileMiB)
		if err != nil {
			return err
		}
		defer s.close()
		l.begin()
		wait(ctx, o.warmup, nil)
		stop := l.beginUploads(ctx, s) // after the warm-up, so that their initial burst is measured
		r, err := l.timed(ctx, own)
		speed, failed := stop()
		l.stop()
		l.report(r)
		rows = []string{fmt.Sprintf("%d | %.0f | %s | %s ms | %s ms | %s ms | %s ms | %d",
			o.uploads, speed, gauge.Thousands(float64(r.Count)),
			gauge.Digits(r.P50), gauge.Digits(r.P99), gauge.Digits(r.P999), gauge.Digits(r.Max), r.failed())}
		return errors.Join(err, failed, r.check())
	})
	return rows, err
}

// beginUploads starts the uploaders. stop waits for their current uploads and returns the acknowledged throughput in
// MB/s.
func (l *load) beginUploads(ctx context.Context, s sampleFile) (stop func() (float64, error)) {
	var uploading sync.WaitGroup
	enough, end := context.WithCancel(ctx)
	errs := make([]error, l.o.uploads)
	counts := make([]int, l.o.uploads)
	begin := clock()
	for i := range errs {
		uploading.Go(func() { counts[i], errs[i] = l.keepUploading(ctx, enough, fmt.Sprint(l.o.prefix, "-up", i), s) })
	}
	return func() (speed float64, err error) {
		end()
		uploading.Wait()
		for _, n := range counts {
			speed += float64(n) * s.throughputMBps(clock()-begin)
		}
		return speed, errors.Join(errs...)
	}
}

func (l *load) keepUploading(ctx, enough context.Context, name string, s sampleFile) (count int, err error) {
	c, err := l.newConn(name)
	if err != nil {
		return 0, err
	}
	defer c.client.Close()
	c.partner = c
	for err = c.signup(ctx); err == nil && (count == 0 || enough.Err() == nil); count++ {
		var file chat.File
		if file, err = s.upload(ctx, c); err == nil {
			err = c.share(ctx, file)
		}
	}
	return count, err
}
