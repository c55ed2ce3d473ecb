package importer

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/slack/archive"
)

// A converted export identifies users and channels only by name. Names can change between two exports, and a new user
// or channel can take an old name. Continuing an account or room under a reused name would give its history to
// strangers.
//
// The import therefore stores a note for each user and channel, with the dates of a few of its posts. Only
// administrators can backdate a post, so those dates show where the user or channel is in the next export. An account
// or room is continued if the email address or name agrees with the dates. Otherwise the import stops and asks.

// Rename says that a user or channel of this export continues one of the earlier import. The names can be equal.
type Rename struct{ New, Old string }

// identity is a user or channel of this export.
type identity struct {
	identityNote
	person     *person               // nil for a channel
	channel    *exportedConversation // nil for a user
	earlier    *earlierIdentity      // nil if it is new
	rivalDates int                   // the most dates that it shares with an earlier identity that may have been renamed to it
}

// identityNote describes a user or channel in the newest export that had it.
type identityNote struct {
	Name    string  `json:"name"`            // a user's name, or "team/channel"
	Email   string  `json:"email,omitempty"` // a hash, because notes survive erasure
	Dates   []int64 `json:"dates,omitempty"` // of the oldest and newest posts, in milliseconds
	Room    string  `json:"room,omitempty"`  // the name that the export gave to the channel's room
	Removed bool    `json:"removed,omitempty"`
}

// earlierIdentity is a user or channel of an earlier import.
type earlierIdentity struct {
	identityNote
	stableID    string
	account     chat.UID
	foundIn     map[*identity]uint // a bit for each of Dates
	isElsewhere bool               // the identity with its key has fewer of its dates than another
	current     *identity          // nil if it hasn't been found in this export
}

// datesKept is the length of identityNote.Dates. Several are needed because posts get deleted.
const datesKept = 6

func (n *identityNote) isChannel() bool { return strings.Contains(n.Name, "/") }

// key is what is least likely to change or be reused.
func (n *identityNote) key() string { return cmp.Or(n.Email, n.Name) }

func (n *identityNote) addDate(ms int64) {
	if i, found := slices.BinarySearch(n.Dates, ms); !found {
		n.Dates = slices.Insert(n.Dates, i, ms)
	}
	if len(n.Dates) > datesKept {
		n.Dates = slices.Delete(n.Dates, datesKept/2, datesKept/2+1)
	}
}

func (e *earlierIdentity) sharedWith(i *identity) int { return bits.OnesCount(e.foundIn[i]) }

// bestMatch returns the identity that has the most of e's dates, among those that continue no other, or nil.
func (e *earlierIdentity) bestMatch() *identity {
	free := slices.DeleteFunc(slices.Collect(maps.Keys(e.foundIn)), func(i *identity) bool { return i.earlier != nil })
	if len(free) == 0 {
		return nil
	}
	return slices.MaxFunc(free, func(a, b *identity) int {
		return cmp.Or(cmp.Compare(e.sharedWith(a), e.sharedWith(b)), cmp.Compare(a.Name, b.Name))
	})
}

func shortHash(parts ...any) string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Appendln(nil, parts...)))
}

// identifier pairs the identities of this export with those of earlier imports.
type identifier struct {
	*plan
	all           []*identity
	byName, byKey map[string]*identity
	earlier       []*earlierIdentity
}

// identify sets the stable IDs of a converted export's users and conversations.
func (p *plan) identify(o Options) error {
	if p.converted == nil {
		return nil
	}
	d := identifier{plan: p, byName: map[string]*identity{}, byKey: map[string]*identity{}}
	d.readEarlier()
	d.listIdentities()
	d.findRivals()
	for _, e := range d.earlier {
		if i := d.byKey[e.key()]; i != nil && i.earlier == nil && d.isSame(e, i) {
			e.continueAs(i)
		}
	}
	if err := cmp.Or(d.applyAnswers(o), d.askAboutRest()); err != nil {
		return err
	}
	d.assignIDs()
	return nil
}

