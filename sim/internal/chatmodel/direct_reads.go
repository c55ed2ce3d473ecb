package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/sim/plan"
)

// Parts of a server, such as the Web API, the search index and the SSO worker, read the chat's state and rows directly
// instead of sending queries. The simulator doesn't run those parts, so it makes the same calls and compares their
// results with the model. This file covers bots, files and settings. direct_reads_*.go cover the rest.

// directReadCheck makes such calls on a state at the latest log position.
type directReadCheck struct {
	*Model
	state *chat.State
	upTo  func(n int) int
}

// observerWithoutCoverage discards coverage points, because a rule that is only consulted has not been exercised.
type observerWithoutCoverage struct{ Observer }

func (observerWithoutCoverage) RecordMark(plan.Mark) {}

// CompareLookups checks the lookups that a server makes in a state at the latest position, with random arguments.
func (m *Model) CompareLookups(s *chat.State, upTo func(n int) int) {
	if len(m.accounts) == 0 {
		return
	}
	quiet := *m
	quiet.observer = observerWithoutCoverage{m.observer}
	r := directReadCheck{&quiet, s, upTo}
	for _, p := range m.integrations {
		r.compareIntegration(p)
		r.compareMentionsBy(p)
	}
	for _, f := range filter(m.files, func(f *File) bool { return f.State(Now) != 0 }) {
		r.compareFile(f)
	}
	r.compareSlashCommands()
	r.compareUserGroups()
	r.compareCredentials()
	r.compareLinks()
	r.compareAddressOwners()
	r.compareSignInPreview()
	r.compareImportLookups()
	r.compareMentionEscapes()
	r.compareSanitizers()
	r.compareSettings()
}

func (r directReadCheck) compareSettings() {
	s := r.state
	r.expect("BackupLocation", nil, cmp.Or(s.BackupLocation(), "default"), r.Setting("backup-location"))
	r.expect("BackupRecipient", nil, cmp.Or(s.BackupRecipient(), "off"), r.Setting("backup-recipient"))
	r.expect("ExpectsOffSiteBackup", nil, s.ExpectsOffSiteBackup(), r.Setting("backup-off-site") == "on")
	r.expect("CallURL", nil, s.CallURL(), r.Setting("call-url"))
	r.expect("Contact", nil, s.Contact(), r.Setting("contact"))
	var topics []string
	for _, w := range r.warnings {
		topics = append(topics, w.Topic)
	}
	r.expect("Warnings", nil, slices.Sorted(slices.Values(s.Warnings().Warnings())), slices.Sorted(slices.Values(topics)))
}

// expect compares values by their text, so that nil equals an empty list.
func (r directReadCheck) expect(function string, argument, got, want any) {
	if is, should := fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want); is != should {
		r.mismatch(ofAnswers, "the result of "+function+" differs from the chat model", textDifference(is, should),
			"argument", valueIf(argument != nil, fmt.Sprintf("%+v", argument)),
			"after", r.entryText(r.stamp.Index))
	}
}

func oneOf[T any](r directReadCheck, list ...T) T { return list[r.upTo(len(list))] }

// someAccount returns a random account that exists, or nil.
func (r directReadCheck) someAccount() *Account {
	if list := filter(r.accounts, (*Account).Exists); len(list) > 0 {
		return oneOf(r, list...)
	}
	return nil
}

