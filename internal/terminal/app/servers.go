package app

import (
	"encoding/json"
	"errors"
	"io/fs"
	"slices"

	"parley/internal/sys/bounded"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
)

// knownServers is the content of the file PROFILE/servers: the addresses of the profile's cluster. It saves the user
// from passing them again after signing up or signing in.
type knownServers struct {
	V        int      `json:"v"`
	Servers  []string `json:"servers"`            // addresses configured by the user
	Members  []string `json:"members,omitempty"`  // cluster members last reported by the servers
	Insecure bool     `json:"insecure,omitempty"` // whether --insecure was passed with Servers
}

// FromLastLogin is the value of Settings.ServersFrom when the servers were loaded from the profile.
const FromLastLogin = "the last login"

func (a *App) serversPath() string {
	return a.Dirs.File(a.Settings.Profile, "servers")
}

func (a *App) readServers() (k knownServers, err error) {
	data, err := bounded.ReadFile(a.serversPath(), bounded.Record)
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return k, problem.BadConfig("parley"+a.Settings.connectionFlags(false)+
			" --server HOST:PORT finds the cluster and recreates the file", "%s: %v", a.serversPath(), err)
	}
	return k, nil
}

// otherMembers returns the members that are not in named. It returns nil unless every named address is a member,
// because the user might mean another cluster.
func (k knownServers) otherMembers(named []string) []string {
	if slices.ContainsFunc(named, func(address string) bool { return !slices.Contains(k.Members, address) }) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(k.Members), func(member string) bool { return slices.Contains(named, member) })
}

// recallServers loads the server addresses stored in the terminal profile. If servers were configured in another way,
// the stored addresses only serve as fallbacks.
func (a *App) recallServers() error {
	k, err := a.readServers()
	if a.Settings.ServersFrom != "" { // an unreadable file is recreated later
		a.Settings.Fallbacks = k.otherMembers(a.Settings.Servers)
		return nil
	}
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

// SaveServers stores the server addresses in the profile after a sign-in (login is true), and updates them when the
// membership changes. members is the membership reported by the servers.
func (a *App) SaveServers(login bool, members []string) error {
	was, err := a.readServers()
	now := was
	knowsNone := err != nil || len(was.Servers) == 0
	if given := a.Settings.ServersFrom; given != "" && given != FromLastLogin && (login || knowsNone) {
		now = knownServers{V: 1, Servers: a.Settings.Servers, Insecure: a.Settings.Insecure}
	}
	if len(now.Servers) == 0 {
		return nil // the default servers are not stored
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

// NoServerHint returns the hint to show when no server responds. It suggests starting a cluster only if no servers are
// configured.
func (a *App) NoServerHint() string {
	switch from := a.Settings.ServersFrom; from {
	case "":
		return "start a local cluster with parleyd dev, or pass --server HOST:PORT"
	case FromLastLogin:
		return "check your network connection, or contact the server operator" + a.serverSourceHint()
	default:
		return "check your network connection and the addresses in " + from + ", or contact the server operator"
	}
}

// serverSourceHint returns a hint suffix that says where the server addresses came from, in case they are the wrong
// ones.
func (a *App) serverSourceHint() string {
	switch a.Settings.ServersFrom {
	case FromLastLogin:
		return ". To use other servers than at your last sign-in, pass --server HOST:PORT"
	case "":
		return "; the default is the local cluster that parleyd dev starts. Pass --server HOST:PORT to use another"
	}
	return ""
}
