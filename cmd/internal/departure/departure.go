// Package departure describes what happens to an account's rooms, webhooks, bots, invites and devices when the account
// is offboarded or otherwise loses access. Both parley and parleyd use it. Its output is safe to print to a terminal.
package departure

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"parley/cmd/internal/invites"
	"parley/cmd/internal/overview"
	"parley/core/chat"
)

// Help is the long help of user offboard.
const Help = `Offboard a user who is leaving. The command shows what NAME owns, asks for
confirmation, and then makes all these changes atomically:

  account   The account is suspended, loses its administrator role and leaves
            its user groups. Its devices, invites and reset links are revoked.
  rooms     Where NAME is the only owner, the --to user becomes an owner if they
            are already a member. Administrators manage the remaining rooms.
            No one is added to a room.
  webhooks  Webhooks are paused, because NAME knows their URLs. They are
            transferred to the --to user, who is told how to get new URLs.
            Below feature level 13, they are revoked instead.
  invites   Other people's shared invites are revoked, because NAME could use
            them to rejoin. The command shows how to replace each of them.
  bots      Bot tokens that were issued to NAME are revoked. From feature level
            11, those bots' scheduled messages are held for review.
  reminders NAME's recurring reminders in rooms stop. Room owners and
            administrators can keep them with parley later take.

Emailed and single-use invites stay valid unless you pass --end-invites. With
SSO, NAME's confirmed email address can no longer sign in. Use --refuse-address
to block other addresses of a user whose account is not linked.

Messages are kept, and NAME can already be suspended or deleted. You can safely
run the command again, for example after a failover or with a different --to for
the remaining rooms. It requires feature level 8, except with --dry-run.`

// Options holds the flags of user offboard.
type Options struct {
	DryRun, Yes bool
	EndInvites  bool
	addresses   []string
	choices     chat.Offboard
}

// AddFlags adds the flags to fl. toUsage is the help for --to, whose default depends on the program.
func (o *Options) AddFlags(fl *pflag.FlagSet, toUsage string) {
	fl.StringVar(&o.choices.To, "to", "", toUsage)
	fl.BoolVar(&o.choices.EndHooks, "end-hooks", false, "revoke webhooks instead of transferring them")
	fl.BoolVar(&o.choices.KeepHooks, "keep-hook-urls", false,
		"keep webhook URLs working, even though NAME can still use them")
	fl.BoolVar(&o.choices.KeepTokens, "keep-tokens", false,
		"keep bot tokens valid, even though NAME can still use them")
	fl.BoolVar(&o.choices.ArchiveRooms, "archive-rooms", false, "archive rooms that would be left without an owner")
	fl.BoolVar(&o.EndInvites, "end-invites", false, "also revoke emailed and single-use invites from other people")
	fl.StringSliceVar(&o.addresses, "refuse-address", nil,
		"block SSO for `ADDRESS` until NAME is resumed or deleted (repeatable; requires feature level 9)")
	fl.BoolVar(&o.DryRun, "dry-run", false, "show what would happen without changing anything")
	fl.BoolVar(&o.Yes, "yes", false, "skip the confirmation prompt")
}

// To returns the account named by --to, or "".
func (o *Options) To() string { return strings.TrimPrefix(o.choices.To, "@") }

// Command returns the command that offboards the account described by b. Any error is a usage error.
func (o *Options) Command(b *chat.Belongings) (chat.Offboard, error) {
	c := chat.Offboard{
		Name: b.Name, UID: b.UID, To: o.To(), Refuse: strings.Join(each(o.addresses, strings.TrimSpace), ","),
		EndHooks: o.choices.EndHooks, KeepTokens: o.choices.KeepTokens, ArchiveRooms: o.choices.ArchiveRooms,
		KeepHooks: o.choices.KeepHooks,
	}
	if c.KeepHooks && c.EndHooks {
		return c, errors.New("--keep-hook-urls cannot be combined with --end-hooks")
	}
	if c.Refuse != "" && b.Deleted {
		return c, fmt.Errorf("--refuse-address: %s is deleted, so remove the person at the provider instead", b.Name)
	}
	if err := c.CheckAddresses(); err != nil {
		return c, fmt.Errorf("--refuse-address: %w", err)
	}
	return c, nil
}

// PlanForPipe is like Plan, but keeps the original wording that scripts depend on. Scripts can get the newer details,
// such as the rooms that the --to user is a member of, from the JSON output.
func PlanForPipe(b *chat.Belongings, c chat.Offboard) []string {
	plain := *b
	plain.WithTo = nil
	plain.WithoutTo = nil
	plain.Reminders = nil
	plain.EmptiedGroups = nil
	return Plan(&plain, c, func(outcome string) string { return outcome })
}

