// Package exposure warns operators when a cluster has a public web app and its settings let anyone get an account.
package exposure

import (
	"net/netip"
	"net/url"
	"strings"

	"parley/core/chat"
)

// Warning explains how anyone can gain access to the cluster and how to prevent it. It returns "" if the settings
// restrict access, or if webURL, the address of the web app, is empty or local.
func Warning(webURL string, s chat.Settings) string {
	switch {
	case !isPublic(webURL):
		return ""
	case s.OpenAuth:
		return "anyone who can reach " + webURL +
			" can sign in to any account without a password, because the cluster was " +
			"created with --auth open. Use this cluster only for testing"
	case s.InviteOnly || s.ClosedRegistration || s.RequireProvider:
		return ""
	}
	text := "anyone who can reach " + webURL + " can sign up and read all public rooms. " +
		"To require an invite, run `parleyd set registration invite` on a running server"
	if s.MinPassword <= 1 {
		text += ". One-character passwords are also accepted until you run `parleyd set min-password 10`"
	}
	return text
}

func isPublic(webURL string) bool {
	u, err := url.Parse(webURL)
	if err != nil || u.Hostname() == "" {
		return false
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil {
		return !ip.IsLoopback()
	}
	return !strings.HasSuffix("."+u.Hostname(), ".localhost")
}
