package slackimport

import (
	"context"
	"runtime"
	"sync"
	"unicode/utf8"

	"parley/cmd/internal/slackarchive"
)

// Decoding JSON is most of the first pass, and most of the time that a later export takes. So a few day files are
// decoded at once.

type decoded struct {
	*slackarchive.Message
	at      slackarchive.Place
	garbled bool // it is not UTF-8
	blank   bool // it holds nothing, so skipping it is no loss
}

// decodedDay gives a file's records in pieces. err is set once pieces is closed.
type decodedDay struct {
	*slackarchive.File
	pieces chan []decoded
	err    error
}

// decodeDays gives the files in their order, until ctx ends or stop is called.
func decodeDays(ctx context.Context, days []*slackarchive.File) (_ <-chan *decodedDay, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	workers := min(runtime.GOMAXPROCS(0), 4)
	ordered := make(chan *decodedDay, 2*workers)
	due := make(chan *decodedDay)
	var running sync.WaitGroup
	running.Go(func() {
		defer close(ordered)
		defer close(due)
		for _, f := range days {
			day := &decodedDay{File: f, pieces: make(chan []decoded, 1)}
			select {
			case ordered <- day:
				due <- day
			case <-ctx.Done():
				return
			}
		}
	})
	for range workers {
		running.Go(func() {
			for day := range due {
				day.err = day.decode(ctx)
				close(day.pieces)
			}
		})
	}
	return ordered, func() { cancel(); running.Wait() }
}

func (d *decodedDay) decode(ctx context.Context) error {
	const (
		pieceRecords = 256
		pieceBytes   = 256 << 10
	)
	var piece []decoded
	flush := func() error {
		select {
		case d.pieces <- piece:
		case <-ctx.Done():
		}
		piece = nil
		return ctx.Err()
	}
	err := d.Messages(func(m *slackarchive.Message, raw []byte, at slackarchive.Place) error {
		blank := m.TS == "" && slackarchive.IsBlank(raw)
		piece = append(piece, decoded{m, at, !utf8.Valid(raw), blank})
		if len(piece) < pieceRecords && at.Offset+int64(at.Size)-piece[0].at.Offset < pieceBytes {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}
