package app

import (
	"encoding/json"
	"errors"
	"io/fs"
	"slices"

	"parley/internal/sys/bounded"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/realnet/trust"
)

// knownKeys is the content of the file PROFILE/keys: the public keys of each cluster that the profile has contacted.
type knownKeys struct {
	V        int                 `json:"v"`
	Clusters []trust.ClusterKeys `json:"clusters"`
}

func (a *App) keysPath() string {
	return a.Dirs.File(a.Settings.Profile, "keys")
}

func (a *App) readKeys() (k knownKeys, err error) {
	data, err := bounded.ReadFile(a.keysPath(), bounded.Record)
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return knownKeys{},
			problem.BadConfig("delete the file, then run parley join with an invite that has no code; you stay signed in",
				"%s: %v", a.keysPath(), err)
	}
	return k, nil
}

// StoredKeys returns the raw content of the profile's keys file, so that callers can detect changes. It returns nil if
// the file cannot be read.
func (a *App) StoredKeys() []byte {
	data, _ := bounded.ReadFile(a.keysPath(), bounded.Record)
	return data
}

// matchesServers reports whether k contains a key for any of the configured servers.
func (a *App) matchesServers(k trust.ClusterKeys) bool {
	return slices.ContainsFunc(a.Settings.Servers, func(address string) bool {
		_, ok := k.Servers[address]
		return ok
	})
}

// recallKeys initialises the keyring with the public keys that the terminal profile has stored for the configured
// servers.
func (a *App) recallKeys() error {
	known, err := a.readKeys()
	var keys trust.ClusterKeys
	if i := slices.IndexFunc(known.Clusters, a.matchesServers); i >= 0 {
		keys = known.Clusters[i]
	}
	a.Trust(keys)
	return err
}

// Trust replaces the keyring with one that accepts keys. They are saved once a server has presented one of them.
func (a *App) Trust(keys trust.ClusterKeys) {
	a.Keyring = trust.NewKeyring(keys, func(keys trust.ClusterKeys) {
		known, _ := a.readKeys() // errors were reported at startup
		same := func(k trust.ClusterKeys) bool { return a.matchesServers(k) || k.Cluster == keys.Cluster }
		data, _ := json.Marshal(knownKeys{1, append(slices.DeleteFunc(known.Clusters, same), keys)})
		// The profile directory may not exist, because parley status does not create one.
		if err := profile.ReplaceFile(a.keysPath(), append(data, '\n')); !errors.Is(err, fs.ErrNotExist) {
			a.Warn("could not save the server keys", err)
		}
	})
}
