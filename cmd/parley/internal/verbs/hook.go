package verbs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// hookVerbs are the command table's entries for incoming webhooks.
var hookVerbs = []verb{
	{use: "hook", short: "Manage a room's incoming webhooks (owner)", group: groupMessages, command: parentCommand,
		line: `\hook WHAT [NAME]`, help: "manage webhooks: create, list, take, resume, revoke", section: linemode.InRoom,
		words: []string{"create", "list", "take", "resume", "revoke"}, typed: handleHookLine},
	{use: "hook create ROOM [NAME]", short: "Create a webhook and print its URL", arguments: []argument{argRoom},
		command:  createHookCommand,
		examples: []string{"url=$(parley hook create ops alerts)", `curl -d '{"text": "the backup is done"}' "$url"`}},
	{use: "hook list [ROOM]", short: "List a room's webhooks, or all webhooks (admin)", arguments: []argument{argRoom},
		command: listHooksCommand, examples: []string{"parley hook list ops"}},
	{use: "hook take ROOM [ID|NAME]", short: "Take ownership of a webhook, optionally replacing its URL",
		arguments: []argument{argRoom}, command: takeHookCommand,
		examples: []string{"parley hook take ops alerts", "url=$(parley hook take ops alerts --new-url)"}},
	{use: "hook resume ROOM [ID|NAME]", short: "Resume a paused webhook with its old URL", arguments: []argument{argRoom},
		command: resumeHookCommand, examples: []string{"parley hook resume ops alerts"}},
	{use: "hook revoke ROOM [ID|NAME]", short: "Revoke a webhook and keep its messages", arguments: []argument{argRoom},
		command: revokeHookCommand, examples: []string{"parley hook revoke ops", "parley hook revoke ops alerts"}},
}

// defaultHookName is the author name on a webhook's messages unless its creator chooses another.
const defaultHookName = "webhook"

type hookJSON struct {
	V int    `json:"v"`
	T string `json:"t"` // always "hook"
	// State is "active", "stopped", "created", "taken", "resumed", "revoked", or "pending" if it is not yet known
	// whether the URL is valid.
	State  string   `json:"state"`
	ID     chat.UID `json:"id,omitempty"`
	Name   string   `json:"name"`
	Conv   string   `json:"conv"`
	By     string   `json:"by,omitempty"`
	At     string   `json:"at,omitempty"`
	UsedAt string   `json:"used_at,omitempty"`
	URL    string   `json:"url,omitempty"`
	Pos    uint64   `json:"pos,omitempty"`
	Why    string   `json:"why,omitempty"` // reason that the webhook is stopped

	Paused chat.PauseReason `json:"paused,omitempty"`

	Refusal   string `json:"last_refusal,omitempty"` // reason for the most recent post that was refused
	RefusedAt string `json:"refused_at,omitempty"`
}

func hookObject(h chat.Hook, state string) hookJSON {
	j := hookJSON{V: 1, T: "hook", State: state, ID: h.ID, Name: h.Name, Conv: h.RoomName, By: h.Maker,
		At: render.TimeJSON(h.Date)}
	if h.LastDate != 0 {
		j.UsedAt = render.TimeJSON(h.LastDate)
	}
	if h.Refusal.Error != "" {
		j.Refusal = h.Refusal.Error
		j.RefusedAt = render.TimeJSON(h.Refusal.Date)
	}
	return j
}

// hookJob creates a job from a room and a webhook name or ID. Either may be empty.
type hookJob func(room chat.Where, which string) cluster.Job

// bind creates the job from words, which holds an optional room and an optional webhook name or ID.
func (job hookJob) bind(words []string) (cluster.Job, error) {
	if len(words) == 0 {
		return job(chat.Where{}, ""), nil
	}
	room := chat.ParseWhere(format.NormalRoom(format.Room(words[0])))
	return job(room, strings.Join(words[1:], "")), checkRoomName(room.Name)
}

func (job hookJob) command(a *app.App, least, most int) *cobra.Command {
	return &cobra.Command{
		Args: cobra.MatchAll(args(cobra.RangeArgs(least, most)), rejectEmptyArgs),
		RunE: func(cmd *cobra.Command, list []string) error { return job.run(cmd.Context(), a, list) },
	}
}

func (job hookJob) run(ctx context.Context, a *app.App, words []string) error {
	do, err := job.bind(words)
	if err != nil {
		return err
	}
	return runSingle(ctx, a, do)
}

