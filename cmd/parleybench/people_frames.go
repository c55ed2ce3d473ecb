package main

import (
	"bytes"
	"fmt"
	"iter"

	"parley/core/chat"
	"parley/internal/pagerules"
)

// A browser parses its frames on a machine of its own. Here that would take a sixth of the servers' two cores, so the
// load only searches a frame for the few keys that it needs. A key cannot stand in a string, because quotes are escaped
// there. If the frames change, deliveries are missing, and TestWorkdayDeliversEverything fails.

// jsonText is a part of a frame.
type jsonText []byte

// after is what follows the first key; nil: there is none.
func (t jsonText) after(key string) jsonText {
	_, rest, _ := bytes.Cut(t, []byte(key))
	return rest
}

// number is the value of the first key.
func (t jsonText) number(key string) (n uint64) {
	for _, c := range t.after(key) {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + uint64(c-'0')
	}
	return n
}

// quoted is what stands before the next quote.
func (t jsonText) quoted() string {
	text, _, _ := bytes.Cut(t, []byte(`"`))
	return string(text)
}

// each gives what stands between one key and the next.
func (t jsonText) each(key string) iter.Seq[jsonText] {
	return func(yield func(jsonText) bool) {
		for part, rest := []byte(nil), t.after(key); rest != nil; {
			if part, rest, _ = bytes.Cut(rest, []byte(key)); !yield(part) {
				return
			}
		}
	}
}

// frame is the lists of a frame, without their brackets.
type frame struct {
	attached, pushes, replies jsonText
	beat                      jsonText // nil: it has none
	ends                      bool     // the feed is closed, or the whole socket
}

func skimFrame(text jsonText) (f frame) {
	rest := text.after(`"attached":[`)
	f.attached, rest, _ = bytes.Cut(rest, []byte(`],"pushes":[`))
	f.pushes, f.replies, _ = bytes.Cut(rest, []byte(`],"replies":[`))
	f.ends = bytes.HasPrefix(text, []byte(`{"error":`))
	if i := bytes.LastIndex(f.replies, []byte(`],"closings":[`)); i >= 0 {
		rest = f.replies[i:].after(`[`)
		f.replies = f.replies[:i]
		f.beat = rest.after(`"beat":{`)
		f.ends = !bytes.HasPrefix(rest, []byte("]"))
	}
	return f
}

// namesLost says whether the frame's beat names the server at a place. The benchmark's servers have the ids 1 to 3.
func (f frame) namesLost(place int) bool { return bytes.ContainsRune(f.lost(), rune('1'+place)) }

// lost has a digit for each server that the beat names.
func (f frame) lost() []byte {
	list, _, _ := bytes.Cut(f.beat.after(`"lost":[`), []byte("]"))
	return bytes.ReplaceAll(list, []byte(","), nil)
}

// reply is the replies of a frame, from the class of one of them on.
type reply struct{ jsonText }

func (f frame) replyTo(call uint64) (reply, bool) {
	if len(f.replies) == 0 {
		return reply{}, false
	}
	rest := f.replies.after(fmt.Sprintf(`{"id":%d,"class":"`, call))
	return reply{rest}, rest != nil
}

func (r reply) class() string { return r.quoted() }
func (r reply) code() string  { return r.after(`"code":"`).quoted() }

// classOf is that of the reply to a call; empty: the frame has none.
func (f frame) classOf(call uint64) string {
	r, _ := f.replyTo(call)
	return r.class()
}

// probeVerdict is what the frame answers to a probe, which is call 0.
func (f frame) probeVerdict() pagerules.Verdict {
	switch r, ok := f.replyTo(0); {
	case !ok:
		return pagerules.NoAnswer
	case r.code() == "E_UNAVAILABLE", r.code() == "E_NOT_LEADER":
		return pagerules.NotReady
	}
	return pagerules.Ready
}

// refusal is the first error code of a reply, but for those to probes; empty: there is none.
func (f frame) refusal() string {
	if f.replies.after(`"code":"E_`) == nil {
		return ""
	}
	for reply := range f.replies.each(`{"id":`) {
		if code := reply.after(`"code":"`).quoted(); code != "" && reply[0] != '0' {
			return code
		}
	}
	return ""
}

type message struct {
	conversation chat.ConversationID
	seq          uint64
	author       chat.UID
	body         string // up to its first quote
}

func skimMessage(event jsonText) (message, bool) {
	m := event.after(`"message":{`)
	return message{chat.ConversationID(m.number(`"conversation":`)), m.number(`"seq":`),
		chat.UID(m.number(`"author":`)), m.after(`"body":"`).quoted()}, m != nil
}
