package slackimport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
	"parley/realnet/slack"
)

// plan maps each user and conversation in the export to an account or conversation in the cluster. Computing it doesn't
// change the cluster.
//
// Names are assigned in two rounds: first the names that are valid and free, and then the rest in export order.
// Accounts and rooms from an earlier run keep the names that it assigned, so the remaining names come out the same no
// matter where that run stopped.
type plan struct {
	*Export
	site        chat.ImportSite
	targets     []*target
	roomNames   takenNames
	names       slack.Names
	resumed     bool // an earlier run began a conversation, so it created all accounts
	withDeleted bool // Options.WithDeletedRooms

	// The following maps index site.
	earlier        map[string]int // index into site.Conversations
	notes          map[string]string
	living         map[chat.UID]chat.Account
	erased, labels map[chat.UID]bool
	rematched      map[chat.UID]chat.UID // former account -> its replacement

	// The following fields describe how the export relates to earlier ones, and are set by classifyExport.
	workspace    workspaceNote
	older, newer bool
	unnoted      bool // earlier exports were imported below feature level 8
	foreign      bool // the cluster's first import came from another workspace
}

// target is a destination conversation in the cluster. One exported conversation can have several: see addLegacyTargets
// and addIncrementalTargets.
type target struct {
	from    *conversation
	source  string
	entries []entry
	first   int64                     // ts of the first record; a missing root may be much older
	earlier chat.ImportedConversation // state from earlier runs; zero if the target is new
	later   bool                      // holds messages that the conversation's main target can't take

	kind     kind // kind in Parley
	name     string
	wanted   string // the room name to use if it is free
	whyRoom  string // why a DM or group DM becomes a private room
	members  []*person
	archived bool
	id       chat.ConversationID

	now      chat.ImportedState
	note     roomNote
	restored restoreNote
	noted    bool           // note was read from the cluster
	replaces []*target      // see includesReplacedAccount
	withheld map[int64]bool // by ts; see findWithheld

	continued bool                        // messages are sent as steps of a chat.UpdateImport
	compared  *compared                   // nil before the first comparison
	roots     map[uint64]chat.ImportBasis // by ordinal
	messages  uint64
	tally     tally
}

// targetStats holds a target's counts for the report. Each comparison resets them.
type tally struct {
	messages, split, lostReactions int
	files                          Files
	leftOut                        []*file
	hiddenFiles                    int

	revised     []int64 // ts of each message edited in Parley
	editedTwice int     // messages edited in both Parley and Slack
	otherTexts  int     // texts that differ without any recorded edit
	outdated    int     // messages missing an edit, reaction or pin
	spare       int     // outdated messages that no import can amend
	doubted     int     // see reactionMerge.shouldAdd
	lateRoots   int     // roots imported after their stand-ins

	guessedRoots int // see storedMessage.guessed
}

// provisionalUID is the first temporary UID that the plan assigns to accounts not yet created. Real UIDs are log
// indexes and never get this high.
const provisionalUID = chat.UID(1) << 62

func newPlan(x *Export, site chat.ImportSite, o Options) (*plan, error) {
	p := &plan{Export: x, roomNames: takenNames{}, withDeleted: o.WithDeletedRooms, rematched: map[chat.UID]chat.UID{}}
	p.takeSite(site)
	if err := cmp.Or(p.planAccounts(o.Matches), p.relate()); err != nil {
		return nil, err
	}
	add := p.addTargets
	if p.updates() {
		add = p.continueTargets
	}
	for _, c := range x.conversations {
		if err := add(c); err != nil {
			return nil, err
		}
	}
	p.planKinds()
	p.planNames()
	p.names = p.namesInTexts()
	for _, t := range p.targets {
		living := slices.DeleteFunc(slices.Clone(t.members), func(who *person) bool { return !who.role.Lives() })
		if !t.earlier.Done && site.MaxMembers > 0 && int64(len(living)) > site.MaxMembers {
			return nil, refusal(fmt.Sprintf("parleyd set max-members %d", len(living)),
				"%s has %d members, and the limit is max-members=%d",
				t.shownName(), len(living), site.MaxMembers)
		}
	}
	return p, nil
}