// Plan returns one line for each thing that the account owns, saying what the command will do to it. It passes each
// outcome through reword.
func Plan(b *chat.Belongings, c chat.Offboard, reword func(string) string) []string {
	var rows [][]string
	add := func(kind, name, outcome string) { rows = append(rows, []string{kind, name, reword(outcome)}) }
	add("account", b.Name, accountOutcome(b))
	for _, r := range b.Rooms {
		add(either(r.Private, "private room", "room"), r.Name, roomOutcome(b, r, c))
	}
	for _, h := range b.Hooks {
		add("webhook", hookName(h), hookOutcome(c))
	}
	for _, name := range b.Bots {
		add("bot", name, either(c.KeepTokens, "keeps the token that "+b.Name+" got",
			"loses its token, and stops until it gets a new one"))
	}
	for _, name := range b.OtherBots {
		add("bot", name, "keeps its token; it is not known who got that")
	}
	for _, name := range b.UserGroups {
		add("user group", name, groupOutcome(b, name))
	}
	for _, r := range b.Reminders {
		add("reminder", reminderName(r), reminderOutcome(r))
	}
	for _, v := range b.Invites {
		add("invite", v.Hash.ID(), "ends, with "+overview.Count(v.Uses, "use")+" left")
	}
	for _, v := range b.SharedInvites {
		add("shared invite", v.Hash.ID(), "will be revoked, with "+overview.Count(v.Uses, "use")+" left")
	}
	if b.ResetLinks > 0 {
		add("reset links", fmt.Sprint(b.ResetLinks), "end")
	}
	for _, d := range b.Devices {
		add("device", fmt.Sprintf("%q", d.Label), "is logged out")
	}
	if c.Refuse != "" {
		add("address", fmt.Sprintf("%q", c.Refuse), "is refused at company sign-in")
	}
	if b.More {
		add("more", "", "is not listed, and is treated alike")
	}
	return overview.Table(rows)
}

func hookOutcome(c chat.Offboard) string {
	switch {
	case c.EndHooks:
		return "is revoked"
	case c.To == "":
		return "needs --to or --end-hooks"
	case c.KeepHooks:
		return "goes to " + c.To + ", with the same URL"
	}
	return "will be paused and transferred to " + c.To
}

// SuccessorNotes proposes another --to user, if there is one who is in more of the account's rooms.
func SuccessorNotes(b *chat.Belongings, c chat.Offboard) []string {
	if b.Successor == "" || strings.EqualFold(b.Successor, c.To) {
		return nil
	}
	isInAll := c.To != "" && len(b.WithTo) == len(b.Rooms) && !slices.ContainsFunc(b.Hooks, func(h chat.Hook) bool {
		return !slices.Contains(b.WithTo, h.RoomName)
	})
	if isInAll {
		return nil
	}
	return []string{fmt.Sprintf(
		"only a member can take over a room, or get a new webhook URL in a private room. %s is in most of these rooms: consider --to %[1]s",
		b.Successor)}
}

func accountOutcome(b *chat.Belongings) string {
	if b.Deleted {
		return "is deleted already"
	}
	role := either(b.LastAdmin, ", and the cluster loses its last administrator",
		either(b.Admin, ", and loses the role of administrator", ""))
	return either(b.Suspended, "stays suspended", "will be suspended") + role
}

func roomOutcome(b *chat.Belongings, r chat.RoomOverview, c chat.Offboard) string {
	otherwise := either(c.ArchiveRooms && !strings.EqualFold(r.Name, chat.General),
		"is archived, which stops its webhooks", "is managed by administrators")
	switch {
	case len(r.Owners) > 0:
		return "stays with " + strings.Join(r.Owners, ", ")
	case c.To == "" || r.Members == 1:
		return otherwise
	case slices.Contains(b.WithTo, r.Name):
		return "goes to " + c.To
	case slices.Contains(b.WithoutTo, r.Name):
		return fmt.Sprintf("%s; %s is not a member", otherwise, c.To)
	}
	return fmt.Sprintf("goes to %s if %[1]s is a member, or else %s", c.To, otherwise)
}

// ToDo returns the manual steps that remain after offboarding. after is nil if the cluster didn't respond to the second
// lookup.
func ToDo(before, after *chat.Belongings, c chat.Offboard, command Speller) (lines []string) {
	if after != nil && ownerlessRooms(after) != "" {
		lines = append(lines, fmt.Sprintf("these rooms have no owner now: %s. To hand them to one of their members: %s",
			ownerlessRooms(after), command("user offboard "+c.Name+" --to NAME"+either(c.KeepTokens, " --keep-tokens", ""))))
	}
	if len(before.Hooks) > 0 && c.KeepHooks {
		lines = append(lines,
			fmt.Sprintf("%s may still know the URLs of %s. To replace one: parley hook take ROOM NAME --new-url",
				c.Name, hookNames(before)))
	}
	if len(before.Bots) > 0 {
		lines = append(lines,
			fmt.Sprintf("these bots need a new token: %s. Whoever gets one reads that bot's private rooms. To make one: %s",
				list(before.Bots), command("bot token NAME")))
	}
	if rooms := roomsOwnedOnlyByBots(before); rooms != "" {
		lines = append(lines, fmt.Sprintf("only those bots own these rooms now: %s. To hand them to a person: %s",
			rooms, command("user offboard BOT --to NAME")))
	}
	lines = append(lines, reminderAndGroupNotes(before)...)
	if mayBeAlreadyOffboarded(before) {
		lines = append(lines,
			fmt.Sprintf("if %s was offboarded before, bots may still need new tokens, and webhooks new URLs. To see them: %s, and parley hook list",
				c.Name, command("bot list")))
	}
	lines = append(lines, fmt.Sprintf("if your team uses company sign-in, remove %s at the provider too", c.Name)+
		either(c.Refuse != "", "", ". If they are not linked and have another name there, they may get a new account"+
			either(before.Deleted, "", ", unless you repeat this with --refuse-address")))
	if before.Admin {
		lines = append(lines,
			fmt.Sprintf("the setting contact tells people whom to ask for a reset link. If it names %s, change it",
				c.Name))
	}
	return append(lines, adminNotes(before, command)...)
}

