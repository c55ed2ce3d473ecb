package socketbot

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

// script plays steps, with commas between them, on the ledger of a bot that is served and has a socket.
//
//	direct, mention, chatter  somebody sends the next message
//	comes 1, comes 1@         its message or its app_mention arrives. A third word is the event_id
//	again 1 2                 it arrives with a retry_attempt
//	flood 500                 somebody begins to send so many messages
//	acks 1, takes 1           the bot acknowledges that; takes is comes and acks
//	answers 1 TS              the cluster acknowledges an answer
//	changes 1000              the bot makes other changes
//	wait 30s, silent 30s      time passes, with pings or without
//	away 30s                  time passes, with pings, while the bot is not served
//	opens                     a new socket
//	found 1 2                 the answers that are there in the end
type script struct {
	Ledger
	now time.Time
}

func play(steps string) error {
	s := &script{now: time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)}
	for step := range strings.SplitSeq("opens, wait 1s, "+steps, ", ") {
		s.now = s.now.Add(time.Millisecond)
		words := strings.Fields(step)
		if err := s.step(words[0], words[1:]); err != nil {
			return fmt.Errorf("%s: %w", step, err)
		}
	}
	return nil
}

func (s *script) step(verb string, args []string) error {
	switch verb {
	case "direct", "mention", "chatter":
		kinds := map[string]Kind{"direct": Direct, "mention": Mention, "chatter": Chatter}
		s.Stored(s.now, s.Give(kinds[verb]))
	case "opens":
		s.Opened(s.now)
	case "comes":
		return s.Arrived(s.now, envelopeOf(args), 0)
	case "again":
		return s.Arrived(s.now, envelopeOf(args[:1]), numberOf(args[1]))
	case "flood":
		for range numberOf(args[0]) {
			s.Give(Chatter)
		}
	case "acks":
		s.Acknowledged(s.now, envelopeOf(args))
	case "takes":
		if err := s.step("comes", args); err != nil {
			return err
		}
		return s.step("acks", args)
	case "answers":
		return s.Answered(numberOf(args[0]), args[1])
	case "changes":
		for range numberOf(args[0]) {
			s.Changing()
		}
	case "wait", "silent", "away":
		return s.pass(args[0], verb != "silent", verb != "away")
	case "found":
		var found []int
		for _, word := range args {
			found = append(found, numberOf(word))
		}
		return s.Compare(found)
	default:
		panic("no such step: " + verb)
	}
	return nil
}

func (s *script) pass(length string, pinged, served bool) error {
	d, _ := time.ParseDuration(length)
	for range d / time.Second {
		s.now = s.now.Add(time.Second)
		if err := s.Tick(s.now, served); err != nil {
			return err
		}
		if pinged {
			s.Pinged(s.now)
		}
	}
	return nil
}

func numberOf(word string) int {
	n, _ := strconv.Atoi(strings.TrimSuffix(word, "@"))
	return n
}

func envelopeOf(args []string) Envelope {
	e := Envelope{Number: numberOf(args[0]), Event: MessageEvent, ID: args[len(args)-1]}
	if strings.HasSuffix(args[0], "@") {
		e.Event = MentionEvent
	}
	return e
}

// The ledger takes what the manual allows, and fails at the last step of anything else.
func TestLedger(t *testing.T) {
	const (
		obeyed   = "direct, takes 1, answers 1 a, "
		ignored  = "chatter, comes 1, chatter, takes 2, "
		repeated = ignored + "wait 1m, again 1 1, wait 1m, again 1 2, wait 1m, again 1 3, "
	)
	for _, c := range []struct{ name, steps, want string }{
		{"each kind", obeyed + "mention, takes 2, takes 2@, answers 2 b, chatter, takes 3, wait 1h, found 1 2", ""},
		{"never sent", "comes 1", "nobody has sent"},
		{"a mention that is none", "direct, comes 1@", "nobody has sent"},
		{"a new event_id", "direct, comes 1, opens, comes 1 other", "another event_id"},
		{"one event_id for two", "direct, direct, comes 1 same, comes 2 same", "has the event_id of"},

		{"missed", "direct, direct, takes 2, wait 91s", "the message of number 1 has not come"},
		{"half of a mention", "mention, takes 1, wait 91s", "the app_mention of number 1 has not come"},
		{"held back", ignored + "direct, wait 91s", "has not acknowledged the message of number 1"},
		{"no answer gets through", "direct, takes 1, wait 91s", "no answer to number 1"},
		{"lost with its socket", "chatter, comes 1, opens, wait 91s", "has not brought it again"},
		{"brought by the next socket", "chatter, comes 1, opens, takes 1, wait 1h", ""},
		{"late after an absence", "direct, wait 80s, away 1h, wait 80s, takes 1", ""},

		{"again on one socket", obeyed + "comes 1", "on the same socket"},
		{"a repeat crosses a late acknowledgement", "chatter, comes 1, wait 59s, acks 1, again 1 1", ""},
		{"again shortly after", obeyed + "wait 29s, opens, comes 1", ""},
		{"again long after", obeyed + "wait 31s, opens, comes 1", "on the socket of"},
		{"again after a silent socket", obeyed + "silent 1h, opens, comes 1", ""},
		{"again after a lost majority", obeyed + "away 1h, wait 20s, opens, comes 1", ""},
		{"settled by a later socket", obeyed + "opens, wait 31s, opens, comes 1", "on the socket of"},
		{"a lost repeat settles", obeyed + "opens, comes 1, opens, chatter, takes 2, wait 31s, opens, comes 2",
			"on the socket of"},
		{"before an unanswered one", obeyed + "chatter, comes 2, wait 1m, opens, comes 1", "on the socket of"},
		{"behind an unanswered one", ignored + "wait 1m, opens, comes 1, comes 2", "on the socket of"},
		{"a room's backlog", "chatter, chatter, takes 1, comes 2, wait 1m, opens, comes 1", "on the socket of"},

		{"repeated and given up", repeated + "wait 1h, opens, wait 1h", ""},
		{"repeated too often", repeated + "wait 1m, again 1 4", "as attempt 4"},
		{"repeated too soon", ignored + "wait 29s, again 1 1", "as attempt 1"},
		{"a repeat without its number", ignored + "wait 1m, comes 1", "as attempt 0"},
		{"never repeated", ignored + "wait 182s", "is not repeated"},
		{"repeated, and lost with its socket", ignored + "wait 1m, again 1 1, opens, wait 91s",
			"has not brought it again"},
		{"given up in a flood", ignored + "flood 500, wait 1s, opens, wait 1h", ""},

		{"a repeated answer", obeyed + "changes 1000, answers 1 a, found 1", ""},
		{"a key is ignored", obeyed + "changes 1000, answers 1 b", "another ts"},
		{"a key is forgotten", obeyed + "changes 1001, answers 1 b, found 1 1", ""},
		{"a lost answer", obeyed + "found", "is not there"},
		{"a double answer", obeyed + "found 1 1", "is there 2 times"},
		{"an answer to nothing", "chatter, found 1", "is no command"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := play(c.steps)
			if c.want == "" {
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			last := c.steps[strings.LastIndex(c.steps, ",")+1:]
			if err == nil || !strings.HasPrefix(err.Error(), strings.TrimSpace(last)) ||
				!strings.Contains(err.Error(), c.want) {
				t.Fatalf("got %v, want %q at the last step", err, c.want)
			}
		})
	}
}
