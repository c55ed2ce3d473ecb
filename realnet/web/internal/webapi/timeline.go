package webapi

// This file lists a conversation's messages in date order.
//
// Slack orders history by date, whereas Parley orders it by sequence number. The two agree except in runs of older
// messages that a later import or a restore from backup appended. A page is therefore merged from two sources. The
// ordered messages are found by binary search. The runs are read in chunks, whose date ranges the server caches so that
// later calls read only a few chunks.

import (
	"cmp"
	"math"
	"slices"
	"sync"

	"parley/core/chat"
	"parley/core/replica"
)

// timeline is a view of a conversation in date order.
type timeline struct {
	c  *apiCall
	in apiChannel
	// unorderedRuns lists the sequence number ranges of older messages that an import or restore appended out of date
	// order.
	unorderedRuns [][2]uint64
	newestDate    int64
}

func (c *apiCall) timeline(in apiChannel) (timeline, error) {
	t := timeline{c: c, in: in}
	if !in.Member {
		return t, errNotMember
	}
	err := c.withView(func(v botView) { t.unorderedRuns, t.newestDate = v.state.Imports().OutOfOrderRanges(in.ID) })
	return t, err
}

// orderedFrom returns the first sequence number at or after seq that is not in an unordered run.
func (t timeline) orderedFrom(seq uint64) uint64 {
	for _, run := range t.unorderedRuns {
		if run[0] <= seq && seq <= run[1] {
			seq = run[1] + 1
		}
	}
	return seq
}

// orderedUpTo returns the last sequence number at or before seq that is not in an unordered run.
func (t timeline) orderedUpTo(seq uint64) uint64 {
	for _, run := range slices.Backward(t.unorderedRuns) {
		if run[0] <= seq && seq <= run[1] {
			seq = run[0] - 1
		}
	}
	return seq
}

func (t timeline) isInUnorderedRun(seq uint64) bool { return t.orderedFrom(seq) != seq }

// sortKey orders messages by date, and then by sequence number.
type sortKey struct {
	dateMs int64
	seq    uint64
}

func sortKeyOf(m chat.Message) sortKey { return sortKey{m.Date, m.Seq} }

func (a sortKey) compare(b sortKey) int {
	return cmp.Or(cmp.Compare(a.dateMs, b.dateMs), cmp.Compare(a.seq, b.seq))
}

// timelineCut is a position between two messages of a conversation in date order. Messages that were stored in order
// are compared by sequence number, so that a server's wrong clock can't hide messages from a bot that resumes from the
// last timestamp it saw.
type timelineCut struct {
	// nextSeq is the sequence number of the first message after this position, among those stored in date order.
	nextSeq uint64
	// at places the messages that were stored out of date order: those with this sort key or a later one come after the
	// position.
	at sortKey
}

func (t timeline) start() timelineCut {
	return timelineCut{max(t.in.First, 1), sortKey{dateMs: math.MinInt64}}
}
func (t timeline) end() timelineCut {
	return timelineCut{t.in.Last + 1, sortKey{dateMs: math.MaxInt64}}
}

// side says whether a position in the timeline is before or after a given message.
type side uint64

const (
	before side = 0
	after  side = 1
)

func (t timeline) cutBeside(m chat.Message, s side) (timelineCut, error) {
	at := sortKey{m.Date, m.Seq + uint64(s)}
	if t.isInUnorderedRun(m.Seq) {
		return t.cutAt(at)
	}
	return timelineCut{at.seq, at}, nil
}

func (t timeline) cutAt(at sortKey) (timelineCut, error) {
	from, to := t.start().nextSeq, t.end().nextSeq
	for from < to {
		middle := (from + to) / 2
		seq := t.orderedFrom(middle)
		if seq >= to {
			to = middle
		} else if m, err := t.c.messageAt(t.in, seq); err != nil && err != errNoMessage {
			return timelineCut{}, err
		} else if sortKeyOf(m).compare(at) < 0 {
			// A message that was just erased has a zero date, so it counts as old.
			from = seq + 1
		} else {
			to = middle
		}
	}
	return timelineCut{from, at}, nil
}