func (e *earlierIdentity) continueAs(i *identity) {
	e.current = i
	i.earlier = e
}

func (p *plan) identityKey(stableID string) string { return "identity " + p.people.sourceKey(stableID) }

// readEarlier reads the notes of the accounts and rooms that earlier imports created.
func (d *identifier) readEarlier() {
	add := func(source string, account chat.UID) {
		id, isOurs := strings.CutPrefix(source, d.people.sourceKey(""))
		e := &earlierIdentity{stableID: id, account: account, foundIn: map[*identity]uint{}}
		if isOurs && d.readNote(d.identityKey(id), &e.identityNote) {
			d.earlier = append(d.earlier, e)
		}
	}
	for _, a := range d.site.Accounts {
		add(a.Source, a.UID)
	}
	for _, c := range d.site.Conversations {
		add(c.Source, 0)
	}
	for _, source := range d.site.Deleted {
		if _, isImportedAgain := d.conversationBySource[source]; !isImportedAgain {
			add(source, 0)
		}
	}
	slices.Reverse(d.earlier) // the latest bearer of a name is tried first
}

// listIdentities lists this export's users and channels, and looks for the earlier dates among their posts.
func (d *identifier) listIdentities() {
	add := func(i *identity) *identity {
		if d.byKey[i.key()] != nil { // a shared address identifies only its first user
			i.Email = shortHash(i.Email, i.Name)
		}
		d.all = append(d.all, i)
		d.byName[i.Name] = i
		d.byKey[i.key()] = i
		return i
	}
	byAuthor := map[int32]*identity{}
	for n, who := range d.people.all {
		i := &identity{identityNote: identityNote{Name: who.id}, person: who}
		if who.email != "" {
			i.Email = shortHash(strings.ToLower(who.email))
		}
		if who.inUserList || who.role != chat.AsLabel {
			byAuthor[int32(n)] = add(i)
		}
	}
	wanted := map[int64][]*earlierIdentity{}
	for _, e := range d.earlier {
		for _, ms := range e.Dates {
			wanted[ms] = append(wanted[ms], e)
		}
	}
	for _, c := range d.conversations {
		var channel *identity
		if c.kind > group {
			channel = add(&identity{identityNote: identityNote{Name: c.id, Room: string(c.record.Name)}, channel: c})
		}
		for _, posts := range [][]entry{c.entries, c.systemPosts} {
			for _, post := range posts {
				ms := post.ts / 1e6
				channel.addPost(ms, wanted[ms])
				byAuthor[post.author].addPost(ms, wanted[ms])
			}
		}
	}
}

// addPost records a post of i, which may be nil. wanted lists the earlier identities that have its date.
func (i *identity) addPost(ms int64, wanted []*earlierIdentity) {
	if i == nil {
		return
	}
	i.addDate(ms)
	for _, e := range wanted {
		if e.isChannel() == i.isChannel() {
			e.foundIn[i] |= 1 << slices.Index(e.Dates, ms)
		}
	}
}

// findRivals finds the earlier identities whose dates disagree with their keys. Posts in different channels can share
// a millisecond, so finding one date elsewhere proves nothing.
func (d *identifier) findRivals() {
	for _, e := range d.earlier {
		for i := range e.foundIn {
			if shared := e.sharedWith(i); shared > e.sharedWith(d.byKey[e.key()]) && !e.Removed {
				e.isElsewhere = true
				i.rivalDates = max(i.rivalDates, shared)
			}
		}
	}
}

// isSame reports whether e can be continued as i, which has the same key, without asking.
func (d *identifier) isSame(e *earlierIdentity, i *identity) bool {
	switch shared := e.sharedWith(i); {
	case e.isElsewhere || i.rivalDates >= max(shared, 1):
		return false
	case e.Removed:
		return shared > 0 && shared == len(e.Dates)
	case shared > 0:
		return true
	case e.isChannel():
		return len(e.Dates) == 0 && d.exposesNothing(e, i)
	}
	postsAreExpected := len(e.Dates) > 0 && e.Dates[0] <= d.latestTime/1e6 && !d.converted.Partial
	return !postsAreExpected && (e.Name == i.Name || d.byName[e.Name] == nil)
}

