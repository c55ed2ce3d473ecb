package verbs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// watching is what the flags of watch say.
type watching struct {
	reconnections *cluster.Reconnections

	with   []string
	from   string
	text   bool
	others bool
	live   bool
}

func watchCommand(a *app.App) *cobra.Command {
	var o watching
	cmd := &cobra.Command{
		Args: args(cobra.ArbitraryArgs),
		Long: `Stream messages as they arrive, one JSON object per line, until interrupted. The
stream starts with messages that have not been printed yet, survives server
failures, and resumes where it left off when you run it again.

To watch only some conversations, name them (alice, '#ops' or ada,bob). Other
conversations stay unread, as do earlier messages if you pass --from now.

Your own messages from any device are included, with "mine":true. A program that
replies to messages should pass --others to avoid replying to itself. It should
also skip messages from bots and webhooks, which have "program":true, so that
two programs do not reply to each other forever.

The "t" field is "msg" for a message, "edit" for an edit, "notice" for a room
change and "room" for a change to your membership. Thread replies are messages
with a "thread" field. --live adds "typing" events, and "activity" events for
changes to reactions, pins and threads. Live events are not replayed after a
failure or restart.

With --text, each message is one line: "R[alice] hello" was received from alice,
and "S[alice] hello" was sent to her. Newlines are shown as \n.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			if o.from != "cursor" && o.from != "now" {
				return problem.Usage("invalid value %s for --from: use cursor or now", o.from)
			}
			if o.live && o.text {
				return problem.Usage("--live cannot be combined with --text")
			}
			for _, name := range list {
				o.with = append(o.with, format.Bare(name))
			}
			a.Settings.JSON = !o.text
			var isCutOff atomic.Bool
			o.reconnections = &cluster.Reconnections{}
			s, err := cluster.OpenLoggedIn(a, func(n client.Note) {
				if n.Kind == client.NoMajority || n.Kind == client.ServerBack {
					isCutOff.Store(n.Kind == client.NoMajority)
				}
				if o.reconnections.IsFirstAttempt(n) {
					return
				}
				if n.Kind == client.NoMajority && o.text {
					a.Note("%s Waiting to reconnect…", render.OutageLine(n)) // watch has nothing to send
					return
				}
				shape, text := render.ConnectionObject(n), render.ConnectionLine(n)
				switch {
				case !o.text && shape != nil:
					render.PrintJSON(a.Stdout, shape)
				case o.text && text != "":
					a.Note("%s", text)
				}
			})
			if err != nil {
				return err
			}
			defer s.Close()
			err = untilKeysChange(cmd.Context(), s, isCutOff.Load, func(ctx context.Context) error { return watch(ctx, s, o) })
			if errors.Is(err, context.Canceled) && app.ToldToLeave(cmd.Context()) {
				return nil // it was to go on until then
			}
			return err
		},
	}
	cmd.Flags().StringVar(&o.from, "from", "cursor", "`WHERE` to start: cursor (after the last printed message) or now")
	cmd.Flags().BoolVar(&o.text, "text", false, "print plain text instead of JSON")
	cmd.Flags().BoolVar(&o.others, "others", false, "omit your own messages")
	cmd.Flags().BoolVar(&o.live, "live", false, "include typing events and changes to reactions, pins and threads")
	return cmd
}

func watch(ctx context.Context, s *cluster.Session, o watching) error {
	var with []string
	for _, name := range o.with {
		names, err := spellings(ctx, s, name)
		s.Warn("you may not receive messages from "+safe.Text(name), err) // no failure: one may be invited later
		with = append(with, names...)
	}
	o.with = with
	r, err := s.OpenReader()
	if err != nil {
		return err
	}
	defer r.Close()
	r.WaitForServers, r.Live = true, o.live
	var skip uint64
	if o.from == "now" {
		if skip, err = s.FeedEnd(ctx); err != nil {
			return err
		}
	}
	if err := r.Attach(ctx); err != nil {
		return err
	}
	o.reconnections.SetConnected(true)
	crossings := r.Crossings
	wanted := func(e *event.Event) bool {
		return (o.from != "now" || r.Crossings > crossings && !e.Former || e.N > skip) && o.takes(e)
	}
	var list []event.Event
	if o.from != "now" {
		if list, err = r.Unread(ctx, o.with...); err != nil {
			return err
		}
	}
	for {
		if err := printWatched(s, r, list, wanted, o); err != nil {
			return err
		}
		if err := printLive(ctx, s, r, &o); err != nil {
			return err
		}
		if list, err = r.Next(ctx); err != nil {
			return err
		}
	}
}

// takes reports whether an event is in one of the conversations that are watched. A room that is found by its name is then watched
// by its id too, so it stays if it is renamed.
func (o *watching) takes(e *event.Event) bool {
	if !slices.ContainsFunc(o.with, e.IsIn) {
		return len(o.with) == 0
	}
	if byID := fmt.Sprintf("%s:%d", e.Peer(), e.Conversation); chat.IsRoom(byID) && !slices.Contains(o.with, byID) {
		o.with = append(o.with, byID)
	}
	return true
}

// printLive prints the live changes that have come. It leaves out those about which no server answers.
func printLive(ctx context.Context, s *cluster.Session, r *cluster.Reader, o *watching) error {
	for _, p := range r.TakeLive() {
		var object any
		switch c, t := p.Activity, p.Typist; {
		case c != nil:
			if e, found := r.Changed(ctx, c); found && o.takes(&e) {
				object = render.ActivityObject(&e)
			}
		case t != nil:
			in := event.Event{Me: uint64(s.Profile.Device.UID), Conversation: t.Conversation, Names: [2]string{r.NameOf(ctx, t.Conversation)}}
			if in.Peer() != "" && o.takes(&in) {
				object = render.TypingJSON{V: 1, T: "typing", Conv: format.Address(in.Peer()), From: t.Name, Thread: t.Root}
			}
		}
		if object != nil {
			if err := s.Show(object, ""); err != nil {
				return err
			}
		}
	}
	return nil
}

// printWatched prints those events that are wanted, and says that they have been shown. One's own that are left out count as such.
func printWatched(s *cluster.Session, r *cluster.Reader, list []event.Event, wanted func(*event.Event) bool, o watching) error {
	for i := range list {
		e := &list[i]
		if !wanted(e) {
			continue
		}
		if !o.others || !e.Own() {
			if err := showEvent(s, e, o.text); err != nil {
				return err
			}
		}
		s.Warn("could not mark a message as read, so it will be printed again", r.Inbox.MarkShown(*e))
	}
	return nil
}
