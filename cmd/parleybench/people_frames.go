package main

import (
	"bytes"
	"fmt"
	"iter"

	"parley/core/chat"
	"parley/internal/testing/webfailover"
)

// This file extracts fields from WebSocket frames without parsing their JSON. Real browsers parse frames on their own
// machines, but here that would take a sixth of the two cores shared with the servers. Searching for keys is safe
// because quotes inside strings are escaped. If the frame format changes, deliveries go missing and
// TestWorkdayDeliversEverything fails.

// jsonText is a fragment of a frame's JSON.
type jsonText []byte

// after returns the text after the first occurrence of key, or nil.
func (t jsonText) after(key string) jsonText {
	_, rest, _ := bytes.Cut(t, []byte(key))
	return rest
}

// number returns the integer after the first occurrence of key, or 0.
func (t jsonText) number(key string) (n uint64) {
	for _, c := range t.after(key) {
		if c < '0' || c > '9' {
			break
		}
		n = 10*n + uint64(c-'0')
	}
	return n
}

// untilQuote returns the text before the next double quote.
func (t jsonText) untilQuote() string {
	text, _, _ := bytes.Cut(t, []byte(`"`))
	return string(text)
}

// each yields the text between each occurrence of key and the next.
func (t jsonText) each(key string) iter.Seq[jsonText] {
	return func(yield func(jsonText) bool) {
		for part, rest := []byte(nil), t.after(key); rest != nil; {
			if part, rest, _ = bytes.Cut(rest, []byte(key)); !yield(part) {
				return
			}
		}
	}
}

// frame holds the raw contents of a frame's lists, without their brackets.
type frame struct {
	attached, pushes, replies jsonText
	heartbeat                 jsonText // nil if the frame has none
	ends                      bool     // the feed or the whole socket was closed
}

func skimFrame(text jsonText) (f frame) {
	rest := text.after(`"attached":[`)
	f.attached, rest, _ = bytes.Cut(rest, []byte(`],"pushes":[`))
	f.pushes, f.replies, _ = bytes.Cut(rest, []byte(`],"replies":[`))
	f.ends = bytes.HasPrefix(text, []byte(`{"error":`))
	if i := bytes.LastIndex(f.replies, []byte(`],"closings":[`)); i >= 0 {
		rest = f.replies[i:].after(`[`)
		f.replies = f.replies[:i]
		f.heartbeat = rest.after(`"beat":{`)
		f.ends = !bytes.HasPrefix(rest, []byte("]"))
	}
	return f
}

// reportsLost reports whether the frame's heartbeat lists the server with the given index as lost. The benchmark's
// servers have the IDs 1 to 3.
func (f frame) reportsLost(place int) bool {
	return bytes.ContainsRune(f.lostServers(), rune('1'+place))
}

// lostServers returns one digit for each server that the heartbeat lists as lost.
func (f frame) lostServers() []byte {
	list, _, _ := bytes.Cut(f.heartbeat.after(`"lost":[`), []byte("]"))
	return bytes.ReplaceAll(list, []byte(","), nil)
}

// reply is the rest of a frame's replies, starting at the class of one reply.
type reply struct{ jsonText }

func (f frame) replyTo(call uint64) (reply, bool) {
	if len(f.replies) == 0 {
		return reply{}, false
	}
	rest := f.replies.after(fmt.Sprintf(`{"id":%d,"class":"`, call))
	return reply{rest}, rest != nil
}

func (r reply) class() string { return r.untilQuote() }
func (r reply) code() string  { return r.after(`"code":"`).untilQuote() }

// classOf returns the class of the reply to a call, or "" if the frame has no such reply.
func (f frame) classOf(call uint64) string {
	r, _ := f.replyTo(call)
	return r.class()
}

// probeVerdict returns the frame's response to a probe, which has call ID 0.
func (f frame) probeVerdict() webfailover.Readiness {
	switch r, ok := f.replyTo(0); {
	case !ok:
		return webfailover.NoResponse
	case r.code() == "E_UNAVAILABLE", r.code() == "E_NOT_LEADER":
		return webfailover.NotReady
	}
	return webfailover.Ready
}

// firstErrorCode returns the first error code among the replies, ignoring probes, or "".
func (f frame) firstErrorCode() string {
	if f.replies.after(`"code":"E_`) == nil {
		return ""
	}
	for reply := range f.replies.each(`{"id":`) {
		if code := reply.after(`"code":"`).untilQuote(); code != "" && reply[0] != '0' {
			return code
		}
	}
	return ""
}

type message struct {
	conversation chat.ConversationID
	seq          uint64
	author       chat.UID
	body         string // truncated at the first double quote
}

func skimMessage(event jsonText) (message, bool) {
	m := event.after(`"message":{`)
	return message{chat.ConversationID(m.number(`"conversation":`)), m.number(`"seq":`),
		chat.UID(m.number(`"author":`)), m.after(`"body":"`).untilQuote()}, m != nil
}