// roomsOwnedOnlyByBots returns the names of the account's rooms whose other owners are all bots with tokens issued to
// the account.
func roomsOwnedOnlyByBots(b *chat.Belongings) string {
	var names []string
	for _, r := range b.Rooms {
		if len(r.Owners) > 0 && !slices.ContainsFunc(r.Owners, func(owner string) bool {
			return !slices.Contains(b.Bots, owner)
		}) {
			names = append(names, r.Name)
		}
	}
	return list(names)
}

// mayBeAlreadyOffboarded reports whether this command could be a retry. If the first response was lost in a failover,
// the remaining manual steps were never shown.
func mayBeAlreadyOffboarded(b *chat.Belongings) bool {
	return (b.Suspended || b.Deleted) && !b.Admin && len(b.Hooks) == 0
}

// Listed is the JSON form of chat.Belongings. Empty lists are never encoded as null.
type Listed struct {
	Name       string              `json:"name"`
	UID        chat.UID            `json:"uid"`
	State      string              `json:"state"` // active, suspended, deleted
	Admin      bool                `json:"admin"`
	LastAdmin  bool                `json:"last_admin"`
	Rooms      []chat.RoomOverview `json:"rooms"`
	Hooks      []listedHook        `json:"hooks"`
	Bots       []string            `json:"bots"`
	OtherBots  []string            `json:"other_bots"`
	Invites    []invites.Listed    `json:"invites"`
	ResetLinks int                 `json:"reset_links"`
	Devices    []overview.Device   `json:"devices"`
	More       bool                `json:"more"`

	BotHooks      []listedHook `json:"bot_hooks"`
	UncheckedBots []string     `json:"unchecked_bots"`

	SharedInvites  []invites.Listed `json:"shared_invites"` // the part of OtherInvites that is always revoked
	Successor      string           `json:"successor,omitempty"`
	OtherInvites   []invites.Listed `json:"other_invites"`
	RoomsWithTo    []string         `json:"rooms_with_to"`
	RoomsWithoutTo []string         `json:"rooms_without_to"`

	Reminders     []listedReminder `json:"reminders"`
	EmptiedGroups []string         `json:"emptied_groups"`

	Held     uint64       `json:"held"` // the scheduled items that the command will hold for review
	HeldBots []listedHold `json:"held_bots"`
}

type listedHook struct {
	ID   chat.UID `json:"id"`
	Name string   `json:"name"`
	Conv string   `json:"conv"`
}

func describeHook(h chat.Hook) listedHook { return listedHook{h.ID, h.Name, h.RoomName} }

// Describe converts what an account owns, its bots' webhooks and its ways to rejoin to their JSON form.
func Describe(b *chat.Belongings, c chat.Offboard, ofBots BotHooks, back WaysBack) Listed {
	held, heldBots := describeHolds(b, c)
	return Listed{
		Name: b.Name, UID: b.UID, State: either(b.Deleted, "deleted", either(b.Suspended, "suspended", "active")),
		Admin: b.Admin, LastAdmin: b.LastAdmin,
		Rooms: each(b.Rooms, func(r chat.RoomOverview) chat.RoomOverview {
			r.Owners = append([]string{}, r.Owners...)
			return r
		}),
		Hooks: each(b.Hooks, describeHook),
		Bots:  append([]string{}, b.Bots...), OtherBots: append([]string{}, b.OtherBots...),
		Invites: each(b.Invites, invites.Describe), ResetLinks: b.ResetLinks,
		Devices: overview.Devices(b.Devices), More: b.More,
		BotHooks: each(ofBots.hooks, describeHook), UncheckedBots: append([]string{}, ofBots.unchecked...),
		SharedInvites: each(b.SharedInvites, invites.Describe), Successor: b.Successor,
		OtherInvites: describeInvites(b.SharedInvites, back.Invites),
		RoomsWithTo:  append([]string{}, b.WithTo...), RoomsWithoutTo: append([]string{}, b.WithoutTo...),
		Reminders: each(b.Reminders, describeReminder), EmptiedGroups: append([]string{}, b.EmptiedGroups...),
		Held: held, HeldBots: heldBots,
	}
}

func each[T, U any](items []T, convert func(T) U) []U {
	converted := make([]U, len(items))
	for i, item := range items {
		converted[i] = convert(item)
	}
	return converted
}

func either(first bool, a, b string) string {
	if first {
		return a
	}
	return b
}