func (p *plan) takeSite(site chat.ImportSite) {
	p.site = site
	p.earlier = map[string]int{}
	p.notes = map[string]string{}
	p.living = map[chat.UID]chat.Account{}
	p.erased = map[chat.UID]bool{}
	p.labels = map[chat.UID]bool{}
	for i, c := range site.Conversations {
		p.earlier[c.Source] = i
	}
	for _, n := range site.Notes {
		p.notes[n.Key] = n.Note
	}
	for _, a := range site.Living {
		p.living[a.UID] = a
	}
	for _, a := range site.Accounts {
		p.labels[a.UID] = a.Role == chat.AsLabel
		if a.Erased {
			p.erased[a.UID] = true
		}
	}
}

// planAccounts assigns each user an account: one from an earlier import, the one that a match names, or a new one.
func (p *plan) planAccounts(matches []Match) error {
	p.findEarlierAccounts()
	living := map[string]chat.Account{}
	for _, a := range p.site.Living {
		living[chat.Key(a.Name)] = a
	}
	for _, m := range matches {
		if err := p.match(m, living); err != nil {
			return err
		}
	}
	taken := p.giveFreeNames()
	p.giveSimilarNames(taken, living)
	for _, who := range p.people.all {
		if who.former != 0 {
			p.rematched[who.former] = who.uid
		}
	}
	return nil
}

// findEarlierAccounts assigns users the accounts from earlier imports. All other users get provisional UIDs.
func (p *plan) findEarlierAccounts() {
	earlier := map[string]chat.ImportedAccount{}
	for _, a := range p.site.Accounts {
		earlier[a.Source] = a
	}
	for i, who := range p.people.all {
		who.uid = provisionalUID + chat.UID(i)
		who.listedRole = who.role
		if a, made := earlier[p.people.sourceOf(who)]; made {
			who.made = true
			who.existing = a.Existing
			who.erased = a.Erased
			who.uid = a.UID
			who.name = a.Name
			who.role = a.Role
			who.former = a.Former
			who.formerName = a.FormerName
			who.mayRematch = a.MayRematch && p.updates()
		}
	}
}

// assignFreeNames is the first round of naming accounts (see plan). It returns the names in use afterwards.
func (p *plan) giveFreeNames() takenNames {
	taken := takenNames{}
	for _, a := range p.site.Living {
		taken.take(a.Name)
	}
	for _, g := range p.site.UserGroups {
		taken.take(g.Name)
	}
	for _, who := range p.people.all {
		switch {
		case who.name != "": // from an earlier import or a match
		case who.role == chat.AsDeleted && p.userGroupCalled(accountName(who)) != 0:
			// Leave this to the second round, or mentions of the user would resolve to the group.
		case !who.role.Lives(): // deleted accounts don't need unique names
			who.name = accountName(who)
		case chat.ValidName(who.wanted):
			wasFree := taken.take(who.wanted)
			if wasFree {
				who.name = who.wanted
			}
		}
	}
	return taken
}

// assignSimilarNames is the second round, for users whose names are taken or invalid. living is indexed by chat.Key.
func (p *plan) giveSimilarNames(taken takenNames, living map[string]chat.Account) {
	for _, who := range p.people.all {
		if who.name != "" {
			continue
		}
		name := accountName(who)
		who.name = taken.takeLike(name)
		other := living[chat.Key(name)]
		mayBeSamePerson := !other.Unclaimed && !other.Bot && !who.isProgram()
		if mayBeSamePerson { // the operator may have forgotten a match
			who.namesake = other.Name
		}
	}
}

func (p *plan) match(m Match, living map[string]chat.Account) error {
	account := living[chat.Key(m.Account)]
	switch who, err := p.people.matched(m); {
	case err != nil:
		return err
	case who == nil || account.UID == 0:
		return p.people.whyUnmatched(m, func(name string) bool { return living[chat.Key(name)].UID != 0 })
	case who.mayRematch && !who.existing && who.uid != account.UID:
		who.former = who.uid
		who.formerName = who.name
		who.existing = true
		who.uid = account.UID
		who.name = account.Name
		who.role = roleOf(account)
	case who.made && who.uid != account.UID:
		return m.refusal("only an unclaimed account can be replaced, from feature level 8 on: remove the line",
			"an earlier import has made %q the account %s", m.Slack, who.name)
	case who.existing && who.uid != account.UID:
		return m.refusal("remove one of the lines", "%q is matched with %s already", m.Slack, who.name)
	case !who.made:
		who.existing = true
		who.uid = account.UID
		who.name = account.Name
		who.role = roleOf(account)
	}
	return nil
}

