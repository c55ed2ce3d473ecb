package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// An unread thread from before the index is listed after the upgrade, and the query then reads no other threads.
func TestUnreadThreadsAcrossAnUpgrade(t *testing.T) {
	a := start(t, nil)
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	ada := a.signup(1, "ada")
	bob := a.signup(2, "bob")
	old := a.apply(ada, chat.Send{To: chat.General, Body: "old"}).Seq
	a.apply(bob, replyTo(chat.General, old, "unread"))
	for range 25 {
		a.wait(time.Second)
		a.apply(ada, replyTo(chat.General, a.apply(ada, chat.Send{To: chat.General, Body: "newer"}).Seq, "own"))
	}
	unread := replica.ListMessages{Kind: replica.FollowedThreads, Unread: true}
	a.upgradeFrom(chat.Teams)
	a.wantBodies(a.list(ada, unread), "old")

	a.settle()
	a.restart()
	a.wantBodies(a.list(ada, unread), "old")
	a.apply(ada, chat.MarkThread{In: general, Root: old, Seq: old + 1})
	a.settle()
	_, rows := a.cost(ada, unread)
	want(t, "rows read when nothing is unread", rows, 0)
	a.apply(ada, chat.MarkThread{In: general, Root: old, Back: true})
	a.wantBodies(a.list(ada, unread), "old")
}
