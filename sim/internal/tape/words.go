package tape

import (
	"fmt"
	"strings"
	"time"

	"parley/core/raft"
)

// Words says what a fact is, without the subject; "" for what goes without saying.
func (f *Fact) Words() string {
	switch f.Kind {
	case FactNote, FactMark:
		return f.Text
	case FactTook:
		if f.Text == "" {
			return ""
		}
		return "takes: " + f.Text
	case FactSent:
		slow := ""
		if f.M >= uint64(20*time.Millisecond) {
			slow = fmt.Sprintf(", on its way for %v", time.Duration(f.M))
		}
		return fmt.Sprintf("sends %s to %v%s%s%s", f.Packet(), f.To, f.Text, [...]string{"", " twice", " again, a late copy"}[f.N], slow)
	case FactLost:
		if f.N == 1 {
			return fmt.Sprintf("sends %s to %v, but the link is shut", f.Packet(), f.To)
		}
		return fmt.Sprintf("sends %s to %v, which is lost", f.Packet(), f.To)
	case FactMissed:
		return fmt.Sprintf("does not get %s from %v", f.Packet(), f.To)
	case FactArrived:
		return fmt.Sprintf("gets %s from %v%s", f.Packet(), f.To, [...]string{"", ", the double", ", a late copy"}[f.N])
	case FactBegun:
		slow := ""
		if f.M >= uint64(20*time.Millisecond) {
			slow = fmt.Sprintf(", which takes %v", time.Duration(f.M))
		}
		return fmt.Sprintf("begins save %d (%s)%s", f.N, f.Text, slow)
	case FactDurable:
		return fmt.Sprintf("save %d is durable", f.N)
	case FactKept:
		return fmt.Sprintf("save %d, in flight, survives", f.N)
	case FactGone:
		return fmt.Sprintf("save %d, in flight, is lost", f.N)
	case FactMembers:
		return fmt.Sprintf("appends entry %d: %s", f.N, f.Text)
	case FactCommit:
		return fmt.Sprintf("commits up to %d", f.N)
	case FactApplied:
		return fmt.Sprintf("applies up to %d", f.N)
	case FactReply:
		if f.To.Kind == 0 {
			return "answers: " + f.Text
		}
		return fmt.Sprintf("answers %v: %s", f.To, f.Text)
	case FactPush:
		if f.To.Kind == 0 {
			return "pushes " + f.Text
		}
		return fmt.Sprintf("pushes to %v %s", f.To, f.Text)
	case FactHeard:
		return fmt.Sprintf("hears from %v: %s", f.To, f.Text)
	case FactAsked:
		return "wants to " + f.Text
	case FactCall:
		if f.N == 0 {
			return fmt.Sprintf("asks %v: %s", f.To, f.Text)
		}
		return fmt.Sprintf("asks %v, no. %d: %s", f.To, f.N, f.Text)
	case FactBroken:
		text, _, _ := strings.Cut(f.Text, "\n")
		return text
	}
	return f.lifeWords()
}

// lifeWords are for what happens to somebody.
func (f *Fact) lifeWords() string {
	switch f.Kind {
	case FactBorn:
		if f.N > 1 && f.On.Kind == 'n' {
			return fmt.Sprintf("comes back, life %d", f.N)
		}
		if f.N > 1 {
			return "comes back"
		}
		return "begins"
	case FactDied:
		return "dies"
	case FactPaused:
		return fmt.Sprintf("stands still for %v", time.Duration(f.M).Round(time.Millisecond))
	case FactWoke:
		return "wakes"
	case FactRole:
		switch k := raft.RoleKind(f.M); {
		case k == raft.Leader:
			return fmt.Sprintf("leads term %d", f.N)
		case k == raft.Follower && f.To.N > 0:
			return fmt.Sprintf("follows %v in term %d", f.To, f.N)
		case k == raft.Follower:
			return fmt.Sprintf("is in term %d", f.N)
		default:
			return fmt.Sprintf("is %v in term %d", k, f.N)
		}
	case FactFault:
		if f.N == 0 && f.M == 0 && f.To.Kind == 0 { // see announce
			return f.Text
		}
		on := ""
		if f.To.Kind != 0 {
			on = " of " + f.To.String()
		}
		if d := time.Duration(f.M); d >= time.Millisecond {
			on += fmt.Sprint(" for ", d.Round(time.Millisecond))
		}
		return fmt.Sprintf("fault: %s%s", f.Text, on)
	case FactHealed:
		return "all heals"
	}
	return ""
}

// Packet says what a packet or a save carries.
func (f *Fact) Packet() string {
	s := f.Say
	switch {
	case f.Last > uint64(s.Index)+1:
		return fmt.Sprintf("%s of %d…%d, term %d", s.Kind, s.Index+1, f.Last, s.Term)
	case f.Last > 0:
		return fmt.Sprintf("%s of %d, term %d", s.Kind, f.Last, s.Term)
	case s.Index == 0 && s.Term != 0:
		return fmt.Sprintf("%s, term %d", s.Kind, s.Term)
	case s.Term == 0:
		return s.Kind
	}
	return fmt.Sprintf("%s %d, term %d", s.Kind, s.Index, s.Term)
}
