package realnet_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

func dialedRaw(t *testing.T, address string) *realnettest.RawConn {
	t.Helper()
	r, err := realnettest.DialRaw(address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	return r
}

// awaitClosed waits until the server closes a connection whose client is alive.
func awaitClosed(t *testing.T, r *realnettest.RawConn) {
	t.Helper()
	realnettest.Until(t, "the end of the connection", func() bool {
		select {
		case <-r.Ended:
			return true
		default:
			r.KeepAlive()
			return false
		}
	})
}

// In whatever way a connection has the server keep memory, it is closed above the limit. Who talks as usual stays,
// however much passes through in all.
func TestBuffersAreBounded(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, memory(realnettest.Options{Size: 1, Limits: realnet.Limits{Buffers: 1 << 20}}))
	address := c.Addresses()[0]
	ada := realnettest.NewPerson("ada", "pass", c.Addresses())
	defer ada.Close()
	ada.Signup(t)
	ada.Say(t, "ada", strings.Repeat("x", 8000))
	page := replica.History{With: "ada", Latest: true}
	bystander := dialed(t, address)
	for name, stream := range map[string]func(*realnettest.RawConn){
		"frames without an end": func(r *realnettest.RawConn) {
			r.Session(&wire.ClientFrame{})
			r.Message(wire.MaxFrame, make([]byte, 20<<10))
		},
		"streams without a request": func(r *realnettest.RawConn) { r.Open(wire.Chat_Status_FullMethodName) },
		"short answers not taken":   func(r *realnettest.RawConn) { r.Session(ada.QueryFrame(3, page)) },
	} {
		t.Run(name, func(t *testing.T) {
			r := dialedRaw(t, address)
			for range 200 {
				stream(r)
			}
			awaitClosed(t, r)
			for range 500 {
				long := replica.List{Prefix: strings.Repeat("p", 1000), After: strings.Repeat("a", 1000)}
				if _, _, err := bystander.Ask(
					patient(t), replica.Call{Device: ada.Device, Query: long}, ada.Secrets,
				); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
	c.Until("the limit to be named", func() bool { // a busy server may close the connection before it has said why
		large := dialed(t, address)
		_ = large.Send(&wire.ClientFrame{Hello: &wire.ClientHello{Agent: strings.Repeat("x", 2<<20)}})
		return strings.Contains(endOf(t, large).Error(), "--buffers")
	})
}

// A client that holds all memory for answers and does not read loses its connection, and the next one gets its page.
func TestClientThatDoesNotReadIsCut(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t,
		memory(realnettest.Options{Size: 1,
			Tuning: replica.Config{AnswerBytes: 16 << 20, TakeWithin: 10 * time.Millisecond}}))
	ada := realnettest.NewPerson("ada", "pass", c.Addresses())
	defer ada.Close()
	ada.Signup(t)
	for range 20 {
		ada.Say(t, "ada", strings.Repeat("x", 16<<10))
	}
	page := replica.History{With: "ada", Latest: true, Limit: 20}
	r := dialedRaw(t, c.Addresses()[0])
	r.Session(ada.QueryFrame(30, page))
	awaitClosed(t, r)
	if _, err := ada.Query(patient(t), page); err != nil {
		t.Error(err)
	}
}

// A connection on which somebody failed to pass for a server still counts.
func TestRefusedLinkStillCounts(t *testing.T) {
	log := &lines{}
	c := realnettest.Start(t, memory(realnettest.Options{Size: 1, Limits: realnet.Limits{Connections: 2, OfOne: 2},
		Logger: slog.New(slog.NewTextHandler(log, nil))}))
	r := dialedRaw(t, c.Addresses()[0])
	r.Open(wire.Peers_Link_FullMethodName)
	r.Message(0, nil)
	c.Until("the refusal", func() bool { return log.has("rejected a peer connection") })
	for range 40 {
		dialedRaw(t, c.Addresses()[0])
	}
	awaitClosed(t, r)
}
