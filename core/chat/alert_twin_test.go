package chat

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"parley/core/row"
)

// alertTwin is the part of core/chat/rules/notifications.md that says which messages wait for whom. It adds to a teamTwin.
type alertTwin struct {
	*team
	waiting map[*teamPerson][]twinAlert // of those who have a subscription
	levels  map[twinSeat]NotifyLevel
	raised  uint64 // the last entry whose message is in waiting
}

type twinAlert struct {
	msg      *teamMessage
	followed bool
}

type twinSeat struct {
	who *teamPerson
	in  *teamConv
}

func newAlertTwin(t *testing.T, seed uint64, met map[string]bool) *alertTwin {
	p := &alertTwin{newTeam(t, seed, met), map[*teamPerson][]twinAlert{}, map[twinSeat]NotifyLevel{}, 0}
	p.internal(SetPushKey{Key: testPushKey, Epoch: 1})
	return p
}

func (p *alertTwin) step() {
	who := p.twin.named(pick(p.team, teamNames...))
	list, subscribed := p.waiting[who]
	switch kind := p.draw(100); {
	case kind < 6:
		p.must(who.device, subscription(fmt.Sprint(who.UID, "-", p.draw(2))))
		p.waiting[who] = list
	case kind < 7:
		p.must(who.device, Unsubscribe{})
		delete(p.waiting, who)
	case kind < 10 && len(list) > 0:
		n := p.draw(len(list))
		p.internal(Notified{[]NotifiedItem{{Account: who.UID, Subscription: p.s.Subscriptions(who.UID)[0].ID, Through: list[n].msg.index}}})
		p.waiting[who] = list[n+1:]
	case kind < 15:
		c, level := pick(p.team, p.twin.convs...), NotifyLevel(p.draw(4))
		p.want("the level is taken", p.do(who.device, SetNotifyLevel{Where{ID: c.id}, level}).Code == OK, c.members[who] != nil)
		p.levels[twinSeat{who, c}] = level
	case kind < 16 && subscribed && !who.Admin && p.draw(3) == 0:
		p.both(who, DeleteAccount{})
		p.arrive(who.Name, false)
	default:
		cmd := p.command(who)
		p.both(who, cmd)
		p.follow(who, cmd)
	}
	maps.DeleteFunc(p.waiting, func(who *teamPerson, _ []twinAlert) bool { return who.gone })
	maps.DeleteFunc(p.levels, func(s twinSeat, _ NotifyLevel) bool { return s.in.members[s.who] == nil })
	p.compareAlerts()
}

// follow does what a command has meant for the alerts.
func (p *alertTwin) follow(caller *teamPerson, cmd Command) {
	result := p.out.Result
	var root, upTo uint64
	switch c := cmd.(type) {
	case MarkThread:
		root, upTo = c.Root, c.Seq
	case Follow:
		root, upTo = c.Seq, bit(c.Stop)<<32
	}
	for who, list := range p.waiting {
		list = slices.DeleteFunc(list, func(a twinAlert) bool {
			msg, member := a.msg, a.msg.in.members[who]
			inThread := who == caller && result.Code == OK && result.Conversation == msg.in.id && msg.placement != InConversation && msg.replyTo == root
			return member == nil || !msg.hasText() || msg.gone() || inThread && msg.seq <= upTo || msg.seq <= member.read && !(a.followed && msg.placement == InThread)
		})
		for _, c := range p.twin.convs {
			if n := len(c.messages); n > 0 && c.messages[n-1].index == p.at.Index && p.raised < p.at.Index {
				list = p.raise(list, who, c.messages[n-1])
			}
		}
		p.waiting[who] = list
	}
	p.raised = p.at.Index
}

func (p *alertTwin) raise(list []twinAlert, who *teamPerson, msg *teamMessage) []twinAlert {
	c, level := msg.in, p.levels[twinSeat{who, msg.in}]
	if c.members[who] == nil || msg.notice || msg.author == who || who.blocks[msg.author] || level == NotifyNothing {
		return list
	}
	followed, thread := false, func(msg *teamMessage) uint64 { return msg.replyTo * bit(msg.placement != InConversation) }
	if thread(msg) != 0 {
		_, followed = c.messages[msg.replyTo-1].followers[who]
	}
	mentioned := msg.mentions[who] || msg.author == twinSystem || c.pair != nil && hasWord(msg.text, "@"+who.Name)
	all := level == NotifyEverything || level == NotifyDefault && (c.group || c.pair != nil)
	if !mentioned && !followed && (!all || msg.placement == InThread) {
		return list
	}
	p.met[fmt.Sprint("mentioned ", mentioned, ", followed ", followed)] = true
	if same := slices.DeleteFunc(slices.Clone(list), func(a twinAlert) bool { return a.msg.in != c || thread(a.msg) != thread(msg) }); len(same) == 16 {
		list = slices.DeleteFunc(list, func(a twinAlert) bool { return a == same[1] })
	}
	return append(list, twinAlert{msg, followed})
}

func (p *alertTwin) compareAlerts() {
	count := 0
	for _, who := range p.twin.people {
		var got, want []uint64
		for _, alert := range p.s.Alerts(who.UID) {
			got = append(got, alert.Message)
		}
		for _, a := range p.waiting[who] {
			want = append(want, a.msg.index)
		}
		p.want("alerts of "+who.shown(), got, want)
		count += len(want)
	}
	p.want("count of alerts", p.s.AlertCount(), count)
}

// Random conversations leave the alerts that the rules name. Of a damaged store, only alerts remain that the leader can send.
func TestAlertsAgreeWithTwin(t *testing.T) {
	met := map[string]bool{}
	for seed := range cmp.Or(*teamSeeds, 4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := newAlertTwin(t, seed, met)
			for range 4 {
				for range 100 {
					p.step()
				}
				p.s = p.reload().Clone()
			}
			all := p.store.all()
			for _, percent := range []int{0, 5, 30} {
				left := slices.DeleteFunc(slices.Clone(all), func(row.Row) bool { return p.draw(100) < percent })
				rows, _ := Sound(Remains{Settings: p.s.Settings(), Applied: p.at.Index, Rows: left})
				salvaged := stands(t, rows).sorted()
				p.want("a whole store comes back", percent > 0 || len(rows) == len(all), true)
				for _, r := range salvaged[alertTable] {
					isItsMessage := func(message row.Row) bool { return message.Values[0].Int>>placeBits == r.Values[0].Int }
					p.want("the message of "+storeKey(r)+" is there", slices.ContainsFunc(salvaged[messageTable], isItsMessage), true)
				}
			}
		})
	}
	if !t.Failed() && !(met["mentioned true, followed false"] && met["mentioned false, followed true"] && met["mentioned false, followed false"]) {
		t.Error("some reason for an alert was not met")
	}
}
