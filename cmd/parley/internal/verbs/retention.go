package verbs

import (
	"context"
	"errors"
	"math"
	"strings"
	"time"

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
	"parley/internal/terminal/safe"
)

// retentionJSON is the JSON output for a room's effective retention period, or the cluster's if Conv is empty.
type retentionJSON struct {
	V       int    `json:"v"`
	T       string `json:"t"`
	Conv    string `json:"conv,omitempty"`
	Seconds int64  `json:"retention_sec"` // 0 means that messages are kept forever
	Pos     uint64 `json:"pos,omitempty"`
}

func retentionCommand(a *app.App) *cobra.Command {
	var given cluster.Consent
	var allRooms bool
	cmd := &cobra.Command{
		Args: cobra.MatchAll(args(cobra.MaximumNArgs(2)), rejectEmptyArgs),
		Long: `Show how long messages and files are kept. Without ROOM, the command shows the
cluster's retention period and any of your rooms that override it. The cluster's
period also applies to DMs and group DMs.

Administrators can set a number of days, or "off" to keep everything. Set a room
to "cluster" to remove its override.

If you shorten the period, the command shows how much will be erased immediately
and asks for confirmation. In a script, pass --yes, and also --all-rooms if you
omit ROOM. Erasure cannot be undone.`,
		// This makes -1 an invalid retention period instead of an unknown flag.
		Annotations: map[string]string{takesText: "ROOM"},
		RunE: func(cmd *cobra.Command, list []string) error {
			planner, err := planRetention(list, given, allRooms)
			if err != nil {
				return err
			}
			return runPlan(cmd.Context(), a, planner, given)
		},
	}
	cmd.Flags().BoolVar(&given.Yes, "yes", false, "skip the confirmation prompt")
	cmd.Flags().BoolVar(&allRooms, "all-rooms", false, "with --yes, confirm that the period is for the whole cluster")
	return cmd
}

// handleRetentionLine handles \retention. It never defaults to the current room: as in a shell, a number alone applies
// to the cluster.
func handleRetentionLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words, given := cutConsent(c.Rest)
	words, allRooms := cutFlag(words, "--all-rooms")
	if len(words) > 2 {
		return d.Invalid(c.Line, `usage: \retention [#ROOM] [DAYS|off|cluster]`)
	}
	planner, err := planRetention(words, given, allRooms)
	if err != nil {
		return d.Refuse(err)
	}
	return d.RunPlan(planner, given)
}

// planRetention parses [ROOM] [VALUE]. A room needs its # only if its name could be mistaken for a value.
func planRetention(words []string, given cluster.Consent, allRooms bool) (cluster.Planner, error) {
	var room string
	if len(words) > 0 && !looksLikeRetention(words[0]) {
		room = format.NormalRoom(format.Room(words[0]))
		words = words[1:]
		if err := checkRoomName(chat.ParseWhere(room).Name); err != nil {
			return nil, err
		}
	}
	// Reject --yes without a value. A script's variable was probably empty, and the script would mistake exit code 0
	// for a successful change.
	if len(words) == 0 && given.Yes {
		return nil, &problem.Error{Exit: exit.Usage, Text: "--yes requires a retention period",
			Hint: "for usage, run parley retention --help"}
	}
	if len(words) == 0 {
		return func(context.Context, *cluster.Session) (cluster.Plan, error) {
			return cluster.Plan{Do: withPeriodHint(showRetention(room))}, nil
		}, nil
	}
	seconds, err := overview.ParseRetention(strings.Join(words, " "), room != "")
	if err != nil {
		return nil, &problem.Error{Exit: exit.Data, Code: string(chat.BadRetention), Text: err.Error(),
			Hint: "for usage, run parley retention --help"}
	}
	if err := checkRetentionScope(room, strings.Join(words, " "), given, allRooms); err != nil {
		return nil, err
	}
	return func(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
		p, object, err := previewErasure(ctx, s, replica.PreviewErasure{
			Kind: replica.PreviewRetention, Name: room, Seconds: seconds, DateMs: time.Now().UnixMilli(), Pins: true,
		})
		if err != nil {
			return cluster.Plan{}, err
		}
		rules, err := erasureRules(ctx, s)
		return cluster.Plan{Warning: warningLines(overview.RetentionWarning(p, seconds, rules.RetentionSec)),
			Object:   object,
			Question: "Set this retention?", Do: setRetention(p, seconds, rules.RetentionSec)}, err
	}, nil
}

// checkRetentionScope keeps a script whose room variable is empty from erasing the whole cluster's history.
func checkRetentionScope(room, period string, given cluster.Consent, allRooms bool) error {
	switch {
	case room != "" && allRooms:
		return problem.Usage("--all-rooms cannot be combined with a room")
	case room == "" && given.Yes && !allRooms && !strings.EqualFold(period, "off"):
		return &problem.Error{Exit: exit.Usage,
			Text: "without a room, this would erase old messages in the whole cluster: nothing was changed",
			Hint: "name a room, or add --all-rooms"}
	}
	return nil
}

// withPeriodHint explains the valid periods if job finds no room, because a word such as "forever" is read as a room.
func withPeriodHint(job cluster.Job) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := job(ctx, s)
		if p, ok := errors.AsType[*problem.Error](err); ok && p.Code == string(chat.NoSuchRoom) {
			p.Hint = "run parley room list to see the rooms. To set a period, pass a number of days, or off to keep everything"
		}
		return r, err
	}
}

// looksLikeRetention reports whether word is intended as a retention period, even an invalid one.
func looksLikeRetention(word string) bool {
	return strings.EqualFold(word, "off") || strings.EqualFold(word, "cluster") ||
		strings.IndexAny(word, "-+.0123456789") == 0
}

// erasureRules fetches the cluster's retention and deletion settings, which any user can read.
func erasureRules(ctx context.Context, s *cluster.Session) (replica.ErasedList, error) {
	reply, err := s.Query(ctx, replica.ListErased{After: math.MaxInt64}, problem.Details{})
	rules, err := requireList(reply.Erased, err)
	if err != nil {
		return replica.ErasedList{}, err
	}
	return *rules, nil
}

func showRetention(room string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		add := func(name string, seconds int64) {
			own := seconds
			if own == 0 {
				own = chat.KeepForever
			}
			r.Add(retentionJSON{V: 1, T: "retention", Conv: name, Seconds: seconds},
				safe.Text(overview.RetentionMessage(name, own)))
		}
		if room != "" {
			c, err := s.Summary(ctx, room)
			add(c.FullName(), c.RetentionSec)
			return r, err
		}
		rules, err := erasureRules(ctx, s)
		if err != nil {
			return r, err
		}
		add("", rules.RetentionSec)
		list, err := s.Conversations(ctx)
		for _, c := range list {
			if chat.IsRoom(c.Name) && c.RetentionSec != rules.RetentionSec {
				add(c.FullName(), c.RetentionSec)
			}
		}
		return r, err
	}
}

func setRetention(p chat.Preview, seconds, clusterSec int64) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		reply, err := s.SubmitAndWait(ctx, chat.SetRetention{Cluster: p.Room == 0, Room: p.Room, Seconds: seconds},
			problem.Details{Room: p.Name})
		out := retentionJSON{V: 1, T: "retention", Conv: p.Name, Seconds: max(seconds, 0), Pos: uint64(reply.Pos.Index)}
		text := safe.Text(overview.RetentionMessage(p.Name, seconds))
		if p.Room != 0 && seconds == 0 {
			out.Seconds = clusterSec
			text += ", which is " + overview.Retention(clusterSec) + "."
		}
		return cluster.CommittedResult(reply, out, text), err
	}
}
