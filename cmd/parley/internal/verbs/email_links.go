package verbs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/invites"
	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// This file sends invites and password reset links by email.

type emailedJSON struct {
	V         int    `json:"v"`
	T         string `json:"t"`
	Address   string `json:"address,omitempty"`
	Name      string `json:"name,omitempty"`
	ExpiresMs int64  `json:"expires_in_ms,omitempty"`
}

// emailInvites sends a copy of invite to each address. It validates all addresses first and stops at the first error.
func emailInvites(invite chat.MailInvite, list ...string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		addresses, err := distinctAddresses(list)
		if err != nil {
			return r, err
		}
		var accounts []chat.Account
		var known replica.InviteList
		if invite.Name == "" { // a personal invite replaces the account's earlier one
			// A failure only loses the warnings, and sending the invite reports its cause.
			accounts, _ = fetchAccounts(ctx, s)
			known, _ = fetchInviteList(ctx, s)
		}
		for _, address := range addresses {
			invite.Address = address
			reply, err := administer(ctx, s, invite, problem.Details{Name: invite.Name, Invite: true})
			if err != nil {
				r.Failed = explainInviteRefusal(err, invite.Name)
				break
			}
			r.Pos = uint64(reply.Pos.Index)
			r.Add(emailedJSON{1, "email_invite", address, invite.Name, time.Duration(invite.LifeNs).Milliseconds()},
				"Sending an invite to "+address+".")
			r.Notes = append(r.Notes, invites.KnownAddressWarnings(address, accounts, invites.All(known))...)
		}
		return r, nil
	}
}

func distinctAddresses(list []string) (addresses []string, _ error) {
	seen := map[string]bool{}
	for _, text := range list {
		address, err := parseAddress(text)
		if err != nil {
			return nil, err
		}
		if key := strings.ToLower(address); !seen[key] {
			seen[key] = true
			addresses = append(addresses, address)
		}
	}
	return addresses, nil
}

func explainInviteRefusal(err error, name string) error {
	switch {
	case name == "":
		return err
	case problem.HasCode(err, string(chat.NotAllowed)):
		p := problem.From(err)
		p.Text = "--email works only for an imported account that has not been claimed"
		p.Hint = "omit --email and send the link privately"
		return p
	}
	return explainResetRefusal(err, name)
}

// requestResetEmail submits the web app's "Forgot your password?" form, which needs no device.
func requestResetEmail(ctx context.Context, a *app.App, who string) error {
	who = strings.TrimPrefix(strings.TrimSpace(who), "@")
	if !format.ValidName(who) && chat.CheckEmail(who) != nil {
		return &problem.Error{Exit: exit.Data, Text: fmt.Sprintf("%q is not an account name or an email address", who)}
	}
	server, err := a.AnyServer(ctx)
	if err != nil {
		return err
	}
	const otherwise = "ask an administrator for a reset link"
	if !server.Policy.MailResets {
		return &problem.Error{Exit: exit.Refused, Code: string(chat.MailOff),
			Text: "password resets by email are turned off", Hint: otherwise}
	}
	visitor, err := a.Dial(a.ClientConfig())
	if err != nil {
		return err
	}
	defer visitor.Close()
	failure := &problem.Error{Exit: exit.Refused, Hint: "try the web app, or " + otherwise}
	why := "no server has a web address that this machine can reach"
	for _, server := range append(visitor.Status(ctx), server) {
		if !hasReachableWebApp(server) {
			continue
		}
		status, err := postToWebApp(ctx, server.Page, "/api/forgot", map[string]any{"name": who}, a.Settings.Timeout)
		if err != nil || status >= http.StatusInternalServerError { // this server may recover
			failure.Exit = exit.NotApplied
		}
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			why = err.Error()
		case status == http.StatusTooManyRequests:
			return problem.Refusal(0, string(chat.TooManyEmails), problem.Details{}).Local()
		case status != http.StatusOK:
			why = fmt.Sprintf("%s returned HTTP status %d", server.Page, status)
		default:
			a.ShowDone(emailedJSON{V: 1, T: "reset_request", Name: who},
				"If that account has a confirmed email address, a reset link is on its way.")
			a.Note("open the link within an hour, or paste it into parley reset")
			return nil
		}
	}
	failure.Text = "cannot request a reset link: " + why
	return failure
}

// hasReachableWebApp reports whether this machine can expect to reach the server's web app, judging by its URL. Plain
// HTTP is served only on loopback, so it is unreachable from another machine.
func hasReachableWebApp(server client.ServerStatus) bool {
	isLocal := func(hostPort string) bool {
		host := (&url.URL{Host: hostPort}).Hostname()
		ip, _ := netip.ParseAddr(host)
		return host == "localhost" || ip.IsLoopback()
	}
	page, err := url.Parse(server.Page)
	return err == nil && (page.Scheme == "https" || (isLocal(page.Host) && isLocal(server.Address)))
}

// postToWebApp sends a request that needs no device to the web app at the URL page.
func postToWebApp(
	ctx context.Context, page, path string, fields map[string]any, timeout time.Duration,
) (status int, _ error) {
	body, _ := json.Marshal(fields) // the fields are strings and bytes
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, page+path, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Close = true
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Origin", page)
	web := http.Client{Timeout: timeout, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // a proxy's sign-in page would look like success
	}}
	response, err := web.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	return response.StatusCode, nil
}
