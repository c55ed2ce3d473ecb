package verbs

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
)

// cleanedJSON is the JSON output of "room clean" and "room leave-all".
type cleanedJSON struct {
	V           int    `json:"v"`
	T           string `json:"t"`
	Rooms       uint64 `json:"rooms"`       // number of rooms archived
	Memberships uint64 `json:"memberships"` // number of memberships removed
	Pos         uint64 `json:"pos"`
	// Spared is the number of group DMs and private rooms that kept their members.
	Spared uint64 `json:"spared,omitempty"`
}

func cleanRoomsCommand(a *app.App) *cobra.Command {
	var deleted, abandoned, spam, yes bool
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Archive all rooms created by NAME, even if that account has been deleted.
Members who were invited by NAME and never posted are removed from those rooms.
No messages are deleted. To undo this, you must unarchive each room and invite
its members again.

Group DMs stay open and private rooms keep their members unless you pass --spam.
For a departing colleague, use parley user offboard instead.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			name, err := nameOrFlag(cmd, list, abandoned, "--abandoned")
			if err != nil {
				return err
			}
			if !yes {
				return &problem.Error{Exit: exit.Usage, Text: "this needs confirmation, because each room would have to be restored separately",
					Hint: "add --yes to confirm"}
			}
			return runSingle(cmd.Context(), a, repeatUntilUnchanged(chat.CleanRooms{Name: name, Deleted: deleted,
				Spam: spam}, name, overview.SkippedNote, func(did cleanedJSON) string {
				return fmt.Sprintf("Archived %s and removed %s.",
					format.Count(did.Rooms, "room"), format.Count(did.Memberships, "membership"))
			}))
		},
	}
	cmd.Flags().BoolVar(&deleted, "deleted", false,
		"select the deleted accounts called NAME, even if the name has been reused")
	cmd.Flags().BoolVar(&abandoned, "abandoned", false,
		"instead of NAME, select rooms with no members whose creator is deleted or unknown")
	cmd.Flags().BoolVar(&spam, "spam", false, overview.SpamUsage)
	cmd.Flags().BoolVar(&yes, "yes", false, "confirm the operation, which is hard to undo")
	return cmd
}

func leaveRoomsCommand(a *app.App) *cobra.Command {
	var archived bool
	var given cluster.Consent
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Leave all rooms that NAME invited you to, even if that account has been deleted.
You stay in group DMs and in rooms where you have posted.

To rejoin a private room you need a new invitation, and you may not regain
access to its history. Use parley block NAME to prevent further invitations.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			name, err := nameOrFlag(cmd, list, archived, "--archived")
			if err != nil {
				return err
			}
			leave := repeatUntilUnchanged(chat.LeaveRooms{InvitedBy: name}, name, stayedNote, func(did cleanedJSON) string {
				return fmt.Sprintf("You have left %s.", format.Count(did.Memberships, "room"))
			})
			return runPlan(cmd.Context(), a, planLeavingAll(archived, leave), given)
		},
	}
	cmd.Flags().BoolVar(&archived, "archived", false, "instead of NAME, select archived rooms where you never posted")
	cmd.Flags().BoolVar(&given.Yes, "yes", false, "confirm that private rooms may lose their last member")
	return cmd
}

func stayedNote(groups uint64) string {
	return "you stay in " + format.Count(groups, "group") +
		", because leaving would close a group DM for everyone. You can mute it instead"
}

// nameOrFlag returns the account name argument, or "" if the flag is set instead. Exactly one of the two is required.
func nameOrFlag(cmd *cobra.Command, list []string, set bool, flag string) (string, error) {
	name := strings.TrimPrefix(strings.Join(list, ""), "@")
	switch {
	case set == (len(list) > 0):
		return "", &problem.Error{Exit: exit.Usage, Text: "pass either a NAME or " + flag,
			Hint: helpHint(cmd)}
	case !set && !format.ValidName(name):
		return "", problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: name}).Local()
	}
	return name, nil
}

// repeatUntilUnchanged returns a job that resubmits a room clean-up command until it changes nothing, and reports the
// totals.
func repeatUntilUnchanged(cmd chat.Command, name string, spared func(uint64) string, words func(cleanedJSON) string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		did := cleanedJSON{V: 1, T: "cleaned"}
		for {
			reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{Name: name})
			if err != nil {
				return cluster.JobResult{}, err
			}
			r := &reply.Result
			did.Rooms += r.Seq
			did.Memberships += r.Discarded
			did.Pos = uint64(reply.Pos.Index)
			did.Spared = r.Queued
			if r.Seq+r.Discarded == 0 {
				result := cluster.CommittedResult(reply, did, words(did))
				if did.Spared > 0 {
					result.Notes = []string{spared(did.Spared)}
				}
				return result, nil
			}
		}
	}
}
