package webclient

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/webfailover"
	"parley/realnet/client"
	"parley/realnet/wire"
)

// Room messages are acknowledged after a random delay of between ackAfter and twice that, or as soon as more than
// ackEvents are unacknowledged.
const (
	ackAfter  = 7 * time.Second
	ackEvents = 32
	maxMarks  = 100 // per frame
	feedSub   = 1
)

type feed struct {
	historyID        uint64 // identifies this subscription in the history; 0 if there is none
	lastEvent, acked uint64 // the last event received, and the last one acknowledged
	screen           []uint64
}

// Show tells the servers which conversation is on screen. It does nothing if the page is hidden.
func (p *Page) Show(id chat.ConversationID) {
	p.post(p.ctx, func() {
		if p.cfg.Visible {
			p.screen = []uint64{uint64(id)}
			p.sendScreen()
		}
	})
}

func (p *Page) sendScreen() {
	if p.failover.Online() {
		p.send(p.socket, &wire.ClientFrame{Screen: &wire.Screen{Conversations: p.screen}})
	}
}

func (p *Page) subscribe(from replica.Pos) {
	attach := &wire.Attach{Sub: feedSub, FromCursor: true, Epoch: from.Epoch, Index: uint64(from.Index),
		Rooms: true, Reads: true, Live: true, Level: uint32(chat.NewestLevel)}
	p.send(p.socket, &wire.ClientFrame{Attaches: []*wire.Attach{attach}})
}

func (p *Page) openFeed(after uint64) {
	p.historyID = newRecordID()
	p.lastEvent = after
	p.acked = after
	p.record(client.Observation{Kind: client.FeedOpened, Feed: p.historyID, After: after, Server: p.socket.address})
	p.sendScreen()
}

func (p *Page) closeFeed(why string) {
	if p.historyID != 0 {
		p.record(client.Observation{Kind: client.FeedClosed, Feed: p.historyID, Why: why})
		p.historyID = 0
	}
}

// handlePushes records pushed events. It acknowledges them immediately unless they are all room messages.
func (p *Page) handlePushes(pushes []*wire.Push) {
	settled := p.lastEvent == p.acked
	mayWait := uint64(ackEvents)
	var marks []chat.Mark
	for _, w := range pushes {
		push, err := wire.DecodePush(w)
		if err != nil {
			p.failf("read a push of %s: %w", p.socket.address, err)
			return
		}
		p.recordPosition(w.GetIndex(), w.GetCheck())
		if !push.IsEvent() {
			continue
		}
		e := push.Event
		if e.N != p.lastEvent+1 {
			p.failf("%s sends event %d after event %d", p.socket.address, e.N, p.lastEvent)
			return
		}
		p.lastEvent = e.N
		p.record(client.Observation{Kind: client.Pushed, Feed: p.historyID, N: e.N, Push: &push})
		if push.Room == "" && (e.Kind == chat.MessageEvent || e.Kind == chat.CatchUpEvent) {
			marks = append(marks, chat.Mark{Conversation: e.Conversation, Seq: e.To})
		}
		if push.Room == "" || push.Message == nil {
			mayWait = 0
		}
		if len(marks) == maxMarks {
			p.acknowledge(marks)
			marks = nil
		}
	}
	if p.lastEvent-p.acked > mayWait {
		p.acknowledge(marks)
	} else if settled && p.lastEvent > p.acked {
		spread := ackAfter * time.Duration(webfailover.Random(p.cfg.Seed, p.now())) / webfailover.RandomRange
		p.after(p.socket.ctx, ackAfter+spread, func() { p.acknowledge(nil) })
	}
}

func (p *Page) acknowledge(marks []chat.Mark) {
	if p.lastEvent == p.acked {
		return
	}
	p.acked = p.lastEvent
	p.record(client.Observation{Kind: client.Acked, Feed: p.historyID, N: p.lastEvent})
	p.send(p.socket,
		&wire.ClientFrame{Acks: []*wire.Ack{wire.EncodeAck(&replica.Ack{Sub: feedSub, N: p.lastEvent, Marks: marks})}})
}