// findByDate returns the single message that a date identifies, and the timeline position just before that date. It
// returns errNoMessage if there is no match or the date is ambiguous.
func (t timeline) findByDate(dateMs int64) (m chat.Message, at timelineCut, err error) {
	if at, err = t.cutAt(sortKey{dateMs: dateMs}); err != nil {
		return m, at, err
	}
	w := timelineWindow{timeline: t, from: at, to: timelineCut{at: sortKey{dateMs: dateMs + 1}}, forward: true, withHidden: true}
	found, err := w.mergeRuns(nil, 2)
	if err != nil {
		return m, at, err
	}
	if seq := t.orderedFrom(at.nextSeq); seq <= t.in.Last {
		page, err := t.c.readHistory(t.in, replica.History{Before: seq + 2, Limit: 32})
		if err != nil {
			return m, at, err
		}
		around := slices.DeleteFunc(page.Messages, func(m chat.Message) bool { return t.isInUnorderedRun(m.Seq) })
		if len(found) == 0 {
			m, err = unambiguousMessageAt(dateMs, seq, around)
			return m, at, err
		}
		found = append(found, slices.DeleteFunc(around, func(m chat.Message) bool { return m.Date != dateMs })...)
	}
	if len(found) != 1 {
		return m, at, errNoMessage
	}
	return found[0], at, nil
}

// timelineWindow is the range of a conversation's messages between two positions, together with the direction in which
// it is read.
type timelineWindow struct {
	timeline
	from, to timelineCut
	forward  bool
	// withHidden also includes thread replies and deleted messages from the ranges that were stored out of date order.
	withHidden bool
}

func (w timelineWindow) contains(m chat.Message) bool {
	if w.isInUnorderedRun(m.Seq) {
		return w.from.at.compare(sortKeyOf(m)) <= 0 && sortKeyOf(m).compare(w.to.at) < 0
	}
	return w.from.nextSeq <= m.Seq && m.Seq < w.to.nextSeq
}

// order compares a and b in reading order, and is negative if a comes first.
func (w timelineWindow) order(a, b sortKey) int {
	if w.forward {
		return a.compare(b)
	}
	return b.compare(a)
}

// skipThrough shrinks the window to exclude message seq and everything before it in reading order.
func (w *timelineWindow) skipThrough(seq uint64) (err error) {
	var m chat.Message
	if len(w.unorderedRuns) > 0 { // the date matters only if there are unordered runs
		if m, err = w.c.messageAt(w.in, seq); err != nil && err != errNoMessage {
			return err
		}
	}
	m.Seq = seq
	if w.forward {
		w.from, err = w.cutBeside(m, after)
	} else {
		w.to, err = w.cutBeside(m, before)
	}
	return err
}

// firstN returns the window's first n messages in reading order.
func (w timelineWindow) firstN(n int) ([]chat.Message, error) {
	list, err := w.firstOrdered(n)
	if err != nil {
		return nil, err
	}
	return w.mergeRuns(list, n)
}

// maxReads limits how many pages a call reads while skipping messages that it doesn't show.
const maxReads = 20

// pageSize returns how many messages to request. It grows with each read that returned too few.
func pageSize(missing, reads int) int { return missing + 10*reads }

// firstOrdered returns the window's first n messages, ignoring those that were stored out of date order. After maxReads
// reads it also counts deleted messages, so that it terminates.
func (w timelineWindow) firstOrdered(n int) (list []chat.Message, _ error) {
	first := w.orderedFrom(w.from.nextSeq)
	last := w.orderedUpTo(w.to.nextSeq - 1)
	for reads := 0; first <= last && len(list) < n; reads++ {
		q := replica.History{Before: last + 1, Limit: pageSize(n-len(list), reads), WithoutReplies: true}
		if w.forward {
			q.After = first - 1
			q.Before = 0
		}
		page, err := w.c.readHistory(w.in, q)
		if err != nil {
			return nil, err
		}
		if !w.forward {
			slices.Reverse(page.Messages)
		}
		for _, m := range page.Messages {
			if !w.isInUnorderedRun(m.Seq) && w.contains(m) && (!isDeletedWithoutReplies(&m) || reads >= maxReads) {
				list = append(list, m)
			}
		}
		if !page.More {
			break
		}
		if reached := page.Messages[len(page.Messages)-1].Seq; w.forward {
			first = w.orderedFrom(reached + 1)
		} else {
			last = w.orderedUpTo(reached - 1)
		}
	}
	return list[:min(len(list), n)], nil
}

