// Package departure describes what happens to an account's rooms, webhooks, bots, invites and devices when the account
// is offboarded or otherwise loses access. Both parley and parleyd use it. Its output is safe to print to a terminal.
package departure

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"parley/core/chat"
	"parley/internal/terminal/invites"
	"parley/internal/terminal/overview"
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
  invites   Other people's invites are revoked if NAME could use them to rejoin.
            The command shows how to replace each of them.
  bots      Bot tokens that were issued to NAME are revoked, and those bots'
            scheduled messages are held for review.
  reminders NAME's recurring reminders in rooms stop. Room owners and
            administrators can keep them with parley later take ID.

Invites that were emailed to others stay valid unless you pass --end-invites.
With SSO, NAME's confirmed email address can no longer sign in. Use
--refuse-address to block other addresses of a user whose account is not linked.

Messages are kept, and NAME can already be suspended or deleted. You can safely
run the command again, for example after a failover or with a different --to for
the remaining rooms.`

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
	fl.BoolVar(&o.EndInvites, "end-invites", false, "also revoke the invites that were emailed to other people")
	fl.StringSliceVar(&o.addresses, "refuse-address", nil,
		"block SSO for `ADDRESS` until NAME is resumed or deleted (repeatable)")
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

// RefuseOwnAddress adds the account's address to those that an offboarding refuses. With SSO, the user could otherwise
// sign in there and get a new account.
func RefuseOwnAddress(b *chat.Belongings, cmd chat.Offboard, hasSSO bool) chat.Offboard {
	isListed := slices.ContainsFunc(strings.Split(cmd.Refuse, ","), func(address string) bool {
		return strings.EqualFold(address, b.Address)
	})
	mayRefuse := hasSSO && !b.Deleted
	if !mayRefuse || b.Address == "" || isListed {
		return cmd
	}
	refusing := cmd
	refusing.Refuse = strings.TrimPrefix(cmd.Refuse+","+b.Address, ",")
	if refusing.CheckAddresses() != nil { // the plan shows which addresses are refused
		return cmd
	}
	return refusing
}

// Plan returns one line for each thing that the account owns, saying what the command will do to it.
func Plan(b *chat.Belongings, c chat.Offboard) []string {
	var rows [][]string
	add := func(kind, name, outcome string) { rows = append(rows, []string{kind, name, outcome}) }
	add("account", b.Name, accountOutcome(b))
	for _, r := range b.Rooms {
		add(either(r.Private, "private room", "room"), r.Name, roomOutcome(b, r, c))
	}
	for _, h := range b.Hooks {
		add("webhook", hookName(h), hookOutcome(c)+strandedSuffix(b, h, c))
	}
	for _, name := range b.Bots {
		add("bot", name, either(c.KeepTokens, "keeps the token that was issued to "+b.Name,
			"will lose its token, and needs a new one to keep working"))
	}
	for _, stop := range knownElsewhere(b, c) {
		add(either(stop.Kind == chat.BotCredential, "bot", "webhook"), subject(stop),
			either(stop.State == chat.StopRevoked, "will lose its token", "will be paused")+", because "+b.Name+" may know it")
	}
	for _, name := range b.OtherBots {
		add("bot", name, "keeps its token, whose holder is unknown")
	}
	for _, name := range b.UserGroups {
		add("user group", name, groupOutcome(b, name))
	}
	for _, r := range b.Reminders {
		add("reminder", reminderName(r), reminderOutcome(r))
	}
	for _, v := range b.Invites {
		add("invite", v.Hash.ID(), "will be revoked ("+overview.Count(v.Uses, "use")+" left)")
	}
	for _, v := range b.SharedInvites {
		add("shared invite", v.Hash.ID(), "will be revoked ("+overview.Count(v.Uses, "use")+" left)")
	}
	if b.ResetLinks > 0 {
		add("reset links", fmt.Sprint(b.ResetLinks), "will be revoked")
	}
	for _, d := range b.Devices {
		add("device", fmt.Sprintf("%q", d.Label), "will be signed out")
	}
	if c.Refuse != "" {
		add("address", fmt.Sprintf("%q", c.Refuse), "will be blocked from SSO")
	}
	if b.More {
		add("more", "", "further items are not listed, but are handled in the same way")
	}
	return overview.Table(rows)
}

// knownElsewhere returns the bots and webhooks that the offboarding stops although the account doesn't hold them.
func knownElsewhere(b *chat.Belongings, c chat.Offboard) []chat.Stop {
	return slices.DeleteFunc(slices.Clone(b.AtRisk), func(stop chat.Stop) bool {
		switch stop.Kind {
		case chat.BotCredential:
			return c.KeepTokens || slices.Contains(b.Bots, stop.Name)
		case chat.HookCredential:
			return c.KeepHooks || slices.ContainsFunc(b.Hooks, func(h chat.Hook) bool { return uint64(h.ID) == stop.ID })
		}
		return true
	})
}

// strandedSuffix warns that a webhook's next holder won't be able to replace its URL.
func strandedSuffix(b *chat.Belongings, h chat.Hook, c chat.Offboard) string {
	if c.EndHooks || c.KeepHooks || !slices.Contains(b.WithoutTo, h.RoomName) {
		return ""
	}
	return ", who is not a member of " + h.RoomName
}

func hookOutcome(c chat.Offboard) string {
	switch {
	case c.EndHooks:
		return "will be revoked"
	case c.To == "":
		return "needs --to or --end-hooks"
	case c.KeepHooks:
		return "will be transferred to " + c.To + ", with the same URL"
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
		return "is already deleted"
	}
	role := either(b.LastAdmin, ", which leaves the cluster without an administrator",
		either(b.Admin, " and lose the administrator role", ""))
	return either(b.Suspended, "will stay suspended", "will be suspended") + role
}

func roomOutcome(b *chat.Belongings, r chat.RoomOverview, c chat.Offboard) string {
	otherwise := either(c.ArchiveRooms && !strings.EqualFold(r.Name, chat.General),
		"will be archived, which disables its webhooks", "will be managed by administrators")
	switch {
	case len(r.Owners) > 0:
		return "stays with " + strings.Join(r.Owners, ", ")
	case c.To == "" || r.Members == 1:
		return otherwise
	case slices.Contains(b.WithTo, r.Name):
		return "will be transferred to " + c.To
	case slices.Contains(b.WithoutTo, r.Name):
		return fmt.Sprintf("%s, because %s is not a member", otherwise, c.To)
	}
	return fmt.Sprintf("will be transferred to %s if they are a member, and otherwise %s", c.To, otherwise)
}

// ManualSteps returns the manual steps that remain after offboarding. after is nil if the cluster didn't respond to the second
// lookup.
func ManualSteps(before, after *chat.Belongings, c chat.Offboard, command CommandFormatter) (lines []string) {
	if after != nil && ownerlessRooms(after) != "" {
		lines = append(lines, fmt.Sprintf("These rooms no longer have an owner: %s. To transfer them to one of their members: %s",
			ownerlessRooms(after), command("user offboard "+c.Name+" --to NAME"+either(c.KeepTokens, " --keep-tokens", ""))))
	}
	if len(before.Hooks) > 0 && c.KeepHooks {
		lines = append(lines,
			fmt.Sprintf("The URLs of these webhooks are unchanged, and %s may still know them: %s. To replace a URL: parley hook take ROOM NAME --new-url",
				c.Name, hookNames(before)))
	}
	if len(before.Bots) > 0 {
		lines = append(lines,
			fmt.Sprintf("These bots need a new token: %s. Anyone with a bot's token can read its private rooms. To create a token: %s",
				list(before.Bots), command("bot token NAME")))
	}
	if rooms := roomsOwnedOnlyByBots(before); rooms != "" {
		lines = append(lines, fmt.Sprintf("These rooms are now owned only by those bots: %s. To transfer them to a person: %s",
			rooms, command("user offboard BOT --to NAME")))
	}
	lines = append(lines, reminderAndGroupNotes(before)...)
	if mayBeAlreadyOffboarded(before) {
		lines = append(lines,
			fmt.Sprintf("if %s was offboarded before, bots may still need new tokens, and webhooks new URLs. To see them: %s, and parley hook list",
				c.Name, command("bot list")))
	}
	sso := fmt.Sprintf("If your team uses SSO, also remove %s at the identity provider.", c.Name)
	if c.Refuse == "" {
		sso += " Otherwise, if their account was not linked, they could sign up again under another name." +
			either(before.Deleted, "", " To block their address, run this command again with --refuse-address.")
	}
	lines = append(lines, sso)
	if before.Admin {
		lines = append(lines,
			fmt.Sprintf("If the contact setting names %s, change it so that people know who to ask for a reset link.",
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

// BelongingsJSON is the JSON form of chat.Belongings. Empty lists are never encoded as null.
type BelongingsJSON struct {
	Name       string               `json:"name"`
	UID        chat.UID             `json:"uid"`
	State      string               `json:"state"` // active, suspended, deleted
	Admin      bool                 `json:"admin"`
	LastAdmin  bool                 `json:"last_admin"`
	Rooms      []chat.RoomOverview  `json:"rooms"`
	Hooks      []hookJSON           `json:"hooks"`
	Bots       []string             `json:"bots"`
	OtherBots  []string             `json:"other_bots"`
	Invites    []invites.InviteJSON `json:"invites"`
	ResetLinks int                  `json:"reset_links"`
	Devices    []overview.Device    `json:"devices"`
	More       bool                 `json:"more"`

	BotHooks      []hookJSON `json:"bot_hooks"`
	UncheckedBots []string   `json:"unchecked_bots"`

	SharedInvites  []invites.InviteJSON `json:"shared_invites"` // the part of OtherInvites that is always revoked
	Successor      string               `json:"successor,omitempty"`
	OtherInvites   []invites.InviteJSON `json:"other_invites"`
	RoomsWithTo    []string             `json:"rooms_with_to"`
	RoomsWithoutTo []string             `json:"rooms_without_to"`

	Reminders     []reminderJSON `json:"reminders"`
	EmptiedGroups []string       `json:"emptied_groups"`

	Held     uint64         `json:"held"` // the scheduled items that the command will hold for review
	HeldBots []heldItemJSON `json:"held_bots"`
}

type hookJSON struct {
	ID   chat.UID `json:"id"`
	Name string   `json:"name"`
	Conv string   `json:"conv"`
}

func describeHook(h chat.Hook) hookJSON { return hookJSON{h.ID, h.Name, h.RoomName} }

// Describe converts what an account owns, its bots' webhooks and its ways to rejoin to their JSON form.
func Describe(b *chat.Belongings, c chat.Offboard, ofBots BotHooks, back RejoinOptions) BelongingsJSON {
	held, heldBots := describeHolds(b, c)
	return BelongingsJSON{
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
