package importer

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
	Matches []Match
	// Renamed and Removed say what became of users and channels of an earlier import. Only a converted export needs them.
	Renamed  []Rename
	Removed  []string
	Download http.RoundTripper // downloads attachments from Slack; nil disables downloads
	// Erased, if set, reports whether all deleted accounts with this name have been erased. Their attachments are then
	// skipped.
	Erased func(ctx context.Context, name string) (bool, error)
	// Progress, if set, is called after each batch with the number of messages converted so far.
	Progress func(done, total int)
	// Confirm, if set, is called with any warnings before the cluster is changed. An error aborts the import.
	Confirm          func(Question) error
	WithDeletedRooms bool // reimport rooms that were deleted in Parley
	// MakesPrivate, if set, decides about each public room whose channel is missing from the export, before the cluster
	// is changed. An error aborts the import.
	MakesPrivate func(room string) (bool, error)
}

// Question is a warning that the operator confirms before the import begins.
type Question struct {
	Text         string
	NeedsConsent bool // requires explicit consent, even without a terminal
}

// callTimeout limits each call to the cluster, and is long enough to wait for elections.
const callTimeout = 2 * time.Minute

// importRun holds the state of one call to Import, DryRun or Verify.
type importRun struct {
	*plan
	Options
	ctx     context.Context
	cluster Cluster // nil in a dry run for a new cluster
	mode    mode

	storeMayLag         bool                  // the server's store may be behind the site; see awaitStore
	updateID, stepCount uint64                // see chat.LateImport
	downloadFailures    map[uint64]string     // reasons for failed downloads, by importFile.key
	toMakePrivate       []chat.ConversationID // see decideAbsentChannels
	changeErr           error                 // first error from applyChange or saveNoteIfOK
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
	r := &importRun{Options: o, ctx: ctx, cluster: to, mode: importing}
	return r.runSteps(x, r.checkDownloadToken, r.reportUnknownReaders, r.confirmWarnings, r.decideAbsentChannels,
		r.recordImport, r.createAccounts, r.syncAccess, r.importMessagesWithRetry, r.addLateMembers, r.finishAll, r.enableAutoJoin,
		r.importUserGroups, r.importEmoji, r.verifyImport)
}

// DryRun reports what Import would do to a cluster, or to a new cluster if to is nil. It assumes that every download
// succeeds.
func (x *Export) DryRun(ctx context.Context, to Cluster, o Options) (*Report, error) {
	r := &importRun{Options: o, ctx: ctx, cluster: to, mode: planning}
	return r.runSteps(x, r.checkDownloadToken, r.reportUnknownReaders, r.confirmWarnings, r.decideAbsentChannels,
		r.createAccounts, r.syncAccess, r.importMessagesWithRetry, r.addLateMembers, r.enableAutoJoin,
		r.importUserGroups, r.importEmoji)
}

// Verify reports how much of the export a cluster contains, without changing anything.
func (x *Export) Verify(ctx context.Context, to Cluster, o Options) (*Report, error) {
	r := &importRun{Options: o, ctx: ctx, cluster: to, mode: verifying}
	return r.runSteps(x, r.syncAccess, r.importUserGroups, r.importEmoji, r.verifyImport)
}

func (r *importRun) runSteps(x *Export, steps ...func() error) (*Report, error) {
	site, err := r.readSite()
	if err != nil {
		return nil, err
	}

	if r.plan, err = newPlan(x, site, r.Options); err != nil {
		return nil, err
	}
	r.downloadFailures = map[uint64]string{}
	for _, t := range r.targets {
		if err := r.checkOnlyBuilder().findWithheld(t); err != nil {
			return nil, err
		}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return nil, err
		}
	}
	r.findUnclaimed(r.site)
	return r.buildReport(), nil
}

// readSite fetches the site, which is the cluster's summary of its accounts, conversations and earlier imports.
func (r *importRun) readSite() (site chat.ImportSite, err error) {
	if r.cluster == nil {
		return chat.New(chat.DefaultSettings()).Imports().ImportSite(), nil
	}
	ctx, stop := context.WithTimeout(r.ctx, callTimeout)
	defer stop()
	if site, err = r.cluster.Site(ctx); err != nil {
		return site, err
	}
	r.storeMayLag = true
	return site, nil
}

// awaitStore waits until the server's store has caught up with the site, so that every message in it can be read back.
// This takes about half a second while users are writing, so it is deferred until the first read.
func (r *importRun) awaitStore() error {
	ctx, stop := context.WithTimeout(r.ctx, callTimeout)
	defer stop()
	_, err := r.cluster.Read(ctx, 0, nil)
	r.storeMayLag = err != nil
	return err
}

// refreshSite reloads the site and updates each target's state from it.
func (r *importRun) refreshSite() error {
	site, err := r.readSite()
	if err != nil {
		return err
	}
	r.setSite(site)
	for _, t := range r.targets {
		if !r.loadTargetState(t) && t.id != 0 {
			return newImportError("run the same command again to continue", "%s was deleted during the import", t.shownName())
		}
	}
	return nil
}