// mergeRuns merges the messages that were stored out of date order into list, which is in reading order, and keeps the
// first n.
func (w timelineWindow) mergeRuns(list []chat.Message, n int) ([]chat.Message, error) {
	for _, ch := range w.chunks() {
		if len(list) == n && w.order(sortKeyOf(list[n-1]), ch.nearest) < 0 {
			break
		}
		messages, err := w.c.readChunk(ch.chunk)
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if hidden := m.Placement == chat.InThread || isDeletedWithoutReplies(&m); !w.contains(m) || (hidden && !w.withHidden) {
				continue
			}
			i, _ := slices.BinarySearchFunc(list, m, func(a, b chat.Message) int {
				return w.order(sortKeyOf(a), sortKeyOf(b))
			})
			list = slices.Insert(list, i, m)[:min(len(list)+1, n)]
		}
	}
	return list, nil
}

// chunk is a range of up to chunkSize consecutive messages that were stored out of date order.
type chunk struct {
	conversation chat.ConversationID
	first, last  uint64
}

const chunkSize = 128

// candidateChunk is a chunk of out-of-order messages that may overlap the requested range. None of its messages comes
// before the sort key nearest in reading order.
type candidateChunk struct {
	chunk
	nearest sortKey
}

func (w timelineWindow) chunks() (list []candidateChunk) {
	for _, run := range w.unorderedRuns {
		for first, end := max(run[0], w.in.First), min(run[1], w.in.Last); first <= end; {
			ch := chunk{w.in.ID, first, min(first/chunkSize*chunkSize+chunkSize-1, end)}
			first = ch.last + 1
			dates, known := w.c.chunkDates.get(ch)
			if !known {
				dates = dateRange{math.MinInt64, w.newestDate}
			}
			switch {
			case dates.newest < w.from.at.dateMs || dates.oldest > w.to.at.dateMs:
			case w.forward:
				list = append(list, candidateChunk{ch, sortKey{dates.oldest, ch.first}})
			default:
				list = append(list, candidateChunk{ch, sortKey{dates.newest, ch.last}})
			}
		}
	}
	slices.SortFunc(list, func(a, b candidateChunk) int { return w.order(a.nearest, b.nearest) })
	return list
}

// readChunk reads a chunk and caches its date range, so that if a call times out, its retry gets further.
func (c *apiCall) readChunk(ch chunk) (list []chat.Message, _ error) {
	if c.ctx.Err() != nil {
		return nil, busyError("the server is still reading the dates of imported messages")
	}
	dates := dateRange{math.MaxInt64, math.MinInt64}
	for next := ch.last + 1; next > ch.first; {
		r, err := c.query(replica.History{Conversation: ch.conversation, Before: next, Limit: int(next - ch.first)})
		if err != nil || len(r.Thread.Messages) == 0 { // the bot may no longer read the rest
			return list, err
		}
		list = append(list, r.Thread.Messages...)
		next = r.Thread.Messages[0].Seq
	}
	for _, m := range list {
		dates = dateRange{min(dates.oldest, m.Date), max(dates.newest, m.Date)}
	}
	c.chunkDates.put(ch, dates)
	return list, nil
}

type dateRange struct{ oldest, newest int64 }

// dateCache caches the date range of each chunk. Entries never become stale, because a message's date doesn't change.
type dateCache struct {
	mu     sync.Mutex
	ranges map[chunk]dateRange
}

// maxChunks limits a dateCache to a few megabytes, which is enough for twelve million messages.
const maxChunks = 100_000

func (d *dateCache) get(ch chunk) (dateRange, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	dates, known := d.ranges[ch]
	return dates, known
}

func (d *dateCache) put(ch chunk, dates dateRange) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ranges == nil || len(d.ranges) >= maxChunks {
		d.ranges = map[chunk]dateRange{}
	}
	d.ranges[ch] = dates
}
