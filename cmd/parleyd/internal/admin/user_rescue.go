package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/realnet"
	"parley/realnet/trust"
)

const rescueHelp = `Create a link that signs in one device without a password, SSO or 2FA. Use it when the SSO provider
is down or the last administrator has lost their phone. The account's credentials do not change.

The audit log records both the creation and the use of the link.`

func (f *userFlags) createRescueLink(ctx context.Context, args []string) error {
	name := args[0]
	life := time.Duration(f.rescueLifetime)
	if life > time.Duration(chat.MaxRescueLifeNs) {
		return cli.Usage("--expires must be at most %v", trust.Lifetime(chat.MaxRescueLifeNs))
	}
	p, _, err := readProvider(ctx, f.data)
	if err != nil {
		return err
	}
	code, reset := trust.NewReset(name, life)
	link, err := f.createLink(ctx, name, code, openid.OptionsOf(p).Page,
		chat.CreateRescue{Name: name, Hash: reset.Hash, LifeNs: int64(life)})
	if err != nil {
		return err
	}
	return f.printLink(name, strings.Replace(link, "/reset#", "/rescue#", 1), f.rescueLifetime,
		fmt.Sprintf("this sign-in link for %s works once and expires in %v. Share it privately, because it bypasses SSO and 2FA. Its use is recorded in the audit log",
			name, cli.FormatDuration(life)))
}

// createLink submits the command that registers a secret code for a password reset or rescue link, and returns the link
// to give to the user.
func (f *userFlags) createLink(
	ctx context.Context, name string, code []byte, page string, create chat.Command,
) (string, error) {
	did, err := cli.SubmitOperatorCommandResult(ctx, f.data, create)
	if did.Code == chat.Suspended {
		return "", cli.Fail(cli.ExitNo, fmt.Errorf("%s is suspended", name), "first run parleyd user resume "+name)
	} else if err != nil {
		return "", err
	}
	if did.Recreated != 0 {
		f.warnOfReusedName(name, did.Recreated)
	}
	link, err := linkFormatter(ctx, f.data, page)
	if err != nil {
		return "", err
	}
	return link(name, code), nil
}

func (f *userFlags) printLink(name, link string, life trust.Lifetime, note string) error {
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "name": name, "link": link,
			"expires_in_ms": time.Duration(life).Milliseconds()})
	}
	fmt.Fprintln(f.io.Err, "parleyd:", note)
	_, err := fmt.Fprintln(f.io.Out, link)
	return err
}

// linkFormatter returns a function that formats reset links. The links point to the web app's HTTPS URL if there is
// one, and otherwise to fallback, which may be on loopback. If there is neither, they use the form that works without
// the web app.
func linkFormatter(ctx context.Context, data, fallback string) (func(name string, code []byte) string, error) {
	keys, err := realnet.ReadKeys(data)
	if err != nil {
		return nil, cli.ExplainDataError(data, err)
	}
	in := keys.Invitation(nil)
	page := status.FirstWebURL(ctx, keys, in.Servers[:len(in.Keys)], "https://", 5*time.Second)
	return func(name string, code []byte) string {
		link := trust.ResetLink{Invitation: cli.Invitation(keys, code), Name: name}
		if page == "" && fallback != "" {
			return fallback + strings.TrimPrefix(link.Text("https://"), "https://")
		}
		return link.Text(page)
	}, nil
}

func (f *userFlags) unlink(ctx context.Context, args []string) error {
	_, stopped, err := changeAccess(ctx, f.data, args[0], chat.Unlink{Name: args[0]})
	if err != nil {
		return err
	}
	state := "is no longer linked to an SSO identity. To let them link one or choose a password: " +
		f.commandHint("user reset "+args[0])
	return f.printChange(args[0], state, stopped)
}
