package webapi

// This file ensures that only one of a bot's sockets receives each event, even if they are on different servers.
//
// The cluster records which socket has the feed (chat.RecordUnacknowledged.Socket). A new socket takes the feed, because the
// previous one is often a dead connection that no server has noticed yet. A socket that loses the feed stays open and
// stands by. It takes the feed back when the holder releases it, or when events are waiting and the holder makes no
// progress, which is how a failed server is detected without heartbeats in the log.

import (
	"context"
	"errors"
	"time"

	"parley/core/chat"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/web/internal/redelivery"
)

const (
	standbyPoll = 500 * time.Millisecond
	// stallTimeout exceeds the time within which a working socket records its progress in the cluster.
	stallTimeout = 5 * time.Second
	// handoverTimeout is how long a new holder waits for the previous one to record what it has already delivered.
	handoverTimeout = 1500 * time.Millisecond
)

var errReplaced = errors.New("another socket of this bot has taken the feed")

// feedProgress is what the cluster knows about the sockets of a bot.
type feedProgress struct {
	holder    uint64 // the ID of the socket that has the feed, or 0
	delivered uint64 // number of the last feed event that was delivered
	through   chat.EnvelopePlace
	open      int // number of unacknowledged envelopes
}

// readProgress returns the progress, and the number of the last event in the feed.
func (s *botSocket) readProgress() (p feedProgress, length uint64, _ error) {
	var code chat.Code
	err := s.withView(s.r.Context(), func(v botView) {
		var feed chat.Attachment
		feed, code = v.state.Attach(chat.DeviceID(s.device))
		delivery := v.state.Bots().Delivery(v.bot)
		p = feedProgress{v.state.Bots().ActiveSocketID(v.bot), max(feed.Cursor, delivery.Through.After), delivery.Through,
			len(delivery.Open)}
		length = feed.Length
	})
	if err == nil && code != chat.OK {
		err = errSignedOut
	}
	return p, length, err
}

// passFeed moves the feed from one socket to another, unless the first no longer has it. Either ID may be 0.
func (s *botSocket) passFeed(ctx context.Context, from, to uint64) error {
	ctx, cancel := s.api.cfg.Gateway.WithClusterTimeout(ctx, postTimeout)
	defer cancel()
	return s.api.cfg.Gateway.RecordUnacknowledged(ctx,
		chat.NoteDelivery{Device: chat.DeviceID(s.device), Socket: to, Replaces: from})
}

// takeFeed takes the feed for a new socket. If another socket takes it at the same moment, one of them stands by.
func (s *botSocket) takeFeed() error {
	before, length, err := s.readProgress()
	if err != nil {
		return err
	}
	if err := s.passFeed(s.r.Context(), before.holder, s.id); err != nil || before.holder == 0 {
		return err
	}
	for p, start := before, time.Now(); err == nil && p.delivered < length && time.Since(start) < handoverTimeout; {
		if !httpbase.Sleep(s.r.Context(), handoverTimeout/30) {
			return s.r.Context().Err()
		}
		p, _, err = s.readProgress()
	}
	return err
}

// checkTurn returns errReplaced if another socket has the feed.
func (s *botSocket) checkTurn() error {
	var holder uint64
	err := s.withView(s.r.Context(), func(v botView) { holder = v.state.Bots().ActiveSocketID(v.bot) })
	if err == nil && holder != s.id {
		return errReplaced
	}
	return err
}

// standBy waits until this socket has the feed again.
func (s *botSocket) standBy() error {
	var last feedProgress
	for since := time.Now(); s.r.Context().Err() == nil; httpbase.Sleep(s.r.Context(), standbyPoll) {
		p, length, err := s.readProgress()
		if err != nil || p.holder == s.id {
			return err
		}
		if p != last || p.delivered >= length {
			last = p
			since = time.Now()
		}
		// Ping first, because this socket may be the dead one.
		isUnserved := p.holder == 0 || time.Since(since) >= stallTimeout
		if isUnserved && httpbase.PingAnswered(s.r.Context(), s.ws.Ping, redelivery.Never) {
			if err := s.passFeed(s.r.Context(), p.holder, s.id); err != nil || s.checkTurn() == nil {
				return err
			}
		}
	}
	return s.r.Context().Err()
}

// releaseFeed lets another socket take the feed without waiting for a stall.
func (s *botSocket) releaseFeed() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.r.Context()), lastNoteTimeout)
	defer cancel()
	_ = s.passFeed(ctx, s.id, 0) // after a failure, the other sockets notice the stall
}
