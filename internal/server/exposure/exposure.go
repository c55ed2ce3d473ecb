// Package exposure determines whether other machines can reach a cluster, and tells operators which of its settings are
// unsafe in that case.
package exposure

import (
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"parley/core/chat"
)

// Warning explains how anyone can gain access to the cluster and how to prevent it. It returns "" if the settings
// restrict access, or if webURL, the address of the web app, is empty or local.
func Warning(webURL string, s chat.Settings) string {
	switch {
	case !IsPublicURL(webURL):
		return ""
	case s.OpenAuth:
		return "anyone who can reach " + webURL +
			" can sign in to any account without a password, because the cluster was " +
			"created with --auth open. Use this cluster only for testing"
	case !AdmitsAnyone(s):
		return ""
	}
	text := "anyone who can reach " + webURL + " can sign up and read all public rooms. " +
		"To require an invite, run `parleyd set registration invite` on a running server"
	if s.MinPassword <= 1 {
		text += ". One-character passwords are also accepted until you run `parleyd set min-password 10`"
	}
	return text
}

// AdmitsAnyone reports whether the stored settings allow a sign-up without an invite.
func AdmitsAnyone(s chat.Settings) bool {
	return !s.InviteOnly && !s.ClosedRegistration && !s.RequireProvider
}

// For these settings, an unsafe value applies on a network only if an operator has chosen it explicitly.
const (
	Registration = "registration"
	Backups      = "backup-every"
	MinPassword  = "min-password"
)

// TeamPasswordLength is the minimum length of a password in a cluster on a network.
const TeamPasswordLength = 10

// TeamSettings returns the defaults of a cluster on a network.
func TeamSettings() []chat.Set {
	return []chat.Set{
		{Name: Registration, Value: "invite"},
		{Name: "login-policy", Value: "multi"},
		{Name: MinPassword, Value: strconv.Itoa(TeamPasswordLength)},
		{Name: Backups, Value: "1d"},
		{Name: "hide-names", Value: "on"},
		{Name: "guest-daily-files", Value: "250MiB"},
	}
}

// SafeDefault explains the safe value that a server uses for a setting that nobody has chosen, and names the commands
// that set it.
func SafeDefault(setting string) string {
	if setting == Registration {
		return "people on other machines need an invite to sign up, because nobody has chosen open registration. " +
			"To keep it that way, run `parleyd set registration invite`. " +
			"To let anyone sign up, run `parleyd set registration open`"
	}
	return "daily backups are on, because the cluster is on a network and nobody has chosen to turn them off. " +
		"They keep erased text for a week by default. To keep them, run `parleyd set backup-every 1d`. " +
		"To turn them off, run `parleyd set backup-every off`"
}

// IsPublicURL reports whether webURL names a host other than this machine.
func IsPublicURL(webURL string) bool {
	u, err := url.Parse(webURL)
	return err == nil && u.Hostname() != "" && !IsLocal(u.Host)
}

// IsLocal reports whether a host, with or without a port, stands for loopback. It doesn't resolve names.
func IsLocal(address string) bool {
	host := strings.ToLower((&url.URL{Host: address}).Hostname())
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback()
	}
	return strings.HasSuffix("."+host, ".localhost")
}
