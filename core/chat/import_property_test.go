package chat

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"parley/core/row"
	"parley/internal/tier"
)

// importingTeam is an erasingTeam with hooks and bots, into which an operator imports.
type importingTeam struct{ *erasingTeam }

var (
	botNames      = []string{"robo", "robo", "robo", "tin", "ada", "eve", "no name"}
	importedNames = []string{"ivy", "jon", "kim", "ada", "tin", "no name"}
)

func newImportingTeam(t *testing.T, seed uint64, met map[string]bool) *importingTeam {
	p := &importingTeam{newErasingTeam(t, seed, met)}
	p.twin.sources, p.otherEmoji = map[string]*teamPerson{}, twinCustomEmoji
	if seed%2 == 0 { // while #general is empty
		p.importWhole(General)
	}
	return p
}

func (p *importingTeam) step() {
	who := p.twin.named(pick(p.team, teamNames...))
	switch kind := p.draw(100); {
	case kind < 42:
		p.erasingTeam.step()
	case kind < 50:
		p.manageHooks(who)
	case kind < 55:
		p.manageBots(pick(p.team, who, p.twin.named("eve"), p.twin.named("eve"), nil))
	case kind < 59:
		p.actAsBot()
	case kind < 70:
		p.post(p.token(true))
	case kind < 71:
		p.suspend()
	case kind < 75:
		p.importAccount()
	case kind < 79:
		p.begin()
	case kind < 94:
		p.importMessage(p.imported())
	default:
		p.finish(p.imported(), "")
	}
}

// given gives a command of an account.
func (p *importingTeam) given(who *teamPerson, cmd Command) {
	p.both(who, cmd)
	p.follow(who, cmd)
	p.settle()
}

// byServer applies a command of an operator or of the leader, as the log has it, and compares its code with what the twin gives.
// Only a post may cause events.
func (p *importingTeam) byServer(cmd Command, twin func() Code) {
	entry := cmd
	if OperatorMay(cmd) {
		entry = ByOperator{Seq: p.s.OperatorSeq() + 1, Command: cmd}
	}
	entry, err := DecodeCommand(EncodeCommand(entry))
	p.want("error", err, nil)
	p.internal(entry)
	p.twin.at = p.at
	name, code := InfoOf(cmd).Name, p.out.Result.Code
	p.want(fmt.Sprintf("%T%+[1]v", cmd), code, twin())
	p.want("it has events", len(p.out.Events) > 0 && (name != "post" || code != OK), false)
	p.want("a refusal has effects", code != OK && len(p.out.Effects) > 0, false)
	p.met[name+" "+string(code)] = true
	if c := p.twin.conv(p.out.Result.Conversation); c != nil {
		p.wantSummaries(c)
		if said, ok := SaidIn(cmd, DeviceID{}, p.at.Time, p.at.Date); ok && c.last() > 0 && c.messages[c.last()-1].index == p.at.Index {
			p.said[p.at.Index] = said
		}
	}
	p.settle()
}

// token draws one that mostly works, or mostly is free.
func (p *importingTeam) token(working bool) InviteHash {
	if programs := p.people((*teamPerson).works); len(programs) > 0 && (p.draw(8) > 0) == working {
		return pick(p.team, programs...).token
	}
	return InviteHash{byte(p.draw(24))}
}

func (p *importingTeam) people(like func(*teamPerson) bool) []*teamPerson {
	return slices.DeleteFunc(slices.Clone(p.twin.people), func(who *teamPerson) bool { return !like(who) })
}

// anybody draws the uid of any account, but seldom that of a label.
func (p *importingTeam) anybody() UID {
	who := pick(p.team, p.twin.people...)
	if who.isLabel() && p.draw(4) > 0 {
		who = pick(p.team, p.twin.living()...)
	}
	return who.UID
}