// exposesNothing reports whether a channel that had no posts can be continued, even if i is another channel.
func (d *identifier) exposesNothing(e *earlierIdentity, i *identity) bool {
	n, exists := d.conversationBySource[d.people.sourceKey(e.stableID)]
	if !exists || (d.site.Conversations[n].Public && i.channel.kind == public) {
		return true
	}
	hasOlderPosts := len(i.Dates) > 0 && i.Dates[0] <= d.workspaceState.Newest/1e6
	return !hasOlderPosts && !(d.site.States[n].Used && d.isNewerExport)
}

// applyAnswers applies the operator's answers. They never override what the export shows, so it is safe to pass them
// again, even though the old name may belong to someone else by then.
func (d *identifier) applyAnswers(o Options) error {
	const hint = "name a user as in ada, and a channel as in team/channel"
	var answered []*earlierIdentity
	for _, r := range o.Renamed {
		i := d.byName[r.New]
		if i == nil {
			return newImportError(hint, "this export has no user or channel named %q", r.New)
		}
		bearers := slices.DeleteFunc(slices.Clone(d.earlier), func(e *earlierIdentity) bool {
			return e.Name != r.Old || e.current != nil || e.isChannel() != i.isChannel()
		})
		switch {
		case i.earlier != nil:
			continue
		case len(bearers) == 0:
			return newImportError(hint, "the earlier import has no %q that could have become %s", r.Old, r.New)
		}
		e := slices.MaxFunc(bearers, func(a, b *earlierIdentity) int { return cmp.Compare(a.sharedWith(i), b.sharedWith(i)) })
		e.continueAs(i)
		answered = append(answered, e)
	}
	for _, e := range answered {
		if best := e.bestMatch(); best != nil && e.sharedWith(e.current) == 0 {
			return newImportError(fmt.Sprintf("pass %s or --removed %s instead", e.flagFor(best), e.Name),
				"the posts of %s belong to %s in this export, not to %s", e.Name, best.Name, e.current.Name)
		}
	}
	for _, name := range o.Removed {
		if !slices.ContainsFunc(d.earlier, func(e *earlierIdentity) bool { return e.Name == name }) {
			return newImportError(hint, "--removed: the earlier import has no user or channel named %q", name)
		}
		for _, e := range d.earlier {
			e.Removed = e.Removed || (e.Name == name && e.current == nil)
		}
	}
	return nil
}

// askAboutRest returns an error that lists the earlier identities whose fate is unclear, or nil if there are none.
func (d *identifier) askAboutRest() error {
	var questions, likely []string
	for _, e := range d.earlier {
		if e.current != nil || e.Removed {
			continue
		}
		best := e.bestMatch()
		namesake := cmp.Or(d.byKey[e.key()], d.byName[e.Name])
		account, lives := d.livingAccounts[e.account]
		mustBeListed := lives && !account.Suspended && !d.isOlderExport && !d.converted.Partial
		question := ""
		switch {
		case best != nil:
			question = e.describeChange(best)
			likely = append(likely, e.flagFor(best))
		case namesake != nil && namesake.earlier == nil:
			question = fmt.Sprintf("may have been replaced: in this export, %s has none of its earlier posts. If they are the same, pass %s. Otherwise pass --removed %s",
				namesake.Name, e.flagFor(namesake), e.Name)
		case mustBeListed:
			question = fmt.Sprintf("is missing. Pass --renamed NEW=%s, or --removed %[1]s to suspend the account", e.Name)
		case e.isChannel() && !d.isOlderExport && !d.converted.Partial:
			d.report.addAdaptation(Omitted, "the channel %s of the earlier import is missing, so its room gets no updates", e.Name)
			continue
		default:
			continue
		}
		questions = append(questions, e.Name+" "+question)
	}
	if len(questions) == 0 {
		return nil
	}
	slices.Sort(questions)
	slices.Sort(likely)
	hint := "run the command again with one of those flags for each line"
	if len(likely) > 0 {
		hint = "if that is right, add " + strings.Join(likely, " ")
	} else if !slices.ContainsFunc(d.all, func(i *identity) bool { return i.earlier != nil }) {
		hint += ". If the export is from another server, import it into a new cluster"
	}
	return newImportError(hint, "users or channels have changed since the earlier import, and the export has no IDs to confirm how. Nothing was changed.\n  %s",
		strings.Join(questions, "\n  "))
}