func createHookCommand(a *app.App) *cobra.Command {
	cmd := hookJob(createHook).command(a, 1, 2)
	cmd.Long = `Create an incoming webhook and print its URL. You must be able to manage the
room. Programs that post to Slack or Mattermost webhooks can use this URL. Their
messages appear as "NAME (bot)", or "webhook (bot)" if you omit NAME.

The URL is a secret and is shown only once. If the command exits with code 75,
the URL is still printed, and works once parley outbox retry succeeds.`
	return cmd
}

func listHooksCommand(a *app.App) *cobra.Command {
	cmd := hookJob(listHooks).command(a, 0, 1)
	cmd.Long = `List each webhook's ID, name, room, owner, creation time and last use, and when
and why it last refused a post. Disabled webhooks also show the reason.
Administrators can omit ROOM to list all webhooks. URLs are not shown, because
the cluster does not store them.`
	return cmd
}

func revokeHookCommand(a *app.App) *cobra.Command {
	cmd := hookJob(revokeHook).command(a, 1, 2)
	cmd.Long = `Revoke a webhook so that its URL stops working. Its messages are kept. You can
omit the ID or name if the room has only one webhook.`
	return cmd
}

func takeHookCommand(a *app.App) *cobra.Command {
	var newURL bool
	cmd := hookJob(func(room chat.Where, which string) cluster.Job { return takeHook(newURL)(room, which) }).command(a,
		1, 2)
	cmd.Long = `Take ownership of a webhook. You must be a room owner or an administrator, unless
the webhook is already yours.

With --new-url, or if the webhook is paused, the old URL stops working and a new
URL is shown once. To replace a URL in a private room, you must be a member of
that room.`
	cmd.Flags().BoolVar(&newURL, "new-url", false, "replace the URL, which the previous owner may still know")
	return cmd
}

// handleHookLine handles \hook in line mode. The room can appear anywhere in the line and defaults to the current
// conversation.
func handleHookLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words := strings.Fields(c.Rest)
	room := d.Conversation()
	if i := slices.IndexFunc(words, chat.IsRoom); i >= 0 {
		room = words[i]
		words = slices.Delete(words, i, i+1)
	}
	words, newURL := cutFlag(words, "--new-url")
	if len(words) == 0 {
		words = []string{"list"}
	}
	job := map[string]hookJob{"create": createHook, "list": listHooks, "take": takeHook(newURL),
		"resume": resumeHook,
		"revoke": revokeHook}[words[0]]
	hasExtraWords := len(words) > 2 || (len(words) == 2 && words[0] == "list")
	hasStrayFlag := newURL && words[0] != "take"
	if job == nil || !chat.IsRoom(room) || hasExtraWords || hasStrayFlag {
		return d.Invalid(c.Line,
			`usage: \hook create #ROOM [NAME], \hook list #ROOM, `+
				`\hook take #ROOM [ID|NAME] [--new-url], \hook resume #ROOM [ID|NAME] or \hook revoke #ROOM [ID|NAME]`)
	}
	do, err := job.bind(append([]string{room}, words[1:]...))
	if err != nil {
		return d.Refuse(err)
	}
	return d.Run(do)
}

func createHook(room chat.Where, name string) cluster.Job {
	return withUserName(cmp.Or(name, defaultHookName), func(name string) cluster.Job {
		return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
			// Query first, so that a missing permission is reported before a missing web address.
			if _, err := queryHooks(ctx, s, room); err != nil {
				return r, err
			}
			address, hash, err := newHookURL(ctx, s)
			if err != nil {
				return r, err
			}
			reply, err := s.SubmitAndWait(ctx, chat.CreateHook{Room: room, Name: name, Hash: hash},
				problem.Details{Name: name, Room: room.Name})
			made := hookJSON{V: 1, T: "hook", State: "created", ID: reply.Result.UID, Name: name, Conv: room.Name,
				URL: address, Pos: uint64(reply.Pos.Index)}
			return hookURLResult(made, err)
		}
	})
}

// newHookURL generates a webhook URL and returns it with the hash of its token.
func newHookURL(ctx context.Context, s *cluster.Session) (string, chat.InviteHash, error) {
	page, err := hookBaseURL(ctx, s)
	token, hash := trust.NewToken()
	return page + "/hooks/" + token, hash, err
}

