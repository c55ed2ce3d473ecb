package app

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"

	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/profile"
)

// knownServers is where the cluster of a profile is: the file PROFILE/servers. Who has said it once, at a signup or
// login, need not say it again.
type knownServers struct {
	V        int      `json:"v"`
	Servers  []string `json:"servers"`            // as somebody named them
	Members  []string `json:"members,omitempty"`  // as the servers said last: a cluster may change
	Insecure bool     `json:"insecure,omitempty"` // --insecure was given with them
}

// FromLastLogin is Settings.ServersFrom for servers that the profile remembers.
const FromLastLogin = "the last login"

func (a *App) serversPath() string {
	return a.Dirs.File(a.Settings.Profile, "servers")
}

func (a *App) readServers() (k knownServers, err error) {
	data, err := os.ReadFile(a.serversPath())
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return k, problem.BadConfig("parley"+a.Settings.givenFlags(false)+
			" --server HOST:PORT finds the cluster, and writes the file anew", "%s: %v", a.serversPath(), err)
	}
	return k, nil
}

// recallServers takes the servers that the profile remembers, if nobody has named others.
func (a *App) recallServers() error {
	if a.Settings.ServersFrom != "" {
		return nil
	}
	k, err := a.readServers()
	if err != nil || len(k.Servers) == 0 {
		return err
	}
	a.Settings.Servers = slices.Clone(k.Servers)
	for _, m := range k.Members {
		if !slices.Contains(a.Settings.Servers, m) {
			a.Settings.Servers = append(a.Settings.Servers, m)
		}
	}
	a.Settings.ServersFrom = FromLastLogin
	a.Settings.Insecure = a.Settings.Insecure || k.Insecure
	return nil
}

// KeepServers remembers the servers after a login, and later what has changed about them. members is what they say.
func (a *App) KeepServers(login bool, members []string) error {
	was, err := a.readServers()
	now := was
	knowsNone := err != nil || len(was.Servers) == 0
	if given := a.Settings.ServersFrom; given != "" && given != FromLastLogin && (login || knowsNone) {
		now = knownServers{V: 1, Servers: a.Settings.Servers, Insecure: a.Settings.Insecure}
	}
	if len(now.Servers) == 0 {
		return nil // the usual ones
	}
	if len(members) > 0 {
		gone := func(address string) bool {
			return slices.Contains(now.Members, address) && !slices.Contains(members, address)
		}
		if now.Servers = slices.DeleteFunc(slices.Clone(now.Servers), gone); len(now.Servers) == 0 {
			now.Servers = members
		}
		now.Members = members
	}
	if now.Insecure == was.Insecure && slices.Equal(now.Servers, was.Servers) &&
		slices.Equal(now.Members, was.Members) {
		return nil
	}
	data, err := json.Marshal(now)
	if err != nil {
		return err
	}
	return profile.ReplaceFile(a.serversPath(), append(data, '\n'))
}

// NoServerHint says what to do if no server answers. A new cluster helps only who has none.
func (a *App) NoServerHint() string {
	switch from := a.Settings.ServersFrom; from {
	case "":
		return "parleyd dev starts three on this machine; --server HOST:PORT names others"
	case FromLastLogin:
		return "check the network, or ask whoever runs them" + a.whoseServers()
	default:
		return "check the network and the addresses in " + from + ", or ask whoever runs the servers"
	}
}

// whoseServers goes with the hint that no server helps: perhaps they are the wrong ones.
func (a *App) whoseServers() string {
	switch a.Settings.ServersFrom {
	case FromLastLogin:
		return "; they are those of the last login, and --server HOST:PORT names others"
	case "":
		return "; the default is the local cluster that parleyd dev starts. Pass --server HOST:PORT to use another"
	}
	return ""
}
