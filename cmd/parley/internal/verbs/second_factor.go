package verbs

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/auth/totp"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

type factorJSON struct {
	V     int      `json:"v"`
	T     string   `json:"t"`
	Kind  string   `json:"kind"` // app, passkey or recovery
	ID    uint64   `json:"id,omitempty"`
	Name  string   `json:"name,omitempty"`
	Host  string   `json:"host,omitempty"`
	Added string   `json:"added,omitempty"`
	Used  string   `json:"used,omitempty"`
	Left  *int     `json:"left,omitempty"`
	Codes []string `json:"codes,omitempty"`
}

func listFactorsCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listFactors) },
	}
}

func queryFactors(ctx context.Context, s *cluster.Session) (*chat.FactorList, error) {
	reply, err := s.Query(ctx, replica.ListFactors{}, problem.Details{})
	return requireList(reply.Factors, err)
}

func listFactors(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	l, err := queryFactors(ctx, s)
	if err != nil || !l.IsOn() {
		return cluster.JobResult{Notes: []string{s.Complete(
			s.Complete("2FA is not set up. Run parley factor add to add an authenticator app."),
		)}}, err
	}
	for _, f := range l.List {
		j := factorJSON{V: 1, T: "factor", Kind: "app", ID: f.ID, Name: f.Name, Host: f.Host,
			Added: render.TimeJSON(f.Added)}
		what := "authenticator app"
		used := "not used yet"
		if f.Passkey {
			j.Kind = "passkey"
			what = fmt.Sprintf("passkey %q for %s", f.Name, f.Host)
		}
		if f.Used != 0 {
			j.Used = render.TimeJSON(f.Used)
			used = "last used " + format.Day(f.Used)
		}
		r.Add(j, safe.Text(fmt.Sprintf("%d  %s, added %s, %s", f.ID, what, format.Day(f.Added), used)))
	}
	r.Add(factorJSON{V: 1, T: "factor", Kind: "recovery", Left: &l.Recovery},
		fmt.Sprintf("recovery codes left: %d", l.Recovery))
	if len(l.List) == 0 {
		r.Notes = []string{s.Complete(`Signing in needs a recovery code until you add an app with "parley factor add".`)}
	}
	return r, nil
}

func addFactorCommand(a *app.App) *cobra.Command {
	return reauthCommand(a, 0, `Add an authenticator app, or replace your current app. The command prints a
setup key, asks for the first code from the app, and then prints ten new
recovery codes. After that, you need a code to sign in. If this turns 2FA on,
your other devices are signed out. To add a passkey, use the web app.`, addAuthenticatorApp)
}

func addAuthenticatorApp(ctx context.Context, s *cluster.Session, p *reauthenticator, _ []string) (r cluster.JobResult, _ error) {
	// Try the command without an authenticator key first. It must fail with BadProof, and any other error is then
	// reported before the user scans a key.
	if err := addFactor(ctx, s, p, cluster.Proof{}); !problem.HasCode(err, string(chat.BadProof)) {
		return r, err
	}
	before, err := queryFactors(ctx, s)
	if err != nil {
		return r, err
	}
	proof, err := askCode(ctx, s, s.NewAuthenticator(ctx, s.Profile.Device.Account))
	if err != nil {
		return r, err
	}
	c := cluster.Login{Proof: proof}
	if err := withCodes(ctx, s, &c, func() error { return addFactor(ctx, s, p, c.Proof) }); err != nil {
		return r, err
	}
	r = recoveryResult(s, proof.Enrolment.Recovery)
	if before.IsOn() {
		r.Notes = []string{
			s.Complete("Authenticator app added. Your other devices are still signed in; run parley device end others to sign them out."),
		}
		return r, nil
	}
	r.Notes = []string{"Authenticator app added. Your other devices are signed out, and need a code to sign in again."}
	return r, nil
}

func addFactor(ctx context.Context, s *cluster.Session, p *reauthenticator, proof cluster.Proof) error {
	return p.retryWithReauth(ctx, s, func() error {
		_, err := s.AwaitWith(ctx, client.Request{Command: chat.AddFactor{}}, problem.Details{}, "", proof)
		return err
	})
}

// recoveryResult builds the result that lists new recovery codes. Its Pos is zero so that --quiet still prints them.
func recoveryResult(s *cluster.Session, codes []string) (r cluster.JobResult) {
	s.Note(render.RecoveryNote)
	r.Add(factorJSON{V: 1, T: "factor", Kind: "recovery", Left: new(len(codes)), Codes: codes},
		strings.Join(codes, "\n"))
	return r
}

func renewRecoveryCommand(a *app.App) *cobra.Command {
	return reauthCommand(a, 0, "Generate ten new recovery codes. Your previous codes stop working.", renewRecovery)
}

