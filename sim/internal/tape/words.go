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
		return "input: " + f.Text
	case FactSent:
		slow := ""
		if f.M >= uint64(20*time.Millisecond) {
			slow = fmt.Sprintf(", delayed by %v", time.Duration(f.M))
		}
		return fmt.Sprintf("sends %s to %v%s%s%s", f.Packet(), f.To, f.Text, [...]string{"", " (duplicated)", " (a copy will arrive late)"}[f.N], slow)
	case FactLost:
		if f.N == 1 {
			return fmt.Sprintf("sends %s to %v, but the link is down", f.Packet(), f.To)
		}
		return fmt.Sprintf("sends %s to %v, but the packet is lost", f.Packet(), f.To)
	case FactMissed:
		return fmt.Sprintf("misses %s from %v", f.Packet(), f.To)
	case FactArrived:
		return fmt.Sprintf("receives %s from %v%s", f.Packet(), f.To, [...]string{"", " (a duplicate)", " (a late copy)"}[f.N])
	case FactBegun:
		slow := ""
		if f.M >= uint64(20*time.Millisecond) {
			slow = fmt.Sprintf(", which takes %v", time.Duration(f.M))
		}
		return fmt.Sprintf("starts disk write %d (%s)%s", f.N, f.Text, slow)
	case FactDurable:
		return fmt.Sprintf("syncs disk write %d", f.N)
	case FactKept:
		return fmt.Sprintf("keeps unsynced disk write %d", f.N)
	case FactGone:
		return fmt.Sprintf("loses unsynced disk write %d", f.N)
	case FactMembers:
		return fmt.Sprintf("appends entry %d: %s", f.N, f.Text)
	case FactCommit:
		return fmt.Sprintf("commits up to entry %d", f.N)
	case FactApplied:
		return fmt.Sprintf("applies up to entry %d", f.N)
	case FactReply:
		if f.To.Kind == 0 {
			return "responds: " + f.Text
		}
		return fmt.Sprintf("responds to %v: %s", f.To, f.Text)
	case FactPush:
		if f.To.Kind == 0 {
			return "pushes " + f.Text
		}
		return fmt.Sprintf("pushes to %v %s", f.To, f.Text)
	case FactHeard:
		return fmt.Sprintf("receives from %v: %s", f.To, f.Text)
	case FactAsked:
		return "wants to " + f.Text
	case FactCall:
		if f.N == 0 {
			return fmt.Sprintf("sends a request to %v: %s", f.To, f.Text)
		}
		return fmt.Sprintf("sends request %d to %v: %s", f.N, f.To, f.Text)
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
		if f.N > 1 {
			return "restarts"
		}
		return "starts"
	case FactDied:
		return "goes down"
	case FactPaused:
		return fmt.Sprintf("is paused for %v", time.Duration(f.M).Round(time.Millisecond))
	case FactWoke:
		return "resumes"
	case FactRole:
		switch k := raft.RoleKind(f.M); {
		case k == raft.Leader:
			return fmt.Sprintf("becomes leader in term %d", f.N)
		case k == raft.Follower && f.To.N > 0:
			return fmt.Sprintf("follows %v in term %d", f.To, f.N)
		case k == raft.Follower:
			return fmt.Sprintf("is a follower in term %d", f.N)
		default:
			return fmt.Sprintf("becomes a %v in term %d", k, f.N)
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
		return "all faults end"
	}
	return ""
}