func (r *importRun) operate(cmd chat.Command) (chat.Result, error) {
	ctx, stop := context.WithTimeout(r.ctx, callTimeout)
	defer stop()
	did, err := r.cluster.Operate(ctx, cmd)
	if err != nil && did.Label != "" {
		err = fmt.Errorf("%w (the limit is %s)", err, did.Label)
	}
	return did, err
}

func (r *importRun) confirmWarnings() error {
	lines := r.conversionWarnings()
	for _, t := range r.targets {
		exposed, err := r.planLateMembers(t)
		if err != nil {
			return err
		}
		if warning := cmp.Or(r.staleAccessWarning(t), exposed); warning != "" {
			lines = append(lines, warning)
			r.report.addAdaptation("readers", "%s", warning)
		}
		if names := r.extraReaders(t); len(names) > 0 {
			if err := r.checkOnlyBuilder().compare(t); err != nil {
				return err
			}
			if t.stats.outdated+t.stats.files.Missing > 0 || slices.ContainsFunc(t.entries, func(e entry) bool {
				return e.presence == absent
			}) {
				lines = append(lines,
					fmt.Sprintf("%s is private in %s, but here its new messages can also be read by %s",
						t.shownName(), r.product(), strings.Join(names, ", ")))
				r.report.addAdaptation("readers", "%s", lines[len(lines)-1])
			}
		}
	}
	grave := len(lines) > 0

	if r.report.Changes.Export == OtherWorkspace {
		lines = append(lines,
			"The export comes from a different workspace than the earlier import. Its users will be able to read all public rooms")
	}
	for _, who := range r.people.all {
		if who.conflictingAccount != "" {
			lines = append(lines,
				fmt.Sprintf("The account %s already exists, so the %s user %q is imported as %s. If they are the same person, pass --match now, because a later match doesn't change the author of messages in rooms",
					who.conflictingAccount, r.product(), who.slackName, who.name))
		}
	}
	if len(lines) == 0 || r.mode != importing || r.Confirm == nil {
		return nil
	}
	return r.Confirm(Question{strings.Join(lines, ".\n"), grave})
}

func (r *importRun) recordImport() error {
	if _, err := r.operate(
		chat.RecordImport{Accounts: uint64(len(r.people.all)), Conversations: uint64(len(r.targets))},
	); err != nil {
		return fmt.Errorf("record the import: %w", err)
	}
	if err := r.writeIdentityNotes(); err != nil {
		return err
	}
	return r.writeNote(r.workspaceKey(),
		workspaceNote{max(r.latestTime, r.workspaceState.Newest), r.workspaceState.Followed, r.workspaceState.Unnoted})
}

// createAccounts handles matched accounts first. If the run is interrupted and then repeated without its matches, it is
// therefore unlikely to create duplicates of them.
func (r *importRun) createAccounts() error {
	line := progress.From(r.ctx)
	defer line.Start("creating accounts", int64(len(r.people.all)), progress.Items)()
	memberships := r.formerMemberships()
	for _, existing := range []bool{true, false} {
		for _, who := range r.people.all {
			if who.matchedExisting != existing {
				continue
			}
			err := r.createAccount(who)
			if err == nil {
				err = r.replaceFormerAccount(who, memberships[who.formerUID])
			}
			line.Add(1)
			if err != nil {
				return fmt.Errorf("create the account %s: %w", who.name, err)
			}
		}
	}
	return nil
}

func (r *importRun) createAccount(who *person) error {
	var note accountNote
	r.readNote(r.accountKey(who), &note)
	isBeingMade := (!who.alreadyImported || note.ToSuspend) && !who.matchedExisting
	onlyInOlder := r.isOlderExport && isBeingMade && who.role.IsRealAccount()
	if onlyInOlder {
		// Without this note, a run killed before the suspension would leave an active account, which the next run would
		// invite.
		if err := r.writeNote(r.accountKey(who), accountNote{ToSuspend: true}); err != nil {
			return err
		}
		who.suspended = true
		r.report.addAdaptation("access",
			"%s appears only in this older export, and is suspended. To change that: parleyd user resume %[1]s", who.name)
	}
	switch {
	case r.mode != importing:
		return nil
	case who.mayRematch && who.formerUID != 0:
		_, err := r.operate(chat.RematchImport{Source: r.people.userSourceKey(who), UID: who.uid})
		return err
	case !who.alreadyImported:
		cmd := chat.ImportAccount{
			Source: r.people.userSourceKey(who), Name: who.name, Role: who.role,
			DisplayName: cleanLine(who.displayName, chat.MaxDisplayName), Title: cleanLine(who.title, chat.MaxTitle),
		}
		if who.matchedExisting {
			cmd.Existing = who.uid
		}
		did, err := r.operate(cmd)
		if err != nil {
			return err
		}
		who.uid = did.UID
	}
	wasFinished := who.alreadyImported && r.resumed
	startsSuspended := who.suspended && who.role.IsRealAccount() && !who.matchedExisting && !wasFinished
	if onlyInOlder || startsSuspended {
		account := r.livingAccounts[who.uid]
		account.Suspended = true
		r.livingAccounts[who.uid] = account
		if _, err := r.operate(chat.Suspend{Name: who.name}); err != nil || !onlyInOlder {
			return err
		}
		return r.writeNote(r.accountKey(who), accountNote{})
	}
	return nil
}