func roleOf(a chat.Account) chat.ImportRole {
	switch {
	case a.Bot:
		return chat.AsBot
	case a.Guest:
		return chat.AsGuest
	}
	return chat.AsMember
}

// encodeMark returns the mark sent with each imported message: its ts and that of the conversation's first message. A
// conversation's last mark therefore gives the ts range that the cluster has.
func markOf(first, ts int64) string { return formatTS(ts) + " " + formatTS(first) }

func spanOf(mark string) (first, last int64) {
	ts, since, _ := strings.Cut(mark, " ")
	return slackarchive.String(since).Time(), slackarchive.String(ts).Time()
}

// addLegacyTargets plans a conversation below feature level 8, where a finished import can't be extended. Each finished
// target takes the messages in its ts range, and the rest go to the next target.
func (p *plan) addTargets(c *conversation) error {
	rest := c.entries
	c.entries = nil
	for n := 1; (n == 1 && c.kind > group) || len(rest) > 0; n++ {
		t := p.newTarget(c, "")
		if n > 1 {
			t = p.newTarget(c, fmt.Sprint("+", n))
			t.later = true
		}
		first, last := spanOf(t.earlier.Mark)
		from, to := 0, len(rest)
		if t.earlier.Done {
			from, _ = slices.BinarySearchFunc(rest, first, compareTS)
			to, _ = slices.BinarySearchFunc(rest, last+1, compareTS)
		}
		if from < to {
			t.first = rest[from].ts
		}
		t.entries = linkThreads(rest[from:to:to])
		rest = slices.Concat(rest[:from], rest[to:])
		if !t.continues(first, last, to-from) {
			return t.differs()
		}
		if t.earlier.Public && !t.earlier.Done && t.kind != public {
			return t.conflict("an earlier import has begun %s as a public room, but it is private in this export")
		}
		p.targets = append(p.targets, t)
	}
	return nil
}

// matchesEarlierImport reports whether the target's entries are consistent with an earlier run that imported the ts
// range from first to last.
func (t *target) continues(first, last int64, records int) bool {
	_, hasLast := slices.BinarySearchFunc(t.entries, last, compareTS)
	hasFirst := t.first == first
	// Since then, Slack may have dropped old messages, or users may have deleted some.
	if t.earlier.Done {
		return records == 0 || ((hasFirst || hasLast) && uint64(records) <= t.earlier.Messages)
	}
	return t.earlier.Messages == 0 || (hasFirst && hasLast)
}

func (t *target) differs() error {
	return t.conflict(
		"an earlier import has brought other messages for %s: it had another export with the same ids, or another max-body",
	)
}

// conflictError returns the error for a conversation that conflicts with an earlier import. format receives the
// conversation's title.
func (t *target) conflict(format string) error {
	hint := "give the export that was imported before, or use a new cluster"
	if name, isRoom := strings.CutPrefix(t.earlier.Name, "#"); isRoom {
		if !t.earlier.Done || t.archived {
			name = fmt.Sprint(name, ":", t.earlier.ID)
		}
		hint = fmt.Sprintf(
			"give the export that was imported before. Or delete that room with all its messages, and import again: parleyd room delete %s", name,
		)
	}
	return refusal(hint, format, t.from.title())
}

// title describes the conversation for messages to the operator, using its name or ID in the export.
func (c *conversation) title() string {
	if c.kind > group {
		return fmt.Sprintf("the channel %q", c.wantedName())
	}
	return fmt.Sprintf("the %s conversation %q", kindWords[c.kind], c.id)
}

var kindWords = []string{direct: "direct", group: "group", private: "private", public: "public"}

func (c *conversation) wantedName() string {
	return norm.NFC.String(strings.TrimPrefix(string(cmp.Or(c.record.Parley.Is.Name, c.record.Name, c.record.ID)), "#"))
}

