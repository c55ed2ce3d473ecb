package importer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"parley/core/chat"
	"parley/internal/slack/archive"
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

	identityNotes map[string]identityNote // by stable ID; see identify

	// The following maps index site.
	conversationBySource map[string]int // index into site.Conversations
	notes                map[string]string
	livingAccounts       map[chat.UID]chat.Account
	erased, labels       map[chat.UID]bool
	deletedSources       map[string]bool
	rematched            map[chat.UID]chat.UID // former account -> its replacement
	byFormerName         map[string][]*person  // the users in rematched

	// The following fields describe how the export relates to earlier ones, and are set by classifyExport.
	workspaceState               workspaceNote
	isOlderExport, isNewerExport bool
	importedWithoutNotes         bool // earlier exports were imported below feature level 8
	isOtherWorkspace             bool // the cluster's first import came from another workspace
}

// target is a destination conversation in the cluster. One exported conversation can have several: see addLegacyTargets
// and addIncrementalTargets.
type target struct {
	exported *exportedConversation
	source   string
	entries  []entry
	firstTS  int64                     // ts of the first record; a missing root may be much older
	imported chat.ImportedConversation // state from earlier runs; zero if the target is new
	isExtra  bool                      // holds messages that the conversation's main target can't take

	kind               conversationKind // kind in Parley
	name               string
	preferredName      string // the room name to use if it is free
	roomFallbackReason string // why a DM or group DM becomes a private room
	members            []*person
	archived           bool
	id                 chat.ConversationID

	current  chat.ImportedState
	note     roomNote
	restored restoreNote
	hasNote  bool           // note was read from the cluster
	replaces []*target      // see includesReplacedAccount and replaceGeneral
	withheld map[int64]bool // by ts; see findWithheld

	// joinsLast lists the new members who must not read the messages that this run adds (see planLateMembers), and
	// postponed those of them whom syncMembers would have added.
	joinsLast, postponed []*person

	isIncremental  bool                        // messages are sent as steps of a chat.UpdateImport
	lastComparison *compareProgress            // nil before the first comparison
	roots          map[uint64]chat.ImportBasis // by ordinal
	lastOrdinal    uint64
	stats          targetStats
}

// targetStats holds a target's counts for the report. Each comparison resets them.
type targetStats struct {
	messages, split, lostReactions int
	files                          Files
	skippedFiles                   []*importFile
	hiddenFiles                    int

	revised            []int64 // ts of each message edited in Parley
	editConflicts      int     // messages edited in both Parley and Slack
	textMismatches     int     // texts that differ without any recorded edit
	outdated           int     // messages missing an edit, reaction or pin
	ambiguous          int     // outdated messages that no import can amend
	uncertainReactions int     // see reactionMerge.shouldAdd
	lateRoots          int     // roots imported after their stand-ins

	guessedRoots int // see storedMessage.guessed
}

// provisionalUID is the first temporary UID that the plan assigns to accounts not yet created. Real UIDs are log
// indexes and never get this high.
const provisionalUID = chat.UID(1) << 62

func newPlan(x *Export, site chat.ImportSite, o Options) (*plan, error) {
	p := &plan{Export: x, roomNames: takenNames{}, withDeleted: o.WithDeletedRooms, rematched: map[chat.UID]chat.UID{}}
	p.setSite(site)
	p.classifyExport()
	if err := p.identify(o); err != nil {
		return nil, err
	}
	if err := cmp.Or(p.planAccounts(o.Matches), p.checkSameWorkspace()); err != nil {
		return nil, err
	}

	for _, c := range x.conversations {
		if err := p.addIncrementalTargets(c); err != nil {
			return nil, err
		}
	}
	p.planKinds()
	p.planNames()
	p.names = p.mentionNames()
	for _, t := range p.targets {
		living := slices.DeleteFunc(slices.Clone(t.members), func(who *person) bool { return !who.role.IsRealAccount() })
		if !t.imported.Done && site.MaxMembers > 0 && int64(len(living)) > site.MaxMembers {
			return nil, newImportError(fmt.Sprintf("to raise the limit, run parleyd set max-members %d", len(living)),
				"%s has %d members, and the limit is max-members=%d",
				t.shownName(), len(living), site.MaxMembers)
		}
	}
	return p, nil
}

