package importer

import (
	"context"
	"runtime"
	"sync"
	"unicode/utf8"

	"parley/internal/slack/archive"
)

// This file decodes several day files in parallel. JSON decoding dominates the first pass, and the total time of an
// incremental import.

type decodedMessage struct {
	*archive.Message
	at          archive.RecordSpan
	invalidUTF8 bool
	blank       bool // has only empty values, so skipping it loses nothing
}

// decodedDay streams a day file's records in chunks. err is valid once chunks is closed.
type decodedDay struct {
	*archive.File
	chunks chan []decodedMessage
	err    error
}

// decodeDays decodes the files concurrently and delivers them in order, until ctx is done or stop is called.
func decodeDays(ctx context.Context, days []*archive.File) (_ <-chan *decodedDay, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	workers := min(runtime.GOMAXPROCS(0), 4)
	ordered := make(chan *decodedDay, 2*workers)
	due := make(chan *decodedDay)
	var running sync.WaitGroup
	running.Go(func() {
		defer close(ordered)
		defer close(due)
		for _, f := range days {
			day := &decodedDay{File: f, chunks: make(chan []decodedMessage, 1)}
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
				close(day.chunks)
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
	var piece []decodedMessage
	flush := func() error {
		select {
		case d.chunks <- piece:
		case <-ctx.Done():
		}
		piece = nil
		return ctx.Err()
	}
	err := d.Messages(func(m *archive.Message, raw []byte, at archive.RecordSpan) error {
		blank := m.TS == "" && archive.IsBlank(raw)
		piece = append(piece, decodedMessage{m, at, !utf8.Valid(raw), blank})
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
