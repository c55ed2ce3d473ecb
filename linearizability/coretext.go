package linearizability

import (
	"fmt"
	"slices"
	"strings"
)

// linesOf says on which lines of the file an operation was called and answered.
func linesOf(h *History) map[uint64][2]int {
	lines := map[uint64][2]int{}
	for n, e := range h.lines() {
		l := lines[e.ID]
		switch e.E {
		case Inv:
			l[0] = n
		case OK, Err, Fail, Info, Resolved:
			l[1] = n
		default:
			continue
		}
		lines[e.ID] = l
	}
	return lines
}

func (c *reduction) name(st *step, lines map[uint64][2]int) CoreOp {
	l := lines[st.ID]
	return CoreOp{ID: st.ID, Pos: st.pos(), Called: l[0], Line: l[1],
		Text: fmt.Sprintf("%s %s → %s", c.who(st), st.deed(), st.answer())}
}

// who is the account's name, if the device has one, and the device.
func (c *reduction) who(st *step) string {
	if d := c.state.devices[st.dev]; d.life != unborn && c.state.accounts[d.account].life != unborn {
		return fmt.Sprintf("%s (%s)", c.sp.signups[d.account].userName(), st.who())
	}
	return st.operation.who()
}

// deed says what was asked for.
func (o *operation) deed() string {
	switch o.op {
	case opSignup:
		return "signs up " + o.userName()
	case opLogin:
		if o.usesReset() {
			return "uses a reset link of " + o.userName()
		}
		if o.Takeover {
			return "logs in as " + o.userName() + ", taking over"
		}
		return "logs in as " + o.userName()
	case opLogout:
		return "logs out"
	case opDelete:
		if o.erase {
			return "erases the account"
		}
		return "deletes the account"
	case opPasswd:
		if o.CloseOthers {
			return "changes the password and closes the other devices"
		}
		return "changes the password"
	case opBlock, opUnblock:
		return fmt.Sprintf("%ss %s", ops[o.op], o.userName())
	case opAdmin:
		return o.adminDeed()
	case opRoom:
		return o.roomDeed()
	case opVoid:
		return fmt.Sprintf("voids number %d", o.Dseq)
	case opSend:
		return fmt.Sprintf("sends %s to %s%s", quoted(o.text()), quoted(o.userName()), o.inThread())
	case opHistory:
		return fmt.Sprintf("reads %s after message %d", conversationName(o.Conv), o.After)
	case opExpire:
		return "loses its lease"
	case opList:
		return fmt.Sprintf("lists %q after %q", o.Prefix, o.AfterKey)
	}
	return string(ops[o.op])
}

// say adds a line of explanation: a short label, then the sentence.
func (core *Core) say(label, text string, args ...any) {
	core.Text = append(core.Text, fmt.Sprintf("%-10s ", label)+fmt.Sprintf(text, args...))
}

// explain puts the reason into sentences: the answer that cannot be placed, what made it untrue, and
// what the specification says instead.
func (c *reduction) explain(core *Core, lines map[uint64][2]int) {
	stuck, say := c.why.stuck, core.say
	name := core.Ops[len(core.Ops)-1]
	say("actual", "%s (sent at time %d, response at time %d; history line %d)", name.Text, stuck.call, stuck.ret, name.Line)
	for _, op := range core.Ops[:len(core.Ops)-1] {
		say("with", "%s (history line %d)", op.Text, op.Line)
	}
	ever, because := c.lastTrue(stuck)
	if because != nil {
		op := c.name(because, lines)
		core.Because = &op
		say("conflict", "%s, %s (history line %d)", op.Text, when(because, stuck), op.Line)
		if w := c.witness(because, stuck); w != nil {
			seen := c.name(w, lines)
			core.Witness = &seen
			say("evidence", "%s, which completed at time %d, before the failing operation began (history line %d)", seen.Text, w.ret, seen.Line)
		}
	}
	expected := c.expected(stuck)
	switch {
	case because != nil:
		say("expected", "%s, because the response was valid only before the conflicting operation", strings.Join(expected, ", or "))
	case !ever:
		say("expected", "%s, and the actual response was not valid at any earlier point either", strings.Join(expected, ", or "))
	default:
		say("expected", "%s, and no order of these operations explains all their responses", strings.Join(expected, ", or "))
	}
	folded := "starting from the empty state"
	switch {
	case core.States > 1:
		folded = fmt.Sprintf("starting from any of the %d states that the earlier operations allow", core.States)
	case core.Folded > 0:
		folded = fmt.Sprintf("starting from the state after %d earlier ones", core.Folded)
	}
	n := len(core.Ops)
	if core.Because != nil {
		n++
	}
	open := ""
	if core.Open > 0 {
		open = fmt.Sprintf("; %d more had an unknown outcome", core.Open)
	}
	say("core", "narrowed down to %d of %d operations, %s%s", n, core.Of, folded, open)
}

// witness is an operation that shows that because came before stuck although the two overlap: in
// the fold it stands behind because, touches the same, and was answered before stuck was called.
func (c *reduction) witness(because, stuck *step) *step {
	if because.ret < stuck.call {
		return nil
	}
	keys, behind := deviceKeys(c.sp, c.steps), false
	for _, st := range c.order {
		if behind && !st.unknown() && st.ret < stuck.call && c.sp.touched(because, keys).conflicts(c.sp.touched(st, keys)) {
			return st
		}
		behind = behind || st == because
	}
	return nil
}

// when places what made an answer untrue before the call, or says what else puts it there.
func when(because, stuck *step) string {
	switch {
	case because.unknown():
		return "which got no response, but must have taken effect"
	case because.ret < stuck.call:
		return fmt.Sprintf("which completed at time %d, before the failing operation began", because.ret)
	}
	return fmt.Sprintf("sent at time %d", because.call)
}

// lastTrue looks for the last moment of the fold at which the answer would have been true, and for
// the step that made it untrue. An answer that the device could not have had then, for it was not
// open yet, counts where it would have been true otherwise.
func (c *reduction) lastTrue(stuck *step) (bool, *step) {
	found, because := c.trueUntil(stuck, false)
	if !found && c.state.devices[stuck.dev].life == alive {
		return c.trueUntil(stuck, true)
	}
	return found, because
}

func (c *reduction) trueUntil(stuck *step, open bool) (bool, *step) {
	s := c.sp.initial()
	s.journal = &journal{}
	fits := func() bool {
		n := len(*s.journal)
		defer s.undo(n)
		if d := c.state.devices[stuck.dev]; open {
			if s.accounts[d.account].life != alive {
				return false
			}
			d.epoch = s.accounts[d.account].epoch
			s.setDevice(stuck.dev, d)
		}
		_, ok := c.sp.step(s, stuck)
		return ok
	}
	was := fits()
	var because *step
	for _, st := range c.order {
		c.sp.step(s, st)
		is := fits()
		if was && !is {
			because = st
		}
		was = is
	}
	if was && !open {
		return true, nil
	}
	return because != nil, because
}

// expected are the answers that the specification gives in the configurations still possible.
func (c *reduction) expected(stuck *step) []string {
	var list []string
	for _, conf := range c.why.tried {
		s := conf.state.clone()
		out, ok := c.sp.step(s, stuck)
		if ok {
			continue
		}
		if text := c.sp.expected(s, stuck, out); !slices.Contains(list, text) {
			list = append(list, text)
		}
		if len(list) == shown {
			break
		}
	}
	return list
}
