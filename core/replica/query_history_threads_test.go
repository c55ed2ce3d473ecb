package replica_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

func seqs(messages []chat.Message) (list []uint64) {
	for _, m := range messages {
		list = append(list, m.Seq)
	}
	return list
}

// pages reads a history with gaps from one end to the other, and gives its numbers in order. Each page of a thread must
// begin with the root.
func (a *alone) pages(p *person, q replica.History) (all []uint64) {
	a.t.Helper()
	for {
		thread := a.ask(p, q).Thread
		page := seqs(thread.Messages)
		if q.Root != 0 {
			want(a.t, "the first message of a page", page[0], q.Root)
			page = page[1:]
		}
		if q.Latest {
			all = append(slices.Clone(page), all...)
		} else {
			all = append(all, page...)
		}
		endsEarly := thread.More && len(page) < q.Limit
		if len(page) > q.Limit || endsEarly || (len(page) == 0 && len(all) > 0) {
			a.t.Fatalf("%+v gives %v, more: %t", q, page, thread.More)
		}
		switch {
		case !thread.More:
			return all
		case q.Latest:
			q.Before = page[0]
		default:
			q.After = page[len(page)-1]
		}
	}
}

// cost answers a query, and counts the fetches and the rows that it takes.
func (a *alone) cost(p *person, q replica.Query) (fetches, rows int) {
	held := new([]replica.Fetch)
	a.held = held
	for a.step(replica.Calls{List: []replica.Call{p.query(q)}}); len(*held) > 0; {
		a.held = nil
		answers := a.perform(&replica.Output{Fetches: *held})
		*held = nil
		a.held = held
		for _, in := range answers {
			fetches++
			rows += len(slices.Concat(in.(replica.Fetched).Rows.Sets...))
			a.step(in)
		}
	}
	a.held = nil
	return fetches, rows
}

// A history without replies, and a thread, are the whole history less the other messages. They cost one page, however
// long the threads are.
func TestHistoryWithoutReplies(t *testing.T) {
	for seed := range uint64(4) {
		t.Run(fmt.Sprint("pages ", seed), func(t *testing.T) {
			a, people := inTeam(t, "ada", "bob")
			ada := people[0]
			with := []string{chat.General, "bob"}[seed%2]
			draw := rand.New(rand.NewPCG(seed, 1)).IntN
			roots := []uint64{a.apply(ada, chat.Send{To: with, Body: "first"}).Seq}
			replies := false
			stored := draw(90)
			for i := range 80 {
				if i == stored { // the rest stays in memory
					a.settle()
				}
				send := chat.Send{To: with, Body: "x"}
				if replies = replies != (draw(1+2*int(seed)) == 0); replies {
					send.ReplyTo = roots[draw(min(len(roots), 3))]
					send.Placement = []chat.Placement{chat.InThread, chat.InBoth}[draw(8)/7]
				}
				if seq := a.apply(ada, send).Seq; !replies {
					roots = append(roots, seq)
				}
			}
			whole := a.ask(ada, replica.History{With: with, Limit: 100}).Thread.Messages
			want(t, "messages", len(whole), 81)
			for _, root := range append([]uint64{0}, roots[:3]...) {
				wanted := seqs(slices.DeleteFunc(slices.Clone(whole), func(m chat.Message) bool {
					return (root == 0 && m.Placement == chat.InThread) || (root != 0 && m.ReplyTo != root)
				}))
				for _, limit := range []int{1, 2 + draw(8), max(len(wanted), 1)} {
					for _, latest := range []bool{false, true} {
						q := replica.History{With: with, Root: root, WithoutReplies: root == 0,
							Latest: latest, Limit: limit}
						want(t, fmt.Sprintf("%+v", q), fmt.Sprint(a.pages(ada, q)), fmt.Sprint(wanted))
					}
				}
			}
		})
	}

	t.Run("cost", func(t *testing.T) {
		cost := func(replies int) (list []string) {
			a, people := inTeam(t, "ada")
			ada := people[0]
			say := chat.Send{To: chat.General, Body: "x"}
			a.apply(ada, say)
			a.apply(ada, slices.Repeat([]chat.Command{replyTo(chat.General, 1, "x")}, replies)...)
			a.apply(ada, say, say)
			a.settle()
			for _, q := range []replica.History{
				{WithoutReplies: true}, {WithoutReplies: true, Latest: true}, {Root: 1}, {Root: 1, Latest: true},
			} {
				q.With = chat.General
				q.Limit = 5
				fetches, rows := a.cost(ada, q)
				list = append(list, fmt.Sprint(fetches, " fetches, ", rows, " rows"))
				if fetches == 0 || fetches > 4 {
					t.Errorf("%+v takes %d fetches", q, fetches)
				}
			}
			return list
		}
		want(t, "cost with a thread that is three times as long", fmt.Sprint(cost(192)), fmt.Sprint(cost(64)))
	})
}

// A page has the length that the setting gave at its position, also if that changes while the store is read.
func TestPageKeepsItsLimitWhileItIsRead(t *testing.T) {
	a, people := inTeam(t, "ada")
	setLimit := func(n string) {
		a.call(replica.Call{Query: replica.Operate{Command: chat.Set{Name: "page-messages", Value: n}}})
	}
	say := chat.Send{To: chat.General, Body: "hi"}
	a.apply(people[0], say, say, say, say, replyTo(chat.General, 1, "reply"))
	a.settle()
	held := new([]replica.Fetch)
	a.held = held
	a.step(replica.Calls{
		List: []replica.Call{people[0].query(replica.History{With: chat.General, WithoutReplies: true})},
	})
	a.held = nil
	setLimit("2")
	for _, in := range a.perform(&replica.Output{Fetches: *held}) {
		a.step(in)
	}
	want(t, "messages", len(a.replies[len(a.replies)-1].Thread.Messages), 4)
}