func (p *importingTeam) manageHooks(who *teamPerson) {
	c := pick(p.team, p.twin.convs...)
	if rooms := slices.DeleteFunc(slices.Clone(p.twin.convs), func(c *teamConv) bool { return c.archived || c.pair != nil }); len(rooms) > 0 && p.draw(4) > 0 {
		c = pick(p.team, rooms...)
	}
	for _, name := range teamNames {
		if other := p.twin.named(name); c.managedBy(other) && p.draw(3) > 0 {
			who = other
		}
	}
	if hooks := p.twin.hooks(c); len(hooks) > 0 && c.name != General && p.draw(3) == 0 {
		p.given(who, ChangeRoom{Op: ArchiveRoom, Room: Where{ID: c.id}})
		p.post(p.twin.byUID(hooks[0].ID).token)
		return
	}
	if hooks := p.twin.hooks(nil); len(hooks) > 0 && p.draw(3) == 0 {
		p.given(who, RevokeHook{pick(p.team, pick(p.team, hooks...).ID, pick(p.team, p.twin.people...).UID)})
		return
	}
	p.given(who, CreateHook{Where{ID: c.id}, pick(p.team, "alerts", "alerts", "alerts", "ada", "no name"), p.token(false)})
}

// manageBots gives a command of an account, or with nil of an operator. A bot loses its devices with its token.
func (p *importingTeam) manageBots(who *teamPerson) {
	name := pick(p.team, botNames...)
	cmd := pick[Command](p.team, CreateBot{name, p.token(false)}, SetBotToken{name, p.token(false)}, SetBotToken{name, p.token(true)})
	if p.twin.named("robo") == nil {
		cmd = CreateBot{"robo", p.token(false)}
	}
	bot := cmp.Or(p.twin.named(name), &teamPerson{})
	device := bot.device
	if who != nil {
		p.given(who, cmd)
	} else {
		p.byServer(cmd, func() Code { return p.twin.administer(nil, cmd) })
	}
	if _, access := p.s.Access(device); device != (DeviceID{}) {
		p.want("the bot's device is open", access == OK, bot.device == device)
		p.met["a bot's device closes"] = p.met["a bot's device closes"] || access != OK
	}
}

// actAsBot logs the bot in, and then has it do what people do.
func (p *importingTeam) actAsBot() {
	switch bot := p.twin.named("robo"); {
	case bot == nil || !bot.works():
	case bot.device == DeviceID{}:
		_, credential, _, _ := p.s.Credential(bot.Name)
		hash, _ := TokenOf(credential)
		p.want("the bot's credential", hash, bot.token)
		p.logIn(bot)
		p.given(bot, ChangeRoom{Op: JoinRoom, Room: general})
	default:
		p.given(bot, p.command(bot))
	}
}

func (p *importingTeam) logIn(who *teamPerson) {
	who.device, who.Online = dev(fmt.Sprint(who.Name, p.at.Index)), true
	p.must(who.device, Login{Name: who.Name, Takeover: true})
}

func (p *importingTeam) post(token InviteHash) {
	c := Post{Hash: token, Key: PostKey{byte(p.draw(10))}, To: General, Body: p.text(), Date: int64(p.draw(1000)), Since: p.at.Index}
	if bot := p.twin.holder(token); bot != nil && bot.room == nil {
		c.To = p.target(bot).Name
	}
	p.byServer(c, func() Code {
		msg, code := p.twin.post(c)
		if got := p.out.Result; code == OK && got.Code == OK {
			p.want("the post", []any{got.UID, got.Conversation, got.Seq}, []any{msg.author.UID, msg.in.id, msg.seq})
			p.want("it is stored now", p.out.Message != nil, msg.index == p.at.Index)
			p.met[fmt.Sprint("post of a hook ", msg.author.room != nil, ", again ", msg.index != p.at.Index)] = true
		}
		return code
	})
}

