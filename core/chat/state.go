package chat

import (
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// State is the chat at one index of the log. One goroutine owns it.
type State struct {
	settings Settings
	sizes    Sizes // with their defaults
	limits   limits
	level    uint8 // in force: see Level; 0: the first

	// accounts are all that ever were, by uid. The deleted ones keep a name to be shown.
	accounts []*account
	// names and byKey are those that live, by key; deleted says when a key's last bearer ended.
	names   map[string]*account
	byKey   []*account
	deleted map[string]int64

	devices map[DeviceID]*device // open ones
	leases  leaseList
	// idleFrom is a time before which no device can be idle: see Idle. It says nothing about the
	// log, and replicas may differ in it.
	idleFrom int64
	ended    []endedDevice // by key, and so by time

	conversations []*conversation // by id
	byID          map[ConversationID]*conversation
	pairs         map[[2]UID]*conversation // members, sorted

	longestBody int // see LongestBody; 0: MaxBody was never lowered

	contact         string // see Contact
	teamName        string // see TeamName
	backupRecipient string // see BackupRecipient
	backupLocation  string // see BackupLocation
	offSiteBackup   string // see ExpectsOffSiteBackup
	callURL         string // see CallURL
	chosen          rowSet[chosenSetting]

	// Each feature's fields are private to its files: see doc.go.
	admin         Admin
	invites       Invites
	warnings      Warnings
	erasure       Erasure
	reports       Reports
	imports       Imports
	sso           SSO
	auth          Auth
	revocations   Revocations
	rooms         RoomSet
	files         Files
	notifications Notifications
	mail          Mail
	bots          Bots
	interactions  Interactions
	privateItems  PrivateItems
	slashCommands SlashCommands
	schedules     Schedules
	userGroups    UserGroups
	keywords      Keywords
	threadIndex   ThreadIndex
	edits         Edits
	certificates  Certificates
	logSummary    LogSummary
	sidebars      Sidebars
	dailyLimit    dailyLimit
	nameReuse     nameReuse
	profileZones  profileZones
	restores      restores

	deletedReplies deletedReplies

	changed changes
	chained []byte            // scratch of Chain
	values  []row.Value       // what is left of the block that rows are cut from …
	texts   codec.StringArena // … and the blocks of their texts
	reader  codec.Visitor     // of Decode: one on the stack would escape through Command
	lent    Send              // what Decode gave last
}

// New makes the state of a cluster in which nothing was said yet.
func New(settings Settings) *State { return NewSized(settings, Sizes{}) }

// NewSized is New for a cluster with other sizes, which must pass Sizes.Check.
func NewSized(settings Settings, sizes Sizes) *State {
	s := &State{settings: settings, sizes: sizes.withDefaults()}
	s.empty()
	if settings.InviteOnly {
		s.level = Administrators // as Genesis says
	}
	return s
}

func (s *State) empty() {
	*s = State{
		settings: s.settings, sizes: s.sizes,
		names: map[string]*account{}, deleted: map[string]int64{},
		devices: map[DeviceID]*device{},
		byID:    map[ConversationID]*conversation{}, pairs: map[[2]UID]*conversation{},
	}
	s.rooms.tallies = map[UID]tally{}
	s.dailyLimit.usage = map[UID]writingDay{}
	s.auth.passkeyOwners = map[string]*account{}
	s.admin.s = s
	s.invites.s = s
	s.warnings.s = s
	s.erasure.s = s
	s.reports.s = s
	s.imports.s = s
	s.sso.s = s
	s.auth.s = s
	s.revocations.s = s
	s.rooms.s = s
	s.files.s = s
	s.notifications.s = s
	s.mail.s = s
	s.bots.s = s
	s.interactions.s = s
	s.privateItems.s = s
	s.slashCommands.s = s
	s.schedules.s = s
	s.userGroups.s = s
	s.keywords.s = s
	s.threadIndex.s = s
	s.edits.s = s
	s.deletedReplies.s = s
	s.certificates.s = s
	s.logSummary.s = s
	s.sidebars.s = s
	s.dailyLimit.s = s
	s.nameReuse.s = s
	s.profileZones.s = s
	s.restores.s = s
}

// Settings are those in force.
func (s *State) Settings() Settings { return s.settings }

// Len is how many accounts there are.
func (s *State) Len() int { return len(s.byKey) }

// Apply executes a numbered command of dev: steps 5 and 6 of the preamble, and of step 7 the lease.
// The session table has seen to the rest. It appends to out, which the caller has reset.
func (s *State) Apply(at Stamp, dev DeviceID, cmd Command, ev Evidence, out *Outcome) {
	s.invites.expireInvites(at)
	s.revocations.beginEntry(at, out)
	d, info := s.devices[dev], InfoOf(cmd)
	if !s.admits(d, &info) {
		out.Result = Result{Code: Fenced}
		return
	}
	if _, isLogout := cmd.(Logout); d != nil && s.revocations.isPaused(d.owner) && !isLogout {
		out.Result = Result{Code: Paused}
		s.revocations.noteRefused(at, d.owner, info.Name)
		return
	}
	switch {
	case ev.Proof != nil && !info.Ways.Has(ev.Proof.Way):
		out.Result.Code = BadProof
	case info.From.Any(FromAccounts), info.From.Any(FromAdmins) && d.owner.admin:
		x := execution{at: at, id: dev, device: d, evidence: ev, out: out}
		if cost := s.dailyCost(at, d, cmd, &info); cost > 0 {
			s.dailyLimit.applyWithinDay(cmd, x, cost)
		} else {
			cmd.apply(s, x)
		}
		s.revocations.finishEntry(x)
		s.notifications.updateAlerts(out)
		s.mail.requestPurge(at)
		s.finish(x, cmd)
	case info.From.Any(FromAdmins):
		out.Result.Code = NotAdmin
	}
	// Only Login and SignIn have both flags.
	login := info.FirstContact && info.WhenFenced
	if d = s.devices[dev]; d != nil && !s.fenced(d) && !(login && out.Result.Code != OK) { // a Set may fence its caller
		s.use(at, d)
	}
}

// finish writes the rows that follow from what a device's command has done.
func (s *State) finish(x execution, cmd Command) {
	if x.at.Level < Teams {
		return
	}
	noteReferences(x.at, x.out)
	if _, ok := cmd.(audited); ok {
		record(x.at, s.admin.actorName(x), cmd, x.out)
	}
}

// admits is step 5. Only a first contact may come from a device that is not open; of anything else
// the session table disposes before it comes here.
func (s *State) admits(d *device, info *Info) bool {
	if d == nil {
		return info.FirstContact
	}
	return info.WhenFenced || !s.fenced(d)
}

// ApplyInternal executes what the leader itself asked for. Each item is checked again; those that
// have become stale do nothing.
func (s *State) ApplyInternal(at Stamp, cmd Command, out *Outcome) {
	s.invites.expireInvites(at)
	s.edits.expireUnsent(at)
	s.revocations.beginEntry(at, out)
	if InfoOf(cmd).From.Any(FromLeader) {
		cmd.apply(s, execution{at: at, out: out})
		s.revocations.finishEntry(execution{at: at, out: out})
		s.notifications.updateAlerts(out)
		s.mail.requestPurge(at)
	}
}
