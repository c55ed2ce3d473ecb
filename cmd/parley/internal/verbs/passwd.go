package verbs

import (
	"context"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// passwordChange holds the options of "parley passwd" and \passwd.
type passwordChange struct {
	*revocation
	keepDevices bool
}

func passwdCommand(a *app.App) *cobra.Command {
	pw := &passwords{app: a}
	o := passwordChange{revocation: &revocation{setsPassword: true}}
	var proof cluster.Proof
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Change your password and sign out your other devices. With --password-stdin or
--password-file, provide two lines: the current password, then the new password.
If your account uses 2FA, you may also need a code.

An email address that another device added is removed, because it could reset
the new password. At a terminal, you are shown the address and everything else
that would stop, and are asked whether to keep them.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runSingle(cmd.Context(), a, func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
				current, next, err := readPasswordChange(ctx, s, pw)
				if err == nil {
					err = o.ask(ctx, s)
				}
				if err != nil {
					return r, err
				}
				err = withSecondFactor(ctx, s, current, proof, func() (err error) {
					r, err = o.change(current, next)(ctx, s)
					return err
				})
				return r, err
			})
		},
	}
	pw.flags(cmd.Flags())
	proofFlags(cmd, &proof)
	cmd.Flags().BoolVar(&o.keepDevices, "keep-devices", false, "keep your other devices signed in")
	return o.addTo(cmd, true)
}

func handlePasswdLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words, v := cutKeepFlags(c.Rest)
	words, keepDevices := cutFlag(words, "--keep-devices")
	if len(words) > 0 { // don't repeat the words, which may be a password
		return d.Invalid(`\passwd …`, `usage: \passwd [--keep-devices] [--keep-created] [--keep-email]`)
	}
	v.setsPassword = true
	return v.askInLineMode(d, func(d *linemode.Dialogue) []linemode.Action {
		return d.ChangePassword(passwordChange{v, keepDevices}.change)
	})
}

func readPasswordChange(ctx context.Context, s *cluster.Session, pw *passwords) (current, next string, _ error) {
	policy, err := s.Policy(ctx)
	if err != nil {
		return "", "", err
	}
	if policy.OpenAuth {
		return "", "", &problem.Error{Exit: exit.Refused, Text: "this cluster does not use passwords"}
	}
	if isLinked(ctx, s, policy) {
		return "", "", &problem.Error{Exit: exit.Refused, Code: string(chat.CompanySignIn),
			Text: "this account uses SSO and has no password", Hint: "change your password at your SSO provider"}
	}
	if current, err = pw.next(ctx, "Present password: ", false); err != nil {
		return "", "", err
	}
	next, err = pw.new(ctx, "New password: ", policy)
	return current, next, err
}

// change returns the job that changes the password.
func (o passwordChange) change(current, next string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := o.job("", o.submit(current, next))(ctx, s)
		if err == nil && r.Failed == nil {
			r.Notes = append(r.Notes, s.ResetAddressNotes(ctx)...)
		}
		return r, err
	}
}

func (o passwordChange) submit(current, next string) revoker {
	return func(keep chat.Keep) cluster.Job {
		return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
			others := countOtherDevices(ctx, s)
			cmd := chat.Passwd{CloseOthers: !o.keepDevices, Keep: keep}
			reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{}, current, next)
			if err != nil {
				return r, err
			}
			r.Stopped = reply.Stopped
			r.Add(s.AccountObject("password changed", 0), "Password changed.")
			if others > 0 && cmd.CloseOthers {
				r.Notes = []string{"signed out " + format.Count(others, "other device") + "; sign in there with the new password"}
			}
			return r, nil
		}
	}
}

// countOtherDevices returns the number of the account's other devices, or 0 if the lookup fails.
func countOtherDevices(ctx context.Context, s *cluster.Session) int {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	list, err := queryDevices(ctx, s, "")
	if err != nil {
		return 0
	}
	return len(list.Devices) - 1
}
