package main

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/realnet/client"
)

// measureStartup uploads attachments normally and then repeatedly restarts the first server. Times are measured from
// the start of the process.
func measureStartup(ctx context.Context, o *options) (rows []string, err error) {
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		if err := l.storeFiles(ctx); err != nil {
			return err
		}
		for _, c := range l.conns {
			_ = c.client.Close() // prevent reconnects during the measurement
		}
		var listens, acknowledges, scanned []time.Duration
		var resident, peak []float64
		for round := range o.rounds {
			p := own.replicas[0]
			took, err := l.restart(ctx, p, fmt.Sprint(o.prefix, "-start", round))
			if err != nil {
				return err
			}
			listens = append(listens, took[0])
			acknowledges = append(acknowledges, took[1])
			scanned = append(scanned, took[2])
			resident = append(resident, gauge.ResidentMB(p.child.Pid))
			peak = append(peak, gauge.PeakMB(p.child.Pid))
		}
		rows = []string{fmt.Sprintf("%s | %s | %s | %s | %.0f MB | %.0f MB", gauge.Thousands(float64(o.storedFiles)),
			msText(median(listens)), msText(median(acknowledges)), msText(median(scanned)),
			median(resident), median(peak))}
		return nil
	})
	return rows, err
}

// storeFiles uploads small attachments from all connections, and sends them in messages with ten each.
func (l *load) storeFiles(ctx context.Context) error {
	var begun atomic.Int64
	return each(ctx, l.conns, func(c *conn, ctx context.Context) error {
		for {
			var files []chat.File
			for len(files) < chat.MaxFiles {
				n := begun.Add(1)
				if n > int64(l.o.storedFiles) {
					break
				}
				name := fmt.Sprintf("screenshot-%d.png", n)
				file, err := c.client.Upload(ctx,
					client.Upload{Name: name, Size: int64(len(name)), Content: strings.NewReader(name)})
				if err != nil {
					return err
				}
				files = append(files, file)
			}
			if len(files) == 0 {
				return nil
			}
			if err := c.share(ctx, files...); err != nil {
				return err
			}
		}
	})
}

// restart restarts a server and returns three times: until it listens, until it acknowledges a new account's message,
// and until it has scanned all its attachments.
func (l *load) restart(ctx context.Context, p *process, name string) (took [3]time.Duration, err error) {
	if err := p.stop(); err != nil {
		return took, err
	}
	begin := clock()
	if err := p.start(); err != nil {
		return took, err
	}
	took[0] = clock() - begin
	c, err := l.newConn(name)
	if err != nil {
		return took, err
	}
	defer c.client.Close()
	err = c.signup(ctx)
	c.partner = c
	if err == nil {
		err = c.share(ctx)
	}
	took[1] = clock() - begin
	if err != nil {
		return took, err
	}
	err = until(ctx, "the server to find its files", func() bool {
		if files := p.status(ctx).GetFiles(); files.GetScanned() &&
			files.GetHeld().GetFiles() == int64(l.o.storedFiles) {
			return true
		}
		wait(ctx, 10*time.Millisecond, nil) // each status request costs the server a TLS handshake
		return false
	})
	took[2] = clock() - begin
	return took, err
}