func renewRecovery(ctx context.Context, s *cluster.Session, p *reauthenticator, _ []string) (r cluster.JobResult, _ error) {
	if l, err := queryFactors(ctx, s); err != nil {
		return r, err
	} else if len(l.List) == 0 {
		return r, &problem.Error{Exit: exit.Refused,
			Text: "you have no recovery codes because 2FA is not set up", Hint: "parley factor add"}
	}
	e := &totp.Enrolment{Recovery: totp.NewRecovery()}
	if err := addFactor(ctx, s, p, cluster.Proof{Enrolment: e}); err != nil {
		return r, err
	}
	return recoveryResult(s, e.Recovery), nil
}

func removeFactorCommand(a *app.App) *cobra.Command {
	return reauthCommand(a, 1, `Remove your authenticator app or a passkey, using an ID from parley factor list.
Removing the last one also deletes your recovery codes, and you can then sign in
with just your password.`, removeFactor)
}

func removeFactor(ctx context.Context, s *cluster.Session, p *reauthenticator, list []string) (r cluster.JobResult, _ error) {
	l, err := queryFactors(ctx, s)
	if err != nil {
		return r, err
	}
	id, _ := strconv.ParseUint(list[0], 10, 64)
	// Check the ID first, so that the user doesn't use up a 2FA code on a command that will fail.
	if !slices.ContainsFunc(l.List, func(f chat.Factor) bool { return f.ID == id }) {
		return r, problem.Refusal(0, string(chat.NoSuchFactor), problem.Details{}).Local()
	}
	err = p.retryWithReauth(ctx, s, func() error {
		reply, err := s.SubmitAndWait(ctx, chat.RemoveFactor{ID: id}, problem.Details{})
		r = cluster.CommittedResult(reply, s.AccountObject("factor removed", 0), "Removed.")
		return err
	})
	if problem.HasCode(err, string(chat.FactorNeeded)) {
		refusal := problem.From(err)
		refusal.Text = "you cannot remove your last 2FA method because this team requires 2FA"
		refusal.Hint = "parley factor add replaces an app"
	}
	return r, err
}

// reauthUserCommand is like reauthCommand, for an administrator's command on the account NAME.
func reauthUserCommand(a *app.App, long string, job func(p *reauthenticator, name string) cluster.Job) *cobra.Command {
	return reauthCommand(a, 1, long, func(
		ctx context.Context, s *cluster.Session, p *reauthenticator, list []string,
	) (cluster.JobResult, error) {
		return withUserName(list[0], func(name string) cluster.Job { return job(p, name) })(ctx, s)
	})
}

// administer submits an administrator's command, reauthenticating if necessary. state and text describe the account
// afterwards, in JSON and in human-readable output.
func (p *reauthenticator) administer(
	ctx context.Context, s *cluster.Session, cmd chat.Command, name, state, text string,
) (cluster.JobResult, error) {
	var reply replica.Reply
	err := p.retryWithReauth(ctx, s, func() (err error) {
		reply, err = administer(ctx, s, cmd, problem.Details{Name: name})
		return err
	})
	return cluster.CommittedResult(reply, render.AccountJSON{V: 1, T: "account", Name: name, UID: uint64(reply.Result.UID),
		State: state}, text), err
}

func resetFactorsCommand(a *app.App) *cobra.Command {
	var v revocation
	return v.addTo(reauthUserCommand(a, overview.ResetFactorsHelp, func(p *reauthenticator, name string) cluster.Job {
		return v.job(name, func(keep chat.Keep) cluster.Job { return resetFactors(p, name, keep) })
	}), true)
}

func resetFactors(p *reauthenticator, name string, keep chat.Keep) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := p.administer(ctx, s, chat.ResetFactors{Name: name}, name, "factors reset",
			"Reset "+name+"'s 2FA and signed them out everywhere.")
		if problem.HasCode(err, string(chat.Yourself)) {
			problem.From(err).Hint = "parley factor add replaces your own app, and takes a recovery code; or ask another administrator"
		}
		if err != nil {
			return r, err
		}
		reply, err := s.SubmitAndWait(ctx, chat.EndDevices{Name: name, All: true, Keep: keep}, problem.Details{Name: name})
		r.Stopped = reply.Stopped
		return r, err
	}
}

const unlinkHelp = `Unlink NAME from their SSO identity and sign them out everywhere. To choose a
password or link another SSO identity, they need a link from
parley user reset NAME. Their scheduled messages are held for review, and their
webhooks and bots are paused.`

func unlinkCommand(a *app.App) *cobra.Command { return reauthUserCommand(a, unlinkHelp, unlink) }

func unlink(p *reauthenticator, name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := p.administer(ctx, s, chat.Unlink{Name: name}, name, "unlinked", "Unlinked "+name+" from SSO.")
		if err != nil {
			return r, err
		}
		return withStopped(ctx, s, r, name), nil
	}
}
