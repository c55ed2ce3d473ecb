package replica

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// sweeper runs the sweeps on the leader (see core/chat/erase.go). It reads a piece of a conversation, proposes the step
// for that piece, and waits until the step is stored. It then pauses for as long as all this took, up to longestRest,
// to leave disk time for other work.
type sweeper struct {
	piece  chat.Piece
	places []uint64 // of the piece's messages, as far as they are known: the last ones
	read   storeRead
	entry  raft.Index    // the step that is under way; 0: none is
	since  time.Duration // when its piece was begun
	nextAt time.Duration
	size   uint64 // messages in the next piece; 0: firstPiece

	walked chat.Piece // the last one of a walk that needed no step …
	skips  int        // … and how many such there were in a row
}

const (
	firstPiece   = 64
	largestPiece = 256
	// maxSkips bounds what a new leader reads again.
	maxSkips    = 64
	longestRest = 250 * time.Millisecond
)

// sweeps says that this replica has rows to sweep, and is doing nothing about that at the moment.
func (w *sweeper) sweeps(m *Machine) bool {
	toDelete, walking := m.chat.Sweeps()
	isIdle := w.read.id == 0 && w.entry == 0
	return (toDelete > 0 || walking) && m.decides() && isIdle
}

func (w *sweeper) sweep(m *Machine, out *Output) {
	if !m.decides() {
		*w = sweeper{}
	} else if w.entry != 0 && m.store.durable >= w.entry {
		w.rest(m.now)
	}
	if !w.sweeps(m) || m.now < w.nextAt {
		return
	}
	p := m.chat.NextPiece(w.walked, cmp.Or(w.size, firstPiece))
	w.piece = p
	w.since = m.now
	if p.Conversation == 0 {
		w.takeStep(m, chat.BlankErased{Walk: p.Walk}, out)
		return
	}
	w.places = m.chat.Places(p.Conversation, p.From, p.To)
	if w.unplaced() >= p.From {
		w.read = m.startRead([]row.Range{chat.ThreadRange(p.Conversation, p.From, w.unplaced())}, out)
		return
	}
	w.readPiece(m, out)
}

// unplaced is the last message of the piece whose place is not known.
func (w *sweeper) unplaced() uint64 { return w.piece.To - uint64(len(w.places)) }

// rest waits for as long as the last piece has taken. If the clock has not moved meanwhile, it still waits: else a
// piece that must be read again would be read without a pause.
func (w *sweeper) rest(now time.Duration) {
	w.entry = 0
	w.nextAt = now + min(cmp.Or(now-w.since, time.Millisecond), longestRest)
}

func (w *sweeper) sweepDeadline(m *Machine) time.Duration {
	if w.sweeps(m) {
		return w.nextAt
	}
	return never
}

func (w *sweeper) readPiece(m *Machine, out *Output) {
	ranges := make([]row.Range, len(w.places))
	for i, index := range w.places {
		ranges[i] = chat.MessageAt(index)
	}
	w.read = m.startRead(append(ranges, m.chat.SweepRanges(w.piece)...), out)
}

func (w *sweeper) pending() *storeRead { return &w.read }

func (w *sweeper) needs() need {
	return need{conversation: w.piece.Conversation, from: w.piece.From, evenErased: true}
}

// overtaken means that an earlier step was still under way. The next piece is read once that is stored.
func (w *sweeper) overtaken(m *Machine, step raft.Index) {
	w.entry = step
	if step == 0 {
		w.rest(m.now)
	}
}

// take goes on with the places of a piece, or with its rows.
func (w *sweeper) take(m *Machine, v view, out *Output) {
	p := w.piece
	var err error
	if w.unplaced() < p.From {
		err = w.stepFor(m, v, out)
	} else if stored, bad := chat.PlacesOf(v.current(), p.Conversation, p.From, w.unplaced()); bad != nil {
		err = bad
	} else {
		w.places = slices.Concat(stored, w.places)
		w.readPiece(m, out)
	}
	if err != nil {
		m.stop("sweep messages %d to %d of conversation %d: %v; verify the store", p.From, p.To, p.Conversation, err)
	}
}

func (w *sweeper) stepFor(m *Machine, answer view, out *Output) (err error) {
	p := w.piece
	messages := make([]chat.Message, len(w.places))
	bytes := 0
	for i, index := range w.places {
		rows := answer.stored(i)
		if said, ok := m.overlay.find(chat.MessageAt(index), raft.Index(index)); ok && len(rows) == 0 {
			rows = []row.Row{said}
		}
		if messages[i], err = messageIn(rows, p.Conversation, p.From+uint64(i)); err != nil {
			return err
		}
		bytes += perMessage + len(messages[i].Body)
	}
	others := answer.currentFrom(len(messages))
	for _, r := range others { // an edit can be much longer than its message's row
		for _, v := range r.Values {
			bytes += len(v.Str)
		}
	}
	w.size = max(min(uint64(pieceBytes*len(messages)/bytes), 2*cmp.Or(w.size, firstPiece), largestPiece), rangesAtLeast)
	if p.Walk != 0 {
		return w.blankingFor(m, messages, others, out)
	}
	if m.knowsUpkeep() && w.piece.SkipReferences(messages, others) {
		w.readPiece(m, out)
		return nil
	}
	step, err := chat.Deletion(p, messages, others)
	if step.To < p.To { // the rest was read for nothing
		w.size = max(min(w.size, uint64(len(messages))/2), rangesAtLeast)
	}
	if err == nil {
		w.takeStep(m, step, out)
	}
	return err
}

// blankingFor proposes a step of a walk. An activity in it must not be outdated when it is applied: see evidence.go. So
// the piece is read again if an entry that may change one is under way.
func (w *sweeper) blankingFor(m *Machine, messages []chat.Message, others []row.Row, out *Output) error {
	step, err := m.chat.Blanking(w.piece, messages, others)
	changing := m.door.changing()
	switch {
	case err != nil:
	case slices.ContainsFunc(step.Messages, func(b chat.Blanked) bool {
		return b.Activity != "" && changing[b.Message.Index]
	}):
		w.rest(m.now)
	case len(step.Messages) == 0 && w.skips < maxSkips:
		w.walked = w.piece
		w.skips++
		w.rest(m.now)
	default:
		w.skips = 0
		w.takeStep(m, step, out)
	}
	return err
}

func (w *sweeper) takeStep(m *Machine, cmd chat.Command, out *Output) {
	if w.entry = proposeStep(m, cmd, out); w.entry == 0 {
		w.nextAt = m.now + refusedPause
	}
}
