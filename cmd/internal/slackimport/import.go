package slackimport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/realnet/progress"
)

// Cluster is the destination of an import, and is implemented by *realnet.Import. A rejected command returns both an
// error and a result with the error code.
type Cluster interface {
	Site(context.Context) (chat.ImportSite, error)
	Operate(context.Context, chat.Command) (chat.Result, error)
	Messages(context.Context, []chat.ImportMessage) (chat.Result, error)
	Read(ctx context.Context, id chat.ConversationID, ordinals []uint64) ([]chat.ImportedMessage, error)
	Upload(ctx context.Context, key uint64, name string, size int64, body io.Reader) (chat.File, error)
	UploadEmoji(ctx context.Context, key uint64, name string, size int64, body io.Reader) (chat.File, error)
}

// Options configures an import.
type Options struct {
	Matches  []Match
	Download http.RoundTripper // downloads attachments from Slack; nil disables downloads
	// Erased, if set, reports whether all deleted accounts with this name have been erased. Their attachments are then
	// skipped.
	Erased func(ctx context.Context, name string) (bool, error)
	// Progress, if set, is called after each batch with the number of messages converted so far.
	Progress func(done, total int)
	// Confirm, if set, is called with any warnings before the cluster is changed. An error aborts the import.
	Confirm          func(Question) error
	WithDeletedRooms bool // reimport rooms that were deleted in Parley
}

// Question is a warning that the operator confirms before the import begins.
type Question struct {
	Text  string
	Grave bool // requires explicit consent, even without a terminal
}

// callTimeout limits each call to the cluster, and is long enough to wait for elections.
const callTime = 2 * time.Minute

// importRun holds the state of one call to Import, DryRun or Verify.
type run struct {
	*plan
	Options
	ctx  context.Context
	to   Cluster // nil in a dry run for a new cluster
	mode mode

	readsBack     bool              // false for a 0.3 server, which can't return imported messages
	storeMayLag   bool              // the server's store may be behind the site; see awaitStore
	update, steps uint64            // see chat.LateImport
	failures      map[uint64]string // reasons for failed downloads, by importFile.key
	failed        error             // first error from applyChange or saveNoteIfOK
}

type mode uint8

const (
	importing mode = iota
	planning
	verifying
)

// Import creates the accounts, fills new conversations while they are hidden, updates existing ones and reads the
// result back. It can be interrupted at any point, and the next call resumes from there.
func (x *Export) Import(ctx context.Context, to Cluster, o Options) (*Report, error) {
	r := &run{Options: o, ctx: ctx, to: to, mode: importing}
	return r.do(x, r.tryLinks, r.askFirst, r.record, r.makeAccounts, r.follow, r.bringMessages, r.finishAll, r.joinMain,
		r.bringUserGroups, r.bringEmoji, r.check)
}

// DryRun reports what Import would do to a cluster, or to a new cluster if to is nil. It assumes that every download
// succeeds.
func (x *Export) DryRun(ctx context.Context, to Cluster, o Options) (*Report, error) {
	r := &run{Options: o, ctx: ctx, to: to, mode: planning}
	return r.do(x, r.tryLinks, r.askFirst, r.makeAccounts, r.follow, r.bringMessages, r.joinMain,
		r.bringUserGroups, r.bringEmoji)
}

// Verify reports how much of the export a cluster contains, without changing anything.
func (x *Export) Verify(ctx context.Context, to Cluster, o Options) (*Report, error) {
	r := &run{Options: o, ctx: ctx, to: to, mode: verifying}
	return r.do(x, r.follow, r.bringUserGroups, r.bringEmoji, r.check)
}

func (r *run) do(x *Export, steps ...func() error) (*Report, error) {
	site, err := r.readSite()
	if err != nil {
		return nil, err
	}
	if r.mode == verifying && !r.readsBack {
		return nil, refusal("start it with this version",
			"the server is of an older version, which cannot read imported messages back")
	}
	if r.plan, err = newPlan(x, site, r.Options); err != nil {
		return nil, err
	}
	r.failures = map[uint64]string{}
	for _, t := range r.targets {
		if err := r.checker().withhold(t); err != nil {
			return nil, err
		}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return nil, err
		}
	}
	r.findUnclaimed(r.site)
	return r.describe(), nil
}

