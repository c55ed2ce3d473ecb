package verbs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

func userCommand(a *app.App) *cobra.Command {
	cmd := parentCommand(a)
	cmd.Long = `Manage other users' accounts. Only administrators can use these commands. To
check your role, run parley whoami.

A server operator can make someone an administrator with
parleyd user role NAME admin --data DIR.`
	return cmd
}

func suspendCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Suspend NAME, which signs them out everywhere and blocks new sign-ins until you run
parley user resume NAME. Messages sent to them are kept. Their webhooks and the
bots whose tokens they received are paused until then. Their invites, and the
shared invites that they could know, are revoked.

For someone who is leaving the team, use parley user offboard.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runForUser(cmd.Context(), a, list[0], suspendUser)
		},
	}
}

func suspendUser(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		notes := consequences(ctx, s, name, departure.Suspension)
		r, err := changeUser(ctx, s, chat.Suspend{Name: name}, render.AccountJSON{Name: name, State: "suspended"}, "%s is suspended.")
		if err != nil {
			return r, err
		}
		r.Notes = notes
		return withStopped(ctx, s, r, name), nil
	}
}

func resumeCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Reactivate a suspended user. The webhooks and bots that the suspension paused
work again.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runForUser(cmd.Context(), a, list[0], func(name string) cluster.Job {
				return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
					r, err := changeUser(ctx, s, chat.Resume{Name: name}, render.AccountJSON{Name: name, State: "resumed"},
						"%s can sign in again.")
					if err != nil {
						return r, err
					}
					return withListed(s, r, name), nil
				}
			})
		},
	}
}

func releaseNameCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Allow a new account to use the name of a deleted one. Unless registration is
open, such a name is reserved, because colleagues and scripts may still send
private messages to it.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runForUser(cmd.Context(), a, list[0], releaseName)
		},
	}
}

func releaseName(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := changeUser(ctx, s, chat.ReleaseName{Name: name}, render.AccountJSON{Name: name, State: "released"},
			"%s can now be used as the name of a new account.")
		if problem.HasCode(err, string(chat.NameTaken)) {
			p := problem.From(err)
			p.Text = "the account " + name + " still exists"
			p.Hint = "only the name of a deleted account can be released"
		}
		return r, err
	}
}

func resetPasswordCommand(a *app.App) *cobra.Command {
	pw := &passwords{app: a}
	var v revocation
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Set a new password for NAME, sign them out everywhere, and remove their invites
and email address. You are prompted for the password unless you pass
--password-stdin or --password-file. PARLEY_PASSWORD_FILE is ignored, because it
refers to your own password.

To let the user choose a password that only they know, use
parley user reset NAME.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runForUser(cmd.Context(), a, list[0], func(name string) cluster.Job {
				return resetPassword(&v, name, pw)
			})
		},
	}
	pw.flags(cmd.Flags())
	return v.addTo(cmd, false)
}

func resetPassword(v *revocation, name string, pw *passwords) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		policy, err := s.Policy(ctx)
		if err != nil {
			return r, err
		}
		if policy.OpenAuth {
			return r, &problem.Error{Exit: exit.Refused, Text: "this cluster does not use passwords"}
		}
		password, err := pw.forOther(ctx, name, policy)
		if err != nil {
			return r, err
		}
		return v.job(name, func(keep chat.Keep) cluster.Job {
			return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
				return changeUser(ctx, s, chat.ResetPassword{Name: name, Keep: keep},
					render.AccountJSON{Name: name, State: "password reset"},
					"Changed %s's password and signed them out everywhere.", "", password)
			}
		})(ctx, s)
	}
}

// runForUser runs the job for another user's account as a one-shot command. It validates the name before connecting.
func runForUser(ctx context.Context, a *app.App, name string, job func(name string) cluster.Job) error {
	if name = strings.TrimPrefix(name, "@"); !format.ValidName(name) {
		return problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: name}).Local()
	}
	err := runSingle(ctx, a, job(name))
	if p := (*problem.Error)(nil); errors.As(err, &p) && p.Code == string(chat.Yourself) {
		p.Hint = "ask another administrator, or run parley passwd to change your own password"
	}
	return err
}

// changeUser submits an administrator's command on an account. Its result is the given object with --json, and
// otherwise text, with the account's name in place of %s.
func changeUser(
	ctx context.Context, s *cluster.Session, cmd chat.Command, out render.AccountJSON, text string, passwords ...string,
) (r cluster.JobResult, _ error) {
	reply, err := administer(ctx, s, cmd, problem.Details{Name: out.Name}, passwords...)
	out.V = 1
	out.T = "account"
	out.UID = uint64(reply.Result.UID)
	r.Add(out, fmt.Sprintf(text, out.Name))
	r.Stopped = reply.Stopped
	return r, err
}

// administer is Session.SubmitAndWait for administrators' commands. It first checks that the account is an administrator, so
// that a member's command is never queued in the outbox.
func administer(
	ctx context.Context, s *cluster.Session, cmd chat.Command, d problem.Details, passwords ...string,
) (replica.Reply, error) {
	me, err := s.Identity(ctx)
	if err != nil {
		return replica.Reply{}, err
	}
	if !me.Admin {
		return replica.Reply{}, problem.Refusal(session.Rejected, string(chat.NotAdmin), d)
	}
	return s.SubmitAndWait(ctx, cmd, d, passwords...)
}