// planKinds sets each target's kind and members, and turns DMs and group DMs that Parley can't represent into private
// rooms.
func (p *plan) planKinds() {
	taken := map[string]bool{}
	for _, pair := range p.site.Pairs {
		taken[fmt.Sprint(slices.Compact(pair[:]))] = true
	}
	for _, people := range p.site.Groups {
		taken[fmt.Sprint(slices.Sorted(slices.Values(people)))] = true
	}
	for _, t := range p.targets {
		var hasLabel bool
		t.keepKind()
		t.members, hasLabel = p.membersOf(t)
		if t.kind > group {
			continue
		}
		key := fmt.Sprint(slices.Sorted(slices.Values(uidsOf(t.members))))
		t.whyRoom = p.misfit(t, hasLabel)
		isUnique := t.kind == direct ||
			(!t.archived && !slices.ContainsFunc(t.members, func(who *person) bool { return !who.role.Lives() }))
		becameRoom := t.kind == direct && t.id != 0 && p.updates() && t.now.Pair[0] == 0
		switch {
		case t.earlier.Done && !chat.IsRoom(t.earlier.Name):
			t.whyRoom = ""
		case t.whyRoom != "":
		case t.earlier.Done || becameRoom, isUnique && taken[key]:
			t.whyRoom = haveOne
		case isUnique:
			taken[key] = true
		}
		if t.whyRoom != "" {
			t.kind = private
		}
	}
}

const haveOne = "these people have one already"

// membersOf returns a target's members. It omits labels (bots without an account), which can't be members, and reports
// whether there were any. If the export has no member list, the members are the authors who haven't left since posting.
func (p *plan) membersOf(t *target) (members []*person, hasLabel bool) {
	seen := map[chat.UID]bool{}
	add := func(who *person) {
		switch {
		case who == nil || seen[who.uid]:
		case who.role == chat.AsLabel:
			hasLabel = true
		default:
			members = append(members, who)
			seen[who.uid] = true
		}
	}
	for _, id := range t.from.record.Members {
		add(p.people.find(id))
	}
	if t.from.record.Members != nil {
		return members, hasLabel
	}
	if t.from.kind == direct {
		add(p.people.find(t.from.record.User))
	}
	for _, e := range t.entries {
		if e.author != nobody && e.ts > t.from.leftAt[p.people.all[e.author].id] {
			add(p.people.all[e.author])
		}
	}
	return members, hasLabel
}

// whyNotDM returns the reason why an exported DM or group DM can't be one in Parley, or "".
func (p *plan) misfit(t *target, hasLabel bool) string {
	keys := takenNames{}
	outside := func(e entry) bool {
		return !e.is(isMissing|isTombstone) && (e.author == nobody || e.is(isNotice) ||
			!slices.ContainsFunc(t.members, func(who *person) bool { return who.uid == p.people.all[e.author].uid }))
	}
	switch n := len(t.members); {
	case t.kind == direct && hasLabel:
		return "it is with a program that has no account"
	case t.kind == direct && n == 1 && t.from.record.Members == nil:
		return "the export names only one of its two people"
	case t.kind == direct && (n == 0 || n > 2):
		return fmt.Sprintf("it has %d members", n)
	case t.kind == direct && slices.ContainsFunc(t.entries, outside):
		return "a third author has written in it"
	case t.kind == group && (n < chat.MinGroup || n > chat.MaxGroup):
		return fmt.Sprintf("a group has %d to %d members, and it has %d", chat.MinGroup, chat.MaxGroup, n)
	case t.kind == group && slices.ContainsFunc(t.members, func(who *person) bool { return !keys.take(who.name) }):
		return "two of its members have the same name"
	}
	return ""
}

func uidsOf(people []*person) (uids []chat.UID) {
	for _, who := range people {
		uids = append(uids, who.uid)
	}
	return uids
}