// readSite fetches the site, which is the cluster's summary of its accounts, conversations and earlier imports. It also
// detects whether the server can read messages back, as all can from feature level 8.
func (r *run) readSite() (site chat.ImportSite, err error) {
	if r.to == nil {
		site = chat.New(chat.DefaultSettings()).ImportSite()
		site.Level = chat.NewestLevel
		return site, nil
	}
	ctx, stop := context.WithTimeout(r.ctx, callTime)
	defer stop()
	if site, err = r.to.Site(ctx); err != nil {
		return site, err
	}
	r.storeMayLag = true
	if site.Level < chat.Upkeep {
		if err = r.awaitStore(); errors.Is(err, errors.ErrUnsupported) {
			return site, nil
		}
	}
	r.readsBack = true
	return site, err
}

// awaitStore waits until the server's store has caught up with the site, so that every message in it can be read back.
// This takes about half a second while users are writing, so it is deferred until the first read.
func (r *run) awaitStore() error {
	ctx, stop := context.WithTimeout(r.ctx, callTime)
	defer stop()
	_, err := r.to.Read(ctx, 0, nil)
	r.storeMayLag = err != nil
	return err
}

// refreshSite reloads the site and updates each target's state from it.
func (r *run) refresh() error {
	site, err := r.readSite()
	if err != nil {
		return err
	}
	site.Level = r.site.Level // keep one feature level for the whole run
	r.takeSite(site)
	for _, t := range r.targets {
		if !r.lookUp(t) && t.id != 0 {
			return refusal("the same command goes on from here", "%s was deleted during the import", t.shownName())
		}
	}
	return nil
}

func (r *run) operate(cmd chat.Command) (chat.Result, error) {
	ctx, stop := context.WithTimeout(r.ctx, callTime)
	defer stop()
	did, err := r.to.Operate(ctx, cmd)
	if err != nil && did.Label != "" {
		err = fmt.Errorf("%w (the limit is %s)", err, did.Label)
	}
	return did, err
}

func (r *run) askFirst() error {
	var lines []string
	for _, t := range r.targets {
		if warning := r.outdatedAccess(t); warning != "" {
			lines = append(lines, warning)
			r.report.adapt("readers", "%s", warning)
		}
		if names := r.newReaders(t); len(names) > 0 && r.updates() {
			if err := r.checker().compare(t); err != nil {
				return err
			}
			if t.tally.outdated+t.tally.files.Missing > 0 || slices.ContainsFunc(t.entries, func(e entry) bool {
				return e.presence == absent
			}) {
				lines = append(lines,
					fmt.Sprintf("%s is private in Slack. Here, what is new in it can also be read by %s",
						t.shownName(), strings.Join(names, ", ")))
				r.report.adapt("readers", "%s", lines[len(lines)-1])
			}
		}
	}
	grave := len(lines) > 0
	if !r.updates() && slices.ContainsFunc(r.targets, func(t *target) bool { return t.later }) {
		lines = append(lines,
			"Below feature level 8, new messages go into separate rooms. To continue the imported conversations instead, run parleyd upgrade first")
		r.report.adapt("room", "%s", lines[len(lines)-1])
	}
	if r.report.Changes.Export == OtherWorkspace {
		lines = append(lines,
			"The export is of another workspace than the one imported before. Its people will be able to read all public rooms")
	}
	for _, who := range r.people.all {
		if who.namesake != "" {
			lines = append(lines,
				fmt.Sprintf("The account %s exists, so %q of the export becomes %s. If they are one person, give --match now: "+
					"a later match does not change the author of messages in rooms", who.namesake,
					who.wanted, who.name))
		}
	}
	if len(lines) == 0 || r.mode != importing || r.Confirm == nil {
		return nil
	}
	return r.Confirm(Question{strings.Join(lines, ".\n"), grave})
}

