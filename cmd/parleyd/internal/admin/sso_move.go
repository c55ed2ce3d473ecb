package admin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/shell"
)

// This file handles the effect on linked accounts when the issuer is changed or removed.

// apply submits the new provider configuration. It asks for confirmation first if the change would lock users out.
func (f *ssoSetFlags) apply(ctx context.Context, old, next chat.Provider, lockedOut []string) error {
	replacesIssuer := old.Issuer != "" && next.Issuer != old.Issuer
	switch from := strings.TrimSpace(f.movedFrom); {
	case !f.flags.Changed("moved-from"):
	case from == "" || from == next.Issuer:
		return cli.Usage("--moved-from must be the previous issuer, and --issuer the new one")
	case replacesIssuer && from != old.Issuer:
		return cli.Usage("--moved-from is %q, but the current issuer is %s", from, old.Issuer)
	default:
		// Moving to a new issuer URL keeps accounts linked to their SSO identities, so only stricter access rules can
		// lock users out.
		old.Issuer = next.Issuer
		if err := f.confirmChange(ctx, old, next, lockedOut); err != nil {
			return err
		}
		return f.moveIssuer(ctx, chat.MoveProvider{Provider: next, From: from})
	}
	if replacesIssuer {
		fmt.Fprintf(f.io.Err,
			"Changing the issuer unlinks all accounts. If the same provider has moved and kept its subject IDs, pass --moved-from %s\n",
			shell.Word(old.Issuer))
		if err := f.checkRequirement(ctx); err != nil {
			return err
		}
	}
	if err := f.confirmChange(ctx, old, next, lockedOut); err != nil {
		return err
	}
	return cli.SubmitOperatorCommand(ctx, f.data, chat.SetProvider{Provider: next})
}

func (f *ssoSetFlags) moveIssuer(ctx context.Context, cmd chat.MoveProvider) error {
	did, err := cli.SubmitOperatorCommandResult(ctx, f.data, cmd)
	if err != nil {
		return err
	}
	if did.Seq > 0 {
		fmt.Fprintf(f.io.Err, "Moved %s to %s. Each user must sign in again within a day.\n",
			overview.Count(did.Seq, "link"), cmd.Provider.Issuer)
	}
	if did.Queued > 0 {
		fmt.Fprintf(f.io.Err,
			"warning: %s cannot be moved, because the user has a second account at the new issuer.\nUnlink each second account, and then repeat this command: %s\n",
			overview.Count(did.Queued, "link"), cli.DirOf(f.data).Command("parleyd user unlink NAME"))
	}
	if did.Seq+did.Queued == 0 {
		fmt.Fprintf(f.io.Err,
			"No account is linked to %q: the links have already been moved, or the previous issuer was different.\n",
			cmd.From)
	}
	return nil
}

// checkRequirement explains how users get back in if SSO is required and the issuer is replaced.
func (f *ssoFlags) checkRequirement(ctx context.Context) error {
	if required, err := f.isRequired(ctx); !required {
		return err
	}
	fmt.Fprintf(f.io.Err, "SSO stays required, so passwords and passkeys still don't sign users in.\n"+
		"If an administrator is locked out: %s\n", cli.DirOf(f.data).Command("parleyd user rescue NAME"))
	return nil
}

// warnOfPasswords warns, if SSO is currently required, that turning it off re-enables passwords.
func (f *ssoFlags) warnOfPasswords(ctx context.Context) error {
	required, err := f.isRequired(ctx)
	if required {
		fmt.Fprintf(f.io.Err,
			"warning: this sets company-sign-in to optional, so passwords and passkeys sign people in again.\nTo require SSO again once an administrator has linked their account: %s\n",
			cli.DirOf(f.data).Command("parleyd set company-sign-in required"))
	}
	return err
}

func (f *ssoFlags) isRequired(ctx context.Context) (bool, error) {
	settings, err := cli.ReadSettings(ctx, f.data)
	return slices.ContainsFunc(settings, func(s chat.Setting) bool {
		return s.Name == "company-sign-in" && s.Value == "required"
	}), err
}