func (p *plan) setSite(site chat.ImportSite) {
	p.site = site
	p.conversationBySource = map[string]int{}
	p.notes = map[string]string{}
	p.livingAccounts = map[chat.UID]chat.Account{}
	p.erased = map[chat.UID]bool{}
	p.labels = map[chat.UID]bool{}
	p.deletedSources = setOf(site.Deleted)
	for i, c := range site.Conversations {
		p.conversationBySource[c.Source] = i
	}
	for _, n := range site.Notes {
		p.notes[n.Key] = n.Note
	}
	for _, a := range site.Living {
		p.livingAccounts[a.UID] = a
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
		if err := p.applyMatch(m, living); err != nil {
			return err
		}
	}
	taken := p.assignFreeNames()
	p.assignSimilarNames(taken, living)
	p.byFormerName = map[string][]*person{}
	for _, who := range p.people.all {
		if who.formerUID != 0 {
			p.rematched[who.formerUID] = who.uid
			p.byFormerName[who.formerName] = append(p.byFormerName[who.formerName], who)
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
		who.exportRole = who.role
		if a, made := earlier[p.people.userSourceKey(who)]; made {
			who.alreadyImported = true
			who.matchedExisting = a.Existing
			who.erased = a.Erased
			who.uid = a.UID
			who.name = a.Name
			who.role = a.Role
			who.formerUID = a.Former
			who.formerName = a.FormerName
			who.mayRematch = a.MayRematch
		}
	}
}

// assignFreeNames is the first round of naming accounts (see plan). It returns the names in use afterwards.
func (p *plan) assignFreeNames() takenNames {
	taken := takenNames{}
	for _, a := range p.site.Living {
		taken.take(a.Name)
	}
	for _, g := range p.site.UserGroups {
		taken.take(g.Name)
	}
	for _, name := range p.site.HeldNames {
		taken.take(name)
	}
	for _, who := range p.people.all {
		switch {
		case who.name != "": // from an earlier import or a match
		case who.role == chat.AsDeleted && p.userGroupByName(p.accountName(who)) != 0:
			// Leave this to the second round, or mentions of the user would resolve to the group.
		case !who.role.IsRealAccount(): // deleted accounts don't need unique names
			who.name = p.accountName(who)
		case chat.ValidName(who.slackName) && !chat.IsMentionWord(who.slackName):
			wasFree := taken.take(who.slackName)
			if wasFree {
				who.name = who.slackName
			}
		}
	}
	return taken
}

// assignSimilarNames is the second round, for users whose names are taken or invalid. living is indexed by chat.Key.
func (p *plan) assignSimilarNames(taken takenNames, living map[string]chat.Account) {
	for _, who := range p.people.all {
		if who.name != "" {
			continue
		}
		name := p.accountName(who)
		who.name = taken.takeSimilar(name, p.nameSuffix())
		other := living[chat.Key(name)]
		mayBeSamePerson := !other.Unclaimed && !other.Bot && !who.isBotOrLabel()
		if mayBeSamePerson { // the operator may have forgotten a match
			who.conflictingAccount = other.Name
		}
	}
}

func (p *plan) applyMatch(m Match, living map[string]chat.Account) error {
	account := living[chat.Key(m.Account)]
	switch who, err := p.people.resolveMatch(m); {
	case err != nil:
		return err
	case who == nil || account.UID == 0:
		return p.people.unmatchedError(m, func(name string) bool { return living[chat.Key(name)].UID != 0 })
	case who.uid != account.UID && p.isMatchedBefore(account.UID):
		return m.lineError("remove the line. Parley remembers the matches of earlier imports",
			"the account %s belongs to another user of the earlier import, not to the %q of this export", account.Name, m.Slack)
	case who.mayRematch && !who.matchedExisting && who.uid != account.UID:
		who.formerUID = who.uid
		who.formerName = who.name
		who.matchedExisting = true
		who.uid = account.UID
		who.name = account.Name
		who.role = roleOf(account)
	case who.alreadyImported && who.uid != account.UID:
		return m.lineError("only an unclaimed account can be replaced, so remove the line",
			"an earlier import already created %q as the account %s", m.Slack, who.name)
	case who.matchedExisting && who.uid != account.UID:
		return m.lineError("remove one of the lines", "%q is already matched with %s", m.Slack, who.name)
	case !who.alreadyImported:
		who.matchedExisting = true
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
func encodeMark(first, ts int64) string { return formatTS(ts) + " " + formatTS(first) }

func decodeMark(mark string) (first, last int64) {
	ts, since, _ := strings.Cut(mark, " ")
	return archive.String(since).Time(), archive.String(ts).Time()
}

func (t *target) mismatchError() error {
	return t.conflictError(
		"an earlier import added different messages to %s. It used another export with the same IDs, or a different max-body",
	)
}

// conflictError returns the error for a conversation that conflicts with an earlier import. format receives the
// conversation's title.
func (t *target) conflictError(format string) error {
	hint := "use the export that was imported before, or a new cluster"
	if name, isRoom := strings.CutPrefix(t.imported.Name, "#"); isRoom {
		if !t.imported.Done || t.archived {
			name = fmt.Sprint(name, ":", t.imported.ID)
		}
		hint = fmt.Sprintf(
			"use the export that was imported before. Or delete that room with all its messages, and import again: parleyd room delete %s", name,
		)
	}
	return newImportError(hint, format, t.exported.title())
}

// title describes the conversation for messages to the operator, using its name or ID in the export.
func (c *exportedConversation) title() string {
	if c.kind > group {
		return fmt.Sprintf("the channel %q", c.wantedName())
	}
	return fmt.Sprintf("the %s conversation %q", kindWords[c.kind], c.id)
}

var kindWords = []string{direct: "direct", group: "group", private: "private", public: "public"}

func (c *exportedConversation) wantedName() string {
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
		t.roomFallbackReason = p.whyNotDM(t, hasLabel)
		isUnique := t.kind == direct ||
			(!t.archived && !slices.ContainsFunc(t.members, func(who *person) bool { return !who.role.IsRealAccount() }))
		becameRoom := t.kind == direct && t.id != 0 && t.current.Pair[0] == 0
		switch {
		case t.imported.Done && !chat.IsRoom(t.imported.Name):
			t.roomFallbackReason = ""
		case t.roomFallbackReason != "":
		case t.imported.Done || becameRoom, isUnique && taken[key]:
			t.roomFallbackReason = duplicateDMReason
		case isUnique:
			taken[key] = true
		}
		if t.roomFallbackReason != "" {
			t.kind = private
		}
	}
}

const duplicateDMReason = "these people already have one"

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
	for _, id := range t.exported.record.Members {
		add(p.people.find(id))
	}
	if t.exported.record.Members != nil {
		return members, hasLabel
	}
	if t.exported.kind == direct {
		add(p.people.find(t.exported.record.User))
	}
	for _, e := range t.entries {
		if e.author != noAuthor && e.ts > t.exported.leftAt[p.people.all[e.author].id] {
			add(p.people.all[e.author])
		}
	}
	return members, hasLabel
}

// whyNotDM returns the reason why an exported DM or group DM can't be one in Parley, or "".
func (p *plan) whyNotDM(t *target, hasLabel bool) string {
	keys := takenNames{}
	outside := func(e entry) bool {
		return !e.is(isMissing|isTombstone) && (e.author == noAuthor || e.is(isNotice) ||
			!slices.ContainsFunc(t.members, func(who *person) bool { return who.uid == p.people.all[e.author].uid }))
	}
	switch n := len(t.members); {
	case t.kind == direct && hasLabel:
		return "it is with a bot that has no account"
	case t.kind == direct && n == 1 && t.exported.record.Members == nil:
		return "the export names only one of its two people"
	case t.kind == direct && (n == 0 || n > 2):
		return fmt.Sprintf("it has %d members", n)
	case t.kind == direct && slices.ContainsFunc(t.entries, outside):
		return "it has messages from a third author"
	case t.kind == group && (n < chat.MinGroupDMMembers || n > chat.MaxGroupDMMembers):
		return fmt.Sprintf("a group DM needs %d to %d members, but it has %d", chat.MinGroupDMMembers, chat.MaxGroupDMMembers, n)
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
		t.preferredName = roomName(t.wantedName(), p.nameSuffix())
		if t.imported.Done && chat.IsRoom(t.imported.Name) {
			t.name = t.imported.Name
			if !t.mayShareName() {
				generalIsFree = generalIsFree && chat.Key(t.name) != chat.General
				p.roomNames.take(t.name) // the site doesn't list archived rooms' names
			}
		}
	}
	publicFirst := slices.SortedStableFunc(slices.Values(p.targets), func(a, b *target) int {
		return cmp.Compare(b.exported.kind, a.exported.kind)
	})
	for _, t := range publicFirst {
		switch {
		case t.name != "" || !t.wantsOwnName():
		case chat.Key(t.preferredName) == chat.General && t.kind == public && generalIsFree && !t.archived:
			t.name = t.preferredName
			generalIsFree = false
		case t.mayShareName() || p.roomNames.take(t.preferredName):
			t.name = t.preferredName
		}
	}
	for _, t := range publicFirst {
		if t.kind > group && t.name == "" {
			t.name = p.roomNames.takeSimilar(t.preferredName, p.nameSuffix())
		}
	}
}

// mentionNames returns the functions that resolve user, channel and group mentions to Parley names.
func (p *plan) mentionNames() slack.Names {
	rooms := map[string]string{}
	for _, t := range p.targets {
		if !t.isExtra && t.exported.kind > group {
			rooms[t.exported.id] = t.name[1:]
		}
	}
	return slack.Names{Channel: func(id string) string {
		return rooms[id]
	}, Group: p.handleOf, User: func(id string) string {
		if who := p.people.find(archive.String(id)); who != nil {
			return who.name
		}
		return ""
	}}
}

// wantsOwnName reports whether t is the main target of a channel whose name is valid in Parley without changes.
func (t *target) wantsOwnName() bool {
	return t.exported.kind > group && !t.isExtra && strings.EqualFold(t.preferredName[1:], t.exported.wantedName())
}

// mayShareName reports whether t is an archived room from a Parley export, which may have the same name as another
// room.
func (t *target) mayShareName() bool {
	return t.archived && t.exported.record.Parley.Present && t.wantsOwnName()
}

// wantedName returns the name from which t's preferred room name is derived.
func (t *target) wantedName() string {
	switch t.exported.kind {
	case direct:
		return "dm-" + t.memberNames("-")
	case group:
		return "group-" + t.memberNames("-")
	}
	return t.exported.wantedName()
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
	r := t.exported.record
	switch {
	case t.exported.kind <= group: // ignore Slack's generated "Group messaging with: …"
	case r.Parley.Present:
		whole = strings.ReplaceAll(string(r.Parley.Is.Topic), "\x00", "")
	default:
		var lines []string
		for _, text := range []archive.Topic{r.Topic, r.Purpose} {
			m := &archive.Message{Content: slack.Content{Body: slack.String(text)}}
			lines = append(lines, p.textIn(t.exported, m, p.names, false))
		}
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
	ids := t.exported.record.Parley.Is.Owners
	if !t.exported.record.Parley.Present {
		ids = append(slices.Clip(t.exported.record.Admins), t.exported.record.Creator)
	}
	for _, id := range ids {
		if who := p.people.find(id); who != nil && (who.role == chat.AsMember || t.exported.record.Parley.Present) {
			owners = append(owners, who.uid)
		}
	}
	if t.exported.kind <= group { // all members of a DM are equal, so all become owners
		return uidsOf(slices.DeleteFunc(slices.Clone(t.members), func(who *person) bool {
			return who.role != chat.AsMember
		}))
	}
	return owners
}