func (p *plan) planNames() {
	for _, name := range p.site.RoomNames {
		p.roomNames.take(name)
	}
	// New accounts join #general, so only a public room may have that name. An existing #general is replaced if it is
	// empty.
	generalIsFree := p.site.EmptyGeneral || !p.roomNames.has(chat.General)
	p.roomNames.take(chat.General)
	for _, t := range p.targets {
		t.wanted = t.wantedName()
		if t.earlier.Done && chat.IsRoom(t.earlier.Name) {
			t.name = t.earlier.Name
			if !t.sharesName() {
				generalIsFree = generalIsFree && chat.Key(t.name) != chat.General
				p.roomNames.take(t.name) // the site doesn't list archived rooms' names
			}
		}
	}
	publicFirst := slices.SortedStableFunc(slices.Values(p.targets), func(a, b *target) int {
		return cmp.Compare(b.from.kind, a.from.kind)
	})
	for _, t := range publicFirst {
		switch {
		case t.name != "" || !t.wantsOwnName():
		case chat.Key(t.wanted) == chat.General && t.kind == public && generalIsFree && !t.archived:
			t.name = t.wanted
			generalIsFree = false
		case t.sharesName() || p.roomNames.take(t.wanted):
			t.name = t.wanted
		}
	}
	for _, t := range publicFirst {
		if t.kind > group && t.name == "" {
			t.name = p.roomNames.takeLike(t.wanted)
		}
	}
}

// mentionNames returns the functions that resolve user, channel and group mentions to Parley names.
func (p *plan) namesInTexts() slack.Names {
	rooms := map[string]string{}
	for _, t := range p.targets {
		if !t.later && t.from.kind > group {
			rooms[t.from.id] = t.name[1:]
		}
	}
	return slack.Names{Channel: func(id string) string {
		return rooms[id]
	}, Group: p.handleOf, User: func(id string) string {
		if who := p.people.find(slackarchive.String(id)); who != nil {
			return who.name
		}
		return ""
	}}
}

// wantsOwnName reports whether t is the main target of a channel whose name is valid in Parley without changes.
func (t *target) wantsOwnName() bool {
	return t.from.kind > group && !t.later && strings.EqualFold(t.wanted[1:], t.from.wantedName())
}

// mayShareName reports whether t is an archived room from a Parley export, which may have the same name as another
// room.
func (t *target) sharesName() bool {
	return t.archived && t.from.record.Parley.Present && t.wantsOwnName()
}

// wantedName returns the preferred room name for t.
func (t *target) wantedName() string {
	switch t.from.kind {
	case direct:
		return roomName("dm-" + t.memberNames("-"))
	case group:
		return roomName("group-" + t.memberNames("-"))
	}
	return roomName(t.from.wantedName())
}

func (t *target) memberNames(between string) string {
	var names []string
	for _, who := range t.members {
		names = append(names, who.name)
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(chat.Key(a), chat.Key(b)) })
	return strings.Join(names, between)
}

func (t *target) shownName() string {
	if t.kind > group {
		return t.name
	}
	return t.memberNames(",")
}

// topicOf joins a channel's Slack topic and purpose. topic is truncated to Parley's limit, and whole is the full text.
func (p *plan) topicOf(t *target) (topic, whole string) {
	r := t.from.record
	switch {
	case t.from.kind <= group: // ignore Slack's generated "Group messaging with: …"
	case r.Parley.Present:
		whole = strings.ReplaceAll(string(r.Parley.Is.Topic), "\x00", "")
	default:
		lines := []string{convert(r.Topic, p.names), convert(r.Purpose, p.names)}
		whole = strings.Join(slices.DeleteFunc(slices.Compact(lines), func(line string) bool { return line == "" }),
			" · ")
	}
	if len(whole) <= chat.MaxTopic {
		return whole, whole
	}
	end := chat.MaxTopic - len("…")
	for !utf8.RuneStart(whole[end]) {
		end--
	}
	return whole[:end] + "…", whole
}

func (p *plan) ownersOf(t *target) (owners []chat.UID) {
	ids := t.from.record.Parley.Is.Owners
	if !t.from.record.Parley.Present {
		ids = append(ids, t.from.record.Creator)
	}
	for _, id := range ids {
		if who := p.people.find(id); who != nil && (who.role == chat.AsMember || t.from.record.Parley.Present) {
			owners = append(owners, who.uid)
		}
	}
	if t.from.kind <= group { // all members of a DM are equal, so all become owners
		return uidsOf(slices.DeleteFunc(slices.Clone(t.members), func(who *person) bool {
			return who.role != chat.AsMember
		}))
	}
	return owners
}