func (r directReadCheck) compareIntegration(p *Integration) {
	a := p.Account
	token := p.token.now()
	if token == (chat.InviteHash{}) {
		return
	}
	uid, code := r.state.Bots().AuthenticateUploader(token)
	mayUpload := p.pausedAt(Now) == 0 && !a.Suspended
	r.expect("AuthenticateUploader", a.Name, []any{uid, code == chat.OK}, []any{valueIf(mayUpload, a.UID), mayUpload})

	last := p.lastRejection.now()
	isPaused := p.pausedAt(Now) != 0
	r.expect("IsPausedToken", a.Name, r.state.Revocations().IsPausedToken(token), isPaused)
	if r.state.Level() >= levelPauseNotices {
		isListed := slices.ContainsFunc(r.state.Revocations().PausedIntegrationsInUse(),
			func(s chat.Stop) bool { return s.ID == uint64(a.UID) })
		isInUse := last.Error == chat.PausedRefusal && (p.Room == nil || p.Room.Active(Now))
		r.expect("PausedIntegrationsInUse", a.Name, isListed, isPaused && isInUse)
	}
	ageMs := oneOf[int64](r, 1, 9_999, 10_000, 59_999, 60_000)
	next := last
	next.Error = oneOf(r, cmp.Or(last.Error, "no_text"), "another_error")
	next.Date += ageMs
	isRepeat := next.Error == last.Error && ageMs < 60_000
	isTooSoon := p.Room != nil && last.Error != "" && ageMs < 10_000
	r.expect("ShouldRecordRefusal", next,
		r.state.Bots().ShouldRecordRefusal(chat.NoteRefusal{Hash: token, Refusal: next}),
		!isRepeat && !isTooSoon)

	if _, isCreated := r.commandOf(uint64(a.UID)).(chat.CreateBot); isCreated {
		isLimited := p.options.now().BacklogSec != 0
		r.expect("SocketStartIndex", a.Name, r.state.Bots().SocketStartIndex(a.UID),
			valueIf(isLimited, r.firstSocketSignIn(a)))
	}
}

// commandOf returns the command of a log entry, without the wrapper of an operator's command.
func (r directReadCheck) commandOf(index uint64) chat.Command {
	cmd, _ := r.CommandAt(index)
	if by, ok := cmd.(chat.ByOperator); ok {
		return by.Command
	}
	return cmd
}

// firstSocketSignIn returns the index of the entry with which a bot first signed in for Socket Mode, or 0.
func (r directReadCheck) firstSocketSignIn(bot *Account) uint64 {
	return uint64(1 + slices.IndexFunc(r.entries, func(e *appliedEntry) bool {
		if e == nil || e.result.Code != chat.OK || e.result.UID != bot.UID {
			return false
		}
		login, _ := e.command.(chat.Login)
		return login.Label == chat.SocketModeLabel
	}))
}

func (r directReadCheck) compareFile(f *File) {
	id := f.file.ID
	if a := r.someAccount(); a != nil {
		isPhotoOrEmoji := !f.IsPending(Now) && f.Message == nil && f.scheduledItem == nil
		visible := !isPhotoOrEmoji && f.State(Now) != chat.FileReserved && r.MayReadFile(a, f, Now)
		found, _ := r.state.Files().FindAttached(a.UID, id)
		r.expect("FindAttached", []any{a.Name, id}, found.File, valueIf(visible, f.At(Now)))
	}
	isSent := f.Message != nil && r.UploadKey(f) != 0
	if f.upload.Owner != 0 && (isSent || f.UsableBy(f.Owner)) {
		// Several uploads may have the same key.
		found := cmp.Or(r.File(r.state.Files().IDOfUpload(f.upload.Owner, f.upload.Key)), &File{}).upload
		r.expect("IDOfUpload", id, []any{found.Owner, found.Key}, []any{f.upload.Owner, f.upload.Key})
	}
	name := f.Key().String()
	key, _ := chat.ParseFileKey(name)
	r.expect("ParseFileKey", name, key, f.Key())
	for _, other := range []string{"0" + name, name + "0", name[:len(name)-1] + "A", strings.Replace(name, "-", "", 1)} {
		_, ok := chat.ParseFileKey(other)
		r.expect("ParseFileKey", other, ok, false)
	}
}

func (r directReadCheck) compareSlashCommands() {
	var want []chat.SlashCommand
	for _, c := range r.slashCommandsAt(Now) {
		want = append(want, c.SlashCommand)
	}
	slices.SortFunc(want, func(x, y chat.SlashCommand) int { return strings.Compare(x.Name, y.Name) })
	r.expect("SlashCommands.All", nil, r.state.SlashCommands().All(), want)
}

func (r directReadCheck) compareUserGroups() {
	a := r.someAccount()
	for _, g := range valueIf(a != nil, r.UserGroups(Now)) {
		want := cmp.Or(r.shownGroup(a, g, Now), &chat.UserGroup{})
		id, name := r.state.UserGroups().Identify(a.UID, g.ID, "")
		r.expect("Identify", []any{a.Name, g.ID}, []any{id, name}, []any{want.ID, want.Name})
	}
}