// errOutdated means that users changed a conversation after the update read it.
var errOutdated = errors.New("the conversation changed during the import")

// importMessagesWithRetry imports the messages, and starts over whenever the cluster rejects the update as outdated. It
// gives up after several consecutive attempts that made no progress.
func (r *importRun) importMessagesWithRetry() error {
	const attempts = 10
	for fruitless := 0; ; fruitless++ {
		sent := 0
		err := r.openUpdate()
		if err == nil {
			sent, err = r.importMessages()
		}
		switch {
		case err == nil && r.updateID != 0:
			_, err = r.operate(chat.UpdateImport{End: r.updateID})
			return err
		case !errors.Is(err, errOutdated):
			return err
		case sent > 0:
			fruitless = 0
		case fruitless == attempts:
			return newImportError("check that no other import is running, and run the same command again to continue", "%v", err)
		}
	}
}

// openUpdate starts an update (chat.UpdateImport) if any existing conversation is to be extended, and then creates the
// new conversations.
func (r *importRun) openUpdate() error {
	for _, t := range r.targets {
		t.isIncremental = t.id != 0 || t.withheld != nil
	}
	if r.mode != importing {
		return nil
	}
	for _, t := range r.targets {
		if t.isIncremental && !t.imported.Done {
			if err := r.beginConversation(t); err != nil {
				return err
			}
		}
	}
	if slices.ContainsFunc(r.targets, func(t *target) bool { return t.isIncremental }) {
		did, err := r.operate(chat.UpdateImport{})
		r.updateID = did.Seq
		r.stepCount = 0
		if err == nil {
			err = r.refreshSite()
		}
		if err != nil {
			return err
		}
	}
	return r.eachUnfinished("preparing conversations", r.beginConversation)
}

func (r *importRun) eachUnfinished(what string, do func(*target) error) error {
	line := progress.From(r.ctx)
	defer line.Start(what, int64(len(r.targets)), progress.Items)()
	for _, t := range r.targets {
		line.Add(1)
		if t.imported.Done {
			continue
		}
		if err := do(t); err != nil {
			return fmt.Errorf("import %s: %w", t.shownName(), err)
		}
	}
	return nil
}

func (r *importRun) beginConversation(t *target) error {
	if t.id == 0 {
		cmd := chat.BeginImport{Source: t.source, Name: cmp.Or(t.name, t.preferredName), Private: t.kind != public}
		if t.kind == direct {
			cmd.Pair = [2]chat.UID{t.members[0].uid, t.members[len(t.members)-1].uid}
		}
		did, err := r.operate(cmd)
		t.id = did.Conversation
		if err != nil {
			return err
		}
	}
	if r.isOlderExport && t.hasNote && t.kind > group { // the import of a newer export began this room
		noted := setOf(t.note.Members)
		t.members = slices.DeleteFunc(t.members, func(who *person) bool { return !noted[who.uid] })
	}
	t.note = r.roomNoteFromExport(t)
	return r.writeNote(t.key(), t.note)
}

func (r *importRun) finishAll() error {
	return r.eachUnfinished("showing conversations", r.finishConversation)
}

// finishConversation makes an imported conversation visible. It picks another name if users took the planned one during
// the import.
func (r *importRun) finishConversation(t *target) error {
	for {
		cmd := chat.FinishImport{Conversation: t.id, Name: t.name, Archived: t.archived, Members: uidsOf(t.members)}
		if t.kind > group {
			cmd.Topic, _ = r.topicOf(t)
			cmd.Owners = r.ownersOf(t)
		}
		did, err := r.operate(r.withHistoryLimits(t, cmd))
		// Every message was erased in the conversation that this one replaces.
		if did.Code == chat.Empty {
			return nil
		} else if did.Code != chat.NameTaken {
			return err
		}
		if t.kind <= group {
			t.kind = private
			t.roomFallbackReason = duplicateDMReason
		}
		t.name = r.roomNames.takeSimilar(t.preferredName, r.nameSuffix())
	}
}

// verifyImport reads the conversations back and counts what the cluster contains.
func (r *importRun) verifyImport() error {
	if err := r.refreshSite(); err != nil {
		return err
	}
	defer progress.From(r.ctx).Start("reading conversations back", int64(len(r.targets)), progress.Items)()
	for _, t := range r.targets {

		if !t.imported.Done { // still hidden, so count nothing as imported
			t.current = chat.ImportedState{}
			t.lastComparison = nil
		}
		if err := r.checkOnlyBuilder().compare(t); err != nil {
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
		isPlanned := who.uid >= provisionalUID && who.role.IsRealAccount() && !who.isBotOrLabel() && !who.suspended
		awaitsClaim := isPlanned || waits[who.uid]
		who.unclaimed = !who.matchedExisting && who.exportRole.IsRealAccount() && !site.OpenAuth && awaitsClaim
	}
}
