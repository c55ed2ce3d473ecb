package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"

	"parley/realnet"
)

// knownKeys is the file PROFILE/keys: the keys of each cluster that the profile has spoken to.
type knownKeys struct {
	V        int                   `json:"v"`
	Clusters []realnet.ClusterKeys `json:"clusters"`
}

func (a *app) keysPath() string {
	return a.places.file(a.settings.profile, "keys")
}

func (a *app) readKeys() (k knownKeys, err error) {
	data, err := os.ReadFile(a.keysPath())
	if err == nil {
		err = json.Unmarshal(data, &k)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return knownKeys{}, badConfig("remove the file, then give parley join an invite without a code: the login stays", "%s: %v", a.keysPath(), err)
	}
	return k, nil
}

// ours says whether keys are those of the servers that are asked.
func (a *app) ours(k realnet.ClusterKeys) bool {
	return slices.ContainsFunc(a.settings.servers, func(address string) bool {
		_, ok := k.Servers[address]
		return ok
	})
}

// recallKeys takes the keys that the profile has for its servers.
func (a *app) recallKeys() error {
	known, err := a.readKeys()
	var keys realnet.ClusterKeys
	if i := slices.IndexFunc(known.Clusters, a.ours); i >= 0 {
		keys = known.Clusters[i]
	}
	a.trust(keys)
	return err
}

// trust has these keys accepted. They are saved once a server has shown one of them.
func (a *app) trust(keys realnet.ClusterKeys) {
	a.keyring = realnet.NewKeyring(keys, func(keys realnet.ClusterKeys) {
		known, _ := a.readKeys() // it could be read at the start
		same := func(k realnet.ClusterKeys) bool { return a.ours(k) || k.Cluster == keys.Cluster }
		data, _ := json.Marshal(knownKeys{1, append(slices.DeleteFunc(known.Clusters, same), keys)})
		if err := replaceFile(a.keysPath(), append(data, '\n')); !errors.Is(err, fs.ErrNotExist) { // parley status makes no profile
			a.warn("the servers' keys cannot be remembered", err)
		}
	})
}