// suspend silences a bot or the maker of a hook for a post. Then that account is resumed, or deleted.
func (p *importingTeam) suspend() {
	programs := p.people(func(who *teamPerson) bool { return who.works() && !cmp.Or(who.maker, who).gone })
	if len(programs) == 0 {
		return
	}
	program := pick(p.team, programs...)
	who, token := cmp.Or(program.maker, program), program.token
	p.byServer(Suspend{who.Name}, func() Code {
		who.suspended, who.Online, who.device = true, false, DeviceID{}
		delete(p.waiting, who)
		return OK
	})
	p.post(token)
	if erase := (EraseUser{who.Name, who.UID}); !who.Admin && p.draw(3) == 0 {
		p.internal(ByOperator{Seq: p.s.OperatorSeq() + 1, Command: erase})
		p.twin.at = p.at
		p.twin.administer(nil, erase)
		p.settle()
	} else if p.byServer(Resume{who.Name}, func() Code { who.suspended = false; return OK }); !who.Bot {
		p.logIn(who)
	}
	p.post(token)
}

func (p *importingTeam) importAccount() {
	c := ImportAccount{Source: pick(p.team, "", "U1", fmt.Sprint("U", p.at.Index), fmt.Sprint("U", p.at.Index)), Name: pick(p.team, importedNames...),
		Role: pick(p.team, AsMember, AsMember, AsGuest, AsBot, AsDeleted, AsLabel), DisplayName: "Zoë", Title: "cook"}
	if p.draw(5) == 0 {
		c.Name, c.Existing = "ada", pick(p.team, p.twin.named("ada").UID, p.anybody())
	}
	p.byServer(c, func() Code { return p.twin.importAccount(c) })
}

func (p *importingTeam) begin() {
	c := BeginImport{Source: pick(p.team, "C1", fmt.Sprint("C", p.at.Index), fmt.Sprint("C", p.at.Index)), Name: pick(p.team, teamRooms...), Private: p.draw(3) > 0}
	if p.draw(3) == 0 {
		c.Pair = [2]UID{p.anybody(), p.anybody()}
	}
	p.byServer(c, func() Code { return p.twin.beginImport(c) })
}

// imported draws a conversation, mostly the oldest that is hidden.
func (p *importingTeam) imported() *teamConv {
	hidden := slices.DeleteFunc(slices.Clone(p.twin.convs), func(c *teamConv) bool { return !c.hidden || c.deleted })
	if len(hidden) == 0 || p.draw(12) == 0 {
		return pick(p.team, p.twin.convs...)
	}
	return hidden[min(p.draw(len(hidden)), p.draw(len(hidden)))]
}

func (p *importingTeam) importMessage(c *teamConv) {
	m := ImportMessage{Conversation: c.id, Seq: c.count + uint64(pick(p.team, 0, 2, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1)), Mark: fmt.Sprint(p.at.Index),
		Author: pick(p.team, p.twin.people...).UID, Date: int64(p.draw(1000)), Body: p.text(), Edited: p.draw(4) == 0, OpensThread: p.draw(2) == 0}
	if c.between != nil && p.draw(8) > 0 {
		m.Author = pick(p.team, c.between...).UID
	}
	root := c.count - min(uint64(p.draw(3)), c.count)
	switch kind := p.draw(20); {
	case kind < 2 && m.Body != "":
		m.Notice, m.Body, m.Author = true, "notice", pick(p.team, 0, m.Author)
	case kind < 4:
		m.Quote = root
	case root != 0 && (kind < 5 || kind < 16 && c.open[root]):
		m.Root, m.Placement, m.OpensThread, m.EndsThread = root, pick(p.team, InThread, InThread, InBoth), false, p.draw(3) == 0
	}
	for range max(p.draw(7)-3, 0) {
		m.Reactions = append(m.Reactions, ImportedReaction{pick(p.team, "👍", "❤", "❤\ufe0f", twinCustomEmoji), []UID{p.anybody(), p.anybody()}})
	}
	if p.draw(6) == 0 {
		m.PinnedBy = p.anybody()
	}
	sweeping := p.s.ImportWaits()
	p.byServer(p.s.WithoutErased(m), func() Code { return p.twin.importMessage(m, sweeping) })
}

