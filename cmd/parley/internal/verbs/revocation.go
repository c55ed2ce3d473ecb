package verbs

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/departure"
)

// A command that revokes access to an account also stops what an intruder may have created with it. This file wraps
// such commands so that they pass on the user's opt-outs and list what has stopped. revocation_review.go asks users
// about their own account.

// revocation holds the opt-outs of one command that revokes access.
type revocation struct {
	flags        departure.KeepFlags
	setsPassword bool
	device       string // as the user typed it, if the command signs out devices
}

// revoker returns the job that revokes access. keep is the value for the command's Keep field.
type revoker func(keep chat.Keep) cluster.Job

// addTo adds the flags and their help to cmd. withEmail is false if the command can't keep an email address.
func (v *revocation) addTo(cmd *cobra.Command, withEmail bool) *cobra.Command {
	v.flags.Add(cmd.Flags(), withEmail)
	cmd.Long += "\n\n" + departure.RevocationHelp
	return cmd
}

// cutKeepFlags removes the flags from a line-mode command and returns the other words.
func cutKeepFlags(line string) ([]string, *revocation) {
	v := &revocation{}
	words := strings.Fields(line)
	words, v.flags.Created = cutFlag(words, "--"+departure.KeepCreatedFlag)
	words, v.flags.Email = cutFlag(words, "--"+departure.KeepEmailFlag)
	return words, v
}

// job returns the job that revokes access to the named account, or to the user's own if name is empty.
func (v *revocation) job(name string, revoke revoker) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		keep := v.flags.Keep()
		r, err := revoke(keep)(ctx, s)
		switch {
		case isOutcomeUnknown(err):
			return cluster.JobResult{Failed: err, Notes: unconfirmedNotes(keep)}, nil
		case err != nil:
			return r, err
		case r.Failed != nil:
			r.Notes = append(r.Notes, unconfirmedNotes(keep)...)
			return r, nil
		}
		return withStopped(ctx, s, r, cmp.Or(name, s.Profile.Device.Account)), nil
	}
}

// unconfirmedNotes says what will happen if a revocation whose outcome is unknown takes effect.
func unconfirmedNotes(keep chat.Keep) []string {
	if keep&chat.KeepCreated != 0 {
		return nil
	}
	return []string{"once this change is confirmed, it may also pause webhooks and bots. Their owners are told"}
}

// withStopped adds to a result what its command has stopped or resumed for the named account.
func withStopped(ctx context.Context, s *cluster.Session, r cluster.JobResult, name string) cluster.JobResult {
	return withEffects(s, r, effectsOf(ctx, s, r.Stopped, name))
}

// withListed is withStopped for a command that usually stops nothing, so that a response without a list needs no note.
func withListed(s *cluster.Session, r cluster.JobResult, name string) cluster.JobResult {
	if r.Stopped == nil {
		return r
	}
	return withEffects(s, r, departure.Effects(r.Stopped, name, parleyCommandLine))
}

func effectsOf(ctx context.Context, s *cluster.Session, list *chat.StopList, name string) departure.RevocationEffects {
	if list == nil {
		return departure.CurrentEffects(s.Belongings(ctx, name), name, parleyCommandLine)
	}
	return departure.Effects(list, name, parleyCommandLine)
}

func withEffects(s *cluster.Session, r cluster.JobResult, stopped departure.RevocationEffects) cluster.JobResult {
	if stopped.IsZero() {
		return r
	}
	if len(r.Lines) > 0 {
		r.Lines[0].Object = stoppedJSON{r.Lines[0].Object, stopped}
	}
	notes := safeLines([]string{s.Complete(strings.Join(stopped.Notes(), "\n"))})
	if s.Settings.Quiet && !s.Settings.JSON { // a team's alerts must never stop silently
		fmt.Fprintln(s.Stderr, "parley: "+strings.Join(notes, "\nparley: "))
	} else {
		r.Notes = append(r.Notes, notes...)
	}
	return r
}

// stoppedJSON is a command's JSON object with the additional field "stopped".
type stoppedJSON struct {
	object  any
	stopped departure.RevocationEffects
}

func (j stoppedJSON) MarshalJSON() ([]byte, error) {
	object, err := json.Marshal(j.object)
	if err != nil {
		return nil, err
	}
	stopped, err := json.Marshal(j.stopped)
	return slices.Concat(object[:len(object)-1], []byte(`,"stopped":`), stopped, []byte("}")), err
}