// hookURLResult builds the result of a command that assigns a webhook URL. err is the command's error.
func hookURLResult(made hookJSON, err error) (r cluster.JobResult, _ error) {
	switch {
	case isOutcomeUnknown(err):
		made.State = "pending"
		made.Pos = 0
		r.Failed = err
		r.Notes = []string{"Save this URL. It will work once the command is confirmed."}
	case err != nil:
		return r, err
	default:
		r.Notes = []string{fmt.Sprintf("This URL is shown only once. Keep it secret: anyone who has it can post to %s as %s.",
			safe.Text(made.Conv), safe.Text(made.Name))}
	}
	if isLoopbackURL(made.URL) {
		r.Notes = append(r.Notes,
			"This URL works only on the server's machine. To use it elsewhere, set up a domain or a proxy.")
	}
	// The result's log position stays zero, because --quiet suppresses results that have one and the URL must be
	// printed.
	r.Add(made, safe.Text(made.URL))
	return r, nil
}

// isOutcomeUnknown reports whether a failed command remains in the outbox and may still be applied. The outbox stores
// only a token's hash, so the caller must print the token now.
func isOutcomeUnknown(err error) bool {
	return errors.As(err, new(*client.UnknownError)) || errors.As(err, new(*app.UnconfirmedError))
}

// hookBaseURL returns the base URL at which a server accepts webhooks, preferring one that other machines can reach.
func hookBaseURL(ctx context.Context, s *cluster.Session) (string, error) {
	server, err := s.AnyServerOf(ctx, s.Link)
	if err != nil {
		return "", err
	}
	page := server.Page
	if page == "" || isLoopbackURL(page) {
		for _, other := range s.Link.Status(ctx) {
			if other.Page != "" && (page == "" || (isLoopbackURL(page) && !isLoopbackURL(other.Page))) {
				page = other.Page
			}
		}
	}
	if page == "" {
		return "", &problem.Error{Exit: exit.Refused, Class: "not applied",
			Text: "webhooks need the web app, which is not running on any server",
			Hint: "ask the server operator to turn it on; see parleyd serve --help"}
	}
	return strings.TrimSuffix(page, "/"), nil
}

func isLoopbackURL(page string) bool {
	u, err := url.Parse(page)
	if err != nil {
		return false
	}
	address, _ := netip.ParseAddr(u.Hostname())
	return address.IsLoopback() || u.Hostname() == "localhost"
}

func queryHooks(ctx context.Context, s *cluster.Session, room chat.Where) ([]chat.Hook, error) {
	reply, err := s.Query(ctx, replica.ListHooks{Room: room}, problem.Details{Room: room.Name})
	list, err := requireList(reply.Hooks, err)
	if err != nil {
		if p := problem.From(err); p.Code == string(chat.NotAdmin) {
			p.Text = "only administrators can list all webhooks"
			p.Hint = "name a room that you own: parley hook list ROOM"
			return nil, p
		}
		return nil, err
	}
	return list.Hooks, nil
}

func listHooks(room chat.Where, _ string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		hooks, err := queryHooks(ctx, s, room)
		var rows [][]string
		for _, h := range hooks {
			stopped := ""
			if why := whyStopped(h); why != "" {
				stopped = "stopped: " + why
			}
			rows = append(rows, []string{fmt.Sprint(h.ID), safe.Text(h.Name), safe.Text(h.RoomName),
				"by " + safe.Text(h.Maker), "since " + format.Day(h.Date), describeUse(h), stopped})
		}
		for i, line := range overview.Table(rows) {
			listed := hookObject(hooks[i], "active")
			listed.Why = whyStopped(hooks[i])
			listed.Paused = hooks[i].Paused
			if listed.Why != "" {
				listed.State = "stopped"
			}
			r.Add(listed, line)
		}
		for _, note := range hookListNotes(hooks) {
			r.Notes = append(r.Notes, s.Complete(note))
		}
		return r, err
	}
}

// describeUse says when a webhook last posted, and when and why a post was last refused.
func describeUse(h chat.Hook) string {
	var parts []string
	if h.LastDate != 0 {
		parts = append(parts, "last used "+format.Clock(h.LastDate))
	}
	if r := h.Refusal; r.Error != "" {
		parts = append(parts, "last refusal "+format.Clock(r.Date)+": "+safe.Line(r.Error, 100))
	}
	return cmp.Or(strings.Join(parts, ", "), "never used")
}