// describeChange says why e can't be continued as i, which has its posts, without asking.
func (e *earlierIdentity) describeChange(i *identity) string {
	switch {
	case i.Name != e.Name:
		return "seems to have become " + i.Name + ", which has its posts"
	case i.Email != e.Email:
		return "seems to be the same user with a new email address"
	}
	return "has some of its earlier posts, but also some that belonged to another name"
}

// flagFor returns the flag that continues e as i.
func (e *earlierIdentity) flagFor(i *identity) string {
	if i.Name == e.Name {
		return "--same " + e.Name
	}
	return "--renamed " + i.Name + "=" + e.Name
}

// assignIDs sets the stable IDs, and prepares the notes for the next import.
func (d *identifier) assignIDs() {
	d.identityNotes = map[string]identityNote{}
	taken := map[string]bool{}
	for _, e := range d.earlier {
		taken[e.stableID] = true
		if e.current == nil && e.Removed && !d.isOlderExport {
			d.identityNotes[e.stableID] = e.identityNote
			if e.account != 0 { // listing the user as deactivated suspends the account
				d.people.add(&person{id: "removed/" + e.stableID, stableID: e.stableID, slackName: e.Name,
					inUserList: true, role: chat.AsDeleted})
			}
		}
	}
	for _, i := range d.all {
		id := shortHash(i.key())
		for taken[id] {
			id = shortHash(id)
		}
		if i.earlier != nil {
			id = i.earlier.stableID
			d.carryOver(i)
		}
		taken[id] = true
		if i.earlier == nil || !d.isOlderExport {
			d.identityNotes[id] = i.identityNote
		}
		if i.person != nil {
			i.person.stableID = id
		} else {
			i.channel.stableID = id
		}
	}
	for _, c := range d.conversations {
		if c.kind <= group {
			c.stableID = d.people.idOfDM(c.record.Members)
		}
	}
}

// carryOver keeps what this export mustn't change about an earlier identity.
func (d *identifier) carryOver(i *identity) {
	was := i.earlier
	if len(i.Dates) == 0 && d.converted.Partial {
		i.Dates = was.Dates
	}
	if i.Name != was.Name {
		d.report.addAdaptation("renamed", "%s continues %s of the earlier import", i.Name, was.Name)
	} else if i.channel != nil && i.Room != was.Room { // for example, another team has become the largest
		i.Room = was.Room
		i.channel.record.Name = archive.String(was.Room)
		i.channel.record.General = false
	}
}

// idOfDM returns the stable ID of the DM or group DM with these members.
func (p *people) idOfDM(members []archive.String) string {
	var ids []string
	for _, member := range members {
		if who := p.find(member); who != nil {
			member = archive.String(who.stableID)
		}
		ids = append(ids, string(member))
	}
	slices.Sort(ids)
	return shortHash("dm", ids)
}

// writeIdentityNotes runs before anything is created, so that an interrupted import finds the same IDs again.
func (r *importRun) writeIdentityNotes() error {
	for _, id := range slices.Sorted(maps.Keys(r.identityNotes)) {
		if err := r.writeNote(r.identityKey(id), r.identityNotes[id]); err != nil {
			return err
		}
	}
	return nil
}