// finish draws the end of an import, unless it has a name.
func (p *importingTeam) finish(c *teamConv, name string) {
	f := FinishImport{Conversation: c.id, Name: name, Topic: "old"}
	for range 2 + p.draw(3) {
		f.Members = append(f.Members, pick(p.team, p.anybody(), pick(p.team, p.twin.living()...).UID))
	}
	if f.Owners = f.Members[:p.draw(2)]; name == "" && (!c.private || p.draw(3) == 0) {
		f.Name, f.Archived = pick(p.team, pick(p.team, teamRooms...), fmt.Sprint("#", c.id)), p.draw(5) == 0
	}
	hidden := c.hidden
	p.byServer(f, func() Code {
		code := p.twin.finishImport(f)
		if hidden && !c.hidden {
			var members []UID
			for _, who := range p.people(func(who *teamPerson) bool { return !who.gone && c.members[who] != nil }) {
				members = append(members, who.UID)
			}
			p.want("who has got it", slices.Sorted(slices.Values(p.out.Joined)), members)
			p.met[fmt.Sprint("imported direct ", c.pair != nil, ", group ", c.group)] = true
		}
		return code
	})
}

func (p *importingTeam) importWhole(name string) {
	c := BeginImport{Source: name, Name: name}
	p.byServer(c, func() Code { return p.twin.beginImport(c) })
	for range 5 {
		p.importMessage(p.twin.importedFrom(name))
	}
	p.finish(p.twin.importedFrom(name), name)
}

// compare adds the lists of hooks, what an importer is told, and what an export gets.
func (p *importingTeam) compare() {
	p.erasingTeam.compare()
	tw, rows, site := p.twin, p.store.sorted(), p.s.ImportSite()
	all, _ := p.s.Hooks(tw.named("eve").UID, Where{})
	p.want("all hooks", all, tw.hooks(nil))
	p.want("imported accounts", len(site.Accounts), len(tw.sources))
	for _, a := range site.Accounts {
		p.want("the account of "+a.Source, a.UID, tw.sources[a.Source].UID)
	}
	exportable := p.s.Exportable().Conversations
	for _, c := range tw.convs {
		if c.deleted {
			continue
		}
		if c.source != "" {
			got := site.Conversations[0]
			p.want("an imported conversation", []any{got.Source, got.ID, got.Done, got.Messages, got.Mark}, []any{c.source, c.id, !c.hidden, c.count, c.mark})
			site.Conversations = site.Conversations[1:]
		}
		if !c.hidden {
			p.compareHooks(c)
			p.compareExported(rows, c, exportable[0])
			exportable = exportable[1:]
		}
	}
	p.want("further conversations", len(exportable)+len(site.Conversations), 0)
}

func (p *importingTeam) compareHooks(c *teamConv) {
	for _, who := range p.twin.living() {
		var want []Hook
		if who.Admin || c.ownedBy(who) {
			want = p.twin.hooks(c)
		}
		got, _ := p.s.Hooks(who.UID, Where{ID: c.id})
		p.want("hooks for "+who.Name, got, want)
	}
}

func (p *importingTeam) compareExported(rows sortedRows, c *teamConv, got ExportedConversation) {
	var members, owners []UID
	for _, who := range p.twin.people {
		if c.members[who] != nil {
			members = append(members, who.UID)
		}
		if c.ownedBy(who) {
			owners = append(owners, who.UID)
		}
	}
	if c.group && c.archived { // it has those too who have gone
		p.want("a member is missing", slices.ContainsFunc(members, func(uid UID) bool { return !slices.Contains(got.Members, uid) }), false)
		members = got.Members
	}
	p.want("an exported conversation", []any{got.ID, got.Group, got.Private, got.Archived, got.Members, got.Owners, got.First, got.Last},
		[]any{c.id, c.group, c.private || c.pair != nil, c.archived, members, owners, c.erased + 1, c.last()})
	if got.First > got.Last {
		return
	}
	from := got.First + uint64(p.draw(int(got.Last-got.First+1))*p.draw(2))
	to := got.Last - uint64(p.draw(int(got.Last-from+1))*p.draw(2))
	list, err := p.s.ReadMessages(c.id, from, to, rows.fetch)
	p.want("exported messages", []any{err, uint64(len(list))}, []any{nil, to - from + 1})
	for i, m := range list {
		p.compareMessage(m, c.messages[from-1+uint64(i)])
	}
}

