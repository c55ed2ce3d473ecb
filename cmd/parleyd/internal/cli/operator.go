package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// SubmitOperatorCommand submits an operator command to the server that is running in the directory data.
func SubmitOperatorCommand(ctx context.Context, data string, cmd chat.Command) error {
	_, err := SubmitOperatorCommandResult(ctx, data, cmd)
	return err
}

// SubmitOperatorCommandResult is like SubmitOperatorCommand, but also returns the command's result, even if the command
// was rejected.
func SubmitOperatorCommandResult(ctx context.Context, data string, cmd chat.Command) (did chat.Result, err error) {
	err = AskServer(ctx, data, func(ctx context.Context) error {
		did, err = operator.Operate(ctx, data, cmd)
		return err
	})
	return did, err
}

// AskServer runs a call to the server in data with the standard timeout, and adds an exit code and a hint to any error.
func AskServer(ctx context.Context, data string, call func(context.Context) error) error {
	limited, stop := withCommandTimeout(ctx, func() time.Duration { return slowestSync(ctx, data) })
	defer stop()
	return ExplainCallError(ctx, data, call(limited))
}

// ExplainCallError adds an exit code and a hint to the error of a call to the server in data. err may be nil.
func ExplainCallError(ctx context.Context, data string, err error) error {
	if errors.Is(err, operator.ErrNoMajority) {
		if full := explainFullDisks(ctx, data, err); full != nil {
			return full
		}
	}
	var refused *operator.RejectedError
	switch {
	case errors.As(err, &refused) && refused.Code == chat.Code(replica.NoSpace):
		return noSpaceError(data, refused)
	case IsSnapshotOutOfSpace(err):
		return &Error{ExitNo, fmt.Errorf("the disk of %s has no space for a copy of the database", data),
			FullDiskHint(true)}
	case errors.Is(err, operator.ErrNotRunning):
		return explainNotRunning(data, err)
	case errors.Is(err, operator.ErrNotResponding):
		return &Error{ExitNo, err, DirOf(data).frozenRemedy()}
	case errors.As(err, &refused):
		return ExplainRejection(refused)
	case errors.Is(err, operator.ErrBadPassword):
		return err
	case errors.As(err, new(*operator.LevelError)):
		return &Error{ExitNo, err,
			"once all servers run this version, run parleyd upgrade. Older versions cannot join the cluster afterwards"}
	case err != nil:
		return &Error{ExitNo, err, "it is safe to repeat this command. To check the servers, run parleyd status"}
	}
	return nil
}

// explainNotRunning uses ExitNoServer only if the server can be started, because scripts retry after that code.
func explainNotRunning(data string, stopped error) error {
	home, err := serverdir.LoadHome(data)
	switch {
	case err != nil:
		return ExplainDataError(data, err)
	case home.Configuration().Removed(home.ID):
		return ExplainDataError(data, realnet.ErrRemoved)
	}
	return &Error{ExitNoServer, stopped, "start it: " + DirOf(data).StartCommand()}
}

// explainedRejection gives a rejected command a readable message. It wraps the original error, so that callers can
// check its code and provide a more specific message.
type explainedRejection struct {
	refused *operator.RejectedError
	text    string
}

func (e explainedRejection) Error() string { return e.text }

func (e explainedRejection) Unwrap() error { return e.refused }

// ExplainRejection converts the cluster's rejection of a command into a readable error, with a hint where there is one.
func ExplainRejection(err *operator.RejectedError) error {
	switch err.Code {
	case chat.NoSuchUser:
		return &Error{ExitNo, explainedRejection{err, "no account with that name exists"},
			"check the spelling. To see all accounts, run parleyd user list"}
	case chat.RegistrationClosed:
		return &Error{ExitNo, errors.New("registration is closed, so invites don't work"),
			"to allow them, run parleyd set registration invite"}
	case chat.BadInvite:
		return Usage("an invite must allow 1 to %d uses and expire within %d days",
			chat.MaxInviteUses, chat.MaxInviteLifeNs/int64(24*time.Hour))
	case chat.BadReset:
		return Usage("a reset link must expire within %v, or within %v for an unclaimed imported account",
			FormatDuration(time.Duration(chat.MaxResetLifeNs)), FormatDuration(time.Duration(chat.MaxClaimLifeNs)))
	case chat.IsBot:
		return &Error{ExitNo, explainedRejection{err, "bots use a token instead of a password"},
			"to replace its token, run parleyd bot token NAME"}
	case chat.CompanySignIn:
		return &Error{ExitNo,
			explainedRejection{err, "this account uses SSO, so it cannot have a password"},
			"create a one-time sign-in link with parleyd user rescue NAME, or disconnect SSO with parleyd user unlink NAME"}
	case chat.NoProvider:
		return &Error{ExitNo, explainedRejection{err, "SSO is off"},
			"to turn it on, see parleyd sso set --help"}
	case chat.MailOff:
		return &Error{ExitNo, explainedRejection{err, "email is off"}, "to turn it on, see parleyd mail set --help"}
	case chat.TooManyEmails:
		return &Error{ExitNo, explainedRejection{err, "too many emails are waiting to be sent"},
			"check the queue with parleyd status, and try again later"}
	case chat.LinkNeeded:
		return explainedRejection{err,
			"SSO can be required only after an administrator has linked their account in the web app, under Settings > Sign-in methods"}
	case chat.NoPasswords:
		return errors.New("this cluster doesn't use passwords, because it was created with --auth open")
	case chat.TooManyInvites:
		return &Error{ExitNo, fmt.Errorf("the cluster has reached its limit of %d active invites", chat.MaxInvites),
			"list them with parleyd invite list, and revoke one with parleyd invite revoke ID"}
	}
	return err
}

// RejectionCode returns the code with which the cluster rejected a request, or chat.OK if err is not a rejection.
func RejectionCode(err error) chat.Code {
	refused, _ := errors.AsType[*operator.RejectedError](err)
	return cmp.Or(refused, &operator.RejectedError{}).Code
}

// ReadSettings reads the cluster's settings through the server in data. It requires a majority.
func ReadSettings(ctx context.Context, data string) (list []chat.Setting, err error) {
	err = AskServer(ctx, data, func(ctx context.Context) (err error) {
		list, err = operator.ReadSettings(ctx, data)
		return err
	})
	return list, err
}
