package realnet_test

import (
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/realnet/internal/socket"
	"parley/realnet/realnettest"
)

// A client that never completes a frame is disconnected before the timeout for slow servers. An active client stays.
func TestSilentClientIsDisconnected(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Size: 1, NoSearch: true})
	dial := func() *realnettest.RawConn {
		r, err := realnettest.DialRaw(c.Addresses()[0])
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = r.Close() })
		return r
	}
	active := dial()
	trickling := dial()
	_, _ = trickling.Write([]byte{0, 6, 0, 4, 0, 0, 0, 0, 0}) // the header of a long SETTINGS frame
	for giveUp := time.After(socket.MaxTimeout); ; {
		select {
		case <-time.After(time.Second):
			active.KeepAlive()
			_, _ = trickling.Write([]byte{0})
		case <-active.Ended:
			t.Fatal("the active client was disconnected")
		case <-giveUp:
			t.Fatal("the silent client is still connected")
		case <-trickling.Ended:
			return
		}
	}
}