func (p *importingTeam) compareMessage(got ExportedMessage, msg *teamMessage) {
	var reactions []ImportedReaction
	for _, emoji := range msg.emoji {
		r := ImportedReaction{Emoji: emoji}
		for _, who := range msg.reactors[twinEmoji[emoji]] {
			r.By = append(r.By, who.UID)
		}
		reactions = append(reactions, r)
	}
	if msg.notice && msg.hasText() == (got.Body != "") { // the twin does not know its words
		got.Body = ""
	}
	p.want(fmt.Sprintf("exported message %d of %s", msg.seq, msg.in.name),
		[]any{got.Index, got.Author, got.Program, got.Date, got.Body, got.Notice, got.Edited, got.ReplyTo, got.Placement, got.Reactions, got.PinnedBy, got.Replies},
		[]any{msg.index, msg.author.UID, msg.author.Bot, msg.date, msg.text, msg.notice, msg.edited, msg.replyTo, msg.placement, reactions,
			cmp.Or(msg.pinnedBy, twinSystem).UID, uint64(len(msg.replies))})
}

// fetch is read, also for messages.
func (rows sortedRows) fetch(ranges []row.Range) (all []row.Row, _ error) {
	for _, r := range ranges {
		if r.Table != messageTable {
			all = append(all, rows.read(r)...)
			continue
		}
		for _, v := range rows[messageTable] {
			if r.From <= v.Values[0].Int && v.Values[0].Int <= r.To {
				all = append(all, v)
			}
		}
	}
	return all, nil
}

// salvageAll demands that a damaged store stands while imports are under way. Sound gives those up, so they end before the whole store is
// compared.
func (p *importingTeam) salvageAll() {
	p.flush()
	p.compareDamaged(p.store.all())
	for _, c := range p.twin.convs {
		for c.hidden && !c.deleted {
			p.finish(c, fmt.Sprint("#", c.id))
		}
	}
	p.compareSalvaged()
}

// Hooks, bots, posts and imports, mixed with all other commands and with erasure, leave what the twin has, whatever restarts, clones
// and salvages come between. An export gets the twin's messages.
func TestProgramsAndImportsAgreeWithTwin(t *testing.T) {
	tier.Again(t, "sweeps")
	met := map[string]bool{}
	for seed := range cmp.Or(*teamSeeds, tier.Size[uint64](4, 20)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := newImportingTeam(t, seed, met)
			for round := range 3 {
				for range 130 {
					p.step()
				}
				p.s = p.reload().Clone()
				if p.compare(); round == 1 {
					p.salvageAll()
				}
			}
			p.finishSweeps()
			p.compare()
		})
	}
	wantMet(t, met, map[string][]Code{
		"createhook":      {OK, NoSuchRoom, NotAllowed, BadName, BadToken},
		"revokehook":      {OK, NoSuchHook},
		"createbot":       {OK, NotAdmin, NameTaken},
		"setbottoken":     {OK, NoSuchUser, NotBot, BadToken},
		"a bot's device":  {"closes"},
		"post":            {OK, NoSuchHook, Suspended, NoSuchRoom, Empty},
		"post of a hook":  {"true, again true", "true, again false", "false, again true", "false, again false"},
		"importaccount":   {OK, BadImport, BadName, NameTaken, NoSuchUser},
		"beginimport":     {OK, BadName},
		"importmessage":   {OK, NoSuchRoom, NotAllowed, Retry, NotMember, NoSuchMessage},
		"finishimport":    {OK, NoSuchRoom, NameTaken, Empty, BadGroup},
		"imported direct": {"true, group false", "false, group true", "false, group false"},
	})
}
