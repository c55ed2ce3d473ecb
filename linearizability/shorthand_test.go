package linearizability

import (
	"strconv"
	"strings"
)

// prelude begins each shorthand history. A device has the name of its account.
const prelude = "ann signup ann = 1; bob signup bob = 2; ann create #ops = 1;"

// shorthand makes a history of calls that are separated by semicolons:
//
//	ann send bob hi = 1        is answered with a number, or a uid
//	bob page ann = 2 1:hi 2*:ho  says that the last number is 2, and shows two messages by ann. A star marks an edit
//	ann notes = 1 1:a~b        is ann's conversation with herself, where the servers write. A tilde is a space
//	cat signup ann ! E_NAME_TAKEN
//	ann send bob hi            has no answer, unless "ann = 1" follows, or "ann fails"
//
// The conversation of ann and bob has the id 5, and #ops the id 7. Calls can use these as "@5" and "@7".
func shorthand(text string) *History {
	h := &History{}
	add := func(e Event) {
		e.T = uint64(len(h.Events) + 1)
		h.Events = append(h.Events, e)
	}
	open := map[string]Event{}
	for line := range strings.SplitSeq(prelude+text, ";") {
		line, code, refused := strings.Cut(line, " ! ")
		line, result, answered := strings.Cut(line, " =")
		words := append(strings.Fields(line), "", "", "", "")
		device := words[0]
		if words[1] == "fails" {
			add(Event{E: Fail, ID: open[device].ID})
		} else if words[1] != "" {
			e := shorthandCall(words[1], words[2], words[3], words[4])
			e.E = Inv
			e.ID = uint64(len(h.Events) + 1)
			e.Dev = device
			open[device] = e
			add(e)
		}
		if refused {
			add(Event{E: Err, ID: open[device].ID, Code: code})
		} else if answered {
			add(shorthandAnswer(open[device], strings.Fields(result)))
		}
	}
	h.End(uint64(len(h.Events) + 1))
	return h
}

func numberIn(word string) uint64 {
	n, _ := strconv.ParseUint(strings.Trim(word, "@*"), 10, 64)
	return n
}

func shorthandCall(verb, name, a, b string) Event {
	e := Event{Op: OpRoom, Kind: verb, To: name, Body: a, Limit: 3}
	switch {
	case verb == "signup", verb == "login", verb == "delete":
		return Event{Op: Op(verb), Name: name}
	case verb == "create-user-group":
		return Event{Op: OpAdmin, Kind: verb, Name: name}
	case strings.HasSuffix(verb, "-user-group"):
		return Event{Op: OpAdmin, Kind: verb, To: strings.TrimLeft(name, "@0123456789"),
			Room: numberIn(name), Name: a}
	case verb == "remind-me":
		return Event{Op: OpRoom, Kind: verb, Body: name}
	case verb == "remind":
		e.Repeats = b == "repeats"
	case verb == "change-text", verb == "cancel", verb == "send-now", verb == "put-off", verb == "deliver":
		return Event{Op: OpRoom, Kind: verb, Seq: numberIn(name), Body: a}
	case verb == "notes":
		return Event{Op: OpHistory, Conv: []uint64{1}, Limit: 3}
	case verb == "erase", verb == "set":
		return Event{Op: OpAdmin, Kind: verb, Name: name, UID: numberIn(a)}
	case verb == "import-message", verb == "import-finish":
		return Event{Op: OpAdmin, Kind: verb, Room: numberIn(name), Seq: numberIn(a), Body: b, UID: 1}
	case verb == "page":
		return Event{Op: OpHistory, Conv: []uint64{1, 2}, After: numberIn(a), Limit: 3}
	case verb == "send" && name[0] != '#':
		e.Op = OpSend
		e.Kind = ""
	case verb == "edit", verb == "unsend":
		e.Seq = numberIn(a)
		e.Body = b
	}
	if name[0] == '@' {
		e.To = ""
		e.Room = numberIn(name)
	}
	return e
}

func shorthandAnswer(call Event, words []string) Event {
	e := Event{E: OK, ID: call.ID, Room: call.Room}
	switch {
	case call.Op == OpSend:
		e.Conv = []uint64{1, 2}
	case call.Kind == RoomSchedule, call.Kind == RoomRemind:
	case call.To == "#ops", call.Kind == RoomDeliver:
		e.Room = 7
	case call.Op == OpRoom && call.To != "", call.Kind == RoomSendNow:
		e.Room = 5
	}
	switch {
	case len(words) == 0:
		return e
	case call.Op == OpSignup, call.Op == OpLogin:
		e.UID = numberIn(words[0])
	case call.Op == OpAdmin:
		e.Room = numberIn(words[0])
	case call.IsRead():
		e.Last = numberIn(words[0])
	default:
		e.Seq = numberIn(words[0])
	}
	for _, word := range words[1:] {
		n, text, _ := strings.Cut(word, ":")
		row := Row{Seq: numberIn(n), From: 1, Body: strings.ReplaceAll(text, "~", " "),
			Edited: strings.HasSuffix(n, "*")}
		if len(call.Conv) == 1 {
			row.From = 0
		}
		e.Rows = append(e.Rows, row)
	}
	return e
}
