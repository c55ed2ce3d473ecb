package raft

import (
	"testing"
	"time"
)

func TestWindowShrinksWhenTheRateIsStale(t *testing.T) {
	f := flow{awaited: 1}
	initial := f.window()
	f.receipts[0] = receipt{round: 1, sentAt: time.Minute, bytes: 1 << 20, rate: 8 << 20}
	f.noteEcho(time.Minute+time.Millisecond, 1)
	f.expireRate(time.Minute + time.Second)
	if f.window() < 100*initial {
		t.Errorf("the window is %d bytes a second after a fast burst", f.window())
	}
	f.expireRate(2 * time.Minute)
	if f.window() > 2*initial {
		t.Errorf("the window is still %d bytes after an idle minute", f.window())
	}
}