func (r *run) record() error {
	if _, err := r.operate(
		chat.RecordImport{Accounts: uint64(len(r.people.all)), Conversations: uint64(len(r.targets))},
	); err != nil {
		return fmt.Errorf("record the import: %w", err)
	}
	return r.writeNote(r.workspaceKey(),
		workspaceNote{max(r.horizon, r.workspace.Newest), r.workspace.Followed, r.workspace.Unnoted})
}

// createAccounts handles matched accounts first. If the run is interrupted and then repeated without its matches, it is
// therefore unlikely to create duplicates of them.
func (r *run) makeAccounts() error {
	line := progress.From(r.ctx)
	defer line.Start("making accounts", int64(len(r.people.all)), progress.Items)()
	for _, existing := range []bool{true, false} {
		for _, who := range r.people.all {
			if who.existing != existing {
				continue
			}
			err := r.makeAccount(who)
			if err == nil {
				err = r.handOver(who)
			}
			line.Add(1)
			if err != nil {
				return fmt.Errorf("make the account %s: %w", who.name, err)
			}
		}
	}
	return nil
}

func (r *run) makeAccount(who *person) error {
	var note accountNote
	r.readNote(r.accountKey(who), &note)
	isBeingMade := (!who.made || note.ToSuspend) && !who.existing
	onlyInOlder := r.older && r.updates() && isBeingMade && who.role.Lives()
	if onlyInOlder {
		// Without this note, a run killed before the suspension would leave an active account, which the next run would
		// invite.
		if err := r.writeNote(r.accountKey(who), accountNote{ToSuspend: true}); err != nil {
			return err
		}
		who.suspended = true
		r.report.adapt("access",
			"%s is only in this older export, and is suspended. To change that: parleyd user resume %[1]s", who.name)
	}
	switch {
	case r.mode != importing:
		return nil
	case who.mayRematch && who.former != 0:
		_, err := r.operate(chat.RematchImport{Source: r.people.sourceOf(who), UID: who.uid})
		return err
	case !who.made:
		cmd := chat.ImportAccount{
			Source: r.people.sourceOf(who), Name: who.name, Role: who.role,
			DisplayName: cleanLine(who.displayName, chat.MaxDisplayName), Title: cleanLine(who.title, chat.MaxTitle),
		}
		if who.existing {
			cmd.Existing = who.uid
		}
		did, err := r.operate(cmd)
		if err != nil {
			return err
		}
		who.uid = did.UID
	}
	wasFinished := who.made && r.resumed
	startsSuspended := who.suspended && who.role.Lives() && !who.existing && !wasFinished
	if onlyInOlder || startsSuspended {
		account := r.living[who.uid]
		account.Suspended = true
		r.living[who.uid] = account
		if _, err := r.operate(chat.Suspend{Name: who.name}); err != nil || !onlyInOlder {
			return err
		}
		return r.writeNote(r.accountKey(who), accountNote{})
	}
	return nil
}

// errOutdated means that users changed a conversation after the update read it.
var errOutdated = errors.New("the conversation has changed meanwhile")

// importMessagesWithRetry imports the messages, and starts over whenever the cluster rejects the update as outdated. It
// gives up after several consecutive attempts that made no progress.
func (r *run) bringMessages() error {
	const attempts = 10
	for fruitless := 0; ; fruitless++ {
		sent := 0
		err := r.openUpdate()
		if err == nil {
			sent, err = r.importMessages()
		}
		switch {
		case err == nil && r.update != 0:
			_, err = r.operate(chat.UpdateImport{End: r.update})
			return err
		case !errors.Is(err, errOutdated):
			return err
		case sent > 0:
			fruitless = 0
		case fruitless == attempts:
			return refusal("see that no other import runs. The same command goes on from here", "%v", err)
		}
	}
}