func hookListNotes(hooks []chat.Hook) []string {
	switch {
	case len(hooks) == 0:
		return []string{"There are no webhooks."}
	case slices.ContainsFunc(hooks, func(h chat.Hook) bool { return h.Paused != 0 }):
		return []string{"To give a paused webhook a new URL, run parley hook take ROOM ID. To keep its URL, run parley hook resume ROOM ID."}
	}
	return nil
}

func whyStopped(h chat.Hook) string {
	switch {
	case h.RoomArchived:
		return "room archived"
	case h.MakerSuspended:
		return "maker suspended"
	case h.Paused != 0:
		return "paused, because " + h.Paused.Explanation()
	}
	return ""
}

// lookUpHook fetches the webhook that a command will change.
func lookUpHook(ctx context.Context, s *cluster.Session, room chat.Where, which string) (chat.Hook, error) {
	sameHistory := s.SameHistory()
	hooks, err := queryHooks(ctx, s, room)
	if err != nil {
		return chat.Hook{}, err
	}
	h, err := findHook(hooks, room, which)
	return h, cmp.Or(err, sameHistory())
}

func takeHook(newURL bool) hookJob {
	return func(room chat.Where, which string) cluster.Job {
		return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
			h, err := lookUpHook(ctx, s, room, which)
			if err != nil {
				return r, err
			}
			cmd := chat.TakeHook{ID: h.ID}
			taken := hookObject(h, "taken")
			// Whoever lost access still knows a paused webhook's URL, so taking it over must not revive that URL.
			replacesURL := newURL || h.Paused != 0
			if replacesURL {
				if taken.URL, cmd.Hash, err = newHookURL(ctx, s); err != nil {
					return r, err
				}
			}
			reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{Room: room.Name})
			if problem.HasCode(err, string(chat.NotAllowed)) {
				return r, explainRefusedTake(problem.From(err), h, replacesURL)
			}
			taken.By = s.Profile.Device.Account
			taken.Pos = uint64(reply.Pos.Index)
			if replacesURL {
				return hookURLResult(taken, err)
			}
			return cluster.CommittedResult(reply, taken,
				safe.Text(fmt.Sprintf("You now own the webhook %s in %s. Its URL is unchanged.", h.Name, h.RoomName))), err
		}
	}
}

// explainRefusedTake rewords E_NOT_ALLOWED for hook take. If the URL was to be replaced, the code has two possible causes.
func explainRefusedTake(p *problem.Error, h chat.Hook, replacesURL bool) error {
	p.Text = "a guest cannot take over a webhook"
	if replacesURL {
		p.Text = fmt.Sprintf("cannot give the webhook %s a new URL: you are not a member of %s, or you are a guest", h.Name, h.RoomName)
	}
	p.Hint = fmt.Sprintf("ask an owner of the room. If it has none, an administrator can appoint one with "+
		"parley room role %s NAME owner", shell.Word(h.RoomName))
	return p
}

func revokeHook(room chat.Where, which string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		h, err := lookUpHook(ctx, s, room, which)
		if err != nil {
			return r, err
		}
		reply, err := s.SubmitAndWait(ctx, chat.RevokeHook{ID: h.ID}, problem.Details{Room: room.Name})
		revoked := hookObject(h, "revoked")
		revoked.Pos = uint64(reply.Pos.Index)
		return cluster.CommittedResult(reply, revoked,
			safe.Text(fmt.Sprintf("Revoked the webhook %s in %s.", h.Name, h.RoomName))), err
	}
}

// findHook returns the single webhook that the user named by ID or name, or the room's only webhook if the argument is
// empty. An ID takes precedence over a numeric name.
func findHook(hooks []chat.Hook, room chat.Where, which string) (chat.Hook, error) {
	var named []chat.Hook
	for _, h := range hooks {
		if which == strconv.FormatUint(uint64(h.ID), 10) {
			return h, nil
		}
		if which == "" || format.SameName(h.Name, which) {
			named = append(named, h)
		}
	}
	d := problem.Details{Room: room.Name}
	switch len(named) {
	case 0:
		p := problem.Refusal(0, string(chat.NoSuchHook), d).Local()
		// The error never repeats the user's argument, because it may be the secret URL.
		if which == "" {
			p.Text = room.Name + " has no webhook"
		}
		return chat.Hook{}, p
	case 1:
		return named[0], nil
	}
	return chat.Hook{}, &problem.Error{Exit: exit.Usage,
		Text: fmt.Sprintf("%d webhooks in %s match; pass the ID of the one you mean",
			len(named), room.Name),
		Hint: d.Fill("run parley hook list {conv} to see their IDs")}
}
