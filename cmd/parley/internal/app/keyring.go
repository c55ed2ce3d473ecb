package app

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"

	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/profile"
	"parley/realnet/trust"
)

// knownKeys is the file PROFILE/keys: the keys of each cluster that the profile has spoken to.
type knownKeys struct {
	V        int                 `json:"v"`
	Clusters []trust.ClusterKeys `json:"clusters"`
}

func (a *App) keysPath() string {
	return a.Dirs.File(a.Settings.Profile, "keys")
}

func (a *App) readKeys() (k knownKeys, err error) {
	data, err := os.ReadFile(a.keysPath())
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return knownKeys{},
			problem.BadConfig("remove the file, then give parley join an invite without a code: the login stays",
				"%s: %v", a.keysPath(), err)
	}
	return k, nil
}

// StoredKeys is the content of that file, for comparing. It is nil if the file cannot be read.
func (a *App) StoredKeys() []byte {
	data, _ := os.ReadFile(a.keysPath())
	return data
}

// ours says whether keys are those of the servers that are asked.
func (a *App) ours(k trust.ClusterKeys) bool {
	return slices.ContainsFunc(a.Settings.Servers, func(address string) bool {
		_, ok := k.Servers[address]
		return ok
	})
}

// recallKeys takes the keys that the profile has for its servers.
func (a *App) recallKeys() error {
	known, err := a.readKeys()
	var keys trust.ClusterKeys
	if i := slices.IndexFunc(known.Clusters, a.ours); i >= 0 {
		keys = known.Clusters[i]
	}
	a.Trust(keys)
	return err
}

// Trust has these keys accepted. They are saved once a server has shown one of them.
func (a *App) Trust(keys trust.ClusterKeys) {
	a.Keyring = trust.NewKeyring(keys, func(keys trust.ClusterKeys) {
		known, _ := a.readKeys() // it could be read at the start
		same := func(k trust.ClusterKeys) bool { return a.ours(k) || k.Cluster == keys.Cluster }
		data, _ := json.Marshal(knownKeys{1, append(slices.DeleteFunc(known.Clusters, same), keys)})
		// parley status makes no profile
		if err := profile.ReplaceFile(a.keysPath(), append(data, '\n')); !errors.Is(err, fs.ErrNotExist) {
			a.Warn("the servers' keys cannot be remembered", err)
		}
	})
}