// openUpdate starts an update (chat.UpdateImport) if any existing conversation is to be extended, and then creates the
// new conversations.
func (r *run) openUpdate() error {
	for _, t := range r.targets {
		t.continued = r.updates() && (t.id != 0 || t.withheld != nil)
	}
	if r.mode != importing {
		return nil
	}
	for _, t := range r.targets {
		if t.continued && !t.earlier.Done {
			if err := r.begin(t); err != nil {
				return err
			}
		}
	}
	if slices.ContainsFunc(r.targets, func(t *target) bool { return t.continued }) {
		did, err := r.operate(chat.UpdateImport{})
		r.update = did.Seq
		r.steps = 0
		if err == nil {
			err = r.refresh()
		}
		if err != nil {
			return err
		}
	}
	return r.eachUnfinished("preparing conversations", r.begin)
}

func (r *run) eachUnfinished(what string, do func(*target) error) error {
	line := progress.From(r.ctx)
	defer line.Start(what, int64(len(r.targets)), progress.Items)()
	for _, t := range r.targets {
		line.Add(1)
		if t.earlier.Done {
			continue
		}
		if err := do(t); err != nil {
			return fmt.Errorf("import %s: %w", t.shownName(), err)
		}
	}
	return nil
}

func (r *run) begin(t *target) error {
	if t.id == 0 {
		cmd := chat.BeginImport{Source: t.source, Name: cmp.Or(t.name, t.wanted), Private: t.kind != public}
		if t.kind == direct {
			cmd.Pair = [2]chat.UID{t.members[0].uid, t.members[len(t.members)-1].uid}
		}
		did, err := r.operate(cmd)
		t.id = did.Conversation
		if err != nil {
			return err
		}
	}
	if r.older && t.noted && t.kind > group { // the import of a newer export began this room
		t.members = slices.DeleteFunc(t.members, func(who *person) bool {
			return !slices.Contains(t.note.Members, who.uid)
		})
	}
	t.note = r.noteOf(t)
	return r.writeNote(t.key(), t.note)
}

func (r *run) finishAll() error { return r.eachUnfinished("showing conversations", r.finish) }

// finishConversation makes an imported conversation visible. It picks another name if users took the planned one during
// the import.
func (r *run) finish(t *target) error {
	for {
		cmd := chat.FinishImport{Conversation: t.id, Name: t.name, Archived: t.archived, Members: uidsOf(t.members)}
		if t.kind > group {
			cmd.Topic, _ = r.topicOf(t)
			cmd.Owners = r.ownersOf(t)
		}
		did, err := r.operate(cmd)
		// Every message was erased in the conversation that this one replaces.
		if did.Code == chat.Empty {
			return nil
		} else if did.Code != chat.NameTaken {
			return err
		}
		if t.kind <= group {
			t.kind = private
			t.whyRoom = haveOne
		}
		t.name = r.roomNames.takeLike(t.wanted)
	}
}

// verifyImport reads the conversations back and counts what the cluster contains.
func (r *run) check() error {
	if err := r.refresh(); err != nil || !r.readsBack {
		return err
	}
	defer progress.From(r.ctx).Start("reading conversations back", int64(len(r.targets)), progress.Items)()
	for _, t := range r.targets {
		if !r.updates() {
			t.note.Unnoted = t.now.Total
		}
		if !t.earlier.Done { // still hidden, so count nothing as imported
			t.now = chat.ImportedState{}
			t.compared = nil
		}
		if err := r.checker().compare(t); err != nil {
			return err
		}
	}
	r.report.Verified = true
	return nil
}

// findUnclaimed marks the users who need an invite. This excludes accounts that have a password or weren't created by
// an import.
func (p *plan) findUnclaimed(site chat.ImportSite) {
	waits := map[chat.UID]bool{}
	for _, a := range site.Living {
		waits[a.UID] = a.Unclaimed && !a.Suspended
	}
	for _, who := range p.people.all {
		isPlanned := who.uid >= provisionalUID && who.role.Lives() && !who.isProgram() && !who.suspended
		awaitsClaim := isPlanned || waits[who.uid]
		who.unclaimed = !who.existing && who.listedRole.Lives() && !site.OpenAuth && awaitsClaim
	}
}
